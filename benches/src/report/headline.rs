//! The answer of a comparison: how phi or the user's own detector does against a fixed timeout, on
//! each kind of network.
//!
//! A mean over kinds depends on which kinds are in it, so someone with other networks cannot repeat
//! it. The headline therefore takes each kind alone, with the best thresholds for it.

use phi_bench::results::{At, Detector, RATES, Recording, Results};
use serde::{Deserialize, Serialize};

use super::table::{Table, one_in};
use super::{Findings, tuning};
use crate::course::WARM_UP_BEATS;
use crate::detectors::family;
use crate::exec;
use crate::networks::ALARMS_MIN;

/// A detector is faster than another if it needs less than this share of its time. Smaller
/// differences come and go with the choice of recordings.
pub(super) const LEAD: f64 = 0.9;

/// The name of phi's detector.
pub(super) const PHI: &str = "calibrated";

/// The name of the last row in the table, which is not in the picture.
const SHARED: &str = "all, with one threshold";

/// The results on the other recordings, or else on the known ones.
pub(super) struct Headline<'a> {
    /// The detectors that people know. The first one is the fixed timeout.
    pub(super) detectors: Vec<&'a Detector>,
    /// The place of the detector that the answer is about: the user's own, or else phi, or else the
    /// first rival.
    pub(super) subject: usize,
    /// The place of phi, if it is compared.
    pub(super) phi: Option<usize>,
    pub(super) kinds: Vec<KindTimes>,
    pub(super) recordings: &'a [Recording],
    pub(super) is_elsewhere: bool,
    pub(super) results: &'a Results,
    /// The less known detectors that are fit for the recordings. Kinds have no figures for them.
    pub(super) others: Vec<&'a Detector>,
}

/// For each detector, the rates with their detection times (periods).
pub(super) struct KindTimes {
    pub(super) name: String,
    pub(super) times: Vec<Vec<(f64, f64)>>,
}

/// For each rate, phi's detection time divided by that of the fixed timeout.
#[derive(Serialize, Deserialize)]
pub(super) struct Ratios {
    name: String,
    ratios: Vec<(f64, f64)>,
}

/// The detection time of one detector divided by that of another, on one kind and at one rate.
struct Share<'a> {
    kind: &'a str,
    rate: f64,
    value: f64,
}

impl KindTimes {
    pub(super) fn periods(&self, detector: usize, rate: f64) -> Option<f64> {
        at(self.times.get(detector)?, rate)
    }

    fn ratios(&self, subject: usize) -> Ratios {
        let ratio = |rate| Some((rate, self.periods(subject, rate)? / self.periods(0, rate)?));
        Ratios { name: self.name.clone(), ratios: RATES.into_iter().filter_map(ratio).collect() }
    }
}

impl<'a> Headline<'a> {
    pub(super) fn of(findings: &'a Findings) -> Self {
        let results = &findings.report.results;
        let is_elsewhere = !results.elsewhere.is_empty();
        let detectors: Vec<_> =
            results.detectors.iter().filter(|it| it.known_as.is_some()).collect();
        let kinds = findings.kinds.iter().filter(|kind| kind.is_elsewhere == is_elsewhere);
        let recordings = if is_elsewhere { &results.elsewhere } else { &results.known };
        let kinds = kinds.map(|kind| {
            // A short kind has its figures in the tables, but must not decide the answer.
            let own = recordings.iter().filter(|it| it.network == kind.name);
            let is_short = own.map(|it| it.rarest_rate.is_some()).max() == Some(false);
            let own = kind.detectors.iter().filter(|_| !is_short).map(|one| &one.own);
            let times = own.map(|own| own.iter().map(|it| (it.wanted, it.periods)).collect());
            KindTimes { name: kind.name.clone(), times: times.collect() }
        });
        let own = detectors.iter().position(|detector| detector.source == exec::SOURCE);
        let phi = detectors.iter().position(|detector| detector.name == PHI);
        let mut headline = Self {
            subject: own.or(phi).unwrap_or(1),
            phi,
            detectors,
            kinds: kinds.collect(),
            recordings,
            is_elsewhere,
            results,
            others: Vec::new(),
        };
        if headline.kinds.is_empty() {
            let is_shown = |name| headline.detectors.iter().any(|it| it.name == family(name));
            let others = results.detectors.iter().filter(|it| !is_shown(&it.name));
            headline.others =
                others.filter(|it| findings.scheduled.is_fair(it, recordings)).collect();
            let name = match headline.recordings {
                [only] => &only.name,
                _ => "all recordings",
            };
            headline.kinds.push(headline.shared(name));
        }
        headline
    }

    /// Returns the times with one threshold for all recordings.
    fn shared(&self, name: &str) -> KindTimes {
        let times = self.detectors.iter().chain(&self.others).map(|one| {
            let fastest = fastest_variants(&one.name, self.results, self.is_elsewhere);
            fastest.iter().map(|(_, at)| (at.rate, at.periods)).collect()
        });
        KindTimes { name: name.to_owned(), times: times.collect() }
    }

    /// Returns the ratios of each kind, and then those with one threshold for several kinds.
    pub(super) fn ratios(&self) -> Vec<Ratios> {
        let shared = (self.kinds.len() > 1).then(|| self.shared(SHARED));
        self.kinds.iter().chain(&shared).map(|kind| kind.ratios(self.subject)).collect()
    }

    /// Returns the ratios of the kinds that have some, without their rates.
    fn figures(&self) -> Vec<Vec<f64>> {
        let kinds = self.kinds.iter().map(|kind| kind.ratios(self.subject).ratios);
        kinds.filter(|it| !it.is_empty()).map(|it| it.iter().map(|at| at.1).collect()).collect()
    }

    /// Returns how many recordings count at `rate` in the row with this `name`.
    pub(super) fn counted(&self, name: &str, rate: f64) -> usize {
        // The rows that are no kind cover all recordings.
        let is_kind = self.recordings.iter().any(|it| it.network == name);
        let own = self.recordings.iter().filter(|it| !is_kind || it.network == name);
        own.filter(|it| it.rarest_rate.is_some_and(|rarest| rarest <= rate)).count()
    }

    pub(super) fn name(&self) -> &str {
        self.detectors.get(self.subject).map_or("phi", |detector| detector.short_name())
    }

    /// Says what holds for all kinds and rates, in two parts. `None` if nothing was compared.
    pub(super) fn verdict(&self) -> Option<[String; 2]> {
        let kinds = Some(self.figures()).filter(|kinds| !kinds.is_empty())?;
        let wins = |ratios: &Vec<f64>| ratios.iter().any(|ratio| *ratio < LEAD);
        let is_slower = |ratio: &f64| *ratio > 1.0 / LEAD;
        let loses = |ratios: &Vec<f64>| ratios.iter().any(is_slower);
        let (all, any) = match kinds.len() {
            1 => ("on this network", "on this network"),
            _ => ("on all these networks", "on any of these networks"),
        };
        let has_win = kinds.iter().any(wins);
        let (verb, scope) = if kinds.iter().flatten().all(is_slower) {
            ("is slower than", all)
        } else if !has_win && kinds.iter().all(loses) {
            ("is slower than", "at some rates, and level at the others")
        } else if !has_win && kinds.iter().any(loses) {
            ("is slower than", "on some networks, and level on the others")
        } else if !has_win {
            ("does not clearly beat", any)
        } else if kinds.iter().any(|kind| loses(kind) && !wins(kind)) {
            ("beats", "on some networks, and is slower on others")
        } else if kinds.iter().any(loses) {
            ("beats", "at some rates, and is slower at others")
        } else if !kinds.iter().all(wins) {
            ("beats", "on some networks, not on all")
        } else if kinds.iter().flatten().any(|ratio| *ratio >= LEAD) {
            ("beats", "only at some rates of false alarms")
        } else {
            ("beats", "at each rate that was measured")
        };
        Some([format!("{} {verb} a tuned timeout", self.name()), scope.to_owned()])
    }

    /// Returns the answer in one sentence, and then the detectors that beat its subject.
    pub(super) fn answer(&self) -> String {
        let Some([what, scope]) = self.verdict() else {
            if self.detectors.len() < 2 {
                return "There is no answer without phi: add --detector phi.".to_owned();
            }
            let needed = ALARMS_MIN / RATES[0] + WARM_UP_BEATS as f64;
            return format!("To compare detectors, record at least {needed} heartbeats.");
        };
        format!(
            "{what} {scope}: with as many false alarms, it needs {} times as long to notice a \
             crash.{}{}",
            range(&self.figures().concat()).unwrap_or_default(),
            self.against_phi().unwrap_or_default(),
            self.winners().unwrap_or_default()
        )
    }

    /// Compares the user's own detector with phi, and says whether phi had an advantage.
    fn against_phi(&self) -> Option<String> {
        let phi = self.phi.filter(|phi| *phi != self.subject)?;
        let ratios: Vec<f64> = self.shares(self.subject, phi).map(|share| share.value).collect();
        let range = range(&ratios)?;
        Some(format!(
            " It needs {range} times as long as phi. {}",
            tuning::in_words(self.recordings)
        ))
    }

    /// Names the detectors that clearly beat the subject, and the greatest lead. The fixed timeout
    /// is already in the verdict.
    fn winners(&self) -> Option<String> {
        let rivals = self.detectors.iter().chain(&self.others).enumerate().skip(1);
        let leads = rivals.filter_map(|(place, it)| Some((it.short_name(), self.lead(place)?)));
        let mut leads: Vec<_> = leads.filter(|(_, share)| share.value < LEAD).collect();
        leads.sort_by(|(_, a), (_, b)| a.value.total_cmp(&b.value));
        let ((detector, Share { kind, rate, value: share }), others) = leads.split_first()?;
        let place = if self.kinds.len() > 1 { format!(" on {kind}") } else { String::new() };
        let others: Vec<&str> = others.iter().map(|(detector, _)| *detector).collect();
        let others = match others.as_slice() {
            [] => String::new(),
            _ => format!(" Also clearly faster at some rate: {}.", others.join(", ")),
        };
        Some(format!(
            " {detector} beats {subject}{place}: at a false alarm rate of {}, it needs {share:.2} \
             of {subject}'s time.{others}",
            one_in(*rate),
            subject = self.name(),
        ))
    }

    /// Returns where the detector at `place` does best against the subject.
    fn lead(&self, place: usize) -> Option<Share<'_>> {
        self.shares(place, self.subject).min_by(|a, b| a.value.total_cmp(&b.value))
    }

    /// Compares the detectors at two places, on each kind and at each rate that both have reached.
    fn shares(&self, part: usize, whole: usize) -> impl Iterator<Item = Share<'_>> {
        let cells = self.kinds.iter().flat_map(|kind| RATES.map(|rate| (kind, rate)));
        cells.filter_map(move |(kind, rate)| {
            let value = kind.periods(part, rate)? / kind.periods(whole, rate)?;
            Some(Share { kind: &kind.name, rate, value })
        })
    }

    /// Returns the table that has the ratios with the rule for outages, and `without` it.
    pub(super) fn table(&self, without: &[Ratios]) -> Table {
        let with = self.ratios();
        let has = |rate: &f64| with.iter().chain(without).any(|it| at(&it.ratios, *rate).is_some());
        let rates: Vec<f64> = RATES.into_iter().filter(has).collect();
        let row = |(with, without): (&Ratios, &Ratios)| {
            let text = |of: &Ratios, rate| {
                at(&of.ratios, rate).map_or_else(|| "–".into(), |it| format!("{it:.2}"))
            };
            let cell = |rate: &f64| {
                let count = at(&with.ratios, *rate).map(|_| self.counted(&with.name, *rate));
                let count = count.map_or_default(|count| format!(" ({count})"));
                format!("{} / {}{count}", text(with, *rate), text(without, *rate))
            };
            let cells = rates.iter().map(cell);
            [with.name.clone()].into_iter().chain(cells).collect()
        };
        Table {
            name: "headline",
            title: "The headline, with and without the rule for outages".to_owned(),
            about: format!(
                "The detection time of {}, divided by that of a fixed timeout: if outages are real \
                 failures / if they are false alarms. In parentheses are the recordings that \
                 count.",
                self.name()
            ),
            header: ["network".to_owned()]
                .into_iter()
                .chain(rates.iter().copied().map(one_in))
                .collect(),
            rows: with.iter().zip(without).filter(|_| !rates.is_empty()).map(row).collect(),
        }
    }
}

/// Writes the lowest and the highest of these ratios.
fn range(ratios: &[f64]) -> Option<String> {
    let low = format!("{:.2}", ratios.iter().copied().reduce(f64::min)?);
    let high = format!("{:.2}", ratios.iter().copied().reduce(f64::max)?);
    Some(if low == high { low } else { format!("{low} to {high}") })
}

fn at(figures: &[(f64, f64)], rate: f64) -> Option<f64> {
    figures.iter().find(|(other, _)| *other == rate).map(|(_, figure)| *figure)
}

/// Returns, for each rate, the fastest variant of the detector `name` on a whole set.
pub(super) fn fastest_variants<'a>(
    name: &str,
    results: &'a Results,
    is_elsewhere: bool,
) -> Vec<(&'a str, &'a At)> {
    let fastest = |rate: f64| {
        let all = results.detectors.iter();
        let variants = all.filter(|it| it.name == name || family(&it.name) == name);
        let at_rate = variants.filter_map(|variant| {
            let figures = if is_elsewhere { &variant.elsewhere } else { &variant.known };
            Some((variant.name.as_str(), figures.iter().find(|at| at.rate == rate)?))
        });
        at_rate.min_by(|(_, a), (_, b)| a.periods.total_cmp(&b.periods))
    };
    RATES.into_iter().filter_map(fastest).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::detectors::all;
    use crate::networks::Set;
    use crate::recording::Trace;
    use crate::worlds::World;

    /// Method: all detectors get the same time, apart from one rival.
    #[test]
    fn a_detector_that_clearly_beats_phi_is_named() {
        let answer = |rival: &str, share: f64| {
            let mut findings = super::super::committed().expect("valid");
            findings.kinds.clear();
            let periods_of = |name: &str| if name == rival { 2.0 * share } else { 2.0 };
            for detector in &mut findings.report.results.detectors {
                let periods = periods_of(&detector.name);
                detector.elsewhere.iter_mut().for_each(|at| at.periods = periods);
            }
            Headline::of(&findings).answer()
        };
        for rival in ["chitchat", "satzger"] {
            let wanted =
                "beats phi: at a false alarm rate of 1 in 100, it needs 0.83 of phi's time.";
            assert!(answer(rival, 0.83).ends_with(&format!("a crash. {rival} {wanted}")));
            assert!(answer(rival, 0.91).ends_with("a crash."));
        }
        assert!(answer("bertier", 0.5).ends_with("a crash."), "some recordings drift");
    }

    /// Method: the user's detector takes half as long as all others.
    #[test]
    fn the_answer_is_about_the_detector_of_the_user() {
        let mut findings = super::super::committed().expect("valid");
        findings.kinds.clear();
        let results = &mut findings.report.results;
        results.elsewhere.clear();
        for detector in &mut results.detectors {
            let is_own = detector.name == "chitchat";
            let periods = if is_own { 1.0 } else { 2.0 };
            for at in &mut detector.known {
                at.periods = periods;
            }
            if is_own {
                detector.source = exec::SOURCE.into();
                detector.known_as = Some("mine".into());
            }
        }
        assert_eq!(
            Headline::of(&findings).answer(),
            "mine beats a tuned timeout at each rate that was measured: with as many false alarms, \
             it needs 0.50 times as long to notice a crash. It needs 0.50 times as long as phi. \
             phi was tuned on these 27 recordings."
        );
    }

    /// Method: with its pause of three intervals, Akka could never need fewer.
    #[test]
    fn akka_is_shown_with_its_faster_variant_on_one_kind_and_on_several() {
        let entries: Vec<_> = all().into_iter().take(7).collect();
        let trace = |kind: &&str| {
            let trace = World::parse("normal").expect("known").trace_of(1_000);
            Trace { name: (*kind).to_owned(), kind: (*kind).to_owned(), ..trace }
        };
        let kinds = ["ping over the internet", "5G cellular, driving"];
        for count in [1, 2] {
            let set = Set::of(kinds.iter().take(count).map(trace).collect()).expect("legal");
            let findings = Findings::of(&entries, &set, &Set::default()).expect("legal");
            let headline = Headline::of(&findings);
            assert_eq!((headline.detectors[2].short_name(), headline.kinds.len()), ("Akka", count));
            assert!(headline.kinds.iter().all(|it| it.periods(2, RATES[0]).expect("some") < 2.0));
        }
    }

    /// Goal: phi wins on the short recording alone, but next to a long one that changes no word of
    /// the answer.
    #[test]
    fn a_short_recording_does_not_change_the_answer() {
        let entries: Vec<_> = all().into_iter().take(2).collect();
        let answer = |traces: &[&Trace]| {
            let set = Set::of(traces.iter().copied().cloned().collect()).expect("legal");
            Headline::of(&Findings::of(&entries, &set, &Set::default()).expect("legal")).answer()
        };
        let mut long = World::parse("normal").expect("known").trace_of(1_000);
        let mut short = Trace { name: "short".to_owned(), ..long.clone() };
        // In its last quarter, a third of the heartbeats come, and the long one is 20 times slower.
        short.arrivals.retain(|it| it.sequence < 750 || it.sequence % 3 == 0);
        long.period = phi_core::model::Nanos::new(20 * long.period.get());
        for arrival in &mut long.arrivals {
            arrival.at = phi_core::Timestamp::from_nanos(20 * arrival.at.as_nanos());
        }
        assert!(answer(&[&short]).starts_with("phi beats"), "{}", answer(&[&short]));
        assert!(answer(&[&long]).starts_with("phi does not"), "{}", answer(&[&long]));
        assert_eq!(answer(&[&long, &short]), answer(&[&long]));
    }
}
