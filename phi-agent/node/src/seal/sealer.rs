//! Seals what a process sends, and opens what was sealed for it.

use std::borrow::Cow;

use aes_gcm_siv::aead::{AeadInOut, KeyInit};
use aes_gcm_siv::{Aes256GcmSiv, Nonce, Tag};

use super::ciphers::Ciphers;
use super::key::Key;
use super::ring::Ring;
use crate::ident::{KeyId, SessionId};
use crate::wire::codec::{self, Encoded};
use crate::wire::{
    DATAGRAM_BYTES_MAX, EncodeError, Envelope, HEADER_LEN, Header, Kind, Message, SEAL_BYTES,
    SessionToken, Version,
};

/// The session, the keys and the last sequence of a process.
///
/// It is not `Clone`: two copies would use the same sequence twice.
#[derive(Debug)]
pub struct Sealer {
    ring: Ring,
    session: SessionId,
    sequence: u64,
    ciphers: Ciphers,
}

/// The process that a message is for, and how to show it who sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_structs, reason = "everything that a datagram needs")]
pub struct Receiver {
    /// Its session. A Hello does not need it.
    pub session: SessionId,
    /// The key to seal with. `None` is the one that seals for everybody, and stands in for a key
    /// that was removed.
    pub key: Option<KeyId>,
    /// What the sender shows the receiver in plaintext.
    pub session_token: SessionToken,
    /// The version of the format that the two use.
    pub version: Version,
}

impl Receiver {
    /// Returns a receiver with which the sender has not agreed on anything yet.
    #[must_use]
    pub fn in_handshake(session: SessionId, key: Option<KeyId>) -> Self {
        Self { session, key, session_token: SessionToken::default(), version: Version::NEWEST }
    }
}

/// A datagram did not open: it was damaged, forged, or sealed for another process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_structs, reason = "the cipher tells no more")]
pub struct Unopened;

impl Sealer {
    /// Creates the sealer of a new session. Without keys, it sends plaintext.
    #[must_use]
    pub fn new(session: SessionId, ring: Ring) -> Self {
        Self { ring, session, sequence: 0, ciphers: Ciphers::default() }
    }

    /// Returns the session.
    #[must_use]
    pub const fn session(&self) -> SessionId {
        self.session
    }

    /// Returns the sequence of the last datagram.
    #[must_use]
    pub const fn sequence(&self) -> u64 {
        self.sequence
    }

    /// Returns the keys.
    #[must_use]
    pub const fn ring(&self) -> &Ring {
        &self.ring
    }

    /// Uses these keys from now on.
    pub fn set_ring(&mut self, ring: Ring) {
        self.ring = ring;
    }

    /// Returns the datagram with the next sequence.
    ///
    /// # Errors
    ///
    /// [`EncodeError`] if the message is too long.
    #[expect(clippy::needless_pass_by_value, reason = "a message is sent only once")]
    pub fn seal(&mut self, message: Message, to: &Receiver) -> Result<Vec<u8>, EncodeError> {
        let Encoded { code, bytes } =
            codec::encode(&message, to.version).map_err(|_| EncodeError)?;
        self.seal_body((message.kind(), code), &bytes, to)
    }

    /// The same for the body of a datagram with records.
    pub(crate) fn seal_records(
        &mut self,
        body: &[u8],
        to: &Receiver,
    ) -> Result<Vec<u8>, EncodeError> {
        self.seal_body((Kind::Records, Kind::Records as u8), body, to)
    }

    fn seal_body(
        &mut self,
        (kind, code): (Kind, u8),
        body: &[u8],
        to: &Receiver,
    ) -> Result<Vec<u8>, EncodeError> {
        let len = HEADER_LEN + body.len() + SEAL_BYTES;
        if len > DATAGRAM_BYTES_MAX {
            return Err(EncodeError);
        }
        self.sequence += 1;
        let (session, sequence) = (self.session, self.sequence);
        let wanted = to.key.filter(|key| self.ring.holds(*key));
        let key = wanted.unwrap_or_else(|| self.ring.sealing());
        let header = Header { kind, key, session, sequence };
        let mut bytes = Vec::with_capacity(len);
        bytes.extend_from_slice(&header.to_bytes_as(code));
        bytes.extend_from_slice(body);
        let Some(held) = self.ring.get(key) else {
            if !kind.is_handshake() {
                bytes.extend_from_slice(&to.session_token.0);
            }
            return Ok(bytes);
        };
        let body = bytes.get_mut(HEADER_LEN..).unwrap_or_default();
        let known = associated_data(header, code, to.session);
        let seal = |cipher: &Aes256GcmSiv| {
            cipher.encrypt_inout_detached(&nonce(sequence), &known, body.into())
        };
        let tag = self.ciphers.with((key, session), || cipher(held, session), seal);
        let tag = tag.map_err(|_| EncodeError)?;
        bytes.extend_from_slice(&tag);
        Ok(bytes)
    }

    /// Opens a datagram and returns its body, which is not decoded yet. Plaintext opens always: who
    /// sent it must be checked in another way.
    ///
    /// # Errors
    ///
    /// [`Unopened`] if it was not sealed for this process with a key of the ring.
    pub fn open<'a>(&mut self, envelope: &Envelope<'a>) -> Result<Cow<'a, [u8]>, Unopened> {
        let header = envelope.header;
        if header.key == KeyId::PLAINTEXT {
            return Ok(Cow::Borrowed(envelope.body));
        }
        let key = self.ring.get(header.key).ok_or(Unopened)?;
        let (body, tag) = envelope.body.split_last_chunk::<SEAL_BYTES>().ok_or(Unopened)?;
        let mut body = body.to_vec();
        let known = associated_data(header, envelope.code, self.session);
        let (nonce, tag) = (nonce(header.sequence), Tag::from(*tag));
        let open = |cipher: &Aes256GcmSiv| {
            cipher.decrypt_inout_detached(&nonce, &known, body.as_mut_slice().into(), &tag)
        };
        let owner = (header.key, header.session);
        let opened = self.ciphers.with(owner, || cipher(key, header.session), open);
        opened.map_err(|_| Unopened)?;
        Ok(Cow::Owned(body))
    }
}

/// Returns the cipher for all that `session` sends.
fn cipher(key: &Key, session: SessionId) -> Aes256GcmSiv {
    Aes256GcmSiv::new((&*key.of_session(session)).into())
}

/// Returns what the tag protects next to the body: the header and the receiver.
fn associated_data(header: Header, code: u8, receiver: SessionId) -> [u8; HEADER_LEN + 16] {
    // The receiver of a Hello is not known yet.
    let receiver = if header.kind == Kind::Hello { 0 } else { receiver.to_bits() };
    let mut data = [0; HEADER_LEN + 16];
    let bytes = header.to_bytes_as(code).into_iter().chain(receiver.to_be_bytes());
    data.iter_mut().zip(bytes).for_each(|(place, byte)| *place = byte);
    data
}

fn nonce(sequence: u64) -> Nonce {
    let mut nonce = [0; 12];
    nonce.iter_mut().skip(4).zip(sequence.to_be_bytes()).for_each(|(place, byte)| *place = byte);
    nonce.into()
}

#[cfg(test)]
mod tests {
    use zeroize::Zeroizing;

    use super::*;
    use crate::ident::Incarnation;
    use crate::wire::{Hello, LeaveAck};

    fn session(byte: u8) -> SessionId {
        SessionId::from_bits(u128::from_be_bytes([byte; 16]))
    }

    /// Returns the sealer of a session that has the key 00 01 … 1f.
    fn sealer(byte: u8) -> Sealer {
        let bytes = std::array::from_fn(|place| u8::try_from(place).expect("32 places"));
        let key = Key::from_bytes(Zeroizing::new(bytes)).expect("has an id");
        Sealer::new(session(byte), Ring::new(vec![key], false).expect("one key"))
    }

    fn to(byte: u8) -> Receiver {
        Receiver::in_handshake(session(byte), None)
    }

    fn hello() -> Message {
        Message::Hello(Hello { cluster: "phi".parse().expect("a name"), is_joiner: false })
    }

    fn leave_ack() -> Message {
        Message::LeaveAck(LeaveAck { incarnation: Incarnation { start: 3, refutation: 1 } })
    }

    fn hex(bytes: &[u8]) -> String {
        bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat()
    }

    /// Goal: datagrams are those of the specification, to the byte.
    #[test]
    fn datagrams_match_the_test_vectors() {
        let mut sealer = sealer(0x11);
        let hello = sealer.seal(hello(), &to(0x33)).expect("short");
        let header = format!("f10150201d52{}0000000000000001", "11".repeat(16));
        let sealed = "dedd4e818f378a670350976bad36cc49b7ec8f0725d043ede4f6a0d63fcc818313612168";
        assert_eq!(hex(&hello), format!("{header}{sealed}"));
        let ack = sealer.seal(leave_ack(), &to(0x22)).expect("short");
        assert_eq!(hex(&ack[HEADER_LEN..]), "c69bc39e90e9a5f5b92dcf41d85d59b1349e");
    }

    /// Goal: the cipher is AES-256-GCM-SIV.
    ///
    /// Source: RFC 8452, appendix C.2, the test with 8 bytes of plaintext and no further data.
    #[test]
    fn the_cipher_matches_its_rfc() {
        let cipher = Aes256GcmSiv::new(&std::array::from_fn(|place| u8::from(place == 0)).into());
        let mut text = [1, 0, 0, 0, 0, 0, 0, 0];
        let nonce = Nonce::from([3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
        let tag = cipher.encrypt_inout_detached(&nonce, &[], text.as_mut_slice().into());
        assert_eq!(hex(&text), "c2ef328e5c71c83b");
        assert_eq!(hex(&tag.expect("short")), "843122130f7364b761e0b97427e3df28");
    }

    /// Goal: only the process that a datagram was sealed for can open it. All that have the key can
    /// open a Hello.
    #[test]
    fn only_the_receiver_opens() {
        let opens = |sealer: &mut Sealer, bytes: &[u8]| {
            let envelope = Envelope::parse(bytes).expect("legal");
            let body = sealer.open(&envelope).ok()?;
            let codec::Body::Message(message) = codec::decode(envelope.code, &body).ok()? else {
                return None;
            };
            Some(message)
        };
        let mut sender = sealer(0x11);
        let sealed = sender.seal(leave_ack(), &to(0x22)).expect("short");
        assert_eq!(opens(&mut sealer(0x22), &sealed), Some(leave_ack()));
        assert_eq!(opens(&mut sealer(0x33), &sealed), None);
        let sealed = sender.seal(hello(), &to(0x22)).expect("short");
        assert_eq!(opens(&mut sealer(0x33), &sealed), Some(hello()));
    }

    /// Goal: a datagram with a single changed bit does not open.
    #[test]
    fn no_changed_bit_stays_unnoticed() {
        let mut receiver = sealer(0x22);
        let sealed = sealer(0x11).seal(leave_ack(), &to(0x22)).expect("short");
        for bit in 0..sealed.len() * 8 {
            let mut changed = sealed.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            let opened = Envelope::parse(&changed).is_ok_and(|envelope| {
                // The id of plaintext takes more than one changed bit.
                receiver.open(&envelope).is_ok()
            });
            assert!(!opened, "bit {bit}");
        }
    }
}
