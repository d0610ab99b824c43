//! `phi outages`: what was down, when and why.

use comfy_table::{Table, presets};
use jiff::tz::TimeZone;
use phi_node::internal::services::verdict::Who;

use super::exit::{self, Exit};
use super::{SocketArg, connect};
use crate::api::ask_error::AskError;
use crate::api::client::ApiClient;
use crate::diagnosis::past::{RowWords, all_rows, caveats, date, length, share};
use crate::views::outages::{OutagesView, path};
use crate::views::period::{Period, When, wall_now};

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct OutagesArgs {
    /// Show only HOST with its services, HOST/SERVICE, or /SERVICE on any host
    who: Option<Who>,

    /// Start of the period, such as 30d, 02:00 or "2027-01-08 02:00" [default: 24h before its end]
    #[arg(long, value_name = "TIME")]
    since: Option<When>,

    /// End of the period [default: now]
    #[arg(long, value_name = "TIME")]
    until: Option<When>,

    /// Print JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    socket: SocketArg,
}

const AFTER_HELP: &str = "\
Examples:

  phi outages                                              Show the last 24 hours
  phi outages --since 23:00 --until 06:00                  Show last night
  phi outages /pg --since 2027-01-01 --until 2027-02-01    Show the availability of pg in January

Each agent records what it sees, and when it could not see. For that time, ask another host.";

pub(super) async fn run(args: &OutagesArgs) -> Exit {
    answer(args).await.map_or_else(|exit| exit, |text| exit::print(&text))
}

async fn answer(args: &OutagesArgs) -> Result<String, Exit> {
    let zone = TimeZone::system();
    let period = Period::new(args.since, args.until, wall_now(), &zone).map_err(Exit::Failed)?;
    let client = connect::client(&args.socket)?;
    let view = client.outages(args.who.as_ref(), period).await?;
    if let Some(who) = args.who.as_ref().filter(|_| view.outages.is_empty()) {
        check_name(who, &client).await?;
    }
    if args.json { exit::json(&view) } else { Ok(text(&view, &zone)) }
}

/// Fails if the agent knows nothing of that name, because a typing error would look like 100 %.
async fn check_name(who: &Who, client: &ApiClient) -> Result<(), Exit> {
    if let (Some(host), None) = (&who.host, &who.service) {
        return match client.member(host.as_str()).await {
            // Namesakes share their outages.
            Ok(_) | Err(AskError::Refused { status: 409, .. }) => Ok(()),
            Err(error) => Err(error.into()),
        };
    }
    if client.services(false).await?.services.iter().any(|service| service.is_meant_by(Some(who))) {
        return Ok(());
    }
    Err(Exit::Failed(format!("no service is called {who}; see `phi services`")))
}

fn text(view: &OutagesView, zone: &TimeZone) -> String {
    let rows = all_rows(view).into_iter().map(|row| {
        let RowWords { who, from, until, length, why } = RowWords::new(row, zone);
        [who, from, until, length, why]
    });
    let sums = view.summary.iter().map(|sums| {
        let who = path(&sums.host, sums.service.as_ref());
        [who, sums.count.to_string(), length(sums.unplanned_s), length(sums.planned_s), share(sums)]
    });
    let (since, until) = (date(view.since, zone), date(view.until, zone));
    let found = if view.outages.is_empty() { "No outage was seen" } else { "Outages" };
    let paragraphs = [
        format!("{found} from {since} until {until}\n"),
        table(["WHO", "FROM", "UNTIL", "LENGTH", "WHY"], rows),
        table(["WHO", "OUTAGES", "UNPLANNED", "PLANNED", "UP WHILE SEEN"], sums),
        caveats(view).join("\n") + "\n",
    ];
    paragraphs.into_iter().filter(|text| !text.is_empty()).collect::<Vec<_>>().join("\n")
}

/// Returns nothing if there are no rows.
fn table(header: [&str; 5], rows: impl Iterator<Item = [String; 5]>) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_header(header).add_rows(rows);
    if table.is_empty() {
        return String::new();
    }
    table.lines().map(|line| line.trim().to_owned() + "\n").collect()
}
