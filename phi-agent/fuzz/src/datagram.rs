//! Random bytes as a datagram: they are rejected, or they can be sent again with the same meaning.

use phi_node::internal::wire::{
    DATAGRAM_BYTES_MAX, Datagram, EncodeError, HEADER_LEN, SEAL_BYTES, SessionToken, VERSION,
};

/// Kinds below this number are tried: all that exist, and room for new ones.
const KINDS: u8 = 32;

/// Decodes `data` as it is, and with a legal start of each kind. Random bytes rarely have one.
pub(crate) fn run(data: &[u8]) {
    decode(data);
    let mut legal = data.to_vec();
    for kind in 0..KINDS {
        let Some(start) = legal.first_chunk_mut::<6>() else { return };
        *start = [VERSION, kind, 0, 0, 0, 0];
        decode(&legal);
    }
}

fn decode(bytes: &[u8]) {
    let Ok(datagram) = Datagram::decode(bytes) else { return };
    assert!((HEADER_LEN..=DATAGRAM_BYTES_MAX).contains(&bytes.len()));
    match datagram.encode() {
        Ok(again) => {
            assert!(again.len() <= bytes.len(), "a longer form of the same datagram");
            assert_eq!(Datagram::decode(&again), Ok(datagram));
        }
        // The encoder leaves room for a seal, and the decoder does not ask for it.
        Err(EncodeError) => {
            assert!(bytes.len() > DATAGRAM_BYTES_MAX - SEAL_BYTES - SessionToken::LEN)
        }
    }
}
