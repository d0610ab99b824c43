//! `GET /v1/events?labels=true`: also the lines that keep a client's labels and its filtered list
//! right. They depend on the filter, so they have no numbers.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::Stream;
use phi_node::ident::Name;
use phi_node::internal::driver::{Control, News, Relabelled, Stopped};
use phi_node::internal::proto::{Change, Liveness};
use serde::Serialize;

use super::event_line;
use crate::api::json::{self, Subscribed, line};
use crate::api::line::SnapshotView;
use crate::api::value::label_table;
use crate::api::view::MembersView;
use crate::views::filter::Filter;

#[derive(Debug, Serialize)]
struct LabelEventView<'a> {
    event: &'static str,
    name: &'a Name,
    id: String,
    addr: SocketAddr,
    state: Liveness,
    labels: BTreeMap<Name, String>,
}

/// One client's filter, and the ids of the members that it has in its list.
#[derive(Debug)]
struct Client {
    filter: Filter,
    listed: Mutex<BTreeSet<String>>,
}

/// Returns the snapshot as a line, and all lines after it.
pub(super) async fn follow(
    agent: Control,
    filter: Filter,
) -> Result<(Vec<u8>, impl Stream<Item = Vec<u8>> + Send), Stopped> {
    let client = Arc::new(Client { filter, listed: Mutex::default() });
    let reader = Arc::clone(&client);
    let subscribe = move || Arc::clone(&client).subscribe(agent.clone());
    let (first, news) = subscribe().await?;
    Ok((first, json::follow(news, subscribe, move |news| reader.lines(news))))
}

impl Client {
    async fn subscribe(self: Arc<Self>, agent: Control) -> Subscribed<News> {
        let (snapshot, news) = agent.follow_member_news(true).await?;
        let view = MembersView::new(&snapshot, &self.filter);
        *self.listed() = view.members.iter().map(|member| member.id.clone()).collect();
        Ok((line(&SnapshotView::new(view)), news))
    }

    fn lines(&self, news: &News) -> Option<Vec<u8>> {
        if let News::Labels(member) = news {
            let name = match self.update(member) {
                (true, true) => "labels-changed",
                (false, true) => "filter-entered",
                (true, false) => "filter-left",
                (false, false) => return None,
            };
            return Some(label_line(name, member));
        }
        let News::Member(event) = news else { return None };
        let member = Relabelled::from(&**event);
        let own_line = event_line(event, &self.filter);
        if matches!(event.change, Change::Forgotten | Change::Replaced) {
            let was_listed = self.listed().remove(&member.id.to_string());
            return own_line.or_else(|| was_listed.then(|| label_line("filter-left", &member)));
        }
        // An event can bring new labels too, as when a member returns.
        match self.update(&member) {
            (true, false) => Some(label_line("filter-left", &member)),
            // A change of state tells the client all that it needs to add the member.
            (false, true) if event.change != Change::State => {
                let entered = label_line("filter-entered", &member);
                Some([entered, own_line.unwrap_or_default()].concat())
            }
            _ => own_line,
        }
    }

    /// Returns whether the client has listed `member`, and whether it must from now on.
    fn update(&self, member: &Relabelled) -> (bool, bool) {
        let id = member.id.to_string();
        if self.filter.admits(member.liveness, &member.labels) {
            (!self.listed().insert(id), true)
        } else {
            (self.listed().remove(&id), false)
        }
    }

    fn listed(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.listed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn label_line(event: &'static str, member: &Relabelled) -> Vec<u8> {
    line(&LabelEventView {
        event,
        name: &member.name,
        id: member.id.to_string(),
        addr: member.addr,
        state: member.liveness,
        labels: label_table(&member.labels),
    })
}
