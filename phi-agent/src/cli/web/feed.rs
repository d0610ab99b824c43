//! Keeps the model current for browsers: asks the agent after each event, and on a timer for φ.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use hyper::Request;
use phi_node::ident::Incarnation;
use phi_node::internal::driver::{Stale, clock};
use serde::de::IgnoredAny;
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

use super::documents::Snapshot;
use super::model::Model;
use crate::api::ask_error::AskError;
use crate::api::client::ApiClient;
use crate::api::past::PastView;
use crate::api::value::MonoNs;
use crate::views::findings::LinksView;
use crate::views::services::ServicesView;

/// The time between snapshots grows with their size: 1 ms per member, within these bounds.
const TICK_MIN: Duration = Duration::from_millis(250);
const TICK_MAX: Duration = Duration::from_secs(1);

/// The rest after each snapshot. A storm of events must not keep the agent busy.
const REST: Duration = Duration::from_millis(40);

/// The time between two questions about links. The agent walks all rings for each.
const LINKS_SPACING: Duration = Duration::from_secs(2);

/// The data counts as old if the agent needs longer than this.
const ANSWER_WITHIN: Duration = Duration::from_secs(1);

const HANGS: &str = "the agent does not respond: its process hangs or is overloaded; to start it \
                     again: systemctl restart phi";

/// Follows the agent while a browser follows the model. Each new browser signals `news`.
pub(super) async fn run(client: &ApiClient, model: &watch::Sender<Model>, news: &Notify) -> ! {
    loop {
        while model.is_closed() {
            news.notified().await;
        }
        tokio::select! {
            never = follow(client, model, news) => return never,
            () = model.closed() => {}
        }
    }
}

/// Follows the agent, also over its restarts.
async fn follow(client: &ApiClient, model: &watch::Sender<Model>, news: &Notify) -> ! {
    let has_service_news = Cell::new(false);
    let on_member = || news.notify_one();
    let on_service = || {
        has_service_news.set(true);
        news.notify_one();
    };
    let poll = async {
        loop {
            refresh(client, model, has_service_news.take()).await;
            sleep(REST).await;
            let members = model.borrow().current().map_or(0, |it| it.members.members.len());
            let tick = Duration::from_millis(members as u64).clamp(TICK_MIN, TICK_MAX);
            let _event_or_tick = timeout(tick.saturating_sub(REST), news.notified()).await;
        }
    };
    tokio::select! {
        never = poll => never,
        never = listen(client, "/v1/events", &on_member) => never,
        never = listen(client, "/v1/service-events", &on_service) => never,
    }
}

/// Signals each line of an event stream, and its end.
async fn listen(client: &ApiClient, path: &str, signal: &dyn Fn()) -> ! {
    loop {
        if let Ok(mut lines) = client.lines::<IgnoredAny>(Request::get(path)).await {
            while let Ok(Some(_)) = lines.next().await {
                signal();
            }
        }
        // Without a stream, as when this user has too many, anything may have changed.
        signal();
        sleep(TICK_MAX).await;
    }
}

/// The long answers of the last snapshot. They are fetched again only after a change.
pub(super) struct Cache {
    run: (String, Incarnation),
    past: Arc<PastView>,
    services: Option<Arc<ServicesView>>,
    links: (MonoNs, Arc<LinksView>),
    /// The number of the last member event before those services and links.
    seq: u64,
}

async fn refresh(client: &ApiClient, model: &watch::Sender<Model>, has_service_news: bool) {
    let asked_at = clock::now();
    // Services may have changed while there was no browser, or their event is still on its way.
    let has_service_news = has_service_news || model.borrow().has_new_browser();
    let known =
        model.borrow().current().map(|Snapshot { members, own, past, services, links, .. }| {
            Cache {
                links: links.clone(),
                seq: members.seq,
                run: (own.id.clone(), own.incarnation),
                past: Arc::clone(past),
                services: (!has_service_news).then(|| Arc::clone(services)),
            }
        });
    let mut asked = Box::pin(snapshot(client, known));
    let mut answer = loop {
        match timeout(ANSWER_WITHIN, &mut asked).await {
            Ok(answer) => break answer,
            Err(_late) => model.send_modify(|model| model.on_outage(HANGS, clock::now())),
        }
    };
    // If the agent hung between two questions, the earlier answers do not know of its stall.
    if let Ok(snapshot) = &mut answer
        && clock::now() >= asked_at + ANSWER_WITHIN
    {
        snapshot.members.stale.get_or_insert_with(|| Stale::Stalled.as_str().to_owned());
    }
    let reply = answer.map_err(|error| {
        if matches!(error, AskError::TimedOut { .. }) {
            HANGS.to_owned()
        } else {
            error.to_string()
        }
    });
    model.send_modify(|model| model.on_reply(reply, asked_at, clock::now()));
}

/// Asks the agent. An event between two answers causes another snapshot, which corrects this one.
pub(super) async fn snapshot(
    client: &ApiClient,
    known: Option<Cache>,
) -> Result<Snapshot, AskError> {
    let (members, own) = (client.members().await?, client.own().await?);
    // The numbers of events start again with each run of the agent.
    let known = known.filter(|it| it.run.0 == own.id && it.run.1 == own.incarnation);
    let is_new = |(at, _): &(MonoNs, _)| members.as_of_ns.0 < at.0 + LINKS_SPACING;
    // A member that comes or goes changes its links and its services too.
    let with_same_members = known.as_ref().filter(|known| known.seq == members.seq);
    let services = with_same_members.and_then(|known| known.services.clone());
    let links = match with_same_members.map(|known| known.links.clone()).filter(is_new) {
        Some(links) => links,
        None => (members.as_of_ns, Arc::new(client.links().await?)),
    };
    let past = match known.map(|known| known.past).filter(|past| past.seq == own.seq) {
        Some(past) => past,
        None => Arc::new(client.history(None).await?),
    };
    let services = match services {
        Some(services) => services,
        None => Arc::new(client.services(true).await?.with_namesakes(&members)),
    };
    Ok(Snapshot { members, own, past, services, findings: client.findings(true).await?, links })
}

/// Asks the observers of member `id` in the background, unless that was just done.
pub(super) fn inquire(client: &ApiClient, model: &watch::Sender<Model>, id: &str) {
    // Neither step wakes the streams: tabs ask again after each message.
    let mut is_due = false;
    model.send_if_modified(|model| {
        is_due = model.start_inquiry(id, clock::now());
        false
    });
    if !is_due {
        return;
    }
    let (client, model) = (client.clone(), model.clone());
    let path = format!("/v1/members/{id}?ask-observers=true");
    tokio::spawn(async move {
        if let Ok(member) = client.get(&path).await {
            model.send_if_modified(|model| {
                model.on_answer(member, clock::now());
                false
            });
        }
    });
}
