//! `phi key`: shows the keys of the local agent, and makes new ones.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::time::Duration;

use clap::Subcommand;
use phi_node::ident::Name;
use phi_node::internal::driver::new_key;
use phi_node::internal::proto::Liveness;
use serde_json::json;

use super::exit::{self, Exit};
use super::{SocketArg, connect, named, path_or_nothing};
use crate::api::keys::{KeyView, UnknownKeyView};
use crate::api::own::SelfView;
use crate::diagnosis::words::few;
use crate::settings::{HumanDuration, KEYS_DEFAULT, add_key};

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP, args_conflicts_with_subcommands = true)]
pub(super) struct KeyArgs {
    #[command(subcommand)]
    command: Option<KeyCommand>,

    /// Print JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    socket: SocketArg,
}

#[derive(Debug, Subcommand)]
enum KeyCommand {
    /// Generate a key, write it to the key directory, and print its path
    New {
        /// Key directory [default: /etc/phi/keys.d]
        #[arg(long, env = "PHI_KEYS", value_name = "DIR", value_parser = path_or_nothing())]
        keys: Option<PathBuf>,
    },
}

const AFTER_HELP: &str = "\
All hosts in a cluster need the same encryption key. To create the first one:

  phi key new          on one host; then copy the file to the same directory on all others

To rotate the key of a running cluster without raising alerts:

  1. phi key new       on one host; copy the file to all others, and reload each agent (SIGHUP)
  2. phi key           on each host, until no member uses the old key
  3. rm OLD-FILE       on all hosts, and reload each agent

You can update the hosts in any order. A host that was offline can still rejoin before step 3.";

pub(super) async fn run(args: &KeyArgs) -> Exit {
    let done = match &args.command {
        Some(KeyCommand::New { keys }) => make(keys.as_ref()),
        None => show(args).await,
    };
    match done {
        Ok(text) => exit::print(&text),
        Err(exit) => exit,
    }
}

fn make(dir: Option<&PathBuf>) -> Result<String, Exit> {
    let dir = named(dir).cloned().unwrap_or_else(|| KEYS_DEFAULT.into());
    let key = new_key().map_err(|error| Exit::Failed(format!("no random bytes: {error}")))?;
    let path = add_key(&dir, &key).map_err(|error| Exit::Failed(error.to_string()))?;
    Ok(format!("{}\n", path.display()))
}

async fn show(args: &KeyArgs) -> Result<String, Exit> {
    let client = connect::client(&args.socket)?;
    let own = client.own().await?;
    if let Some(warning) = plaintext_warning(&own) {
        exit::warn(warning);
    }
    if args.json {
        return Ok(format!("{}\n", json!({ "keys": own.keys, "unknown_keys": own.unknown_keys })));
    }
    let absent = client.members_with(&[Liveness::Away, Liveness::Down], None).await?.members;
    let absent: Vec<&str> = absent.iter().map(|member| member.name.as_str()).collect();
    let warning = (own.keys.len() > 1 && !absent.is_empty())
        .then(|| format!("Absent members may still need an old key: {}\n", few(&absent)));
    Ok(table(&own) + &warning.unwrap_or_default())
}

/// Returns a warning if the agent sends or accepts unencrypted messages.
fn plaintext_warning(own: &SelfView) -> Option<&'static str> {
    if own.insecure_plaintext {
        return Some(
            "INSECURE: this agent accepts plaintext, so anyone on the network can forge messages; \
             give all hosts a key, and then turn off `insecure-plaintext`",
        );
    }
    // Without `insecure-plaintext`, an agent that has no key listens only on loopback.
    own.keys.iter().any(|key| key.seals && key.is_plaintext()).then_some(
        "this agent has no key, so it sends plaintext and listens only on loopback; to create a \
         key: phi key new",
    )
}

fn table(own: &SelfView) -> String {
    let mut text = format!("{:<10} {:<9} {:<10} USED BY\n", "KEY", "ENCRYPTS", "LAST USED");
    for key in &own.keys {
        let KeyView { id, used_age_s, used_by, .. } = key;
        // The API marks the entry that the agent sends with, even if that entry encrypts nothing.
        let seals = if key.seals && !key.is_plaintext() { "yes" } else { "no" };
        let used = used_age_s.map_or_else(|| "–".to_owned(), ago);
        // Old members of a host may have its name, too.
        let names: BTreeSet<&str> = used_by.iter().map(Name::as_str).collect();
        let own = key.seals.then_some("this host");
        let names: Vec<&str> = own.into_iter().chain(names).collect();
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{id:<10} {seals:<9} {used:<10} {}", few(&names));
    }
    for UnknownKeyView { id, from, count, age_s, .. } in &own.unknown_keys {
        let _ = writeln!(
            text,
            "{from} used the key {id}, which this agent lacks: {count}×, the last {} ago",
            ago(*age_s)
        );
    }
    text
}

/// Returns a time in whole seconds.
fn ago(seconds: f64) -> String {
    let time = Duration::try_from_secs_f64(seconds.max(0.0)).unwrap_or(Duration::MAX);
    HumanDuration(Duration::from_secs(time.as_secs())).to_string()
}

#[cfg(test)]
mod tests {
    use serde_json::from_value;

    use super::*;
    use crate::diagnosis::cluster;

    #[tokio::test]
    async fn a_key_causes_a_warning_only_while_the_agent_also_accepts_plaintext() {
        let (_, mut own) = cluster(0).await;
        let key = json!({ "id": "50201d52", "seals": true, "used_by": [] });
        own.keys = vec![from_value(key).unwrap()];
        assert!(table(&own).contains("50201d52   yes "), "{}", table(&own));
        assert!(table(&own).starts_with("KEY        ENCRYPTS "), "{}", table(&own));
        assert_eq!(plaintext_warning(&own), None);

        own.insecure_plaintext = true;
        assert!(plaintext_warning(&own).unwrap().starts_with("INSECURE"));
    }
}
