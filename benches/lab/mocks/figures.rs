//! The results, as JSON and as a table.

use comfy_table::Table;
use comfy_table::presets::ASCII_MARKDOWN;
use serde::Serialize;

/// What one agent did among so many mocks. A time is missing if it exceeds the limit.
#[derive(Default, Serialize)]
pub(crate) struct Figures {
    pub(crate) mocks: u16,
    pub(crate) listed_s: Option<f64>,
    pub(crate) met_s: Option<f64>,
    pub(crate) records_s: Option<f64>,
    pub(crate) join_kb: f64,
    pub(crate) join_cpu_s: f64,
    pub(crate) neighbours: usize,
    pub(crate) idle_bytes_per_s: f64,
    pub(crate) idle_cpu_s_per_min: f64,
    pub(crate) resident_mib: f64,
    /// Anonymous pages. Those of the program file do not count.
    pub(crate) private_mib: f64,
    pub(crate) followers: Option<Followers>,
    pub(crate) record_change_ms: Option<f64>,
    pub(crate) answers: Answers,
    pub(crate) all_down_s: Option<f64>,
    pub(crate) death_kb: f64,
    pub(crate) death_cpu_s: f64,
    pub(crate) answers_after_death: Answers,
    pub(crate) false_downs: usize,
    pub(crate) peak_mib: f64,
}

#[derive(Default, Serialize)]
#[expect(clippy::struct_field_names, reason = "the JSON names the unit")]
pub(crate) struct Answers {
    pub(crate) members_s: f64,
    pub(crate) status_s: f64,
    pub(crate) page_s: Option<f64>,
}

/// What one warning costs the agent while clients follow the list.
#[derive(Clone, Copy, Serialize)]
pub(crate) struct Followers {
    pub(crate) one_cpu_ms: f64,
    pub(crate) many_cpu_ms: f64,
    pub(crate) peak_mib: f64,
}

impl Figures {
    pub(crate) fn is_right(&self) -> bool {
        let times = [self.listed_s, self.met_s, self.records_s, self.all_down_s];
        times.iter().all(Option::is_some) && self.false_downs == 0
    }

    /// Returns the title, the decimals and the value of each row. `first` is the first cluster.
    fn rows(&self, first: &Self) -> Vec<(&'static str, usize, Option<f64>)> {
        let further = f64::from(self.mocks) - f64::from(first.mocks);
        let further_kb = (self.private_mib - first.private_mib) * 1_048.576 / further;
        // A member of a small cluster may have a fifth neighbour.
        let neighbours = self.neighbours as f64 / first.neighbours as f64;
        let bytes = self.idle_bytes_per_s / first.idle_bytes_per_s / neighbours;
        let cpu = self.idle_cpu_s_per_min / first.idle_cpu_s_per_min / neighbours;
        let (before, after) = (&self.answers, &self.answers_after_death);
        vec![
            ("all are listed, s", 1, self.listed_s),
            ("all are met, s", 0, self.met_s),
            ("all records are there, s", 0, self.records_s),
            ("joining: sent, kB", 0, Some(self.join_kb)),
            ("joining: processor, s", 2, Some(self.join_cpu_s)),
            ("neighbours", 0, Some(self.neighbours as f64)),
            ("idle: sent, B/s", 0, Some(self.idle_bytes_per_s)),
            ("  per neighbour, against the first", 2, Some(bytes)),
            ("idle: processor, s/min", 3, Some(self.idle_cpu_s_per_min)),
            ("  per neighbour, against the first", 2, Some(cpu)),
            ("resident memory, MiB", 1, Some(self.resident_mib)),
            ("private memory, MiB", 1, Some(self.private_mib)),
            ("  for each further member, kB", 2, Some(further_kb).filter(|it| it.is_finite())),
            ("a warning: CPU with 1 follower, ms", 1, self.followers.map(|it| it.one_cpu_ms)),
            ("  with 24 followers, ms", 1, self.followers.map(|it| it.many_cpu_ms)),
            ("  peak resident memory, MiB", 0, self.followers.map(|it| it.peak_mib)),
            ("a new record: CPU of a Cluster, ms", 2, self.record_change_ms),
            ("phi members, s", 2, Some(before.members_s)),
            ("phi, s", 2, Some(before.status_s)),
            ("the page, s", 2, before.page_s),
            ("a quarter dies: all are down, s", 1, self.all_down_s),
            ("  sent, kB", 0, Some(self.death_kb)),
            ("  processor, s", 2, Some(self.death_cpu_s)),
            ("  then phi members, s", 2, Some(after.members_s)),
            ("  then phi, s", 2, Some(after.status_s)),
            ("  then the page, s", 2, after.page_s),
            ("false downs", 0, Some(self.false_downs as f64)),
            ("peak resident memory, MiB", 0, Some(self.peak_mib)),
        ]
    }
}

pub(crate) fn table(all: &[Figures]) -> Table {
    let mut table = Table::new();
    let Some(first) = all.first() else { return table };
    let mut rows: Vec<Vec<String>> = first.rows(first).iter().map(|it| vec![it.0.into()]).collect();
    for figures in all {
        for (row, (_, decimals, value)) in rows.iter_mut().zip(figures.rows(first)) {
            row.push(value.map_or_else(|| "-".into(), |value| format!("{value:.decimals$}")));
        }
    }
    let sizes = all.iter().map(|it| it.mocks.to_string());
    table.load_style(ASCII_MARKDOWN).set_header(["mocks".into()].into_iter().chain(sizes));
    table.add_rows(rows);
    table
}
