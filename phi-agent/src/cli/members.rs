//! `phi members`: lists all members, the troubled ones first.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, IsTerminal};

use comfy_table::{CellAlignment, Table, presets};
use phi_node::ident::Name;
use phi_node::internal::proto::Liveness;

use super::exit::{self, Exit};
use super::terminal::{length, level};
use super::{SocketArg, connect, formats};
use crate::api::view::{MemberView, MembersView};
use crate::api::visible::quoted;
use crate::diagnosis::Bearing;
use crate::diagnosis::words::{self, address, coarse, is_missing, name, warning};
use crate::views::terms::Standing;

/// The width of a terminal that states none.
const COLUMNS: usize = 80;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
#[expect(clippy::struct_excessive_bools, reason = "each one is a flag")]
pub(super) struct MembersArgs {
    /// Show only members that are down or suspect
    #[arg(long)]
    down: bool,

    /// Show only members with this label
    #[arg(long, value_name = "KEY=VALUE", value_parser = pair)]
    label: Option<String>,

    /// Show all columns, even if they do not fit the terminal
    #[arg(long)]
    wide: bool,

    /// Print the list in a machine-readable format
    #[arg(long, value_enum, value_name = "FORMAT", conflicts_with = "wide")]
    format: Option<Format>,

    /// Same as --format json
    #[arg(long, conflicts_with_all = ["format", "wide"])]
    json: bool,

    #[command(flatten)]
    socket: SocketArg,
}

pub(super) fn pair(text: &str) -> Result<String, &'static str> {
    if text.contains('=') { Ok(text.to_owned()) } else { Err("write it as KEY=VALUE") }
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Format {
    /// The response to `GET /v1/members`
    Json,
    /// The response to `GET /metrics`
    Prometheus,
    /// Lines for /etc/hosts
    Hosts,
}

const AFTER_HELP: &str = "\
Examples:

  phi members --label role=db        List all database hosts
  phi members --down --json          List unhealthy members for a script

SUSPICION is 0 while a member is heard, 2 to 8 while it is silent, and 10 when it is absent. --wide
adds the raw φ of the members that this host monitors. Agent versions are shown if they differ.

Exit code 3 means that this host is cut off from the cluster, so the list may be stale.";

pub(super) async fn run(args: &MembersArgs) -> Exit {
    match try_run(args).await {
        Ok((text, is_connected)) => {
            let printed = exit::print(&text);
            if is_connected { printed } else { printed.or_if_done(Exit::CutOff) }
        }
        Err(exit) => exit,
    }
}

/// Returns what to print, and whether this host can reach the others.
async fn try_run(args: &MembersArgs) -> Result<(String, bool), Exit> {
    let client = connect::client(&args.socket)?;
    let states = if args.down { &[Liveness::Down, Liveness::Suspect][..] } else { &[] };
    let view = client.members_with(states, args.label.as_deref()).await?;
    let is_connected = view.is_connected();
    let is_whole = states.is_empty() && args.label.is_none();
    let text = match args.format.or_else(|| args.json.then_some(Format::Json)) {
        Some(Format::Json) => exit::json(&view)?,
        Some(Format::Prometheus) if is_whole => client.metrics().await?,
        Some(Format::Prometheus) => formats::metrics_of(&view.members, &client.metrics().await?),
        Some(Format::Hosts) => formats::hosts(&view.members),
        None => {
            let findings = client.findings(false).await?;
            // A filter may have left out this host, whose labels say on which side of a cut it is.
            let all = if is_whole { view.clone() } else { client.members().await? };
            let columns = Columns { wide: args.wide, version: args.wide || versions_differ(&all) };
            text(view, Bearing::new(&findings, &all), columns)
        }
    };
    Ok((text, is_connected))
}

/// The columns that a table has only at times.
#[derive(Clone, Copy, Debug)]
struct Columns {
    wide: bool,
    version: bool,
}

/// Returns whether an upgrade is under way.
fn versions_differ(view: &MembersView) -> bool {
    let staying = view.members.iter().filter(|member| member.state != Liveness::Left);
    staying.filter_map(|member| member.version.as_ref()).collect::<BTreeSet<_>>().len() > 1
}

fn text(mut view: MembersView, bearing: Bearing<'_>, shown: Columns) -> String {
    sort(&mut view.members);
    // Among those that are up, the ones with a finding or a warning come first.
    let is_plain = |it: &MemberView| {
        it.state == Liveness::Up && bearing.detail(it).is_none() && it.suspicion <= 0.0
    };
    view.members.sort_by_key(|it| is_plain(it) || it.state == Liveness::Left);
    let is_alone = view.majority.known < 2 || view.members.len() < 2;
    let old = if is_alone { "" } else { ". The list shows what it knew before" };
    let warning = warning(&view).map(|it| it + old + ".\n\n");
    // A host that is cut off does not know what happened to the others after that.
    let blind = if view.standing() == Standing::CutOff { view.standing_age_s } else { 0.0 };
    for member in view.members.iter_mut().filter(|member| !member.is_self) {
        member.state_age_s = member.state_age_s.map(|age| (age - blind).max(0.0));
    }
    if view.members.is_empty() {
        return warning.unwrap_or_default() + "No member matches.\n";
    }
    let table = table(&view.members, bearing, shown).to_string();
    let columns = if shown.wide { usize::MAX } else { columns() };
    let lines = table.lines().map(|line| cut(line, columns));
    let lines: String = lines.map(|line| line + "\n").collect();
    let majority = (!view.majority.held).then(|| {
        let (present, known) = (view.majority.present, view.majority.known);
        let seen = if warning.is_some() {
            "itself only, because it is cut off".to_owned()
        } else if present > 1 {
            format!("only {present} of {known} members")
        } else {
            "no other member".to_owned()
        };
        format!("\nNO MAJORITY: this host sees {seen}\n")
    });
    let new = words::just_connected(&view).map(|it| format!("\n{it}\n"));
    [warning.unwrap_or_default(), lines, new.or(majority).unwrap_or_default()].concat()
}

/// Sorts the members: down, suspect, away, up, left, each by name.
pub(super) fn sort(members: &mut [MemberView]) {
    let rank = |state| match state {
        Liveness::Down => 0,
        Liveness::Suspect => 1,
        Liveness::Away => 2,
        Liveness::Up => 3,
        Liveness::Left => 4,
    };
    members.sort_by(|a, b| rank(a.state).cmp(&rank(b.state)).then_with(|| a.name.cmp(&b.name)));
}

/// Returns the room for a line. Only a terminal limits it.
fn columns() -> usize {
    if !io::stdout().is_terminal() {
        return usize::MAX;
    }
    let stated = crossterm::terminal::size().ok().map(|(columns, _)| usize::from(columns));
    stated.filter(|columns| *columns > 0).unwrap_or(COLUMNS)
}

/// Shortens a line that is too long, and shows that.
fn cut(line: &str, columns: usize) -> String {
    let line = line.trim();
    if line.chars().count() <= columns {
        return line.to_owned();
    }
    line.chars().take(columns - 1).chain(['…']).collect()
}

fn table(
    members: &[MemberView],
    bearing: Bearing<'_>,
    Columns { wide, version }: Columns,
) -> Table {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    let mut header = vec!["NAME", "STATE", "FOR", "SUSPICION", "ADDRESS"];
    let more = ["φ", "LAST HEARTBEAT", "COUNTS AFTER", "INTERVAL", "LOST", "RTT", "AGENT RUNS"];
    if wide {
        header.extend(more);
    }
    header.extend(version.then_some("VERSION"));
    let labelled = members.iter().any(|member| !member.labels.is_empty());
    header.extend(labelled.then_some("LABELS"));
    table.set_header(header);
    for member in members {
        let mut row = vec![
            name(member),
            state(member, bearing),
            member.state_age_s.map_or_else(String::new, coarse),
            suspicion(member),
            if member.addr.ip().is_unspecified() { String::new() } else { address(member.addr) },
        ];
        if wide {
            row.extend(details(member));
        }
        row.extend(version.then(|| member.version.clone().unwrap_or_else(|| "unknown".to_owned())));
        row.extend(labelled.then(|| labels(&member.labels)));
        table.add_row(row);
    }
    for place in if wide { &[2, 3, 5, 6, 7, 9, 10, 11][..] } else { &[2, 3] } {
        if let Some(column) = table.column_mut(*place) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    table
}

/// Formats the level of suspicion.
pub(super) fn suspicion(member: &MemberView) -> String {
    format!("{:.1}", member.suspicion)
}

/// Returns the cells that only `--wide` shows.
fn details(member: &MemberView) -> [String; 7] {
    let age = member.last_heartbeat_age_s.map(|age| format!("{} ago", length(age)));
    let patience = member.patience.as_ref().map(|patience| length(patience.length_s));
    [
        member.phi.map_or_else(String::new, level),
        age.unwrap_or_default(),
        patience.unwrap_or_default(),
        if member.observed && member.samples > 0 { length(member.mean_s) } else { String::new() },
        if member.observed { member.lost.to_string() } else { String::new() },
        member.rtt_s.filter(|_| member.observed).map_or_else(String::new, length),
        member.agent_age_s.map_or_else(String::new, coarse),
    ]
}

/// Returns the state of a member, and the most important detail about it.
pub(super) fn state(member: &MemberView, bearing: Bearing<'_>) -> String {
    let state = words::state_of(member);
    let accused = member.why.as_ref().filter(|_| member.state.is_accused());
    let reason = accused.and_then(words::short_reason).or_else(|| bearing.detail(member));
    let reason = reason.or_else(|| member.link_fault.as_ref().map(|_| "bad link"));
    let back = words::due(member).filter(|_| !is_missing(member));
    let back = back.map(|time| format!("back by {time}"));
    let here = member.is_self.then(|| "this host".to_owned());
    let parts = [Some(state), reason.map(str::to_owned).or(back), here];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// Formats labels as `key=value`. Unusual values are quoted.
///
/// The values come from other hosts. So characters are escaped that could control the terminal.
pub(super) fn labels(labels: &BTreeMap<Name, String>) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "._-/:@+".contains(c);
    let written = labels.iter().map(|(key, value)| {
        let bare = !value.is_empty() && value.chars().all(plain);
        if bare { format!("{key}={value}") } else { format!("{key}={}", quoted(value)) }
    });
    written.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use phi_node::internal::driver::{Agent, Options};

    use super::*;
    use crate::views::filter::Filter;
    use crate::views::findings::FindingsView;

    #[tokio::test]
    async fn versions_are_shown_while_they_differ() {
        let mut options = Options::new("a".parse().unwrap(), "c".parse().unwrap());
        options.bind = "127.0.0.1:0".parse().unwrap();
        let seen = Agent::start(options).unwrap().handle().observe().await.unwrap();
        let mut view = MembersView::new(&seen, &Filter::default());
        let own = view.members[0].clone();
        for (version, state, differ) in [
            (own.version.as_deref(), Liveness::Up, false),
            (Some("0.3.0"), Liveness::Left, false),
            (None, Liveness::Up, false),
            (Some("0.3.0"), Liveness::Away, true),
        ] {
            let other = MemberView { version: version.map(str::to_owned), state, ..own.clone() };
            view.members = vec![own.clone(), other];
            assert_eq!(versions_differ(&view), differ, "{version:?} {state:?}");
        }
        let (findings, columns) = (FindingsView::default(), Columns { wide: false, version: true });
        let table = text(view.clone(), Bearing::new(&findings, &view), columns);
        assert!(table.contains("VERSION") && table.contains("0.3.0"), "{table}");
    }

    /// Goal: the value of a label cannot control the terminal. Escape sequences, line ends and
    /// marks that change the direction of text are printed as text.
    #[test]
    fn hostile_labels_are_escaped() {
        let shown = |value: &str| {
            labels(&BTreeMap::from([("k".parse().expect("a key"), value.to_owned())]))
        };
        assert_eq!(shown("eu-1/b"), "k=eu-1/b");
        assert_eq!([shown(""), shown("a b"), shown("ä")], ["k=\"\"", "k=\"a b\"", "k=\"ä\""]);
        for hostile in ["\u{1b}[2J", "a\nb", "\u{202e}gpj", "\u{2028}", "\u{9b}31m", "\u{200b}"] {
            let text = shown(hostile);
            assert!(text.is_ascii() && !text.contains(char::is_control), "{text:?}");
        }
    }

    /// Goal: no line is longer than 80 columns, and a shortened one shows that.
    #[test]
    fn long_lines_are_cut_visibly() {
        assert_eq!(cut("short   ", COLUMNS), "short");
        let long = cut(&"φ".repeat(81), COLUMNS);
        assert!(long.chars().count() == COLUMNS && long.ends_with('…'));
    }
}
