//! `phi wait`: an exit code that a program may act on.

use std::time::Duration;

use phi_core::Timestamp;

use super::exit::Exit;
use super::{SocketArg, connect};
use crate::api::ask_error::AskError;
use crate::driver::clock;
use crate::services::ServiceState;
use crate::services::verdict::Who;
use crate::settings::HumanDuration;
use crate::views::services::VerdictView;

/// Between two questions. Each answer says since when it holds, so no doubt slips through.
const POLL: Duration = Duration::from_millis(100);

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct WaitArgs {
    /// HOST, HOST/SERVICE, or /SERVICE on any host
    #[arg(required_unless_present = "majority", requires = "state")]
    who: Option<Who>,

    /// The state to wait for
    #[arg(value_parser = ["up", "down"])]
    state: Option<String>,

    /// Wait until this host sees more than half of the members
    #[arg(long, conflicts_with = "who")]
    majority: bool,

    /// The state must last so long, without any doubt, while this command runs
    #[arg(long = "for", value_name = "TIME", default_value = "0s")]
    lasts: HumanDuration,

    /// Give up after this time; 0s asks once [default: never]
    #[arg(long, value_name = "TIME")]
    timeout: Option<HumanDuration>,

    #[command(flatten)]
    socket: SocketArg,
}

const AFTER_HELP: &str = "\
Examples:
  phi wait db1/pg down --for 12s && ./fail-over
  phi wait /web up --timeout 1m
  phi wait --majority --timeout 0s

/SERVICE is up if one instance is up, and down only if all are down or have ended.

Warning: `HOST down` is also true if only the agent is dead or has left. To fail over, wait for a
service. Down means unreachable, not fenced.

Exit codes: 0 it is so, 1 it is not, 75 cannot tell (minority, suspect, unknown, never seen),
69 no agent, 77 not permitted. Only 0 permits action. In a minority, --majority exits with 1.";

pub(super) async fn run(args: &WaitArgs) -> Exit {
    wait(args).await.unwrap_or_else(|exit| exit)
}

async fn wait(args: &WaitArgs) -> Result<Exit, Exit> {
    let (client, who) = (connect::client(&args.socket)?, args.who.as_ref());
    let end = args.timeout.map_or(Timestamp::MAX, |it| clock::now().saturating_add(it.0));
    let is_down = args.state.as_deref() == Some("down");
    let wanted = if is_down { ServiceState::Down } else { ServiceState::Up };
    let mut streak = Streak { wanted, since: None };
    // Once the agent has answered, its absence is only a doubt. It may be restarting.
    let mut answer = Ok(client.verdict(who).await.map_err(unanswered)?);
    while streak.record(answer.as_ref().ok()) < Some(args.lasts.0) {
        if clock::now() >= end {
            return Ok(give_up(&answer.map_err(unanswered)?, wanted, who));
        }
        clock::sleep_until(end.min(clock::now().saturating_add(POLL))).await;
        answer = client.verdict(who).await;
    }
    Ok(Exit::Done)
}

fn give_up(
    VerdictView { state, why, .. }: &VerdictView,
    wanted: ServiceState,
    who: Option<&Who>,
) -> Exit {
    let text = who.map_or_else(|| why.clone(), |who| format!("{who} is {}: {why}", state.as_str()));
    if *state == wanted {
        Exit::CannotTell(format!("{text}, but not yet for the time of --for"))
    } else if *state == ServiceState::Unknown {
        Exit::CannotTell(text)
    } else {
        Exit::Failed(text)
    }
}

/// Keeps exit code 1 for a real answer.
fn unanswered(error: AskError) -> Exit {
    let exit = Exit::from(error);
    if let Exit::Failed(text) = exit { Exit::CannotTell(text) } else { exit }
}

/// Since when this command has seen the wanted state without a doubt.
#[derive(Debug)]
struct Streak {
    wanted: ServiceState,
    since: Option<Timestamp>,
}

impl Streak {
    /// Records an answer, or the lack of one. Returns how long the wanted state has lasted.
    fn record(&mut self, answer: Option<&VerdictView>) -> Option<Duration> {
        let before = self.since.take();
        let answer = answer.filter(|answer| answer.state == self.wanted)?;
        let now = answer.as_of_ns.0;
        let since = before.filter(|since| answer.since_ns.0 <= *since).unwrap_or(now);
        self.since = Some(since);
        Some(now.saturating_since(since).into())
    }
}

#[cfg(test)]
mod tests {
    use super::ServiceState::{Down, Unknown};
    use super::*;
    use crate::views::value::MonoNs;

    #[test]
    fn the_time_counts_from_the_first_sight_and_again_after_any_doubt() {
        let mut streak = Streak { wanted: Down, since: None };
        for (state, since, now, lasted) in [
            (Down, 1, 50, Some(0)),
            (Down, 1, 60, Some(10)),
            (Down, 65, 70, Some(0)),
            (Unknown, 75, 80, None),
            (Down, 65, 90, Some(0)),
        ] {
            let [since_ns, as_of_ns] = [since, now].map(|it| MonoNs(Timestamp::from_nanos(it)));
            let answer = VerdictView { state, why: String::new(), as_of_ns, since_ns };
            assert_eq!(streak.record(Some(&answer)), lasted.map(Duration::from_nanos));
        }
        assert_eq!((streak.record(None), streak.since), (None, None));
    }
}
