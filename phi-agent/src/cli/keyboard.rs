//! Lets a key end a live view.

use std::io::{self, IsTerminal};

use crossterm::event::{self, Event, KeyCode, KeyModifiers};
use crossterm::terminal::{disable_raw_mode, enable_raw_mode};
use rustix::process::getpgrp;
use rustix::termios::tcgetpgrp;

use super::exit::Exit;
use super::signal::Signals;

/// The terminal passes on single keys until this is dropped.
struct RawMode;

impl Drop for RawMode {
    fn drop(&mut self) {
        let _terminal_is_gone = disable_raw_mode();
    }
}

/// Waits until the user presses `q` or Ctrl-C. Without a keyboard, it waits forever.
pub(super) async fn until_quit() -> Exit {
    // The kernel stops a background job that changes the terminal. `timeout` makes such a job.
    let is_background = tcgetpgrp(io::stdin()).is_ok_and(|foreground| foreground != getpgrp());
    let is_interactive = io::stdin().is_terminal() && io::stdout().is_terminal() && !is_background;
    // A signal that ended the process at once would leave the terminal raw.
    let signals = is_interactive.then(Signals::catch).and_then(Result::ok);
    let Some(mut signals) = signals.filter(|_| enable_raw_mode().is_ok()) else {
        return std::future::pending().await;
    };
    let _raw = RawMode;
    tokio::select! {
        read = tokio::task::spawn_blocking(read_keys) => read.unwrap_or(Exit::Done),
        _ = signals.next() => Exit::Interrupted,
    }
}

fn read_keys() -> Exit {
    while let Ok(event) = event::read() {
        let Event::Key(key) = event else { continue };
        if key.code == KeyCode::Char('q') {
            return Exit::Done;
        }
        if key.code == KeyCode::Char('c') && key.modifiers.contains(KeyModifiers::CONTROL) {
            return Exit::Interrupted;
        }
    }
    Exit::Done
}
