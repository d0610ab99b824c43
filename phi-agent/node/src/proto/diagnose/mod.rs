//! Explains why a member is down, and what its observers see. No verdict depends on this layer.
//!
//! "`db1` is down" does not tell an operator whether to restart an agent or to look for a dead
//! host. Its *observers*, the few members that watch it, know more. It may also be *deaf*: it sends
//! heartbeats, but answers nothing.
//!
//! | module | the question that it answers |
//! |---|---|
//! | [`cause`] | Does `db1` refuse datagrams, or is it silent or deaf? |
//! | [`host_check`] | Does the host of `db1` still answer, although its agent does not? |
//! | [`query`] | What do the observers of `db1` see? |
//! | [`questions`] | Did this node ask for the report that has just arrived? |

pub(crate) mod cause;
pub(crate) mod host_check;
pub(crate) mod query;
mod questions;

pub(crate) use questions::Questions;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::fixture::*;
    use crate::proto::io::Change;
    use crate::proto::state::State;
    use crate::wire::Cause;

    #[test]
    fn a_host_that_is_back_without_its_agent_is_news_once() {
        let (mut members, mut net) = layers(2);
        members.apply(id(1), State::down(FIRST), None, &mut net);
        let late = Cause::did_not_return(id(1), FIRST);
        assert_eq!(cause::on_cause(from(2), &late, &mut members, &mut net), Ok(()));
        for _ in 0..2 {
            cause::on_refusal(id(1), &mut members, &mut net);
        }
        assert_eq!(drain(&mut net).1, [Change::State, Change::Reason]);
        assert_eq!(
            members.get(id(1)).expect("known").cause,
            Some(Cause { host_answers: true, ..late })
        );
    }
}
