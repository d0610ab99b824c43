//! Writes one real datagram of each kind into the corpus of `fuzz_datagram`, named after its kind.
//!
//! Run this again when the wire format has changed:
//! `cargo run --release -p phi-agent-fuzz --bin samples`.

use std::{fs, io, path::Path};

fn main() -> io::Result<()> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("corpus/fuzz_datagram");
    fs::create_dir_all(&dir)?;
    for (kind, bytes) in phi_agent_fuzz::samples() {
        fs::write(dir.join(format!("{kind:?}").to_lowercase()), bytes)?;
    }
    Ok(())
}
