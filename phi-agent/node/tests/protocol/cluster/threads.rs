//! `Cluster` on loopback: its own thread, and the errors of its start.

use std::assert_matches;
use std::time::Duration;

use phi_node::internal::driver::{Agent, Options};
use phi_node::{Builder, Cluster, Event, Events, new_key};
use tokio::time::timeout;

use super::log::Lines;
use super::{names, unread};

/// The time limit of every wait. No test comes near it.
const LIMIT: Duration = Duration::from_mins(1);

fn member(name: &str) -> Builder {
    Cluster::builder("test", name)
}

async fn next(events: &mut Events) -> Event {
    timeout(LIMIT, events.next()).await.unwrap().unwrap()
}

/// Returns two members, and the events of the first one after they have met.
async fn pair() -> (Cluster, Cluster, Events) {
    let key = new_key().unwrap();
    let one = member("one").key(&key).start().unwrap();
    let two = member("two").key(&key).seed(one.local_addr()).label("zone", "b").start().unwrap();
    timeout(LIMIT, two.joined()).await.unwrap().unwrap();
    assert_eq!(names(&two), ["one", "two"]);
    let mut events = one.events();
    while next(&mut events).await.member().label("zone") != Some("b") {}
    (one, two, events)
}

/// Method: block the only thread of the runtime. An `Agent` on that runtime shows that this is long
/// enough to be reported.
#[tokio::test]
async fn a_blocked_runtime_does_not_get_its_member_reported() {
    let one = member("one").start().unwrap();
    let _two = member("two").seed(one.local_addr()).start().unwrap();
    let _agent = Agent::start(Options {
        bind: "127.0.0.1:0".parse().unwrap(),
        seeds: vec![one.local_addr().to_string().parse().unwrap()],
        ..Options::new("task".parse().unwrap(), "test".parse().unwrap())
    })
    .unwrap();
    let mut events = one.events();
    while one.members().len() < 3 {
        next(&mut events).await;
    }
    // A busy host may need a second round for its verdict.
    for _ in (0..10).take_while(|_| one.members().len() == 3) {
        std::thread::sleep(Duration::from_secs(6));
    }
    let gone = unread(&mut events).into_iter().filter(|it| matches!(it, Event::Down(_)));
    assert_eq!(gone.map(|it| it.member().name().to_owned()).collect::<Vec<_>>(), ["task"]);
}

#[tokio::test]
async fn leave_delivers_the_last_value_and_frees_the_port() {
    let (_one, two, mut events) = pair().await;
    two.set("state", "draining").unwrap();
    two.set("state", "drained").unwrap();
    two.leave().await.unwrap();
    assert!(two.members().is_empty() && two.leave().await.is_ok());
    member("again").bind(two.local_addr()).start().unwrap();
    loop {
        if let Event::Left(member) = next(&mut events).await {
            return assert_eq!(member.get("state"), Some("drained"));
        }
    }
}

#[tokio::test]
async fn only_a_panic_with_the_last_clone_ends_the_member() {
    let (_one, two, mut events) = pair().await;
    let panic_with = |cluster: Cluster| {
        let thread =
            std::thread::spawn(move || assert!(cluster.members().is_empty(), "on purpose"));
        assert!(thread.join().is_err());
    };
    panic_with(two.clone());
    two.set("still", "here").unwrap();
    assert_eq!(next(&mut events).await.member().get("still"), Some("here"));
    panic_with(two);
    assert_matches!(next(&mut events).await, Event::Down(_));
}

#[tokio::test]
async fn a_seed_that_is_the_member_itself_or_out_of_reach_is_recognised() {
    let first = member("one").start().unwrap();
    first.leave().await.unwrap();
    let own = member("one").bind(first.local_addr()).seed(first.local_addr()).start().unwrap();
    timeout(LIMIT, own.joined()).await.unwrap().unwrap();
    // A socket for IPv4 sends nothing to this seed.
    let lost = member("lost").seed("[::1]:9").start().unwrap();
    let explained = async {
        while !lost.why_not_joined().unwrap().remedy.contains("`Builder::bind`") {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(LIMIT, explained).await.unwrap();
}

#[tokio::test]
async fn bind_and_advertise_take_names_and_seeds_can_come_later() {
    let builder = member("one").bind("localhost:0").advertise("localhost:0");
    let (one, two) = (builder.clone().start().unwrap(), builder.start().unwrap());
    assert!(one.local_addr().ip().is_loopback() && one.local_addr() != two.local_addr());
    two.set_seeds([format!("localhost:{}", one.local_addr().port())]).unwrap();
    timeout(LIMIT, two.joined()).await.unwrap().unwrap();
    let other = two.members().into_iter().find(|it| !it.is_self()).unwrap();
    assert_eq!((other.id(), other.addr()), (one.local_member().id(), one.local_addr()));
    assert!(two.stats().datagrams_sent > 0);
}

/// Method: the nodes have their own threads, so this needs the subscriber of the whole process.
#[tokio::test]
async fn log_lines_name_their_cluster_and_member() {
    let lines = Lines::default();
    tracing::subscriber::set_global_default(lines.clone()).unwrap();
    for cluster in ["red", "blue"] {
        let start = |end, seeds: &[&Cluster]| {
            let builder = Cluster::builder(cluster, format!("{cluster}-{end}"));
            builder.seeds(seeds.iter().map(|it| it.local_addr())).start().unwrap()
        };
        let first = start("a", &[]);
        timeout(LIMIT, start("b", &[&first]).joined()).await.unwrap().unwrap();
        let about_first = lines.with(&format!(" name={cluster}-a "));
        let author = format!(" cluster={cluster} local_member={cluster}-b ");
        assert!(about_first.iter().all(|line| line.contains(&author)), "{about_first:?}");
        assert!(!about_first.is_empty());
    }
}

/// Method: this test has no runtime.
#[test]
fn errors_of_the_start_name_methods_and_no_flags() {
    let (dir, key) = (tempfile::tempdir().unwrap(), new_key().unwrap());
    let running = member("a").state_dir(dir.path()).start().unwrap();
    assert_eq!(names(&running), ["a"]);
    let labelled = (0..8).fold(member("a"), |it, number| it.label(number.to_string(), ""));
    for (builder, method) in [
        (Cluster::builder("my shop", "a"), "Cluster::builder"),
        (member(""), "Cluster::builder"),
        (member("a").bind("localhost"), "Builder::bind"),
        (member("a").bind("a:1:2"), "Builder::bind"),
        (member("a").advertise("localhost:http"), "Builder::advertise"),
        (member("a").seeds(["b", ""]), "Builder::seeds"),
        (member("a").forget_after(Duration::from_secs(301)), "Builder::forget_after"),
        (member("a").bind(running.local_addr()), "Builder::bind"),
        (member("a").bind("0.0.0.0:0"), "Builder::key"),
        (member("a").key("secret"), "Builder::key"),
        (member("a").key(&key).key(&key), "Builder::key"),
        (member("a").seed("http://b"), "Builder::seed"),
        (member("a").set("k", "x".repeat(2_048)), "Builder::set"),
        (member("a").label("zone", "\n"), "Builder::label"),
        (labelled, "Builder::label"),
        (member("a").interval(Duration::ZERO), "Builder::interval"),
        (member("a").state_dir(dir.path()), "Builder::state_dir"),
    ] {
        let text = builder.clone().start().unwrap_err().to_string();
        assert!(
            text.contains(method) && !text.contains(" --") && !text.contains("secret"),
            "{text}"
        );
    }
    for (service, every) in [("a b", Duration::from_secs(1)), ("a", Duration::ZERO)] {
        assert!(running.beat(service, every).unwrap_err().to_string().contains("Cluster::beat"));
    }
}
