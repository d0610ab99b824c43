//! Decides which trouble with the agent deserves a warning. Reads no clock and does no IO.
//!
//! cron mails all that a job prints, and a job needs its agent only at the end of a run. So a
//! missing agent is no news until the result is lost. But only the agent knows what is a job.

use phi_core::Timestamp;
use phi_node::ident::Name;
use phi_node::internal::services::TakenAs;

use super::link::{Cause, Failure, PATIENCE};

/// What has become of the reports so far.
#[derive(Debug)]
pub(super) struct Contact {
    name: Name,
    started: Timestamp,
    /// The agent's last answer.
    taken_as: Option<TakenAs>,
    /// Whether the last warning was of a refusal, if there was one since that answer.
    warned_of_refusal: Option<bool>,
    /// Why the last attempt failed, if no warning has said so.
    unreported: Option<String>,
}

impl Contact {
    pub(super) const fn new(name: Name, now: Timestamp) -> Self {
        Self { name, started: now, taken_as: None, warned_of_refusal: None, unreported: None }
    }

    pub(super) const fn taken_as(&self) -> Option<TakenAs> {
        self.taken_as
    }

    pub(super) fn is_job(&self) -> bool {
        self.taken_as == Some(TakenAs::Job)
    }

    pub(super) fn on_taken(&mut self, taken_as: TakenAs) {
        self.taken_as = Some(taken_as);
        self.warned_of_refusal = None;
        self.unreported = None;
    }

    /// Records a failed attempt. Returns the warning to print now.
    pub(super) fn on_failure(
        &mut self,
        failure: Failure,
        is_last: bool,
        now: Timestamp,
    ) -> Option<String> {
        let is_refusal = failure.cause == Cause::Refusal;
        if self.warned_of_refusal == Some(is_refusal) {
            return None;
        }
        let why = failure.exit.parts().1.unwrap_or_default();
        let may_pass = match self.taken_as {
            Some(taken_as) => taken_as == TakenAs::Job,
            // It may be a job that has started during a restart of the agent.
            None => is_last || now < self.started + PATIENCE,
        };
        if may_pass && !is_refusal {
            self.unreported = Some(why);
            return None;
        }
        self.warned_of_refusal = Some(is_refusal);
        self.unreported = None;
        let plan = if is_last { "" } else { ", and will keep trying" };
        Some(format!("cannot report {}{plan}: {why}", self.name))
    }

    /// Returns the warning for a last report that no agent has taken.
    pub(super) fn warning_of_lost_end(&self) -> String {
        let name = &self.name;
        let loss = match self.taken_as {
            Some(TakenAs::Job) => {
                format!("the result of this run of {name} is lost, so its last deadline applies")
            }
            Some(TakenAs::Service) => {
                "the agent did not learn of this end, and will report the service as down"
                    .to_owned()
            }
            None => format!("cannot report {name}, so no agent has learned how it ended"),
        };
        match &self.unreported {
            Some(why) => format!("{loss}: {why}"),
            None => loss,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::cli::exit::Exit;

    /// Plays the agent's answers, one a second. Returns the seconds that had a warning.
    fn warnings(script: &str) -> Vec<u64> {
        let mut contact = Contact::new("a".parse().unwrap(), Timestamp::ORIGIN);
        let mut seconds = Vec::new();
        for (second, word) in (0..).zip(script.split(' ')) {
            let cause = if word == "refused" { Cause::Refusal } else { Cause::Absence };
            let failure = Failure { exit: Exit::Failed(word.to_owned()), cause };
            let now = Timestamp::ORIGIN + Duration::from_secs(second);
            match word {
                "job" => contact.on_taken(TakenAs::Job),
                "service" => contact.on_taken(TakenAs::Service),
                _ => {
                    seconds
                        .extend(contact.on_failure(failure, word == "last", now).map(|_| second));
                }
            }
        }
        seconds
    }

    #[test]
    fn a_missing_agent_costs_a_job_no_warning_and_a_service_one() {
        for (script, expected) in [
            ("job - - - - - - - job - last job", &[][..]),
            ("- - - - - last job", &[]),
            ("- - - - - - - service", &[5]),
            ("service - - service - last", &[1, 4]),
            ("job service -", &[2]),
            ("refused refused job refused", &[0, 3]),
            ("service - refused refused -", &[1, 2, 4]),
        ] {
            assert_eq!(warnings(script), expected, "{script}");
        }
    }
}
