//! The pings in a capture of Wireshark. Its requests show when the prober has paused.

use std::collections::BTreeMap;

/// The most requests that wait for their replies.
const WAITING_MAX: usize = 1 << 16;

/// What the column `Info` says, as in `Echo (ping) reply id=0x0001, seq=7/1792`.
pub(super) struct Echo {
    is_reply: bool,
    /// The id and the number, which a reply shares with its request.
    key: String,
    pub(super) number: String,
}

impl Echo {
    pub(super) fn parse(info: &str) -> Option<Self> {
        let info = info.to_ascii_lowercase();
        let (_, described) = info.split_once("(ping) ")?;
        let (kind, fields) = described.split_once(' ')?;
        let (id, rest) = fields.trim_start().split_once("seq=")?;
        let number = rest.split(['/', ',']).next()?.to_owned();
        Some(Self { is_reply: kind == "reply", key: format!("{id:.20}{number:.20}"), number })
    }
}

/// Finds the request of each reply.
#[derive(Default)]
pub(super) struct Capture {
    sent_ns: BTreeMap<String, i64>,
    replies: u64,
    paired: u64,
}

impl Capture {
    /// Records a packet. Returns its delay if it is a reply, which is 0 without its request.
    pub(super) fn add(&mut self, echo: Echo, at_ns: i64) -> Option<i64> {
        if !echo.is_reply {
            if self.sent_ns.len() == WAITING_MAX {
                self.sent_ns.pop_first();
            }
            self.sent_ns.insert(echo.key, at_ns);
            return None;
        }
        let sent_ns = self.sent_ns.remove(&echo.key).filter(|sent_ns| *sent_ns <= at_ns);
        self.replies += 1;
        self.paired += u64::from(sent_ns.is_some());
        Some(sent_ns.map_or(0, |sent_ns| at_ns.saturating_sub(sent_ns)))
    }

    /// A filter may have kept only the replies. A duplicate has no request either.
    pub(super) const fn has_delays(&self) -> bool {
        10 * self.paired > 9 * self.replies
    }
}
