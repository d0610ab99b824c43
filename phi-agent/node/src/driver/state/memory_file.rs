//! The file with what this member knows about the others, for its next process.
//!
//! ```text
//! 89ab…            checksum of the rest
//! 1797924000.25    when it was written, in seconds since 1970
//! AbCd…            one member per line
//! - 4f2a… 3.0      a forgotten member, with its last incarnation
//! + 7c01… 10.0.0.2:16180        the address at which a handshake has shown a member to be
//! @ 917            the boot of this host in which the next lines were saved
//! * 7c01… 3.0 12 AbCd…          the services of a member, with the version of its record
//! = phi 1f2e3d4c db1:16180      the cluster, the ids of the keys, and the seeds
//! ```
//!
//! Versions up to 0.4.0 wrote no last line, versions up to 0.7.0 no addresses, and versions up to
//! 0.14.0 neither expired members nor services. Version 0.15.0 wrote `~ ` before a member that had
//! expired, and a tombstone for it that must not be believed.

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::time::{Duration, SystemTime};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use sha2::{Digest, Sha256};

use crate::ident::{Incarnation, KeyId, NodeId};
use crate::proto::{Inventories, Inventory, MembersMax, Memory, Setup};
use crate::wire::record::Version;
use crate::wire::{Presence, Span, WireState};

/// The largest valid file (bytes). Each member takes less than a datagram.
pub(crate) const BYTES_MAX: u64 = 2 * 1_200 * MembersMax::MAX as u64;

/// A file of this length gets no more services (bytes). That takes about 5,000 hosts.
const INVENTORIES_UNTIL: usize = 4 << 20;

/// A [`Memory`] as the lines of its file. They take a third of the room.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Lines {
    text: Box<str>,
    pub(crate) members: usize,
}

impl Lines {
    pub(crate) fn new(memory: &Memory, setup: &Setup) -> Self {
        let mut text = String::new();
        for member in &memory.members {
            let Ok(bytes) = member.to_bytes() else { continue };
            STANDARD.encode_string(bytes, &mut text);
            text.push('\n');
        }
        for (id, last) in &memory.forgotten {
            // Writing to a string cannot fail.
            let _ = writeln!(text, "- {id} {last}");
        }
        for (id, addr) in &setup.verified {
            let _ = writeln!(text, "+ {id} {addr}");
        }
        write_inventories(&setup.inventories, &mut text);
        let keys: Vec<String> = setup.keys.iter().map(KeyId::to_string).collect();
        let _ = write!(text, "= {} {}", setup.cluster, keys.join(","));
        text.extend(setup.seeds.iter().flat_map(|seed| [" ", seed]));
        text.push('\n');
        Self { text: text.into(), members: memory.members.len() }
    }

    /// Returns the content of the file that is written at `now`.
    pub(crate) fn file(&self, now: SystemTime) -> String {
        let lines = format!("{}\n{}", since_1970(now).as_secs_f64(), self.text);
        format!("{}\n{lines}", checksum(lines.as_bytes()))
    }
}

fn write_inventories(inventories: &Inventories, text: &mut String) {
    if let Some(boot) = inventories.boot.filter(|_| !inventories.of_hosts.is_empty()) {
        let _ = writeln!(text, "@ {boot}");
    }
    for (id, Inventory { version, bytes }) in &inventories.of_hosts {
        if text.len() >= INVENTORIES_UNTIL {
            return;
        }
        let Version { incarnation, counter } = version;
        let _ = writeln!(text, "* {id} {incarnation} {counter} {}", STANDARD.encode(bytes));
    }
}

/// The content of the file.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Remembered {
    pub(crate) memory: Memory,
    pub(crate) setup: Option<Setup>,
}

/// Returns what the file says at `now`. A damaged file says nothing, because a member that never
/// existed would be missed.
pub(crate) fn parse(text: &str, now: SystemTime) -> Option<Remembered> {
    let (check, lines) = text.split_once('\n')?;
    let (written, members) =
        lines.split_once('\n').filter(|_| check == checksum(lines.as_bytes()))?;
    // The wall clock may be wrong. So this time never decides who counts. It can make an alarm
    // earlier, but a member that is late has five minutes in any case.
    let written = Duration::try_from_secs_f64(written.parse().ok()?).ok()?;
    let ago = since_1970(now).saturating_sub(written);
    let member = |line: &str| {
        let line = line.strip_prefix("~ ").unwrap_or(line);
        let mut member = Presence::from_bytes(&STANDARD.decode(line).ok()?).ok()?;
        // The age of a down member decides when it stops counting, and all hosts may have been off.
        if !matches!(member.wire_state, WireState::Alive | WireState::Down) {
            member.lasted = Span::of(member.lasted.get().saturating_add(ago));
        }
        if let WireState::Away { left, .. } = &mut member.wire_state {
            *left = Span::of(left.get().saturating_sub(ago));
        }
        Some(member)
    };
    let mut memory = Memory {
        members: members.lines().filter_map(member).take(MembersMax::MAX).collect(),
        forgotten: members.lines().filter_map(forgotten).collect(),
    };
    for expired in memory.members.iter().filter(|member| member.has_expired) {
        memory.forgotten.retain(|(id, _)| *id != expired.id);
    }
    Some(Remembered { memory, setup: setup(members) })
}

/// Returns the setup in these lines, if they have one.
fn setup(text: &str) -> Option<Setup> {
    let mut words = text.lines().find_map(|line| line.strip_prefix("= "))?.split(' ');
    let cluster = words.next()?.parse().ok()?;
    let key = |id| u32::from_str_radix(id, 16).ok().map(KeyId::from_bits);
    let keys = words.next()?.split(',').map(key).collect::<Option<_>>()?;
    let verified = text.lines().filter_map(verified).take(MembersMax::MAX).collect();
    let inventories = Inventories {
        boot: text.lines().find_map(|line| line.strip_prefix("@ ")?.parse().ok()),
        of_hosts: text.lines().filter_map(inventory).take(MembersMax::MAX).collect(),
    };
    Some(Setup { cluster, keys, seeds: words.map(str::to_owned).collect(), verified, inventories })
}

/// Returns the services of a member, if this line has them.
fn inventory(line: &str) -> Option<(NodeId, Inventory)> {
    let mut words = line.strip_prefix("* ")?.split(' ');
    let id = words.next()?.parse().ok()?;
    let incarnation = incarnation(words.next()?)?;
    let version = Version { incarnation, counter: words.next()?.parse().ok()? };
    let bytes = STANDARD.decode(words.next()?).ok()?;
    Some((id, Inventory { version, bytes }))
}

/// Returns the verified address in this line, if it has one.
fn verified(line: &str) -> Option<(NodeId, SocketAddr)> {
    let (id, addr) = line.strip_prefix("+ ")?.split_once(' ')?;
    Some((id.parse().ok()?, addr.parse().ok()?))
}

/// Returns the forgotten member in this line, if it has one.
fn forgotten(line: &str) -> Option<(NodeId, Incarnation)> {
    let (id, last) = line.strip_prefix("- ")?.split_once(' ')?;
    Some((id.parse().ok()?, incarnation(last)?))
}

fn incarnation(text: &str) -> Option<Incarnation> {
    let (start, refutation) = text.split_once('.')?;
    Some(Incarnation { start: start.parse().ok()?, refutation: refutation.parse().ok()? })
}

fn since_1970(time: SystemTime) -> Duration {
    time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default()
}

/// Returns the first 64 bits of SHA-256. They detect damaged files, but not forged ones.
pub(crate) fn checksum(content: &[u8]) -> String {
    let digest = Sha256::digest(content);
    let bits = digest.first_chunk().copied().map_or(0, u64::from_be_bytes);
    format!("{bits:016x}")
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::wire::member;

    /// Returns a memory of this many members that are up.
    pub(in crate::driver) fn memory(members: u16) -> Memory {
        let forgotten = vec![(NodeId::from_bits(9), Incarnation { start: 3, refutation: 1 })];
        Memory { members: (1..=members).map(|number| member(number, 7)).collect(), forgotten }
    }

    pub(in crate::driver) fn setup() -> Setup {
        let keys = [KeyId::PLAINTEXT, KeyId::from_bits(0xabc)].into();
        let seeds = ["db1:16180", "[::1]:7"].map(str::to_owned).into();
        let verified =
            [(NodeId::from_bits(1), "[fe80::1%2]:7".parse().expect("an address"))].into();
        let version = Version { incarnation: Incarnation::of_start(2), counter: 5 };
        let of_hosts = [(NodeId::from_bits(1), Inventory { version, bytes: vec![0] })].into();
        let inventories = Inventories { boot: Some(7), of_hosts };
        Setup { cluster: "staging".parse().expect("a name"), keys, seeds, verified, inventories }
    }

    /// Goal: what is written comes back. A member that has left ages on the disk, and one that is
    /// down does not.
    #[test]
    fn the_members_come_back() {
        let mut written = memory(3);
        written.members[0].wire_state =
            WireState::Left { leave_token: crate::wire::LeaveToken::default() };
        written.members[1].wire_state = WireState::Down;
        let at = |ms| SystemTime::UNIX_EPOCH + Duration::from_millis(ms);
        let text = Lines::new(&written, &setup()).file(at(1_999));
        let mut read = parse(&text, at(2_001)).expect("valid").memory;
        let lasted = read.members.iter().map(|it| it.lasted.get().as_millis());
        assert_eq!(lasted.collect::<Vec<_>>(), [2, 0, 0]);
        read.members.iter_mut().for_each(|member| member.lasted = Span::default());
        assert_eq!(read, written);
        let all = Remembered { memory: written, setup: Some(setup()) };
        assert_eq!(parse(&text, at(0)), Some(all), "the clock of the host was reset");
    }

    #[test]
    fn an_expired_member_comes_back() {
        let expired = Presence { wire_state: WireState::Down, ..member(1, 7) }.into_expired();
        let written = Memory { members: vec![expired], ..memory(0) };
        let text = Lines::new(&written, &setup()).file(SystemTime::UNIX_EPOCH);
        assert_eq!(parse(&text, SystemTime::UNIX_EPOCH).expect("valid").memory, written);
    }

    #[test]
    fn a_thousand_hosts_with_sixteen_services_take_less_than_a_mebibyte() {
        use crate::wire::record::Content;
        use crate::wire::service::{Service, ServiceReason};

        let service = |number: u16| Service {
            port: std::num::NonZeroU16::new(8_000 + number),
            is_declared: true,
            message: "x".repeat(40),
            ..Service::new(format!("checkout-{number:02}").parse().unwrap(), ServiceReason::Alive)
        };
        let content = Content {
            agent: "0.15.0".parse().ok(),
            services: (0..16).map(service).collect(),
            ..Content::default()
        };
        let (mut memory, mut setup) = (memory(1_000), setup());
        for (number, member) in (0_u128..).zip(&mut memory.members) {
            member.id = NodeId::from_bits(u128::MAX - number);
            member.session = crate::ident::SessionId::from_bits(u128::MAX - number);
            let version = Version { incarnation: member.incarnation, counter: 1_000 };
            let inventory = Inventory { version, bytes: content.to_inventory().encode() };
            setup.inventories.of_hosts.insert(member.id, inventory);
            setup.verified.insert(member.id, member.addr);
        }
        let text = Lines::new(&memory, &setup).file(SystemTime::UNIX_EPOCH);
        assert!(text.len() < 1 << 20, "{}", text.len());
        assert_eq!(parse(&text, SystemTime::UNIX_EPOCH).expect("valid").setup, Some(setup));
    }

    #[test]
    fn the_setup_and_the_tombstone_of_349287f_are_read() {
        let text = include_str!("../../../../tests/released/349287f/members");
        let read = parse(text, SystemTime::UNIX_EPOCH).expect("valid");
        assert_eq!((read.memory.members.len(), read.memory.forgotten.len()), (6, 1));
        let keys = [KeyId::from_bits(0x72f5_15db)].into();
        let seeds = ["192.0.2.2:16180".to_owned()].into();
        let cluster = "shop".parse().expect("a name");
        let (verified, inventories) = Default::default();
        assert_eq!(read.setup, Some(Setup { cluster, keys, seeds, verified, inventories }));
    }

    /// Method: the file has four members that vote, and one that has left.
    #[test]
    fn the_verified_addresses_of_3d4c99b_are_read() {
        let text = include_str!("../../../../tests/released/3d4c99b/members");
        let read = parse(text, SystemTime::UNIX_EPOCH).expect("valid");
        assert_eq!(read.memory.members.len(), 5);
        let verified = read.setup.expect("a setup").verified;
        let lines: Vec<_> = verified.iter().map(|(id, addr)| format!("{id} {addr}")).collect();
        let expected = [
            "3a2094ec9e50a230d16abf26be569ef3 192.0.2.3:16180",
            "8be6af780abc5ec9ad6b7581df300429 192.0.2.4:16180",
            "e39c72663d3b311a5912c7a294ae726a 192.0.2.5:16180",
            "f47d45e8036e5f72956984f13288304d 192.0.2.2:16180",
        ];
        assert_eq!(lines, expected);
    }

    /// Method: the file has one member that has expired, and the services of three hosts.
    #[test]
    fn the_expired_member_and_the_services_of_b7207db_are_read() {
        let text = include_str!("../../../../tests/released/b7207db/members");
        let Remembered { memory, setup } = parse(text, SystemTime::UNIX_EPOCH).expect("valid");
        let expired = memory.members.iter().filter(|member| member.has_expired);
        assert!(expired.map(|member| member.name.as_str()).eq(["expired"]));
        assert_eq!((memory.members.len(), memory.forgotten.len()), (8, 0));
        assert_eq!(setup.expect("a setup").inventories.of_hosts.len(), 3);
    }

    /// Goal: no damage makes up a member, not even that of a single letter.
    #[test]
    fn a_damaged_file_says_nothing() {
        let now = SystemTime::UNIX_EPOCH;
        let text = Lines::new(&memory(1), &setup()).file(now);
        assert!(parse(&text, now).is_some());
        for place in 0..text.len() {
            let mut bytes = text.clone().into_bytes();
            bytes.get_mut(place).into_iter().for_each(|byte| *byte ^= 1);
            let damaged = String::from_utf8(bytes).expect("ASCII");
            assert_eq!(parse(&damaged, now), None, "byte {place}");
            assert_eq!(parse(text.get(..place).expect("ASCII"), now), None);
        }
    }
}
