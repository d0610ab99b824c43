//! `phi status`, and `phi` alone: is all well? If not: what, since when, and what to do.

mod member;

use std::time::SystemTime;

use phi_node::internal::driver::{LEFT_FILE, STATE_FILE};

use super::exit::{self, Exit};
use super::{SocketArg, connect};
use crate::api::ask_error::AskError;
use crate::api::client::ApiClient;
use crate::api::own::SelfView;
use crate::api::view::MembersView;
use crate::diagnosis::words::{address, time};
use crate::diagnosis::{Problem, Status};
use crate::settings::Surroundings;

/// The most problems that are printed in full.
const SHOWN_MAX: usize = 8;

/// How often questions are asked again if something happens between the answers.
const AGAIN_MAX: usize = 5;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct StatusArgs {
    /// Name, id or address of a member, or HOST/SERVICE [default: the whole cluster]
    #[arg(value_parser = super::nonempty())]
    name: Option<String>,

    #[command(flatten)]
    output: OutputArgs,
}

// `guesses` names these flags too, and passes them on to a subcommand.
/// What `phi` alone accepts, too.
#[derive(Debug, clap::Args)]
pub(super) struct OutputArgs {
    /// Print JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    socket: SocketArg,
}

impl StatusArgs {
    /// Returns the arguments that ask about all members.
    pub(super) const fn of_all(output: OutputArgs) -> Self {
        Self { name: None, output }
    }
}

const AFTER_HELP: &str = "\
Examples:

  phi                 Show the health of the cluster
  phi status db3      Show why db3 is down, and what to do
  phi status db3/pg   Show the same for a service

Exit codes: 0 healthy, 3 this host is cut off, 4 any other problem, 69 agent unavailable,
75 the name is unknown here, but this host may have missed it.";

/// The steps for a host where an agent ran before.
const AGAIN: &str = "

This host has the files of an agent.
  To see why it stopped:  journalctl -u phi -n 20
  To start it again:      systemctl start phi";

/// The steps for a host that never had an agent.
const FIRST_STEPS: &str = "

To try it on this host alone:  phi demo

1  Give it a key:     copy /etc/phi/keys.d from another host,
                      or make the first one: phi key new
2  Start an agent:    phi run --seed HOST, with the name of another host
3  See all of them:   phi members";

pub(super) async fn run(args: &StatusArgs) -> Exit {
    match try_run(args).await {
        Ok((text, exit)) => exit::print(&text).or_if_done(exit),
        Err(Exit::NoAgent(reason)) if !args.output.json && args.name.is_none() => {
            Exit::NoAgent(reason + &next_steps())
        }
        Err(exit) => exit,
    }
}

/// Returns what to do on a host where no agent answers, after a look at the files of the last one.
fn next_steps() -> String {
    let dir = Surroundings::here().state_dir;
    let written = |file| dir.as_ref()?.join(file).metadata().ok()?.modified().ok();
    if let Some(at) = written(LEFT_FILE) {
        let at = day_and_time(at);
        return format!(
            "\n\nThis host left the cluster permanently{at}.\n  \
             To bring it back:  systemctl start phi"
        );
    }
    // Only root and the agent's user can see the state of the unit's agent.
    let had_agent = written(STATE_FILE).is_some() || crate::api::unit::is_installed();
    if had_agent { AGAIN.to_owned() } else { FIRST_STEPS.to_owned() }
}

/// Returns a time in words, or nothing if the clock was wrong then.
fn day_and_time(at: SystemTime) -> String {
    let age = at.elapsed().map(|age| age.as_secs_f64());
    let at = jiff::Timestamp::try_from(at).map(|at| at.to_string());
    at.ok().zip(age.ok()).map_or_else(String::new, |(at, age)| format!(" at {}", time(&at, age)))
}

/// Returns what to print, and the result.
async fn try_run(args: &StatusArgs) -> Result<(String, Exit), Exit> {
    let client = connect::client(&args.output.socket)?;
    match &args.name {
        Some(name) if name.contains('/') => {
            super::services::status(&client, name, args.output.json).await
        }
        Some(name) => member::status(&client, name, args.output.json).await,
        None => status(&client, args.output.json).await,
    }
}

async fn status(client: &ApiClient, json: bool) -> Result<(String, Exit), Exit> {
    let (members, own) = both(client).await?;
    let past = if Status::needs_history(&members, &own) {
        client.history(None).await?.events
    } else {
        Vec::new()
    };
    let services = client.services(false).await?.with_namesakes(&members);
    let status = Status::new(&members, &own, &past).with_services(&services);
    let status = status.with_findings(&client.findings(false).await?, &members);
    let status = status.with_neighbour_tables(&members);
    let exit = if !own.is_connected() {
        Exit::CutOff
    } else if status.well {
        Exit::Done
    } else {
        Exit::Troubled
    };
    Ok((if json { exit::json(&status)? } else { text(&status.folded(&members, &own)) }, exit))
}

/// Asks for the members and for the agent itself, with the same events behind both answers.
async fn both(client: &ApiClient) -> Result<(MembersView, SelfView), AskError> {
    let ask = async || Ok((client.members().await?, client.own().await?));
    until_they_fit(ask, |(members, own)| members.seq == own.seq).await
}

/// Asks several questions until their answers fit, but only a few times.
async fn until_they_fit<T, E>(
    ask: impl AsyncFn() -> Result<T, E>,
    fit: impl Fn(&T) -> bool,
) -> Result<T, E> {
    let mut answers = ask().await?;
    for _ in 0..AGAIN_MAX {
        if fit(&answers) {
            break;
        }
        answers = ask().await?;
    }
    Ok(answers)
}

fn text(status: &Status) -> String {
    if let Some(setup) = &status.setup {
        return setup.clone();
    }
    let shown = status.problems.iter().take(SHOWN_MAX).map(paragraph);
    let rest = status.problems.len().saturating_sub(SHOWN_MAX);
    let rest = (rest > 0)
        .then(|| format!("… and {rest} more; see `phi members --down` and `phi services`\n"));
    let summary = status.summary();
    let summary =
        [&summary].into_iter().chain(&status.notes).flat_map(|line| [line, "\n"]).collect();
    shown.chain(rest).chain([summary]).collect::<Vec<_>>().join("\n")
}

fn paragraph(problem: &Problem) -> String {
    let about = problem.subject().map_or_default(|name| format!("{name}  "));
    let state = problem.title();
    let since = problem.since_in_words().map_or_default(|since| format!(" since {since}"));
    let at = problem.addr.map_or_default(|addr| format!("   {}", address(addr)));
    let down =
        problem.victims().iter().map(|it| format!("  Down {it}\n")).collect::<Vec<_>>().concat();
    let Problem { what, advice, .. } = problem;
    format!("{about}{state}{since}{at}\n  Why  {what}\n{down}  Do   {advice}\n")
}

#[cfg(test)]
mod tests {
    use phi_node::internal::proto::Liveness;
    use serde_json::{from_value, json};

    use super::*;
    use crate::diagnosis::cluster;
    use crate::views::services::{ServiceView, ServicesView};

    /// Method: db1 is down with three services, and db2 is up with one that is down.
    #[tokio::test]
    async fn a_dead_host_and_its_services_are_one_block_but_separate_entries() {
        let (mut view, own) = cluster(2).await;
        view.members[1].name = "db1".parse().unwrap();
        view.members[1].addr = "192.0.2.1:1".parse().unwrap();
        view.members[1].state = Liveness::Down;
        view.members[2].name = "db2".parse().unwrap();
        let services = [(1, "a"), (1, "b"), (1, "c"), (2, "a")].map(|(place, name)| {
            let host = &view.members[place];
            ServiceView::example(&json!({
                "member": host.name, "id": host.id, "addr": host.addr, "service": name,
                "reason": "port-closed",
            }))
        });
        let services = ServicesView { services: services.into(), ..ServicesView::default() };
        for (reason, answers, blocks) in
            [("silent", false, 2), ("silent", true, 5), ("refused", false, 5)]
        {
            let why = json!({
                "reason": reason, "host_answers": answers, "accused_by": [], "observers": 2,
                "confirmed": true,
            });
            view.members[1].why = Some(from_value(why).unwrap());
            let status = Status::new(&view, &own, &[]).with_services(&services);
            let named = status.problems.iter().map(|problem| json!(problem)["service"].clone());
            assert_eq!(json!(named.collect::<Vec<_>>()), json!([null, "a", "b", "c", "a"]));

            let text = text(&status.folded(&view, &own));
            assert_eq!(text.matches("  Why  ").count(), blocks, "{text}");
            assert_eq!(text.contains("  Down db1/a, db1/b, db1/c\n"), blocks == 2, "{text}");
            assert!(text.contains("db2  SERVICE DOWN"), "{text}");
        }
    }
}
