//! Carries the questions and answers with which members find and test each other's addresses.
//!
//! If the path from `web1` to `db1` fails, `web1` asks another member at which address that one
//! reaches `db1`. And `db1` asks other members to test whether the address in its `advertise`
//! setting works. The layer `session` decides both, but has no messages for them. These *notes*
//! travel in the packets of the layer `records`, which spreads the data that members publish about
//! themselves. So this file passes the notes between the two layers.

use super::Node;
use crate::ident::{NodeId, SessionId};
use crate::proto::session::{reroute, send_note};
use crate::wire::path::PathNote;

impl Node {
    /// Returns whether no member reaches this process at its advertised address, although all reach
    /// it at another one.
    pub(crate) const fn advertises_wrong_address(&self) -> bool {
        self.sessions.own_address.is_wrong()
    }

    /// Continues the searches and the test in each beat, and keeps the local address in this node's
    /// record up to date.
    pub(super) fn review_paths(&mut self) {
        let Self { layers, sessions, members, net, .. } = self;
        sessions.reroutes.on_beat(layers.links.unanswered(), &layers.records, members, net);
        sessions.own_address.on_beat(&layers.records, members, net);
        let local_addr = net.cx.me.local_addr();
        if layers.records.read(members, &net.cx).draft().local_addr != local_addr {
            self.edit_record(self.net.cx.now).local_addr = local_addr;
        }
    }

    pub(super) fn on_path_note(&mut self, by: NodeId, note: PathNote) {
        let Self { layers, sessions, members, net, .. } = self;
        let answer = match note {
            PathNote::Where { member, failed } => {
                let addr = reroute::other_address(member, failed, members);
                addr.map(|addr| PathNote::There { member, addr })
            }
            PathNote::Test => {
                members.get(by).and_then(|member| sessions.address_tests.on_request(member, net))
            }
            PathNote::There { member, addr } => {
                let hint = reroute::Hint { helper: by, member, addr };
                return sessions.reroutes.on_hint(hint, members, net);
            }
            PathNote::Tried => return sessions.own_address.on_tried(by),
            PathNote::Reached => return sessions.own_address.on_reached(),
        };
        if let Some(answer) = answer {
            send_note(by, answer, &layers.records, members, net);
        }
    }

    /// Tells a member that it has answered at its advertised address, if this Challenge shows that.
    /// Returns whether it does.
    pub(super) fn ends_address_test(&mut self, session: SessionId) -> bool {
        let Self { layers, sessions, members, net, .. } = self;
        let owner = members.owner(session);
        let Some(id) = owner.filter(|_| sessions.address_tests.on_challenge(session)) else {
            return false;
        };
        send_note(id, PathNote::Reached, &layers.records, members, net);
        true
    }
}
