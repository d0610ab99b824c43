//! Runs other programs: `ip`, `bridge`, `tc` and `nft` for networks, and processes that must not
//! outlive this one.

use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, ensure};

/// Runs `program` with `input` as standard input, waits for its end, and returns its output.
///
/// # Errors
///
/// When the program cannot be started, or when it fails. The error has the arguments and the first
/// line of the program's message.
pub(crate) fn run(program: &str, arguments: &[&str], input: &str) -> Result<String> {
    let mut child = Command::new(program)
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        // In its own process group, Ctrl-C cannot interrupt it, which matters most during cleanup.
        .process_group(0)
        .spawn()
        .with_context(|| program.to_owned())?;
    if let Some(mut stdin) = child.stdin.take() {
        // If the program stops reading, it has failed, and its own message says more.
        stdin.write_all(input.as_bytes()).ok();
    }
    let output = child.wait_with_output().with_context(|| program.to_owned())?;
    let message = String::from_utf8_lossy(&output.stderr);
    let first = message.trim().lines().next().unwrap_or("no reason given");
    ensure!(output.status.success(), "{program} {}: {first}", arguments.join(" "));
    Ok(String::from_utf8_lossy_owned(output.stdout))
}

/// Returns a command whose process the kernel ends together with the thread that starts it, even if
/// this program is killed. Ctrl-C in the terminal does not reach it. Each program in the arguments
/// replaces the one before it in the same process.
pub(crate) fn tied_to_parent() -> Command {
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL"]).process_group(0);
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the output is returned, and an error explains in one line what failed and why.
    #[test]
    fn output_is_returned_and_errors_are_clear() {
        assert_eq!(run("cat", &[], "a\nb\n").expect("runs"), "a\nb\n");
        let error = run("sh", &["-c", "echo first >&2; echo second >&2; exit 1"], "x");
        let error = format!("{:#}", error.expect_err("fails"));
        assert!(error.starts_with("sh -c ") && error.ends_with(": first"), "{error}");
    }
}
