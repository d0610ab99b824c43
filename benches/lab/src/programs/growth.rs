//! Measures in phi's simulator how much longer its datagrams become with uptime.
//!
//! A larger number takes more bytes. Times reach their full length after 72 minutes, and the number
//! of a heartbeat after 65,536 of them. The next step comes after 2³² heartbeats.

use std::path::Path;

use anyhow::{Context as _, Result};
use serde_json::Value;

use crate::tool;

/// Each member sends one heartbeat a second to each of the others.
const NODES: u32 = 3;

/// The uptimes to compare, and how long traffic is counted at each (s).
const FRESH_S: u32 = 60;
const OLD_S: u32 = 66_000;
const WINDOW_S: u32 = 180;

/// Returns the bytes by which a datagram of the program `phi` grows. It takes some seconds.
pub(super) fn per_datagram(phi: &Path) -> Result<f64> {
    let more = bytes_per_second(phi, OLD_S)? - bytes_per_second(phi, FRESH_S)?;
    Ok(more / f64::from(NODES - 1))
}

fn bytes_per_second(phi: &Path, from_s: u32) -> Result<f64> {
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("quiet.toml");
    let scenario = format!(
        "title = 'quiet'\nnodes = {NODES}\ninterval = '1s'\nmeasure-from = '{from_s}s'\n\
         duration = '{}s'\n",
        from_s + WINDOW_S
    );
    std::fs::write(&file, scenario)?;
    // Encryption would only take longer: it adds the same bytes at any uptime.
    let arguments = ["simulate", "--json", "--scenario", &file.to_string_lossy()];
    let run: Value = serde_json::from_str(&tool::run(&phi.to_string_lossy(), &arguments, "")?)?;
    run.get("bytes_per_node_s").and_then(Value::as_f64).context("the simulator gave no traffic")
}
