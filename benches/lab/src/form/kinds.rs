//! Counts phi's datagrams by their kind, which is the second byte and never encrypted.

use anyhow::{Context as _, Result};

use crate::tool;

/// Probes and acks have one number in each version of the format, so that a run can compare
/// releases.
const RULES: &str = "table ip kinds {
counter probes {}
counter records {}
chain output {
type filter hook output priority 0
meta l4proto udp @th,64,16 { 0xf10a, 0xf10b, 0xf115, 0xf116 } counter name probes
meta l4proto udp @th,64,16 0xf111 counter name records
}
}
";

/// Begins to count in the current network namespace.
pub(super) fn start() -> Result<()> {
    tool::run("nft", &["-f", "-"], RULES).map(drop)
}

/// Returns the count of `probes`, which includes their acks, or of `records`.
pub(super) fn sent(kind: &str) -> Result<f64> {
    let listing = tool::run("nft", &["list", "counter", "ip", "kinds", kind], "")?;
    let mut words = listing.split_whitespace().skip_while(|word| *word != "packets");
    Ok(words.nth(1).context("nft lists no count")?.parse()?)
}
