//! Goal: a program and its caller see the same with and without `phi beat`.

use super::host::Host;
use crate::launcher::PHI;
use crate::needs::Need;

const SCENES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/beat/scenes.py");

/// Method: `scenes.py` plays each scene, and prints what was seen. `sign` shows that the scene has
/// done its work.
#[test]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), ignore = "needs Linux")]
fn programs_see_the_same_with_and_without_phi_beat() {
    if Need::Python3.is_missing() {
        return;
    }
    let host = Host::start();
    for (scene, sign) in [
        ("inheritance", "SIGHUP ignored"),
        ("statuses", "37: -37"),
        ("signals", "sent 37: [37]"),
        ("crowds", "a program in its own session, control group: [15]"),
        ("terminal", "Ctrl-Z: stopped by 20"),
        ("systemd", "READY=1 from the main process"),
    ] {
        let seen = |prefix: &[&str]| {
            let played = host.command("python3").args([SCENES, scene]).args(prefix).output();
            let played = played.expect("python3 runs");
            assert!(played.status.success(), "{}", String::from_utf8_lossy(&played.stderr));
            String::from_utf8(played.stdout).expect("text")
        };
        let alone = seen(&[]);
        assert!(alone.contains(sign), "{alone}");
        let wrapped = seen(&[PHI, "beat", "job", "--"]);
        assert!(wrapped == alone, "without phi:\n{alone}\nwith phi:\n{wrapped}");
    }
}
