//! The tests of the program. They share one binary, because each binary costs build time.

mod api;
mod beat;
mod cli;
mod launcher;
mod needs;
mod tidy;
