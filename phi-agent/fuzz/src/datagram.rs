//! Random bytes as a datagram: they are rejected, or they can be sent again with the same meaning.

use phi_node::internal::wire::{
    DATAGRAM_BYTES_MAX, Datagram, HEADER_LEN, MAGIC, SEAL_BYTES, SPOKEN, SessionToken, Version,
};

/// Kinds below this number are tried: those of all versions, and room for new ones.
const KINDS: u8 = 32;

/// Decodes `data` as it is, and with a legal start of each kind. Random bytes rarely have one.
pub(crate) fn run(data: &[u8]) {
    decode(data);
    let mut legal = data.to_vec();
    for kind in 0..KINDS {
        let Some(start) = legal.first_chunk_mut::<6>() else { return };
        *start = [MAGIC, kind, 0, 0, 0, 0];
        decode(&legal);
    }
}

fn decode(bytes: &[u8]) {
    let Ok(datagram) = Datagram::decode(bytes) else { return };
    assert!((HEADER_LEN..=DATAGRAM_BYTES_MAX).contains(&bytes.len()));
    let mut is_encoded_in_its_version = false;
    for version in (SPOKEN.oldest.0..=SPOKEN.newest.0).map(Version) {
        let Ok(again) = datagram.encode_in(version) else { continue };
        let decoded = Datagram::decode(&again).expect("an agent could have sent it");
        if again.get(1) == bytes.get(1) {
            is_encoded_in_its_version = true;
            assert!(again.len() <= bytes.len(), "a longer form of the same datagram");
            assert_eq!(decoded, datagram);
        }
    }
    // The encoder leaves room for a seal, and the decoder does not ask for it.
    let has_room = bytes.len() <= DATAGRAM_BYTES_MAX - SEAL_BYTES - SessionToken::LEN;
    assert!(is_encoded_in_its_version || !has_room);
}
