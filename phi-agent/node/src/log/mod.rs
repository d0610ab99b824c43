//! Log lines. Their targets begin with `phi_agent`, the name that users have in their log filters.

#[cfg(any(test, feature = "sim"))]
pub(crate) mod capture;

use std::cell::RefCell;
use std::sync::Arc;

use tracing::field::{DisplayValue, display};

/// Writes a log line with the macro `$level` of `tracing`. On behalf of a `Cluster`, the line names
/// its [`Author`]. The target is the path of the module.
macro_rules! log {
    ($level:ident, $($line:tt)+) => {{
        const BYTES: [u8; module_path!().len() + 1] = crate::log::renamed(module_path!());
        const TARGET: &str = crate::log::text(&BYTES);
        tracing::$level!(
            target: TARGET,
            cluster = crate::log::author_field(|it| &it.cluster),
            local_member = crate::log::author_field(|it| &it.member),
            $($line)+
        )
    }};
}

thread_local! {
    static AUTHOR: RefCell<Option<Author>> = const { RefCell::new(None) };
}

/// The member that a thread works for. One process can have several, and they share its log.
///
/// A span would not do: filters can hide it, and a subscriber that comes later never sees it.
#[derive(Clone, Debug)]
pub(crate) struct Author {
    pub(crate) cluster: Arc<str>,
    pub(crate) member: Arc<str>,
}

impl Author {
    /// Runs `work`, whose log lines name this member.
    pub(crate) fn of<T>(&self, work: impl FnOnce() -> T) -> T {
        let before = AUTHOR.replace(Some(self.clone()));
        let result = work();
        AUTHOR.set(before);
        result
    }
}

/// Returns one name of this thread's author. `tracing` omits a field that is `None`.
pub(crate) fn author_field(name: fn(&Author) -> &Arc<str>) -> Option<DisplayValue<Arc<str>>> {
    let found = AUTHOR.try_with(|author| author.borrow().as_ref().map(name).cloned());
    found.ok().flatten().map(display)
}

/// Returns the path of `module` in the crate `phi_agent`, which is one byte longer.
pub(crate) const fn renamed<const LEN: usize>(module: &str) -> [u8; LEN] {
    let mut bytes = [0; LEN];
    let (name, rest) = bytes.split_at_mut("phi_agent".len());
    name.copy_from_slice(b"phi_agent");
    rest.copy_from_slice(module.as_bytes().split_at("phi_node".len()).1);
    bytes
}

pub(crate) const fn text(bytes: &[u8]) -> &str {
    match str::from_utf8(bytes) {
        Ok(text) => text,
        Err(_) => "phi_agent",
    }
}
