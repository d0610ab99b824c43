//! The system calls that only Linux has. On other systems they fail, so that the workspace builds
//! there.

use std::time::Duration;

use anyhow::Result;

cfg_select! {
    target_os = "linux" => {
        use nix::sched::{CloneFlags, unshare};
        use nix::time::clock_getcpuclockid;
        use nix::unistd::Pid;

        /// Moves this process into a new network namespace.
        pub(crate) fn enter_new_network() -> Result<()> {
            Ok(unshare(CloneFlags::CLONE_NEWNET)?)
        }

        /// Returns the processor time of a process to the nanosecond, with threads that have ended.
        pub(crate) fn cpu_time(pid: u32) -> Result<Duration> {
            Ok(clock_getcpuclockid(Pid::from_raw(pid.cast_signed()))?.now()?.into())
        }
    }
    _ => {
        pub(crate) fn enter_new_network() -> Result<()> {
            anyhow::bail!("the laboratory needs Linux")
        }

        pub(crate) fn cpu_time(_pid: u32) -> Result<Duration> {
            anyhow::bail!("the laboratory needs Linux")
        }
    }
}
