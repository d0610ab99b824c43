//! Measures each kind of network alone, so that a mean cannot hide where a detector does not pay.

use anyhow::{Context as _, Result};
use phi_bench::results::{At, Cost, Detector, Results};
use rayon::prelude::*;
use serde::{Deserialize, Serialize};

use super::defaults;
use super::headline::fastest_variants;
use crate::detectors::{Entry, family};
use crate::networks::{Set, was_tuned_on};
use crate::output::six_digits;
use crate::sweep::{Cell, Sweep};

/// The results on the recordings of one kind in one set.
#[derive(Serialize, Deserialize)]
pub(super) struct Kind {
    pub(super) name: String,
    /// Whether its recordings are among the other ones, not among the known ones.
    pub(super) is_elsewhere: bool,
    /// Whether phi was tuned on networks of this kind. `None` for a user's own recordings.
    pub(super) is_tuned: Option<bool>,
    pub(super) recordings: usize,
    /// The detectors that people know. The first one is the fixed timeout.
    pub(super) detectors: Vec<OnKind>,
    /// The name of each detector as it is shipped, and what it costs.
    pub(super) defaults: Vec<(String, Cost)>,
}

/// One detector on one kind.
#[derive(Serialize, Deserialize)]
pub(super) struct OnKind {
    pub(super) detector: String,
    /// With thresholds that were chosen for this kind.
    pub(super) own: Vec<Point>,
    /// With the thresholds that were chosen for the whole set.
    pub(super) shared: Vec<Point>,
    /// With thresholds that were chosen for each recording. Only phi and the fixed timeout have
    /// these.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) each: Vec<Point>,
}

/// The results at one threshold.
#[derive(Serialize, Deserialize)]
pub(super) struct Point {
    /// The false alarms per heartbeat that the threshold was chosen for, and those on this kind.
    pub(super) wanted: f64,
    pub(super) rate: f64,
    /// The mean time from a crash to its suspicion (periods).
    pub(super) periods: f64,
    /// How many recordings count at this rate.
    #[serde(default)]
    pub(super) recordings: usize,
}

/// Measures the kinds of both sets, the other recordings first. A single kind has no such results.
pub(super) fn measure(entries: &[Entry], results: &Results, sets: [&Set; 2]) -> Result<Vec<Kind>> {
    let [known, elsewhere] = sets;
    let all = [(true, elsewhere), (false, known)].into_iter().flat_map(|(is_elsewhere, set)| {
        set.kinds.iter().map(move |kind| (is_elsewhere, set, kind))
    });
    if all.clone().zip(all.clone().skip(1)).all(|(a, b)| a.2.0 == b.2.0) {
        return Ok(Vec::new());
    }
    let kinds = all.map(|(is_elsewhere, set, kind)| {
        let part = set.part(kind);
        let known = entries.par_iter().filter(|entry| entry.known_as.is_some());
        let detectors = known.map(|known| {
            let variants = entries.iter().zip(&results.detectors);
            let variants = variants.filter(|(entry, _)| family(&entry.name) == known.name);
            let fastest = fastest_variants(&known.name, results, is_elsewhere);
            let measured = variants.map(|(entry, detector)| {
                let won = fastest.iter().filter(|(name, _)| *name == entry.name);
                let shared: Vec<At> = won.map(|(_, at)| (*at).clone()).collect();
                on_kind(entry, detector, &shared, &part)
            });
            measured.reduce(|first, next| Ok(first?.or_faster(next?))).context("no variant")?
        });
        Ok(Kind {
            name: kind.0.clone(),
            is_elsewhere,
            is_tuned: was_tuned_on(&kind.0),
            recordings: part.courses.len(),
            detectors: detectors.collect::<Result<_>>()?,
            defaults: defaults::costs(entries, &part)?,
        })
    });
    kinds.collect()
}

impl OnKind {
    /// Takes the figures of `variant` at each rate at which they are better.
    fn or_faster(mut self, variant: Self) -> Self {
        for (points, more) in [(&mut self.own, variant.own), (&mut self.shared, variant.shared)] {
            points.extend(more);
            points.sort_by(|a, b| {
                b.wanted.total_cmp(&a.wanted).then(a.periods.total_cmp(&b.periods))
            });
            points.dedup_by_key(|point| point.wanted);
        }
        self
    }
}

fn on_kind(entry: &Entry, detector: &Detector, shared: &[At], part: &Set) -> Result<OnKind> {
    let mut sweep = Sweep::new(entry, part)?;
    let own = sweep.thresholds()?;
    let shared: Vec<_> = shared.iter().map(|at| (at.rate, at.threshold)).collect();
    sweep.add(&shared.iter().map(|(_, threshold)| *threshold).collect::<Vec<_>>())?;
    let point = |(wanted, threshold): (f64, f64)| {
        let weights = part.weights(wanted);
        Some(Point::of(wanted, sweep.at(threshold, &weights)?, weights.concat().len()))
    };
    let is_in_headline = ["constant", "calibrated"].contains(&entry.name.as_str());
    Ok(OnKind {
        detector: detector.short_name().to_owned(),
        own: own.into_iter().filter_map(point).collect(),
        shared: shared.into_iter().filter_map(point).collect(),
        each: if is_in_headline { on_each_recording(entry, part)? } else { Vec::new() },
    })
}

/// Gives each recording its own best threshold. A lead that is gone then came from the differences
/// between the recordings, not from changes within one.
fn on_each_recording(entry: &Entry, part: &Set) -> Result<Vec<Point>> {
    let mut points = Vec::new();
    for rate in part.rates() {
        let alone = |&(place, weight): &(usize, f64)| {
            let set = part.part(&(String::new(), vec![place]));
            let mut sweep = Sweep::new(entry, &set)?;
            let cell = sweep.threshold(rate)?.and_then(|it| sweep.at(it, &set.weights(rate)));
            Ok(cell.map(|cell| (cell, weight)))
        };
        let counted = part.weights(rate).concat();
        // A mean without the hardest recordings would flatter the detector.
        let cells: Option<Vec<_>> = counted.par_iter().map(alone).collect::<Result<_>>()?;
        let mean = cells.map(|cells| Cell::mean(cells.into_iter()).0);
        points.extend(mean.map(|mean| Point::of(rate, mean, counted.len())));
    }
    Ok(points)
}

impl Point {
    fn of(wanted: f64, cell: Cell, recordings: usize) -> Self {
        Self { wanted, rate: six_digits(cell.rate), periods: six_digits(cell.periods), recordings }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compare::compare;
    use crate::detectors::all;
    use crate::recording::Trace;
    use crate::worlds::World;

    fn trace(world: &str, name: &str, kind: &str) -> Trace {
        let trace = World::parse(world).expect("known").trace_of(3_000);
        Trace { name: name.to_owned(), kind: kind.to_owned(), ..trace }
    }

    /// Goal: more recordings of one kind do not move the overall figures. Those are the means of
    /// the kinds, and a kind has the figures of a comparison on its recordings alone.
    #[test]
    fn each_kind_weighs_the_same() {
        let entries: Vec<Entry> = all().into_iter().take(2).collect();
        let ping = || trace("lossburst", "home", "ping over the internet");
        let run = |copies: usize| {
            let copy = |number| trace("gamma", &format!("road_{number}"), "5G cellular, driving");
            let set = Set::of((0..copies).map(copy).chain([ping()]).collect()).expect("legal");
            let results = compare(&entries, &set, &Set::default()).expect("legal").results;
            let kinds = measure(&entries, &results, [&set, &Set::default()]).expect("legal");
            let at = results.detectors[1].known[0].clone();
            (at, defaults::costs(&entries, &set).expect("legal"), kinds)
        };
        let ((few, costs_of_few, _), (many, costs_of_many, kinds)) = (run(1), run(3));
        assert_eq!((&few, costs_of_few), (&many, costs_of_many));
        let found: Vec<_> = kinds.iter().map(|kind| (kind.recordings, kind.is_tuned)).collect();
        assert_eq!(found, [(3, Some(true)), (1, Some(false))]);
        let product: f64 = kinds.iter().map(|kind| kind.detectors[1].shared[0].periods).product();
        assert!((product.sqrt() / many.periods - 1.0).abs() < 1e-4, "{product} {many:?}");
        let alone = Set::of(vec![ping()]).expect("legal");
        let alone = compare(&entries, &alone, &Set::default()).expect("legal").results;
        assert_eq!(kinds[1].detectors[1].own[0].periods, alone.detectors[1].known[0].periods);
    }

    /// Goal: with a threshold for each recording, a kind has the mean of the comparisons on each
    /// recording alone. That is less than the worse recording forces on both.
    #[test]
    fn each_recording_gets_its_own_threshold() {
        let entries: Vec<Entry> = all().into_iter().take(1).collect();
        let traces = [trace("normal", "calm", ""), trace("gamma", "rough", "")];
        let alone = |trace: &Trace| {
            let set = Set::of(vec![trace.clone()]).expect("legal");
            compare(&entries, &set, &Set::default()).expect("legal").results.detectors[0].known[0]
                .periods
        };
        let wanted = (alone(&traces[0]) * alone(&traces[1])).sqrt();
        let set = Set::of(traces.into()).expect("legal").part(&("both".to_owned(), vec![0, 1]));
        let results = compare(&entries, &set, &Set::default()).expect("legal").results;
        let found = on_kind(&entries[0], &results.detectors[0], &[], &set).expect("legal");
        assert!((found.each[0].periods / wanted - 1.0).abs() < 1e-3, "{wanted}");
        assert!(found.each[0].periods < found.own[0].periods);
        assert_eq!([found.each[0].recordings, found.own[0].recordings], [2, 2]);
    }
}
