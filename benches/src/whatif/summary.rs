//! The advice as a table, for the page of `report`.

use serde::Serialize;

use super::Advice;
use super::words::{answer, change, in_words};
use crate::output::three_digits;

/// The data for the advice in the template `page.html`.
#[derive(Serialize)]
pub(crate) struct Summary {
    /// The setting that the agent needs, if any. The answer also begins with it.
    pub(crate) change: Option<String>,
    pub(crate) answer: String,
    rows: Vec<Row>,
    /// The whole advice, with its code.
    pub(crate) text: String,
}

/// One way to watch a peer, and what it would have done on the recording.
#[derive(Serialize)]
struct Row {
    detector: String,
    is_advised: bool,
    false_alarms: u64,
    /// `None` for the agent, whose simulation leaves outages out.
    outages_missed: Option<u64>,
    /// The time until a silent peer is down (s): the mean, and the time at the end of the
    /// recording. The agent is simulated for the mean only.
    down_mean_s: Option<String>,
    down_end_s: Option<String>,
}

impl Summary {
    pub(crate) fn of(advice: &Advice) -> Self {
        let rows = agent(advice).chain(peers(advice)).chain([detector(advice)]);
        Self {
            change: change(advice),
            answer: answer(advice),
            rows: rows.collect(),
            text: in_words(advice),
        }
    }
}

fn agent(advice: &Advice) -> impl Iterator<Item = Row> {
    let trials = [&advice.agent.defaults].into_iter().chain(&advice.agent.advised);
    trials.filter(|_| advice.too_coarse.is_none()).map(|trial| Row {
        detector: format!("agent, tolerate-pause = \"{}s\"", trial.tolerate_pause_s),
        is_advised: trial.false_verdicts == 0 || advice.agent.is_learnt,
        false_alarms: trial.false_verdicts as u64,
        outages_missed: None,
        down_mean_s: trial.detection_mean_s.map(three_digits),
        down_end_s: None,
    })
}

fn peers(advice: &Advice) -> impl Iterator<Item = Row> {
    let peers = &advice.peers;
    peers.trials().map(|trial| {
        let is_advised = trial.name == peers.advised.name;
        let detector = match peers.shortest_silence_s.filter(|_| is_advised) {
            Some(seconds) => format!("{}, shortest silence {seconds} s", peers.take),
            None => trial.name.to_owned(),
        };
        Row {
            detector,
            is_advised,
            false_alarms: trial.false_alarms,
            outages_missed: Some(trial.outages_missed),
            down_mean_s: Some(three_digits(trial.timeout_mean_s)),
            down_end_s: Some(three_digits(trial.timeout_end_s)),
        }
    })
}

fn detector(advice: &Advice) -> Row {
    let library = &advice.library;
    Row {
        detector: format!("a Detector at φ = {}", library.phi),
        is_advised: false,
        false_alarms: library.false_alarms_recorded,
        outages_missed: Some(library.outages_missed),
        down_mean_s: Some(three_digits(library.timeout_mean_s)),
        down_end_s: Some(three_digits(library.timeout_s)),
    }
}
