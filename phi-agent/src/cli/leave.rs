//! `phi leave`: stops the local agent, permanently or for a while.

use phi_node::ident::Name;
use phi_node::internal::proto::AWAY_MAX;
use phi_node::internal::services::ServiceState;

use super::exit::{self, Exit};
use super::{SocketArg, connect};
use crate::api::leave::LeaveOutcome;
use crate::diagnosis::words::few;
use crate::settings::HumanDuration;
use crate::views::own::SelfView;
use crate::views::services::{ServiceView, ServicesView};

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct LeaveArgs {
    /// Announce that the agent will be back within this time, up to 1day
    #[arg(long, value_name = "TIME", value_parser = back_within)]
    back_within: Option<HumanDuration>,

    /// Print the agent's response as JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    socket: SocketArg,
}

const AFTER_HELP: &str = "\
The agent leaves the cluster permanently, and the other members show it as `left`.

With --back-within, they show it as `away`, and raise an alert only if it is not back in time:

  phi leave --back-within 30m && reboot

In both cases, the services of this host leave the lists of `phi available`, even if they keep
running. The command names those that are healthy.

The agent waits about six seconds for a member to confirm. If it lists members as up and none
confirms, the command warns, or with --back-within exits with 1. The same exit code means that the
maintenance window is saved neither on this host's disk nor on another member.

The agent stops even then. To restart it, `systemctl restart phi` is enough.

If groups of members reach each other only through this host, such as its containers and the other
hosts, the command names the groups and exits with 1. The agent then keeps running. Stop the group
that is not to stay, and repeat the command. With --back-within, the command only warns.

Run this command as root or as the agent's user. Other users get exit code 77.";

/// Parses the value of `--back-within`.
fn back_within(text: &str) -> Result<HumanDuration, String> {
    let time: HumanDuration = text.parse().map_err(|error| format!("{error}"))?;
    if time.0.is_zero() || time.0 > AWAY_MAX {
        let max = HumanDuration(AWAY_MAX);
        return Err(format!("{time} is out of range; choose a time above 0 and at most {max}"));
    }
    Ok(time)
}

pub(super) async fn run(args: &LeaveArgs) -> Exit {
    try_run(args).await.unwrap_or_else(|exit| exit)
}

async fn try_run(args: &LeaveArgs) -> Result<Exit, Exit> {
    let client = connect::client(&args.socket)?;
    let own = client.own().await?;
    if let Some(link) = only_link(&own) {
        if args.back_within.is_none() {
            return Err(Exit::Failed(format!(
                "{} has not left. {link} They would keep counting each other as down, which can \
                 cost the majority. Choose the group that stays, let the other members leave, and \
                 repeat this command",
                own.name
            )));
        }
        exit::warn(&format!(
            "{link} Until it is back, they report each other as down, and can lose their majority"
        ));
    }
    // These are needed only for a note, so an error must not keep the agent from leaving.
    let services = client.services(false).await.ok();
    let response = client.leave(args.back_within.map(|time| time.0)).await?;
    let name = &own.name;
    let is_unconfirmed = response.outcome == LeaveOutcome::Unconfirmed;
    let text = match args.back_within {
        _ if args.json => exit::json(&response)?,
        Some(_) if is_unconfirmed => format!("{name} has stopped.\n"),
        Some(time) => format!(
            "{name} has stopped. Start it again within {time}, with the same state directory.\n"
        ),
        None => format!("{name} has left.\n"),
    };
    let printed = exit::print(&text);
    let is_maintenance = args.back_within.is_some();
    if let Some(note) = services.and_then(|all| unlisted(&own, &all, is_maintenance)) {
        exit::warn(&note);
    }
    // A warning would not stop `phi leave --back-within 30m && reboot`.
    if is_unconfirmed && is_maintenance {
        return Err(Exit::Failed(format!(
            "no member has confirmed the maintenance, so the others may report {name} as down, \
             and start a failover. Do not reboot yet. Check the network, start the agent, and \
             repeat this command"
        )));
    }
    if let Some(warning) = warning(&own, response.outcome, is_maintenance) {
        exit::warn(&warning);
    }
    Ok(printed)
}

/// Names the groups of members that reach each other only through this host, if there are any.
fn only_link(own: &SelfView) -> Option<String> {
    let list = |group: &Vec<Name>| {
        let names: Vec<&str> = group.iter().map(Name::as_str).collect();
        format!("({})", few(&names))
    };
    let groups: Vec<String> = own.linked_groups.iter().map(list).collect();
    let (name, groups) = (&own.name, groups.join(", "));
    (!groups.is_empty())
        .then(|| format!("These groups reach each other only through {name}: {groups}."))
}

/// Names the healthy services that the leave takes out of the lists. `all` is from just before it.
fn unlisted(own: &SelfView, all: &ServicesView, is_maintenance: bool) -> Option<String> {
    // No proxy on another host sends requests to a job, or to a server on loopback.
    let takes_requests = |service: &&ServiceView| {
        service.state == ServiceState::Up && !service.is_declared_job() && !service.local_only
    };
    let local = all.services.iter().filter(|service| service.id == own.id);
    let path = |service: &ServiceView| format!("{}/{}", own.name, service.service);
    let paths: Vec<String> = local.filter(takes_requests).map(path).collect();
    if paths.is_empty() {
        return None;
    }
    let outlook = if is_maintenance {
        "That ends when the agent is back"
    } else {
        "To undo that, start the agent again. To serve without phi, give the proxy a static entry"
    };
    Some(format!(
        "`phi available` no longer lists {}, so proxies that follow it send no requests there. \
         {outlook}",
        few(&paths)
    ))
}

/// Returns which members may have missed the leave. `own` is from just before it.
fn warning(own: &SelfView, outcome: LeaveOutcome, is_maintenance: bool) -> Option<String> {
    let name = &own.name;
    let cause = if outcome == LeaveOutcome::Unconfirmed {
        "no member has confirmed the leave".to_owned()
    } else if !own.majority.held || !own.is_connected() {
        // A confirmation does not cross a partition.
        format!("{name} saw no majority, so members that it could not reach have not heard this")
    } else {
        return None;
    };
    Some(if is_maintenance {
        format!("{cause}. If any of them runs, it may report the services of {name} as failed")
    } else {
        format!("{cause}. If a member shows {name} as down, run there: phi forget {name}")
    })
}
