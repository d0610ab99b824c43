//! Sealed datagrams: encrypted and authenticated with a key that all hosts of a cluster share.
//!
//! ```text
//! header (30 bytes, clear) ‖ AES-256-GCM-SIV(body) ‖ tag (16 bytes)
//!
//! session key        HMAC-SHA256(key, "phi-agent session 1" ‖ session of the sender)
//! nonce              4 zero bytes ‖ sequence of the datagram
//! associated data    header ‖ session of the receiver, or 16 zeros in a Hello
//! ```
//!
//! The session of the receiver keeps others from sending a copy to another process. A [`Window`]
//! keeps them from sending it twice to the same one.
//!
//! A virtual machine can be restored from a memory snapshot, and then uses a nonce again. This
//! cipher bears that: equal datagrams look equal, and nothing else is lost.
//!
//! Source: RFC 8452 (AES-GCM-SIV).

mod ciphers;
mod key;
mod ring;
mod sealer;
mod window;

pub use key::{Key, ParseKeyError};
pub use ring::{KEYS_MAX, Ring, RingError};
pub use sealer::{Receiver, Sealer, Unopened};
pub use window::Window;
