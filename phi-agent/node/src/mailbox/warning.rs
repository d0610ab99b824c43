//! The warning about a lasting loss of the majority.

use crate::engine::Count;

/// The most members that the warning names, so that it stays one line of a log.
const NAMED_MAX: usize = 16;

/// Logs which members are absent, and how the program gets its majority back.
pub(super) fn log_lasting_loss(count: &Count) {
    let present = count.majority.present;
    let known = count.majority.known;
    if count.absent.is_empty() {
        let advice = "check that the others can hear it: UDP must pass in both directions";
        return log!(warn, present, known, "This member still sees no majority; {advice}");
    }
    let named = count.absent.iter().take(NAMED_MAX);
    let mut names: Vec<String> =
        named.map(|it| format!("{} ({})", it.name(), it.reason())).collect();
    if count.absent.len() > NAMED_MAX {
        names.push(format!("and {} more", count.absent.len() - NAMED_MAX));
    }
    log!(
        warn,
        present,
        known,
        "This member still sees no majority, and absent members do not expire without one. \
         Absent: {}. If they are gone permanently, call `Cluster::forget` for each, or restart all \
         members at once without their state. To prevent this, call `Cluster::leave` on SIGTERM",
        names.join(", ")
    );
}
