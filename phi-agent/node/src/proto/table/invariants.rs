//! Checks, in the simulator, that all that the table caches agrees with its members.
//!
//! The counts, the *rings* (which say who watches whom), the index of watched members and the
//! *digest* (a hash of the table) are updated step by step. If one change of `db1` missed a step,
//! `web1` would miscount its majority or fetch the tables of other members forever, long after the
//! mistake. This check computes them again from the members.

use super::{Table, digest};
use crate::proto::invariant::{Broken, ensure, ensure_for};
use crate::proto::state::Liveness::{Away, Down, Left, Suspect, Up};
use crate::wire::Digest;

impl Table {
    pub(crate) fn check_invariants(&self) -> Result<(), Broken> {
        let mut counts = [Up, Suspect, Away, Down, Left].map(|liveness| (liveness, 0));
        let mut digest = Digest::default();
        let mut watched = 0;
        for member in self.iter() {
            for (liveness, count) in &mut counts {
                *count += usize::from(*liveness == member.state.liveness);
            }
            if member.is_present() {
                digest::add(&mut digest, member.id, member.state.incarnation);
            }
            if member.is_observed() {
                watched += 1;
                ensure_for(member.id, self.watches.contains(&member.id), "every watch is indexed")?;
            }
        }
        for (liveness, count) in counts {
            ensure(self.count(liveness) == count, "cached counts equal the table")?;
        }
        let present = self.count(Up) + self.count(Suspect);
        ensure(self.present_count() == present, "the rings hold the members that are present")?;
        ensure(self.watches.len() == watched, "only active watches are indexed")?;
        ensure(self.digest == digest, "the cached digest equals the table")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::fixture::*;
    use crate::proto::table::Member;

    #[test]
    fn each_wrong_cache_is_found() {
        let after = |damage: fn(&mut Table)| {
            let mut table = Table::new(&config(0));
            table.insert(Member::new(&presence(1), presence(1).addr, NOW)).unwrap();
            assert_eq!(table.check_invariants(), Ok(()));
            damage(&mut table);
            table.check_invariants().unwrap_err().invariant
        };
        assert!(after(|table| table.entries.recount(None, Some(Down))).contains("counts"));
        assert!(after(|table| table.rings.remove(id(1))).contains("rings"));
        assert!(after(|table| _ = table.watches.insert(id(1))).contains("watches"));
        assert!(after(|table| table.digest = Digest::default()).contains("digest"));
    }
}
