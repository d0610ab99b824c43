//! Log lines. Their targets begin with `phi_agent`, the name that users have in their log filters.

/// Writes a log line with the macro `$level` of `tracing`.
macro_rules! log {
    ($level:ident, $($line:tt)+) => {{
        const BYTES: [u8; module_path!().len() + 1] = crate::log::renamed(module_path!());
        const TARGET: &str = crate::log::text(&BYTES);
        tracing::$level!(target: TARGET, $($line)+)
    }};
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
