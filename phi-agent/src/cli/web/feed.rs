//! Keeps the model current: asks the agent after each event, and on a timer for φ.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use hyper::Request;
use serde::de::IgnoredAny;
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

use super::documents::Snapshot;
use super::model::Model;
use crate::api::ask_error::AskError;
use crate::api::client::ApiClient;
use crate::api::own::SelfView;
use crate::api::past::PastView;
use crate::driver::clock;

/// The time between snapshots grows with their size: 1 ms per member, within these bounds.
const TICK_MIN: Duration = Duration::from_millis(250);
const TICK_MAX: Duration = Duration::from_secs(1);

/// The rest after each snapshot. A storm of events must not keep the agent busy.
const REST: Duration = Duration::from_millis(40);

/// The data counts as old if the agent needs longer than this.
const ANSWER_WITHIN: Duration = Duration::from_secs(1);

const HANGS: &str = "the agent does not respond: its process hangs or is overloaded; to start it \
                     again: systemctl restart phi";

/// Follows the agent, also over its restarts.
pub(super) async fn follow(client: &ApiClient, model: &watch::Sender<Model>) -> Infallible {
    let news = Notify::new();
    let poll = async {
        loop {
            refresh(client, model).await;
            sleep(REST).await;
            let members = model.borrow().snapshot().members.members.len();
            let tick = Duration::from_millis(members as u64).clamp(TICK_MIN, TICK_MAX);
            let _event_or_tick = timeout(tick.saturating_sub(REST), news.notified()).await;
        }
    };
    tokio::select! {
        never = poll => never,
        never = listen(client, &news) => never,
    }
}

/// Signals each line of the event stream, and its end.
async fn listen(client: &ApiClient, news: &Notify) -> Infallible {
    loop {
        if let Ok(mut lines) = client.lines::<IgnoredAny>(Request::get("/v1/events")).await {
            while let Ok(Some(_)) = lines.next().await {
                news.notify_one();
            }
            news.notify_one();
        }
        sleep(TICK_MIN).await;
    }
}

async fn refresh(client: &ApiClient, model: &watch::Sender<Model>) {
    let known = {
        let model = model.borrow();
        (model.snapshot().own.clone(), Arc::clone(&model.snapshot().past))
    };
    let mut asked = Box::pin(snapshot(client, Some(known)));
    let answer = loop {
        match timeout(ANSWER_WITHIN, &mut asked).await {
            Ok(answer) => break answer,
            Err(_late) => model.send_modify(|model| model.on_outage(HANGS.to_owned())),
        }
    };
    model.send_modify(|model| match answer {
        Ok(snapshot) => model.on_snapshot(snapshot, clock::now()),
        Err(AskError::TimedOut { .. }) => model.on_outage(HANGS.to_owned()),
        Err(error) => model.on_outage(error.to_string()),
    });
}

/// Asks the agent. An event between two answers causes another snapshot, which corrects this one.
pub(super) async fn snapshot(
    client: &ApiClient,
    known: Option<(SelfView, Arc<PastView>)>,
) -> Result<Snapshot, AskError> {
    let (members, own) = (client.members().await?, client.own().await?);
    // The numbers of events start again with each run of the agent.
    let is_same_run = |old: &SelfView| old.id == own.id && old.incarnation == own.incarnation;
    let past = match known {
        Some((old, past)) if is_same_run(&old) && past.seq == own.seq => past,
        Some(_) | None => Arc::new(client.history(None).await?),
    };
    Ok(Snapshot { members, own, past })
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
