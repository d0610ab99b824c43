//! `phi wait`: an exit code that a program may act on.

use std::mem;
use std::time::Duration;

use phi_core::Timestamp;
use phi_node::internal::driver::clock;
use phi_node::internal::services::ServiceState;
use phi_node::internal::services::verdict::{Question, Who};

use super::exit::{Exit, warn};
use super::{SocketArg, connect};
use crate::api::ask_error::AskError;
use crate::api::client::ApiClient;
use crate::settings::HumanDuration;
use crate::views::services::VerdictView;

/// Between two questions. Each answer says since when it holds, so no doubt slips through.
const POLL: Duration = Duration::from_millis(100);
/// Between two searches for a host that may have been renamed.
const LOOK_UP: Duration = Duration::from_secs(1);
/// How long to repeat a question that the agent has not taken.
const REPEAT_FOR: Duration = Duration::from_millis(500);
/// The time for an answer when `--timeout` has ended, or is shorter.
const LAST_ANSWER: Duration = Duration::from_millis(750);
/// The same for a question about a failure, which the agent [holds](Question::held_for) longer.
const LAST_ANSWER_ON_FAILURE: Duration =
    Question::Failure.held_for().saturating_add(Duration::from_millis(500));

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct WaitArgs {
    /// HOST, HOST/SERVICE, or /SERVICE on any host
    #[arg(required_unless_present = "majority", requires = "state")]
    who: Option<Who>,

    /// The state to wait for
    state: Option<Wanted>,

    /// Wait until this host can reach a majority of the cluster
    #[arg(long, conflicts_with = "who")]
    majority: bool,

    /// Require the state to hold continuously for this long while the command runs
    #[arg(long = "for", value_name = "TIME", default_value = "0s")]
    lasts: HumanDuration,

    /// Give up after this time; 0s checks once [default: never]
    #[arg(long, value_name = "TIME")]
    timeout: Option<HumanDuration>,

    #[command(flatten)]
    socket: SocketArg,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Wanted {
    /// Ready for use
    Up,
    /// Should not be used; suitable for routing and alerts
    Down,
    /// There is evidence of a failure; suitable for failover
    Failed,
}

const AFTER_HELP: &str = "\
Examples:
  phi wait app1/worker failed --for 15s && ./fence-and-replace
  phi wait /web up --timeout 1m
  phi wait --majority --timeout 0s

/SERVICE is up if any instance is up, and down only if all instances are down or have ended.
/SERVICE has failed if it is down, and the last instance that was up has failed.

While the agent confirms the loss of a host, `down` and `failed` wait for the result, even beyond
--timeout. With --for, they do not.

If the host is renamed, the command prints a notice and continues with the new name.

Warning: to fail over, wait for `failed`, not `down`. A service is also down after a planned stop
or when only `phi beat` has died, and a host is down when only its agent has died. Even a failed
service may still be running, because phi does no fencing. Nor does phi know whether a replacement
has current data, so fail a database over with its own tool.

Exit codes: 0 condition met, 1 not met, 75 undetermined (minority, suspect, unknown, never seen),
69 agent unavailable, 77 permission denied. Act only on 0. In a minority, --majority exits with 1.";

pub(super) async fn run(args: &WaitArgs) -> Exit {
    wait(args).await.unwrap_or_else(|exit| exit)
}

async fn wait(args: &WaitArgs) -> Result<Exit, Exit> {
    let client = connect::client(&args.socket)?;
    let mut subject =
        Subject { who: args.who.clone(), id: None, state: None, looked_up: Timestamp::ORIGIN };
    let end = args.timeout.map_or(Timestamp::MAX, |it| clock::now() + it.0);
    let wanted = args.state.unwrap_or(Wanted::Up);
    let question = if wanted == Wanted::Failed { Question::Failure } else { Question::State };
    // A handler asks just while the loss is confirmed. That cannot give `up`, or make up for --for.
    let awaits_confirmation = wanted != Wanted::Up && args.lasts.0.is_zero();
    let mut streak = Streak { wanted, since: None, last_answer: None };
    // Once the agent has answered, its absence is only a doubt. It may be restarting.
    let mut answer = Ok(ask(&client, subject.who.as_ref(), question, end).await?);
    let mut has_warned = false;
    while streak.record(answer.as_ref().ok()) < Some(args.lasts.0) {
        if let Ok(about_old_name) = &answer
            && subject.follow(about_old_name, &client, end).await
        {
            answer = ask(&client, subject.who.as_ref(), question, end).await;
            continue;
        }
        let who = subject.who.as_ref();
        let is_pending = answer.as_ref().is_ok_and(|answer| answer.pending);
        // The agent ends that within a lease, with a proof or with the loss of its majority.
        let last_question = if is_pending && awaits_confirmation { Timestamp::MAX } else { end };
        if clock::now() >= last_question {
            return Ok(give_up(&answer?, wanted, who));
        }
        let is_unknown = answer.as_ref().is_ok_and(|it| it.never_seen);
        if let Some(who) = who.filter(|_| is_unknown && !has_warned) {
            warn(&format!("this agent does not know {who} yet; waiting for it"));
            has_warned = true;
        }
        clock::sleep_until(last_question.min(clock::now() + POLL)).await;
        answer = ask(&client, who, question, end).await;
    }
    Ok(Exit::Done)
}

/// Asks once. A frozen agent does not hold the command long after its `end`.
async fn ask(
    client: &ApiClient,
    who: Option<&Who>,
    question: Question,
    end: Timestamp,
) -> Result<VerdictView, Exit> {
    let least = match question {
        Question::State => LAST_ANSWER,
        Question::Failure => LAST_ANSWER_ON_FAILURE,
    };
    let left = (end - clock::now()).max(least);
    let answer = tokio::time::timeout(left, ask_until_heard(client, who, question)).await;
    answer
        .map_err(|_late| Exit::NoResponse("the agent did not answer in time".to_owned()))?
        .map_err(unanswered)
}

/// Repeats a question whose connection the agent has closed. It does that while a user has too
/// many, as when a dozen handlers ask at once.
async fn ask_until_heard(
    client: &ApiClient,
    who: Option<&Who>,
    question: Question,
) -> Result<VerdictView, AskError> {
    let last_try = clock::now() + REPEAT_FOR;
    loop {
        match client.verdict(who, question).await {
            Err(AskError::Closed { .. }) if clock::now() < last_try => {
                clock::sleep_until(clock::now() + POLL).await;
            }
            result => return result,
        }
    }
}

fn give_up(answer: &VerdictView, wanted: Wanted, who: Option<&Who>) -> Exit {
    let VerdictView { state, why, .. } = answer;
    let text = match (who, wanted, answer.failed) {
        (None, ..) => why.clone(),
        (Some(who), Wanted::Failed, Some(true)) => format!("{who} has failed: {why}"),
        (Some(who), Wanted::Failed, Some(false)) => {
            format!("{who} is {}, with no evidence of a failure: {why}", state.as_str())
        }
        (Some(who), Wanted::Failed, None) => format!("cannot tell whether {who} has failed: {why}"),
        (Some(who), ..) => format!("{who} is {}: {why}", state.as_str()),
    };
    if wanted.is_met(answer) {
        Exit::CannotTell(format!("{text}, but not yet for the time of --for"))
    } else if *state == ServiceState::Unknown {
        Exit::CannotTell(text)
    } else {
        Exit::Failed(text)
    }
}

impl Wanted {
    fn is_met(self, answer: &VerdictView) -> bool {
        match self {
            Self::Up => answer.state == ServiceState::Up,
            Self::Down => answer.state == ServiceState::Down,
            Self::Failed => answer.failed == Some(true),
        }
    }
}

/// Keeps exit code 1 for a real answer.
fn unanswered(error: AskError) -> Exit {
    let exit = Exit::from(error);
    if let Exit::Failed(text) = exit { Exit::CannotTell(text) } else { exit }
}

/// What the command waits for. The agent is asked by name, and only the id survives a rename.
#[derive(Debug)]
struct Subject {
    who: Option<Who>,
    /// The member that had the name of the host when it was last looked up.
    id: Option<String>,
    /// The state in the answer that led to that look-up.
    state: Option<ServiceState>,
    looked_up: Timestamp,
}

impl Subject {
    /// Takes the new name of the host, if the old one is gone. Returns whether it has.
    async fn follow(&mut self, answer: &VerdictView, client: &ApiClient, end: Timestamp) -> bool {
        let Some(host) = self.who.as_mut().and_then(|who| who.host.as_mut()) else { return false };
        // The list can be long. A name passes to another member only while its agent is stopped,
        // and that shows in the state.
        let now = clock::now();
        let may_be_renamed = answer.never_seen && now >= self.looked_up + LOOK_UP;
        if now >= end || self.state == Some(answer.state) && !may_be_renamed {
            return false;
        }
        let left = end - now;
        let Ok(Ok(view)) = tokio::time::timeout(left, client.members()).await else { return false };
        self.state = Some(answer.state);
        self.looked_up = now;
        let bearers = view.members.iter().filter(|it| it.name == *host);
        if let Some(bearer) = bearers.max_by_key(|it| it.state.is_present()) {
            self.id = Some(bearer.id.clone());
            return false;
        }
        let Some(same) = view.members.iter().find(|it| Some(&it.id) == self.id.as_ref()) else {
            return false;
        };
        warn(&format!("{host} is called {} now; waiting for that", same.name));
        host.clone_from(&same.name);
        true
    }
}

/// Since when the wanted state has held without a doubt, while this command was watching.
#[derive(Debug)]
struct Streak {
    wanted: Wanted,
    since: Option<Timestamp>,
    /// The time of the answer to the previous question, if the agent gave one.
    last_answer: Option<Timestamp>,
}

impl Streak {
    /// Records an answer, or the lack of one. Returns how long the wanted state has lasted.
    fn record(&mut self, answer: Option<&VerdictView>) -> Option<Duration> {
        if answer.is_some_and(|answer| answer.paused) {
            return None; // the next answer says whether the state has held meanwhile
        }
        let before = self.since.take();
        let last_answer = mem::replace(&mut self.last_answer, answer.map(|it| it.as_of_ns.0));
        let answer = answer.filter(|answer| self.wanted.is_met(answer))?;
        let (began, now) = (answer.since_ns.0, answer.as_of_ns.0);
        // The agent holds an answer while it confirms a failure, and that time counts.
        let is_new = last_answer.is_some_and(|last_answer| began > last_answer);
        let start = if is_new { began } else { now };
        let since = before.filter(|since| began <= *since).unwrap_or(start);
        self.since = Some(since);
        Some(now - since)
    }
}

#[cfg(test)]
mod tests {
    use super::ServiceState::{Down, Unknown};
    use super::*;
    use crate::views::value::MonoNs;

    #[test]
    fn only_time_counts_that_the_command_has_watched_without_a_doubt() {
        let mut streak = Streak { wanted: Wanted::Down, since: None, last_answer: None };
        for (state, since, now, lasted) in [
            (Down, 1, 50, Some(0)),
            (Unknown, 55, 55, None), // only paused
            (Down, 1, 60, Some(10)),
            (Down, 65, 70, Some(5)),
            (Unknown, 75, 80, None),
            (Down, 65, 90, Some(0)),
            (Unknown, 95, 100, None),
            (Down, 101, 120, Some(19)), // held
        ] {
            let [since_ns, as_of_ns] = [since, now].map(|it| MonoNs(Timestamp::from_nanos(it)));
            let answer = VerdictView {
                state,
                why: String::new(),
                as_of_ns,
                since_ns,
                failed: None,
                never_seen: false,
                paused: now == 55,
                pending: false,
            };
            assert_eq!(streak.record(Some(&answer)), lasted.map(Duration::from_nanos));
        }
        assert_eq!((streak.record(None), streak.since, streak.last_answer), (None, None, None));
    }
}
