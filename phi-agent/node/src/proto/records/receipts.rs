//! Tracks which members hold the newest record of this node.
//!
//! When `db1` stops for maintenance, only its last *record*, the data that it publishes about
//! itself, says that this is planned. If no other member has that record, the others call its
//! services failed. So `db1` waits for a *receipt*, a member's acknowledgement of that record,
//! before it ends.

use std::collections::BTreeMap;

use crate::ident::{NodeId, SessionId};
use crate::proto::table::{Member, Table};

/// Only an acknowledgement or an equal digest is a receipt. That this node has stopped repeating
/// the record is not.
#[derive(Debug, Default)]
pub(super) struct Receipts {
    /// The process of each member that holds the record. `None` while this process has written only
    /// bare records, which no member needs.
    holders: Option<BTreeMap<NodeId, SessionId>>,
}

impl Receipts {
    /// Records that the own record has news, which no other member has yet.
    pub(super) fn on_news(&mut self) {
        self.holders = Some(BTreeMap::new());
    }

    /// Records that `member` holds the newest own record.
    pub(super) fn add(&mut self, member: &Member) {
        if let Some(holders) = &mut self.holders {
            holders.insert(member.id, member.session);
        }
    }

    /// Returns whether the process of `member` lacks no news.
    pub(super) fn has(&self, member: &Member) -> bool {
        let holders = self.holders.as_ref();
        holders.is_none_or(|holders| holders.get(&member.id) == Some(&member.session))
    }

    /// Returns whether there is no news, or a member that is present has it.
    pub(super) fn has_any(&self, table: &Table) -> bool {
        let Some(holders) = &self.holders else { return true };
        let mut members = holders.keys().filter_map(|id| table.get(*id));
        members.any(|member| member.is_present() && self.has(member))
    }

    /// Drops the receipts of members that the table has dropped.
    pub(super) fn expire(&mut self, table: &Table) {
        if let Some(holders) = &mut self.holders {
            holders.retain(|id, _| table.get(*id).is_some());
        }
    }
}
