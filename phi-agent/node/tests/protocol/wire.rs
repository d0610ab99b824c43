//! Goal: the wire format does not change by accident, and any received bytes are safe to decode.
#![expect(clippy::expect_used, reason = "the sample bytes are well-formed")]

use std::assert_matches;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Phi;
use phi_node::ident::{Incarnation, NodeId};
use phi_node::internal::ident::SessionId;
use phi_node::internal::wire::{
    Accusation, Ack, Address, AddressNote, Cause, Challenge, Cookie, DATAGRAM_BYTES_MAX, Datagram,
    DecodeError, Digest, Echo, Gossip, Grounds, HEADER_LEN, Header, Heartbeat, Hello, Identity,
    Interval, Introduction, Join, Kind, LABEL_BYTES_MAX, LABELS_MAX, Labels, LabelsError, Leave,
    LeaveAck, LeaveToken, Level, List, Lookup, Message, PRESENCES_MAX, Page, ParseHeaderError,
    Presence, Probe, Pull, Query, RUMORS_MAX, Reason, Refusal, Refused, Relay, RelayedVouch,
    Report, Rumor, Rumors, SentAt, SessionToken, SharedProof, Sight, Span, Stall, Staller, Version,
    Welcome, WireState, fit_page, fit_rumors,
};
use proptest::prelude::*;

const SESSION: u128 = 0x0011_2233_4455_6677_8899_aabb_ccdd_eeff;

/// The bytes of the two cookies in the samples.
const AA: &str = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
const BB: &str = "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb";

/// What the sender of the samples shows, and its bytes.
const PASS: SessionToken = SessionToken([0xCC; SessionToken::LEN]);
const CC: &str = "cccccccccccccccc";

/// What the sender of the samples reveals when it leaves, and its bytes.
const FAREWELL: LeaveToken = LeaveToken([0xDD; 16]);
const DD: &str = "dddddddddddddddddddddddddddddddd";

/// The encodings of 1 s and of 5,000 s, in microseconds.
const SECOND_US: &str = "fc40420f00";
const SENT_US: &str = "fd00f2052a01000000";

fn us(micros: u64) -> Span {
    Span::of(Duration::from_micros(micros))
}

fn incarnation() -> Incarnation {
    Incarnation { start: 7, refutation: 2 }
}

fn interval() -> Interval {
    Interval::new(Duration::from_secs(1)).expect("in range")
}

fn labels(labels: &[(&str, &str)]) -> Option<Labels> {
    let legal = |key: &str| key.parse().expect("a name");
    Labels::new(labels.iter().map(|(key, value)| (legal(key), (*value).to_owned())).collect()).ok()
}

fn identity() -> (Identity, String) {
    let identity = Identity {
        id: NodeId::from_bits(0x0102),
        name: "db-1".parse().expect("a name"),
        advertise: Some(SocketAddr::from(([10, 0, 0, 1], 16_180))),
        incarnation: incarnation(),
        interval: interval(),
        labels: labels(&[("role", "db")]).expect("within limits"),
        placed: Incarnation::of_start(7),
    };
    let id_name_advertise = "fb0201 0464622d31 01000a000001fb343f";
    let rest = ["0702", SECOND_US, "01 04726f6c65 026462", "0700"];
    (identity, join(&[&[id_name_advertise], &rest[..]].concat()))
}

fn presence() -> (Presence, String) {
    let presence = Presence {
        id: NodeId::from_bits(9),
        name: "x".parse().expect("a name"),
        addr: "[2001:db8::1]:9".parse().expect("an address"),
        session: SessionId::from_bits(SESSION),
        incarnation: incarnation(),
        interval: interval(),
        labels: Labels::default(),
        placed: Incarnation { start: 7, refutation: 1 },
        wire_state: WireState::Left { leave_token: FAREWELL },
        lasted: us(7),
        is_single_source: true,
        has_expired: false,
        cause: None,
    };
    let addr = "0120010db8000000000000000000000001 09";
    let session = "fe ffeeddccbbaa99887766554433221100";
    (presence, join(&["09 0178", addr, session, "0702", SECOND_US, "00 0701 02", DD, "07 02"]))
}

/// Returns one rumor of each kind, with its bytes.
fn golden_rumors() -> Vec<(Rumor, String)> {
    let (id, subject) = (NodeId::from_bits(9), NodeId::from_bits(9));
    let incarnation = incarnation();
    let grounds = Grounds::Refused;
    let (presence, presence_bytes) = presence();
    vec![
        (Rumor::Presence(Box::new(presence)), join(&["00", &presence_bytes])),
        (Rumor::Found { id, incarnation, wire_state: WireState::Down }, join(&["01 09 0702 01"])),
        (
            Rumor::Accusation(Accusation { subject, incarnation, round: 300, grounds }),
            join(&["02 09 0702 fb2c01 02"]),
        ),
        (Rumor::Retraction { subject, round: 301 }, join(&["03 09 fb2d01"])),
        (
            Rumor::Vouch { subject, incarnation, age: us(1_000), heard: Some(us(250)) },
            join(&["04 09 0702 fbe803 01fa"]),
        ),
        (Rumor::Notice { id, incarnation }, join(&["05 09 0702"])),
        (
            Rumor::Found {
                id,
                incarnation,
                wire_state: WireState::Away { left: us(1_000_000), leave_token: FAREWELL },
            },
            join(&["01 09 0702 03", SECOND_US, DD]),
        ),
        (
            Rumor::Cause(Box::new(Cause {
                subject,
                incarnation,
                reason: Reason::Refused,
                accusers: List::first_of(["x".parse().expect("a name")]),
                observers: 4,
                host_answers: true,
                silent: Some(us(250)),
            })),
            join(&["06 09 0702 02 01 0178 04 01 01 fa"]),
        ),
        (Rumor::Forget { id, incarnation }, join(&["07 09 0702"])),
        (
            Rumor::RelayedVouch(RelayedVouch {
                subject,
                start: 7,
                age: us(1_000),
                heard: us(250),
                hops: 2,
            }),
            join(&["08 09 07 fbe803 fa 02"]),
        ),
        (Rumor::Lookup(Lookup::Member(id)), join(&["09 00 09"])),
        (Rumor::Lookup(Lookup::Tombstones(40)), join(&["09 01 28"])),
    ]
}

fn rumors() -> (Rumors, String) {
    let (rumors, bytes): (Vec<Rumor>, Vec<String>) = golden_rumors().into_iter().unzip();
    let framed: String = bytes.iter().map(|rumor| with_length(rumor)).collect();
    (Rumors::first_of(rumors), format!("{:02x}{framed}", bytes.len()))
}

fn with_length(rumor: &str) -> String {
    format!("{:02x}{rumor}", rumor.len() / 2)
}

fn digest() -> (Digest, String) {
    let mut parts = [0; Digest::PARTS];
    (parts[0], parts[15]) = (1, 0xdead_beef);
    (Digest(parts), join(&["01", &"00".repeat(14), "fcefbeadde"]))
}

/// Returns samples of all kinds of message: the kind, the message, and its body in hexadecimal.
fn golden() -> Vec<(u8, Message, String)> {
    let handshake = golden_handshake();
    handshake.into_iter().chain(golden_signs()).chain(golden_questions()).collect()
}

fn golden_handshake() -> Vec<(u8, Message, String)> {
    let cluster = || "phi".parse().expect("a name");
    let (cookie, challenge) = (Cookie([0xAA; 16]), Cookie([0xBB; 16]));
    let (identity, me) = identity();
    let hello = |is_joiner| Message::Hello(Hello { cluster: cluster(), is_joiner });
    let runs_for = Span::of(Duration::from_micros(7));
    let welcome = Welcome {
        cookie,
        session_token: PASS,
        version: Version(2),
        identity: identity.clone(),
        runs_for,
        accused: Some(incarnation()),
        seen_at: SocketAddr::from(([10, 0, 0, 2], 16_180)),
    };
    let old = Refused { cookie, reason: Refusal::OldIncarnation, known: Some(incarnation()) };
    vec![
        (1, hello(false), join(&["03706869", &"00".repeat(16)])),
        (1, hello(true), join(&["03706869", &hex(b"newcomer"), &"00".repeat(8)])),
        (2, Message::Challenge(Challenge { cookie }), AA.to_owned()),
        (
            3,
            Message::Join(Join {
                cookie,
                challenge,
                session_token: PASS,
                cluster: cluster(),
                identity,
                runs_for,
            }),
            join(&[AA, BB, CC, "03706869", &me, "07"]),
        ),
        (
            18,
            Message::Welcome(welcome),
            join(&[AA, CC, "02", &me, "07", "010702", "00 0a000002 fb343f"]),
        ),
        (5, Message::Refused(old), join(&[AA, "03 010702"])),
        (
            5,
            Message::Refused(Refused { cookie, reason: Refusal::TableFull, known: None }),
            join(&[AA, "01 00"]),
        ),
    ]
}

fn golden_signs() -> Vec<(u8, Message, String)> {
    let incarnation = incarnation();
    let (rumors, rumor_bytes) = rumors();
    let heartbeat = Heartbeat {
        incarnation,
        number: 300,
        sent: SentAt(us(5_000_000_000)),
        interval: interval(),
        echo: Some(Echo { sent: SentAt(us(1)), held: us(250) }),
        accused: None,
        stall: us(1_000),
        hello: true,
        table: 0xdead_beef,
        proof: Some(SharedProof { members: 12, age: Duration::from_millis(5), arrived: None }),
        rumors: rumors.clone(),
    };
    let before_echo = join(&["0702", "fb2c01", SENT_US, SECOND_US]);
    let from_echo = "01 01 fa 00 fbe803 01 fcefbeadde 01 0c 05 00";
    let restart = Leave { incarnation, back_within: Some(us(1_000_000)), leave_token: FAREWELL };
    vec![
        (19, Message::Heartbeat(heartbeat), join(&[&before_echo, from_echo, &rumor_bytes])),
        (
            7,
            Message::Leave(Leave { incarnation, back_within: None, leave_token: FAREWELL }),
            join(&["0702 00", DD]),
        ),
        (7, Message::Leave(restart), join(&["0702 01", SECOND_US, DD])),
        (8, Message::LeaveAck(LeaveAck { incarnation }), join(&["0702"])),
        (20, Message::Gossip(Gossip { incarnation, rumors }), join(&["0702", &rumor_bytes])),
    ]
}

fn golden_questions() -> Vec<(u8, Message, String)> {
    let (incarnation, subject) = (incarnation(), NodeId::from_bits(9));
    let (table, table_bytes) = digest();
    let (member, member_bytes) = presence();
    let probe = Probe {
        subject,
        incarnation,
        sent: SentAt(us(5_000_000_000)),
        accused: Some(incarnation),
        rumors: Rumors::default(),
    };
    let ack = Ack {
        incarnation,
        echo: SentAt(us(5_000_000_000)),
        stall: us(1_000),
        accused: None,
        proof: None,
        rumors: Rumors::default(),
    };
    let page = Page { incarnation, members: List::first_of([member]) };
    let sight = Sight {
        last_heartbeat: Some(us(250)),
        phi: Some(Level::of(Phi::saturating(0.25))),
        patience: us(1_000),
        stall: Some(Stall::new(Staller::Member, Duration::from_micros(1))),
    };
    let addr = SocketAddr::from(([10, 0, 0, 2], 7));
    let note = AddressNote::ArrivedAt(addr);
    vec![
        (21, Message::Probe(probe), join(&["09 0702", SENT_US, "010702 00"])),
        (22, Message::Ack(ack), join(&["0702", SENT_US, "fbe803 00 00 00"])),
        (12, Message::Relay(Relay { incarnation, subject }), join(&["0702 09"])),
        (13, Message::Pull(Pull { incarnation, table }), join(&["0702", &table_bytes])),
        (23, Message::Page(page), join(&["0702 01", &member_bytes])),
        (24, Message::Query(Query { incarnation, subject }), join(&["0702 09"])),
        (
            25,
            Message::Introduction(Introduction { incarnation, joiner: addr }),
            join(&["0702 00 0a000002 07"]),
        ),
        (26, Message::Address(Address { incarnation, note }), join(&["0702 01 00 0a000002 07"])),
        (
            16,
            Message::Report(Report { incarnation, subject, sight: Some(sight) }),
            join(&["0702 09 01 01fa 01fa fbe803 01 01 01"]),
        ),
    ]
}

/// Joins hexadecimal digits, and removes the spaces that separate the fields.
fn join(parts: &[&str]) -> String {
    parts.concat().replace(' ', "")
}

fn leave() -> Datagram {
    datagram(Message::Leave(Leave {
        incarnation: incarnation(),
        back_within: None,
        leave_token: FAREWELL,
    }))
}

fn datagram(message: Message) -> Datagram {
    let session_token = if message.kind().is_handshake() { SessionToken::default() } else { PASS };
    let session = SessionId::from_bits(SESSION);
    Datagram { session, sequence: 0x0123_4567_89ab_cdef, session_token, message }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]).map(digit).collect()
}

fn unhex(text: &str) -> Vec<u8> {
    let places = (0..text.len()).step_by(2);
    let byte = |place: usize| u8::from_str_radix(&text[place..place + 2], 16);
    places.map(|place| byte(place).expect("hexadecimal")).collect()
}

fn digit(nibble: u8) -> char {
    char::from_digit(nibble.into(), 16).expect("a nibble")
}

/// Method: compare the header and body of each kind with bytes that were written by hand.
#[test]
fn encoded_messages_match_the_sample_bytes() {
    for (kind, message, body) in golden() {
        let bytes = datagram(message.clone()).encode().expect("fits");
        let header = format!("f1{kind:02x}00000000{SESSION:032x}0123456789abcdef");
        assert_eq!(hex(&bytes[..HEADER_LEN]), header);
        let session_token = if message.kind().is_handshake() { "" } else { CC };
        assert_eq!(hex(&bytes[HEADER_LEN..]), format!("{body}{session_token}"), "{message:?}");
        assert_eq!(Datagram::decode(&bytes), Ok(datagram(message)));
    }
}

/// Method: check that there is a sample of each kind of message. Records have their own tests.
#[test]
fn each_kind_has_a_sample_and_other_numbers_are_refused() {
    let sampled: Vec<Kind> = golden().iter().map(|(_, message, _)| message.kind()).collect();
    for code in 0..=u8::MAX {
        let mut bytes = leave().encode().expect("fits");
        bytes[1] = code;
        match Header::parse(&bytes) {
            Ok(Header { kind, .. }) => assert!(sampled.contains(&kind) || kind == Kind::Records),
            Err(error) => assert_eq!(error, ParseHeaderError::Kind),
        }
        assert!(Header::parse(&bytes).is_err() || (1..=26).contains(&code), "{code}");
    }
}

/// Method: compare the shortest Hello with the challenge that a stranger gets for it.
#[test]
fn the_answer_to_a_stranger_is_never_longer_than_its_question() {
    let hello = Hello { cluster: "a".parse().expect("a name"), is_joiner: false };
    let challenge = Challenge { cookie: Cookie([0xAA; 16]) };
    let len = |message| datagram(message).encode().expect("fits").len();
    let [question, answer] = [len(Message::Hello(hello)), len(Message::Challenge(challenge))];
    assert!(answer <= question, "{answer} bytes answer {question}");
}

/// Method: put a rumor of a kind that does not exist yet between two notices. The second notice has
/// a field that does not exist yet.
#[test]
fn a_rumor_of_a_later_release_is_skipped_and_counted() {
    let rumors = ["05090702", "63ffffff", "05080702ee"].map(with_length).concat();
    let header = format!("f11400000000{SESSION:032x}0123456789abcdef");
    let decoded = Datagram::decode(&unhex(&join(&[&header, "0702 03", &rumors, CC])));
    let Ok(Datagram { message: Message::Gossip(Gossip { rumors, .. }), .. }) = decoded else {
        panic!("{decoded:?}");
    };
    let notice = |id| Rumor::Notice { id: NodeId::from_bits(id), incarnation: incarnation() };
    assert_eq!((rumors.as_slice(), rumors.skipped()), (&[notice(9), notice(8)][..], 1));
}

/// Method: compare the computed length of each rumor with its sample bytes. This length decides how
/// many rumors fit into a datagram.
#[test]
fn the_computed_length_of_a_rumor_is_exact() {
    for (rumor, bytes) in golden_rumors() {
        assert_eq!(rumor.wire_len(), with_length(&bytes).len() / 2, "{rumor:?}");
    }
}

/// Method: fill lists up to a limit in bytes, exactly and with one byte less. Then check the limit
/// on the number of elements.
#[test]
fn lists_are_filled_within_their_limits() {
    let (rumor, bytes) = golden_rumors().swap_remove(1);
    let many = vec![rumor; 100];
    let len = with_length(&bytes).len() / 2;
    assert_eq!(fit_rumors(&many, 10 * len).as_slice().len(), 10);
    assert_eq!(fit_rumors(&many, 10 * len - 1).as_slice().len(), 9);
    assert_eq!(fit_rumors(&many, 100 * len).as_slice().len(), RUMORS_MAX);
    let (member, bytes) = presence();
    let many = vec![member; 100];
    let len = bytes.len() / 2;
    assert_eq!(fit_page(&many, 7 * len - 1).1, 6);
    assert_eq!(fit_page(&many, 100 * len).1, PRESENCES_MAX);
}

/// Method: create labels at each limit and just beyond it. Then decode invalid labels.
#[test]
fn labels_are_limited() {
    let at_most =
        (0..LABELS_MAX).map(|k| (format!("k{k}").parse().expect("a name"), String::new()));
    let at_most: BTreeMap<_, _> = at_most.collect();
    assert!(Labels::new(at_most.clone()).is_ok());
    let mut too_many = at_most;
    too_many.insert("one-more".parse().expect("a name"), String::new());
    assert_eq!(Labels::new(too_many), Err(LabelsError::Many(LABELS_MAX + 1)));
    let (fits, beyond) = ("v".repeat(LABEL_BYTES_MAX - 1), "v".repeat(LABEL_BYTES_MAX));
    assert!(labels(&[("k", &fits)]).is_some());
    assert_eq!(labels(&[("k", &beyond)]), None);
    assert_eq!(labels(&[("k", "a\nb")]), None, "control characters would break logs");

    let golden = join(&["01 04726f6c65 026462"]);
    let with = |labels: &str| {
        let (_, message, body) = golden_handshake().swap_remove(3);
        let header = &datagram(message).encode().expect("fits")[..HEADER_LEN];
        let body = unhex(&body.replace(&golden, &join(&[labels])));
        Datagram::decode(&[header, &body[..]].concat())
    };
    assert!(with("01 04726f6c65 026462").is_ok());
    assert!(with("09 04726f6c65 026462").is_err(), "nine labels");
    assert!(with("01 04726f6c65 020a62").is_err(), "a line feed");
    assert!(with("01 04726f6c65 02c328").is_err(), "invalid UTF-8");
    assert!(with("01 04726f2065 026462").is_err(), "a key with a space");
}

/// Method: decode one datagram for each reason to refuse it, and compare the errors.
#[test]
fn each_invalid_datagram_has_its_own_error() {
    let good = leave().encode().expect("fits");
    let with = |place: usize, byte: u8| {
        let mut bytes = good.clone();
        bytes[place] = byte;
        Datagram::decode(&bytes)
    };
    assert_eq!(Datagram::decode(&[]), Err(DecodeError::Header(ParseHeaderError::Short)));
    assert_eq!(Datagram::decode(&good[..29]), Err(DecodeError::Header(ParseHeaderError::Short)));
    assert_eq!(with(0, 0xF2), Err(DecodeError::Header(ParseHeaderError::Version)));
    let mut sealed = [&good[..], &[0; 16]].concat();
    sealed[5] = 1;
    assert_eq!(Datagram::decode(&sealed), Err(DecodeError::Sealed));
    assert_eq!(Datagram::decode(&[0; DATAGRAM_BYTES_MAX + 1]), Err(DecodeError::Oversize));
    let longer = [&good[..], &[0]].concat();
    assert_matches!(Datagram::decode(&longer), Err(DecodeError::Body(_)), "trailing bytes");
    let cut = Datagram::decode(&good[..good.len() - 1]);
    assert_matches!(cut, Err(DecodeError::Body(_)), "cut short");
    let short = Err(DecodeError::Header(ParseHeaderError::Short));
    assert_eq!(Datagram::decode(&good[..31]), short, "no room for a pass");
}

/// Method: decode bodies with lists of up to 2⁶⁴ elements, invalid names, and intervals that are
/// too short.
#[test]
fn values_beyond_the_limits_are_refused() {
    let decode = |kind: u8, body: &[u8]| {
        let mut bytes = leave().encode().expect("fits");
        bytes[1] = kind;
        bytes.truncate(HEADER_LEN);
        bytes.extend_from_slice(body);
        let session_token = if kind < 6 { &[] } else { &PASS.0[..] };
        bytes.extend_from_slice(session_token);
        Datagram::decode(&bytes)
    };
    let beat = unhex(&join(&["0702 01 01", SECOND_US, "00 00 00 00 00 00"]));
    let notices = |count: usize| unhex(&"0405090702".repeat(count));
    let most = u8::try_from(RUMORS_MAX).expect("below 256");
    for kind_and_start in [(19, beat.clone()), (20, vec![7, 2])] {
        let (kind, start) = kind_and_start;
        let with =
            |count: &[u8], rumors: Vec<u8>| decode(kind, &[&start[..], count, &rumors].concat());
        assert!(with(&[most], notices(RUMORS_MAX)).is_ok());
        assert!(with(&[most + 1], notices(RUMORS_MAX + 1)).is_err());
        assert!(with(&[0xfb, 0xff, 0xff], notices(2)).is_err());
        assert!(with(&[0xfd, 255, 255, 255, 255, 255, 255, 255, 255], vec![]).is_err());
        assert!(with(&[1], vec![5, 5, 9, 7, 2]).is_err(), "a length beyond the end");
    }
    // The leave token of members that have left takes room, so fewer of them fit into a datagram.
    let member = unhex(&presence().1.replace(&format!("02{DD}"), "00"));
    let most = u8::try_from(PRESENCES_MAX).expect("below 256");
    let page =
        |count: u8| decode(23, &[&[7, 2, count][..], &member.repeat(usize::from(count))].concat());
    assert!(page(most).is_ok() && page(most + 1).is_err());
    for (interval, legal) in [(SECOND_US, true), ("fb0f27", false), ("fb1027", true)] {
        let beat = unhex(&join(&["0702 01 01", interval, "00 00 00 00 00 00 00"]));
        assert_eq!(decode(19, &beat).is_ok(), legal, "{interval}: the shortest interval is 10 ms");
    }
    for name in [&[0][..], &[1, b' '], &[2, 0xC3, 0xA4], &[65], &[0xfd, 255, 255, 255, 255, 255]] {
        assert!(decode(1, &[name, &[0; 80]].concat()).is_err(), "{name:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(20_000))]

    /// Goal: any bytes are decoded or refused. A decoded datagram can be encoded again, and then
    /// has the same meaning.
    #[test]
    fn any_bytes_are_safe(
        kind in prop::sample::select(golden().iter().map(|(kind, ..)| *kind).collect::<Vec<_>>()),
        body in prop::collection::vec(any::<u8>(), 0..200),
    ) {
        let header = format!("f1{kind:02x}00000000{SESSION:032x}0123456789abcdef");
        let mut bytes = unhex(&header);
        bytes.extend(body);
        if let Ok(datagram) = Datagram::decode(&bytes) {
            let again = datagram.encode().expect("it fitted before");
            prop_assert!(again.len() <= bytes.len());
            prop_assert_eq!(Datagram::decode(&again), Ok(datagram));
        }
    }

    /// Goal: real datagrams with some wrong bytes are safe as well. They reach more of the decoder
    /// than random bytes.
    #[test]
    #[ignore = "long: .ci/run"]
    fn long_damaged_datagrams_are_safe(
        which in any::<prop::sample::Index>(),
        damage in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
        cut in any::<prop::sample::Index>(),
    ) {
        let golden = golden();
        let message = golden[which.index(golden.len())].1.clone();
        let mut bytes = datagram(message).encode().expect("fits");
        for (place, byte) in damage {
            let place = place.index(bytes.len());
            bytes[place] = byte;
        }
        let _any_outcome = Datagram::decode(&bytes[..cut.index(bytes.len() + 1)]);
        if let Ok(datagram) = Datagram::decode(&bytes) {
            let again = datagram.encode().expect("fits");
            prop_assert_eq!(Datagram::decode(&again), Ok(datagram));
        }
    }
}
