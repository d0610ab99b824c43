//! Notices when the kernel kills a process of this control group for lack of memory.

use std::fs;

/// The counter `oom_kill` of the control group.
#[derive(Debug)]
pub(super) struct OomKills {
    file: String,
    count: u64,
}

impl OomKills {
    /// Returns `None` if the control group does not account for memory, or there is none.
    pub(super) fn find() -> Option<Self> {
        fs::read_to_string("/proc/self/cgroup").ok()?.lines().find_map(|line| {
            let file = match line.split_once(':')?.1.split_once(':')? {
                ("", group) => format!("/sys/fs/cgroup{group}/memory.events"),
                ("memory", group) => format!("/sys/fs/cgroup/memory{group}/memory.oom_control"),
                _ => return None,
            };
            Some(Self { count: read(&file)?, file })
        })
    }

    /// Returns whether there was a kill since the last call.
    pub(super) fn has_risen(&mut self) -> bool {
        read(&self.file).is_some_and(|count| std::mem::replace(&mut self.count, count) < count)
    }
}

fn read(file: &str) -> Option<u64> {
    let text = fs::read_to_string(file).ok()?;
    text.lines().find_map(|line| line.strip_prefix("oom_kill ")?.parse().ok())
}
