//! The picture of detection time against the age of a punctual peer, with shipped defaults.

use phi_bench::results::Defaults;

use super::chart::{Chart, Frame, Shape, Tick};
use super::colours::Colours;
use super::defaults::AGE_MAX;
use super::names;
use super::scale::{Scale, decades, steps, thousands};

pub(super) fn age(defaults: &[Defaults], narrow: bool) -> Chart {
    let shape = Shape {
        width: if narrow { 380.0 } else { 720.0 },
        height: 460.0,
        x: 1.0..=AGE_MAX as f64 * 2.5,
        y: 0.9..=50.0,
        x_label: "punctual heartbeats before the crash",
        y_label: "intervals until the crash is noticed",
    };
    let label = "Default timeouts for a punctual peer".to_owned();
    let source = "Generated heartbeats. False alarms are not shown.".to_owned();
    let mut frame = Frame::new(if narrow { "age-narrow" } else { "age" }, label, source, &shape);
    frame.chart.x_ticks = ticks(&frame.x, &decades(&shape.x));
    frame.chart.y_ticks = ticks(&frame.y, &steps(&shape.y));
    let line = |one: &Defaults| -> Vec<(f64, f64)> {
        one.by_age
            .iter()
            .filter(|[_, periods]| shape.y.contains(periods))
            .map(|at| (*at).into())
            .collect()
    };
    let mut colours = Colours::default();
    let classes: Vec<&str> = defaults.iter().map(|one| colours.assign(&one.name)).collect();
    for (one, class) in defaults.iter().zip(&classes).rev() {
        frame.line(class, &line(one), &one.name);
    }
    for (place, (one, class)) in defaults.iter().zip(classes).enumerate() {
        // Both presets end on the same line, so their names go where they differ.
        let is_apart = |(age, _): &(f64, f64)| place > 1 || *age <= 150.0;
        let places: Vec<(f64, f64)> = line(one).into_iter().filter(is_apart).collect();
        names::add(&mut frame, class, &one.name, &places);
    }
    frame.chart
}

fn ticks(scale: &Scale, values: &[f64]) -> Vec<Tick> {
    let tick = |value: &f64| Tick { at: scale.place(*value), text: thousands(*value as u64) };
    values.iter().map(tick).collect()
}
