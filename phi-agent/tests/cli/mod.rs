//! Goal: the program works from the outside. Real processes show its exit codes, messages and
//! signals.
#![expect(clippy::expect_used, clippy::panic, reason = "a test may fail with a panic")]

mod boots;
mod declared;
mod demo;
mod follower;
mod hosts;
mod limits;
mod lists;
mod locks;
mod members;
mod morning;
mod newcomer;
mod outages;
mod packaged;
mod planned;
mod pods;
mod process;
mod released;
mod setup;
#[cfg(feature = "sim")]
mod simulate;
mod stops;
mod usage;
mod views;
mod web;

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::thread;
use std::time::Duration;

use nix::sys::signal::Signal;
use nix::sys::stat::Mode;
use nix::unistd::{Group, getgid, mkfifo};
use tempfile::TempDir;

use crate::launcher::{LIMIT, PHI, Running, agent, lines_of, outcome, program, send};

/// Whether agents learn that a port is refused.
const HAS_REFUSALS: bool = cfg!(all(target_os = "linux", not(phi_portable)));
