//! Helper processes of this program that cause a fault or measure something.
//!
//! The command `phi-lab helper …` starts them. `roles` has their code.

use std::env;
use std::io::Read as _;
use std::process::{self, Stdio};

use anyhow::{Result, ensure};

use crate::child::Running;
use crate::tool;

/// A running helper. It is killed when this is dropped, and the kernel kills it if this program
/// dies.
pub(crate) struct Helper(Running);

impl Helper {
    /// Starts this program with the arguments of a role. The command line begins with `prefix`.
    pub(crate) fn start(prefix: &[&str], arguments: &[&str]) -> Result<Self> {
        let mut command = tool::tied_to_parent();
        let parent = process::id().to_string();
        command.args(prefix).arg(env::current_exe()?);
        command.args(["helper", "--parent", &parent]).args(arguments);
        command.stdin(Stdio::null()).stdout(Stdio::piped());
        Ok(Self(Running::start(&mut command, "/dev/null".into())?))
    }

    /// Returns an error if it has ended, because its task is then incomplete.
    pub(crate) fn check(&mut self) -> Result<()> {
        self.0.check("a helper process")
    }

    /// Waits for its end and returns its output.
    pub(crate) fn output(mut self) -> Result<String> {
        let mut printed = String::new();
        if let Some(mut stdout) = self.0.child.stdout.take() {
            stdout.read_to_string(&mut printed)?;
        }
        let status = self.0.child.wait()?;
        ensure!(status.success(), "a helper process failed: {status}");
        Ok(printed)
    }
}
