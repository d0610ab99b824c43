//! Goal: whole rounds cope with pages, expired lists and watches, conflicts and throttling.

use clap::Parser;
use serde_json::json;

use super::*;
use crate::mock::Mock;

const ALL: [&str; 4] = ["default/events", "nodes/n0", "pods/a", "pods/b"];

async fn start(mock: &Mock, flags: &str) -> Box<Controller> {
    let line = format!("phi-kube --node n1 --lease phi {flags}");
    let socket = mock.dir.path().join("sock");
    let options = Options { socket, ..Options::parse_from(line.split_whitespace()) };
    let mut controller = Box::new(Controller::new(mock.config.clone(), options).unwrap());
    controller.nodes.changed().await.unwrap();
    controller
}

async fn round(controller: &mut Controller) -> Result<()> {
    Box::pin(controller.round()).await
}

fn written(mock: &Mock) -> Vec<String> {
    let mut all = mock.world().written.clone();
    all.retain(|key| key != "leases/phi");
    all.sort();
    all
}

#[tokio::test]
async fn all_pages_count_and_pods_are_marked_only_on_request() {
    for (flags, count) in [("--mark-pods", 4), ("", 2), ("--mark-pods --dry-run", 0)] {
        let mock = Mock::start();
        round(&mut *start(&mock, flags).await).await.unwrap();
        assert_eq!(written(&mock), ALL[..count], "{flags}");
        assert_eq!(mock.world().written.is_empty(), count == 0);
    }
}

#[tokio::test]
async fn half_a_list_of_endpoints_marks_no_pod() {
    let mock = Mock::start();
    let mut controller = start(&mock, "--mark-pods").await;
    mock.world().faults.push(("endpointslices continue=1", 410));
    assert!(round(&mut controller).await.is_err());
    assert_eq!(written(&mock), ALL[..2]);
    round(&mut controller).await.unwrap();
    assert_eq!(written(&mock), ALL);
}

#[tokio::test]
async fn an_expired_watch_lists_again_and_finds_a_deleted_node() {
    let mock = Mock::start();
    let mut controller = start(&mock, "").await;
    mock.world().objects.remove("nodes/n0");
    mock.world().faults = vec![("watch=true", 410), ("nodes continue=2", 410), ("continue=3", 429)];
    timeout(Duration::from_secs(60), controller.nodes.changed()).await.unwrap().unwrap();
    assert_eq!((controller.nodes.borrow().len(), mock.world().faults.len()), (4, 0));
    round(&mut controller).await.unwrap();
    assert_eq!(written(&mock), ["members/n0"]);
}

#[tokio::test]
async fn a_conflict_or_a_denial_delays_only_that_pod() {
    for code in [409, 403] {
        let mock = Mock::start();
        let mut controller = start(&mock, "--mark-pods").await;
        mock.world().faults.push(("PATCH pods/a", code));
        assert_eq!(round(&mut controller).await.is_ok(), code == 409);
        assert_eq!(written(&mock), [ALL[0], ALL[1], ALL[3]]);
        round(&mut controller).await.unwrap();
        assert_eq!(written(&mock), ALL);
    }
}

#[tokio::test]
async fn two_leaders_write_each_change_once() {
    let mock = Mock::start();
    mock.world().at("leases/phi")["spec"] = json!({ "holderIdentity": "n1" });
    let (mut one, mut two) = tokio::join!(start(&mock, "--mark-pods"), start(&mock, "--mark-pods"));
    tokio::try_join!(round(&mut one), round(&mut two)).unwrap();
    assert_eq!(written(&mock), ALL);
}

#[tokio::test]
async fn a_throttled_write_waits_and_is_decided_again() {
    for (state, count) in [("down", 4), ("up", 3)] {
        let (mock, begun) = (Mock::start(), Instant::now());
        let mut controller = start(&mock, "--mark-pods").await;
        mock.world().faults.push(("PATCH pods/b", 429));
        assert!(round(&mut controller).await.is_err());
        mock.world().at("members/n0")["state"] = state.into();
        round(&mut controller).await.unwrap();
        assert!(begun.elapsed() >= Duration::from_secs(2), "the server asked for this pause");
        assert_eq!(written(&mock), ALL[..count]);
    }
}

#[tokio::test]
async fn a_standby_remembers_a_renewal_until_the_next_verdict() {
    let mock = Mock::start();
    mock.world().at("leases/phi")["spec"] = json!({ "holderIdentity": "n2" });
    let mut controller = start(&mock, "--mark-pods").await;
    round(&mut controller).await.unwrap();
    mock.world().at("leases/n0")["metadata"]["resourceVersion"] = "7".into();
    mock.world().at("members/n2")["state"] = "away".into();
    for _ in 0..2 {
        round(&mut controller).await.unwrap();
    }
    assert!(written(&mock).is_empty());
    mock.world().at("members/n0")["incarnation"] = 2.into();
    round(&mut controller).await.unwrap();
    assert_eq!(written(&mock), ALL);
}

#[tokio::test]
async fn an_unread_lease_is_no_evidence() {
    let mock = Mock::start();
    mock.world().faults.push(("leases/n0", 500));
    assert!(round(&mut *start(&mock, "--mark-pods").await).await.is_err());
    mock.world().at("members/n0")["state_age_s"] = 60.into();
    round(&mut *start(&mock, "--mark-pods").await).await.unwrap();
    assert!(written(&mock).is_empty());
}
