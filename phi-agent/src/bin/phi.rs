//! The program `phi`; all of it is in the library.

use std::process::ExitCode;

/// The allocator of musl takes a sixth of a busy agent's processor time.
#[cfg(target_env = "musl")]
#[global_allocator]
static ALLOCATOR: dlmalloc::GlobalDlmalloc = dlmalloc::GlobalDlmalloc;

fn main() -> ExitCode {
    phi_agent::cli::main()
}
