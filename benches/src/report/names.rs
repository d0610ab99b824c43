//! Places the name of a line next to it, where it covers as little as possible.
//!
//! The caller decides which lines have names.

use super::chart::{Frame, Line, Word};

/// The width of a letter and the height of a line of text (pixels).
const LETTER: f64 = 8.0;
const HEIGHT: f64 = 16.0;

/// The distance between a line and its name.
const APART: f64 = 6.0;

/// A name that is further from its line gets a leader to it.
const NEAR: f64 = 2.0 * APART;

/// The distance between the places that are tried.
const GRID: usize = 4;

/// A name moves up to this far to uncover one dot of a line, and this far for each pixel that it
/// can stand lower, where the lines are furthest apart.
const COST_OF_DOT: f64 = 40.0;
const COST_OF_HEIGHT: f64 = 0.02;

/// A rectangle (pixels).
#[derive(Clone, Copy)]
struct Room {
    left: f64,
    right: f64,
    top: f64,
    bottom: f64,
}

impl Room {
    fn holds(self, (x, y): (f64, f64)) -> bool {
        (self.left..=self.right).contains(&x) && (self.top..=self.bottom).contains(&y)
    }

    /// Returns the point of this rectangle that is nearest to another one.
    const fn nearest_to(self, (x, y): (f64, f64)) -> (f64, f64) {
        (x.clamp(self.left, self.right), y.clamp(self.top, self.bottom))
    }

    fn distance_to(self, point: (f64, f64)) -> f64 {
        let (x, y) = self.nearest_to(point);
        let (across, down) = (x - point.0, y - point.1);
        (across * across + down * down).sqrt()
    }

    fn meets(self, other: Self) -> bool {
        self.left < other.right
            && other.left < self.right
            && self.top < other.bottom
            && other.top < self.bottom
    }
}

/// A place for a name.
struct Spot {
    room: Room,
    /// The nearest point of its line.
    anchor: (f64, f64),
    cost: f64,
}

/// Writes `text` as near to the line through `places` as it can without covering lines or names.
/// All lines must have been drawn before.
pub(super) fn add(frame: &mut Frame, class: &str, text: &str, places: &[(f64, f64)]) {
    let width = text.chars().count() as f64 * LETTER;
    let Some(Spot { room, anchor, .. }) = best_spot(frame, width, places) else { return };
    if room.distance_to(anchor) > NEAR {
        let (x, y) = room.nearest_to(anchor);
        let path = format!("M{x:.1} {y:.1}L{:.1} {:.1}", anchor.0, anchor.1);
        frame.chart.leaders.push(Line { class: class.to_owned(), path, tip: String::new() });
    }
    frame.chart.words.push(Word {
        class: class.to_owned(),
        x: room.left.midpoint(room.right),
        y: room.bottom - 4.0,
        text: text.to_owned(),
        anchor: "middle",
    });
}

fn best_spot(frame: &Frame, width: f64, places: &[(f64, f64)]) -> Option<Spot> {
    let chart = &frame.chart;
    let plot = Room { left: chart.left, right: chart.right, top: chart.top, bottom: chart.bottom };
    let pixels: Vec<(f64, f64)> =
        places.iter().map(|(x, y)| (frame.x.place(*x), frame.y.place(*y))).collect();
    let mut anchors: Vec<(f64, f64)> = dots(&pixels).into_iter().step_by(GRID).collect();
    anchors.extend(pixels.last());
    anchors.retain(|at| plot.holds(*at));
    // A line outside the plot is named at the edge beyond which it lies.
    if anchors.is_empty() {
        anchors.extend(pixels.last().map(|at| plot.nearest_to(*at)));
    }
    let taken: Vec<Room> = chart.words.iter().map(room_of).collect();
    let free = rooms(plot, width).filter(|room| !taken.iter().any(|other| other.meets(*room)));
    let spot = |room: Room| {
        let distances = anchors.iter().map(|at| (room.distance_to(*at), *at));
        let (distance, anchor) = distances.min_by(|a, b| a.0.total_cmp(&b.0))?;
        let cost = (distance - APART).abs() + COST_OF_HEIGHT * (plot.bottom - room.bottom);
        Some(Spot { room, anchor, cost })
    };
    let mut spots: Vec<Spot> = free.filter_map(spot).collect();
    spots.sort_by(|a, b| a.cost.total_cmp(&b.cost));
    let inked: Vec<(f64, f64)> = frame.drawn.iter().flat_map(|line| dots(line)).collect();
    let mut best: Option<Spot> = None;
    for mut spot in spots {
        let to_beat = best.as_ref().map_or(f64::INFINITY, |best| best.cost);
        if spot.cost >= to_beat {
            break;
        }
        let covered = inked.iter().filter(|dot| spot.room.holds(**dot)).count();
        spot.cost += COST_OF_DOT * covered as f64;
        if spot.cost < to_beat {
            best = Some(spot);
        }
    }
    best
}

/// Returns the places in `plot` for a name of this width.
fn rooms(plot: Room, width: f64) -> impl Iterator<Item = Room> {
    let steps = |from: f64, to: f64| (from as i32..=to as i32).step_by(GRID).map(f64::from);
    steps(plot.left, plot.right - width).flat_map(move |left| {
        let tops = steps(plot.top, plot.bottom - HEIGHT);
        tops.map(move |top| Room { left, right: left + width, top, bottom: top + HEIGHT })
    })
}

fn room_of(word: &Word) -> Room {
    let half = word.text.chars().count() as f64 * LETTER / 2.0;
    let bottom = word.y + 4.0;
    Room { left: word.x - half, right: word.x + half, top: bottom - HEIGHT, bottom }
}

/// Returns dots along a line, 3 pixels apart.
fn dots(line: &[(f64, f64)]) -> Vec<(f64, f64)> {
    let between = |(from, to): (&(f64, f64), &(f64, f64))| {
        let (across, down) = (to.0 - from.0, to.1 - from.1);
        let steps = (across.hypot(down) / 3.0).ceil().max(1.0) as u32;
        let from = *from;
        (0..=steps).map(move |step| {
            let part = f64::from(step) / f64::from(steps);
            (from.0 + across * part, from.1 + down * part)
        })
    };
    line.iter().zip(line.iter().skip(1)).flat_map(between).collect()
}

#[cfg(test)]
mod tests {
    use super::super::chart::Shape;
    use super::*;

    /// Goal: a name is inside the plot, and covers no line and no other name, if there is room.
    /// Otherwise it is omitted.
    #[test]
    fn names_cover_nothing() {
        let shape = Shape {
            width: 400.0,
            height: 300.0,
            x: 1.0..=100.0,
            y: 1e-4..=1.0,
            x_label: "x",
            y_label: "y",
        };
        let mut frame = Frame::new("t", "t".to_owned(), String::new(), &shape);
        let lines =
            [[(1.0, 0.5), (10.0, 1e-2), (90.0, 2e-4)], [(2.0, 0.5), (20.0, 1e-2), (95.0, 1e-3)]];
        for line in &lines {
            frame.line("c", line, "tip");
        }
        for line in &lines {
            add(&mut frame, "c", "name", line);
        }
        let rooms: Vec<Room> = frame.chart.words.iter().map(room_of).collect();
        assert_eq!(rooms.len(), 2);
        assert!(!rooms[0].meets(rooms[1]));
        for room in &rooms {
            assert!(!frame.drawn.iter().flat_map(|line| dots(line)).any(|dot| room.holds(dot)));
            assert!(room.left >= frame.chart.left && room.right <= frame.chart.right);
        }
        add(&mut frame, "c", &"too long ".repeat(9), &lines[0]);
        assert_eq!(frame.chart.words.len(), 2);
    }

    /// Method: as on a clean LAN, seven lines coincide in the lower left corner.
    #[test]
    fn crowded_names_stay_near_their_lines_or_get_a_leader() {
        for width in [380.0, 860.0] {
            let (x, y) = (0.9..=10.0, 1e-3..=0.3);
            let shape = Shape { width, height: 440.0, x, y, x_label: "x", y_label: "y" };
            let mut frame = Frame::new("t", "t".to_owned(), String::new(), &shape);
            let line = [(1.0, 2e-3), (1.01, 1e-3)];
            frame.line("c", &line, "tip");
            frame.line("rest", &[(1.0, 0.3), (1.1, 1e-3)], "tip");
            for _ in 0..7 {
                add(&mut frame, "c", "phi, Peers::responsive", &line);
            }
            let distance = |room: &Room| {
                let own = dots(&frame.drawn[0]).into_iter().map(|dot| room.distance_to(dot));
                own.fold(f64::INFINITY, f64::min)
            };
            let rooms: Vec<Room> = frame.chart.words.iter().map(room_of).collect();
            assert_eq!(rooms.len(), 7);
            for room in &rooms {
                assert!(distance(room) < 7.0 * HEIGHT, "{}", distance(room));
                assert!(!frame.drawn.iter().flat_map(|line| dots(line)).any(|dot| room.holds(dot)));
            }
            let far = rooms.iter().filter(|room| distance(room) > NEAR).count();
            assert!(far > 0 && frame.chart.leaders.len() >= far);
        }
    }
}
