//! All that differs between operating systems. `docs/reference/platforms.md` lists what the
//! fallbacks lose.
//!
//! `RUSTFLAGS='--cfg phi_portable'` selects the fallbacks on Linux too, for tests.

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod family;
#[cfg_attr(all(target_os = "linux", not(phi_portable)), path = "linux/mod.rs")]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), path = "portable.rs")]
mod kernel;

pub(super) use family::{
    addresses, dir_builder, finish_rename, forbid_port_sharing, is_out_of_files, is_own,
    is_port_taken, may_run, monotonic, restrict, user,
};
pub(super) use kernel::{
    DropCounter, INTEREST, PortSharing, SLOTS, Timer, ask_for_refusals, boot_id, connect_and_close,
    force_receive_buffer, has_udp_socket, read_refusals, stamp, tcp_listeners,
};
