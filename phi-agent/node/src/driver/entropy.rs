//! Reads random bytes from the kernel. No other file of the agent does so.

use std::io;

use zeroize::Zeroizing;

use crate::seal::Key;

/// Returns 32 bytes that cannot be guessed.
#[expect(clippy::disallowed_methods, reason = "this is where entropy enters")]
pub(super) fn seed() -> io::Result<[u8; 32]> {
    let mut seed = [0; 32];
    getrandom::fill(&mut seed).map_err(io::Error::other)?;
    Ok(seed)
}

/// Returns a new key for a cluster.
///
/// # Errors
///
/// The error of the kernel when it returns no random bytes.
pub fn new_key() -> io::Result<Key> {
    loop {
        if let Some(key) = Key::from_bytes(Zeroizing::new(seed()?)) {
            return Ok(key);
        }
    }
}

/// Returns 128 bits that cannot be guessed.
///
/// # Errors
///
/// When the kernel gives no random bytes.
pub fn bits() -> io::Result<u128> {
    let seed = seed()?;
    Ok(u128::from_be_bytes(seed.first_chunk().copied().unwrap_or_default()))
}
