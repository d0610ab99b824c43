//! Standard output: frames that replace each other on a terminal, and lines elsewhere.
//!
//! Functions return an error if the reader is gone, so that the command can end.

use std::io::{self, IsTerminal, Write};

use crossterm::cursor::MoveToPreviousLine;
use crossterm::terminal::{Clear, ClearType};

use crate::api::visible::visible;
pub(super) use crate::diagnosis::words::{length, level};

/// The width of a full bar.
const BAR_CELLS: usize = 24;

/// Standard output.
#[derive(Debug)]
pub(super) struct Screen {
    live: bool,
    /// The number of lines of the last frame.
    drawn: u16,
}

impl Screen {
    pub(super) fn new() -> Self {
        Self { live: io::stdout().is_terminal(), drawn: 0 }
    }

    /// Prints text that stays. The next frame follows below it.
    pub(super) fn print(&mut self, text: &str) -> io::Result<()> {
        let mut out = io::stdout().lock();
        self.erase(&mut out)?;
        writeln!(out, "{}", visible(text))?;
        out.flush()
    }

    /// Draws a frame, which replaces the last one on a terminal.
    pub(super) fn draw(&mut self, frame: &str) -> io::Result<()> {
        let mut out = io::stdout().lock();
        self.erase(&mut out)?;
        let frame = visible(frame);
        if !self.live {
            writeln!(out, "{frame}")?;
            return out.flush();
        }
        // A frame that wraps or scrolls could not be erased later.
        let (columns, rows) = size();
        let shown = fit(&frame, usize::from(columns), usize::from(rows.saturating_sub(1)));
        // A terminal that passes on single keys does not return to the first column by itself.
        write!(out, "{}\r\n", shown.join("\r\n"))?;
        self.drawn = u16::try_from(shown.len()).unwrap_or(u16::MAX);
        out.flush()
    }

    /// Erases the last frame.
    fn erase(&mut self, out: &mut impl Write) -> io::Result<()> {
        let drawn = std::mem::take(&mut self.drawn);
        if drawn > 0 {
            crossterm::queue!(out, MoveToPreviousLine(drawn), Clear(ClearType::FromCursorDown))?;
        }
        Ok(())
    }
}

/// Returns the columns and rows of the terminal. One that was never given a size reports zero.
fn size() -> (u16, u16) {
    let reported = crossterm::terminal::size().ok();
    reported.filter(|&(columns, rows)| columns > 0 && rows > 0).unwrap_or((80, 24))
}

/// Returns the lines of `frame` that fit, and says how many do not.
fn fit(frame: &str, columns: usize, rows: usize) -> Vec<String> {
    let count = frame.lines().count();
    let room = if count > rows { rows.saturating_sub(1) } else { count };
    let rest = (count > room).then(|| format!("… and {} more lines", count - room));
    let lines = frame.lines().take(room).map(str::to_owned).chain(rest);
    lines.map(|line| line.chars().take(columns).collect()).collect()
}

/// Returns a bar that is full when `phi` reaches `threshold`.
pub(super) fn bar(phi: f64, threshold: f64) -> String {
    let share = if threshold > 0.0 { (phi / threshold).clamp(0.0, 1.0) } else { 0.0 };
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        clippy::cast_precision_loss,
        reason = "a share of a few cells"
    )]
    let filled = (share * BAR_CELLS as f64).round() as usize;
    format!("{}{}", "█".repeat(filled), "·".repeat(BAR_CELLS.saturating_sub(filled)))
}

/// Draws a level of suspicion. The bar is full for an absent member.
pub(super) fn suspicion_bar(level: f64) -> String {
    const ABSENT: f64 = 10.0;
    bar(level, ABSENT)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: all bars have the same width.
    #[test]
    fn bars_have_one_width() {
        for phi in [0.0, 0.1, 4.0, 8.0, 1e300, f64::MAX] {
            assert_eq!(bar(phi, 8.0).chars().count(), BAR_CELLS, "{phi}");
        }
        assert!(bar(0.0, 8.0).starts_with('·') && bar(8.0, 8.0).ends_with('█'));
    }

    /// Goal: no line disappears without a word.
    #[test]
    fn lines_that_do_not_fit_are_counted() {
        assert_eq!(fit("a\nb\nc", 9, 3), ["a", "b", "c"]);
        assert_eq!(fit("a\nb\nc\nd", 22, 3), ["a", "b", "… and 2 more lines"]);
        assert_eq!(fit("abc", 2, 1), ["ab"]);
    }

    /// Goal: numbers are short at every size.
    #[test]
    fn numbers_are_short() {
        let levels = [0.0, 7.994, 123.4, 2.5e9].map(level);
        assert_eq!(levels, ["0.00", "7.99", "123", "2.5e9"]);
        let lengths = [0.000_25, 0.02, 1.5, 90.0, 600.0].map(length);
        assert_eq!(lengths, ["250 µs", "20 ms", "1.50 s", "90.00 s", "10 min"]);
    }
}
