//! Goal: a unit is awaited after the boot, however the shutdown has ended its program.
//!
//! Method: a shell is the first process of a PID namespace, as systemd would be. A script stands in
//! for `systemctl`.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use super::host::{Host, until};
use crate::launcher::PHI;

#[test]
#[ignore = "needs root"]
fn as_root_a_program_that_exits_by_itself_in_a_shutdown_is_awaited() {
    for (system, is_awaited) in [("stopping", true), ("running", false)] {
        let host = Host::start();
        let systemctl = host.dir.path().join("systemctl");
        fs::write(&systemctl, format!("#!/bin/sh\necho {system}\n")).expect("writable");
        fs::set_permissions(&systemctl, fs::Permissions::from_mode(0o755)).expect("its own");
        // The last command keeps the shell from replacing itself with `phi beat`.
        let unit = "INVOCATION_ID=1 PATH=$PWD \"$0\" beat job -- /bin/sleep 0.5; true";
        let mut init = host.command("unshare");
        init.args(["--pid", "--fork", "--mount-proc", "sh", "-c", unit, PHI]);
        assert!(init.status().expect("it runs").success());
        host.until("ended");
        assert_eq!(host.code("leave --back-within 1m"), 0);
        until("the agent ends", || !host.socket().exists());
        let saved = fs::read_to_string(host.dir.path().join("services.json")).expect("saved");
        assert_eq!(saved.contains("awaited"), is_awaited, "{saved}");
    }
}
