//! How far this node believes in a member, and in the address that it has for that member.
//!
//! Suppose that `web1` learns of `db7` from `web2`. One report proves little: `web2` may have
//! invented `db7`, or may reach it at an address that leads to another host from `web1`. So `web1`
//! collects [`Evidence`], and each rule asks for as much as its risk needs.
//!
//! `db7` is *vouched* for if another member has heard it, and has a *second source* if two members
//! have reported it. It is *marked* if its report says that it rests on the word of a single
//! member. Its address is *disputed* if two members have reported different ones.
//!
//! [`Trust::record`] is the only function that changes the flags. `+` sets one, and `-` clears it:
//!
//! | evidence | listed | vouched | second source | marked | may be private | disputed |
//! |---|:-:|:-:|:-:|:-:|:-:|:-:|
//! | [`Listed`](Evidence::Listed) | + | | | | | |
//! | [`Vouched`](Evidence::Vouched) | | + | | | | |
//! | [`SecondSource`](Evidence::SecondSource) | | | + | | | |
//! | [`MarkedReport`](Evidence::MarkedReport) | | | | + | | |
//! | [`UnmarkedReport`](Evidence::UnmarkedReport) | | | | - | | |
//! | [`AddressMayBePrivate`](Evidence::AddressMayBePrivate) | | | | | + | |
//! | [`AddressIsShared`](Evidence::AddressIsShared) | | | | | - | |
//! | [`SourcesDisagree`](Evidence::SourcesDisagree) | | | | | | + |
//! | [`SourcesAgree`](Evidence::SourcesAgree) | | | | | | - |
//! | [`Handshake`](Evidence::Handshake) | | | | | - | - |
//! | [`NewProcessOrPath`](Evidence::NewProcessOrPath) | | | - | | | - |
//!
//! They are flags, and not the states of an enum, because they occur in most combinations. For
//! example, two members can both report a loopback address, which still is private to their hosts.
//!
//! The rules read the flags only through the methods of [`Member`] below.

use super::Member;

/// What this node has learned about a member or its address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Evidence {
    /// This node lists it as up or suspect, or has found it on its own disk.
    Listed,
    /// Another member has heard it since this node started.
    Vouched,
    /// Two members have reported the same process at the same address. The disk of this node can
    /// stand in for one of them.
    SecondSource,
    /// It was admitted with the mark of a [single source](crate::wire::Presence::is_single_source).
    MarkedReport,
    /// It was admitted without that mark, or has described itself.
    UnmarkedReport,
    /// Its address may work only from the member that has reported it, like that of a container.
    AddressMayBePrivate,
    /// Nothing suggests that any more.
    AddressIsShared,
    /// Two members have reported it at different addresses. One of them may be lying.
    SourcesDisagree,
    /// Two members have reported it at the same address.
    SourcesAgree,
    /// It has completed a handshake with this node.
    Handshake,
    /// It has restarted, or its datagrams come from another address. The earlier reports were about
    /// the old process or the old address.
    NewProcessOrPath,
}

/// The sum of the [`Evidence`] about one member.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "see the table at the top of this file")]
pub(crate) struct Trust {
    was_listed: bool,
    is_vouched: bool,
    has_second_source: bool,
    is_marked: bool,
    may_be_private: bool,
    is_disputed: bool,
}

impl Trust {
    pub(crate) const fn record(&mut self, evidence: Evidence) {
        match evidence {
            Evidence::Listed => self.was_listed = true,
            Evidence::Vouched => self.is_vouched = true,
            Evidence::SecondSource => self.has_second_source = true,
            Evidence::MarkedReport => self.is_marked = true,
            Evidence::UnmarkedReport => self.is_marked = false,
            Evidence::AddressMayBePrivate => self.may_be_private = true,
            Evidence::AddressIsShared => self.may_be_private = false,
            Evidence::SourcesDisagree => self.is_disputed = true,
            Evidence::SourcesAgree => self.is_disputed = false,
            Evidence::Handshake => {
                self.may_be_private = false;
                self.is_disputed = false;
            }
            Evidence::NewProcessOrPath => {
                self.has_second_source = false;
                self.is_disputed = false;
            }
        }
    }
}

impl Evidence {
    /// Returns what it means that a member is admitted with or without the mark.
    pub(crate) const fn of_report(is_marked: bool) -> Self {
        if is_marked { Self::MarkedReport } else { Self::UnmarkedReport }
    }
}

/// Questions about the member itself.
impl Member {
    /// Returns whether its process has completed a handshake with this node at its current address.
    pub(crate) const fn is_established(&self) -> bool {
        self.path.tokens.is_some()
    }

    /// Returns whether it has answered this process, directly or through a helper.
    pub(crate) const fn has_answered(&self) -> bool {
        self.is_established() || self.trust.is_vouched
    }

    /// Returns whether two members have reported its process, whatever this node has seen itself.
    pub(crate) const fn has_second_source(&self) -> bool {
        self.trust.has_second_source
    }

    /// Returns whether more than one report shows that it exists. A node that starts believes a
    /// single report about a member that is gone, so being in the table does not show that.
    pub(crate) const fn is_known_to_exist(&self) -> bool {
        self.trust.was_listed || self.trust.has_second_source
    }

    /// Returns whether it is listed only because one member has insisted on it.
    pub(crate) const fn is_single_source(&self) -> bool {
        self.trust.is_marked && !self.is_addr_backed()
    }

    /// Returns whether others may be told about it without a mark. Otherwise the invention of one
    /// liar would come back from this node as a second source.
    pub(crate) const fn may_be_reported_unmarked(&self) -> bool {
        self.is_addr_backed() || !self.is_present() && !self.trust.is_disputed
    }

    /// Returns whether a report of it carries the mark. The disk gets the mark too, or it would
    /// count as a second source after a restart.
    pub(crate) const fn is_reported_with_mark(&self) -> bool {
        self.trust.is_marked || self.trust.may_be_private
    }
}

/// Questions about its address.
impl Member {
    /// Returns whether a handshake or a second source shows that it has this address.
    pub(crate) const fn is_addr_backed(&self) -> bool {
        self.is_established() || self.trust.has_second_source
    }

    /// Returns whether its address may work only from the member that has reported it.
    pub(crate) const fn may_have_private_addr(&self) -> bool {
        self.trust.may_be_private
    }

    /// Returns whether its sources name different addresses. Such an address gets only a few
    /// hellos.
    pub(crate) const fn is_addr_disputed(&self) -> bool {
        self.trust.is_disputed
    }

    /// Returns whether this node may connect to its host. Behind a mapped port, another host would
    /// answer. And with a single report, a liar could direct connections to any address.
    pub(crate) const fn may_check_host(&self) -> bool {
        !self.path.advertises && self.is_addr_backed()
    }

    /// Returns whether its address may lead nowhere from here, or to another process. It then
    /// counts for the majority like any member, but no list of servers has it.
    pub(crate) const fn is_unroutable(&self) -> bool {
        self.is_single_source() || self.trust.may_be_private
    }
}
