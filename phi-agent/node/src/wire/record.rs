//! Datagrams of kind 17: the records of members.
//!
//! A packet and a record are both lists of (type, length, value). Readers skip types that they do
//! not know, and forward a record as the bytes that its owner wrote.

use std::net::SocketAddr;
use std::num::NonZeroU16;

use bincode::{Decode, Encode};
use serde::{Deserialize, Serialize};

use super::body::{self, DecodeBodyError};
use super::bounded::{Labels, List};
use super::link_report::{self, LINK_REPORTS_MAX, LinkReport, ROUND_TRIPS_MAX, RoundTrip};
use super::message::Digest;
use super::path::PathNote;
use super::reach::ReachReport;
use super::service::{SERVICES_MAX, Service, ServiceReason, plain_text};
use super::service_extra::{Extra, closed_ports, mark_closed_ports};
use super::trial::{PORTS_MAX, Trial};
use super::values::Values;
use super::warning::{NOTES_MAX, Note};
use crate::ident::{Incarnation, Name, NodeId};

/// The most bytes of a record or a filter in one datagram.
pub(crate) const CHUNK_BYTES: usize = 1_000;
/// The most hosts that one member checks.
pub(crate) const CHECKED_MAX: usize = 16;
/// The most members that a record names as known from one source.
const SINGLE_SOURCE_MAX: usize = 8;
/// The most chunks of one record. The longest record of this version needs all.
const CHUNKS_MAX: u8 = 8;
const BYTES_MAX: usize = CHUNKS_MAX as usize * CHUNK_BYTES;
/// The room for the messages of all services in one record (bytes).
const MESSAGES_BYTES: usize = 720;
/// The most bytes of a record next to its values and services: the longest labels, checks,
/// link reports and messages, and the headers of all fields.
const RESERVED_BYTES: usize = 3_300;
/// The most bytes of one service next to its name and its message.
const SERVICE_BYTES: usize = 17;

/// The only field of a recalled record, which holds all others. So the original takes precedence in
/// the order of bytes.
const RECALLED: u8 = 24;

type Fields = Vec<(u8, Vec<u8>)>;
/// The details of a service: finer reason, evidence, port, maintenance and message.
type Details = (u8, Option<bool>, u16, u32, Vec<u8>);

/// Orders the records of one member.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Encode,
    Decode,
    Serialize,
    Deserialize,
)]
pub(crate) struct Version {
    pub(crate) incarnation: Incarnation,
    pub(crate) counter: u32,
}

/// What a member says about itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(crate) struct Content {
    /// The version of its agent.
    pub(crate) agent: Option<Name>,
    /// Its labels, if they changed after its start.
    pub(crate) labels: Option<Labels>,
    pub(crate) services: Vec<Service>,
    /// What its checks of other hosts found.
    pub(crate) checks: Vec<(NodeId, Check)>,
    /// Whether it checks the host of any absent member, and writes `trials`.
    pub(crate) is_witness: bool,
    /// Whether the host check works for its own host.
    pub(crate) is_reached: bool,
    /// Whether its next absence is maintenance.
    pub(crate) in_maintenance: bool,
    /// The details of its checks of absent members.
    pub(crate) trials: Vec<Trial>,
    /// Whether it still reaches absent members. Only routing may use that.
    pub(crate) reaches: Vec<ReachReport>,
    /// The absent members without services whose hosts it asks the witnesses to check.
    pub(crate) asks: Vec<NodeId>,
    /// Their ages count from when the record was written.
    pub(crate) link_reports: Vec<LinkReport>,
    /// What its program publishes. A `Cluster` always has this field, so that its record is never
    /// bare, and names its start.
    pub(crate) values: Option<Values>,
    /// Whether its graceful leave follows, so that these are its last values.
    pub(crate) is_last: bool,
    /// The loss that is normal on its links (ppm), if that is above the default.
    pub(crate) normal_loss_ppm: Option<u32>,
    /// How long the maintenance of its host lasts from the writing of the record on (s).
    pub(crate) back_within_s: Option<u32>,
    /// Whether its disk refuses the changes of its services.
    pub(crate) is_unsaved: bool,
    /// The address of its host, if NAT makes others see it at another one.
    pub(crate) local_addr: Option<SocketAddr>,
    /// The present members that it knows from only one source, which cannot see that itself.
    pub(crate) single_source: List<NodeId, SINGLE_SOURCE_MAX>,
    /// Whether it comes from the disk of another member, and so may be out of date.
    pub(crate) is_recalled: bool,
}

/// What gives way in a record that would be too long. That takes dozens of services with long names
/// at addresses of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Room {
    ForAll,
    NoMessages,
    /// Neither messages nor the evidence for routing. Other witnesses have most of that too.
    NoReaches,
    /// None of those, and no addresses.
    NoAddresses,
}

/// A result of host checks that other members need.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Check {
    /// The check fails although the agent is up.
    Blocked,
    /// The check worked before, and fails while the agent is absent in this start.
    Fails(u64),
    /// The host answers, although another member says that the check fails.
    Answers,
}

/// The body of a datagram.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(crate) struct Packet {
    /// A hash of the sender's records of all members that are present.
    pub(crate) digest: u64,
    /// Asks for the receiver's digest.
    pub(crate) asks: bool,
    /// Says that the receiver must acknowledge the chunks and pass them on.
    pub(crate) is_news: bool,
    /// Asks for all records that are not in this filter.
    pub(crate) pull: Option<Filter>,
    /// Limits the pull to these parts of the ids, one bit for each.
    pub(crate) parts: Option<u16>,
    /// The digest in parts, if the sender has more records than one filter holds. It also says that
    /// the sender understands `parts`.
    pub(crate) digests: Option<Digest>,
    pub(crate) chunks: Vec<Chunk>,
    pub(crate) acks: Vec<(NodeId, Version)>,
    /// Says that the receiver's host answers the sender's host check.
    pub(crate) is_reached: bool,
    /// For each chunk, how long ago its record was written (s). Only link reports need that.
    pub(crate) ages: Vec<u8>,
    /// Asks for the receiver's round trips.
    pub(crate) is_survey: bool,
    pub(crate) round_trips: Option<Vec<RoundTrip>>,
    pub(crate) path: Option<PathNote>,
    pub(crate) notes: Vec<Note>,
    /// How long the sender has held the record of the receiver's earlier process in `chunks` (ms).
    pub(crate) reminder_age_ms: Option<u64>,
    /// Says that the sender will remind the receiver's next process of its maintenance.
    pub(crate) will_remind: bool,
}

/// A Bloom filter of records.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Filter {
    pub(crate) salt: u64,
    pub(crate) bits: Vec<u8>,
}

/// A record, or a part of a long one. Members with equal records share a chunk.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Chunk {
    pub(crate) owners: Vec<(NodeId, Version)>,
    pub(crate) index: u8,
    pub(crate) count: u8,
    pub(crate) bytes: Vec<u8>,
}

impl Content {
    /// Returns whether its member is a `Cluster` in some program. Only those publish values.
    pub(crate) const fn is_embedded(&self) -> bool {
        self.values.is_some()
    }

    /// Returns whether it says only what its agent is. Such a record is never urgent.
    pub(crate) fn is_bare(&self) -> bool {
        self.labels.is_none()
            && self.services.is_empty()
            && !self.is_embedded()
            && self.normal_loss_ppm.is_none()
            && !self.is_unsaved
            && self.local_addr.is_none()
            && self.single_source.as_slice().is_empty()
            && !self.is_recalled
            && self.has_no_evidence()
    }

    /// Returns whether no alarm and no verdict can wait for it.
    pub(crate) fn is_calm(&self) -> bool {
        use ServiceReason::{AgentRestarted, Alive, Starting};
        self.services.iter().all(|it| matches!(it.reason, Alive | Starting | AgentRestarted))
            && closed_ports(&self.services) == 0
            && self.has_no_evidence()
    }

    /// Returns whether it has values, and says nothing else that `old` did not say. Link reports do
    /// not count, because their ages differ in each record.
    pub(crate) fn only_updates_values(&self, old: &Self) -> bool {
        self.is_embedded() && {
            let (values, link_reports) = (old.values.clone(), old.link_reports.clone());
            Self { link_reports, values, ..self.clone() } == *old
        }
    }

    /// Returns whether it says nothing about hosts, links, maintenance or a graceful leave.
    const fn has_no_evidence(&self) -> bool {
        self.checks.is_empty()
            && self.trials.is_empty()
            && self.reaches.is_empty()
            && self.asks.is_empty()
            && self.link_reports.is_empty()
            && !self.in_maintenance
            && !self.is_last
    }

    /// Sets the link reports, as far as there is room for them.
    pub(crate) fn set_link_reports(&mut self, link_reports: Vec<LinkReport>) {
        self.link_reports = link_reports;
        while !self.link_reports.is_empty() && self.encode_with(Room::ForAll).len() > BYTES_MAX {
            self.link_reports.pop();
        }
    }

    /// Returns the part that other members save.
    ///
    /// The output of checks may have secrets. And a disk cannot say whether a failure still holds,
    /// or how much of the maintenance of a service is left.
    pub(crate) fn to_inventory(&self) -> Self {
        let lasting_part = |service: &Service| Service {
            message: String::new(),
            failed: None,
            maintenance_s: 0,
            ..service.clone()
        };
        Self {
            agent: self.agent.clone(),
            services: self.services.iter().map(lasting_part).collect(),
            is_reached: self.is_reached,
            in_maintenance: self.in_maintenance,
            ..Self::default()
        }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        if self.is_recalled {
            return bytes(&vec![(RECALLED, self.to_inventory().encode())]);
        }
        let mut all = [Room::ForAll, Room::NoMessages, Room::NoReaches]
            .into_iter()
            .map(|room| self.encode_with(room));
        all.find(|it| it.len() <= BYTES_MAX).unwrap_or_else(|| self.encode_with(Room::NoAddresses))
    }

    fn encode_with(&self, room: Room) -> Vec<u8> {
        let number = |reason| {
            let finer = ServiceReason::FINER.into_iter().find(|it| it.0 == reason);
            let reason = finer.map_or(reason, |it| it.1);
            (0..).zip(ServiceReason::NUMBERED).find(|it| it.1 == reason).map_or(u8::MAX, |it| it.0)
        };
        let services = self.services.iter();
        let services = services.map(|it| (&it.name, number(it.reason), it.code, it.changes));
        let planned =
            |it: &Service| (0_u8..).zip(ServiceReason::PLANNED).find(|(_, own)| *own == it.planned);
        let planned: Vec<_> = self.services.iter().filter_map(planned).map(|it| it.0).collect();
        let has_room_for_routing = matches!(room, Room::ForAll | Room::NoMessages);
        let closed = closed_ports(&self.services);
        let fields = [
            self.agent.as_ref().map(|agent| (1, bytes(agent))),
            self.labels.as_ref().map(|labels| (2, bytes(labels))),
            list(3, &services.collect::<Vec<_>>()),
            list(4, &self.checks),
            list(5, &details(&self.services, room)),
            list(6, &self.trials),
            list(7, &self.asks),
            self.is_witness.then_some((8, Vec::new())),
            self.is_reached.then_some((9, Vec::new())),
            self.in_maintenance.then_some((10, Vec::new())),
            list(12, &self.link_reports.iter().map(LinkReport::encode).collect::<Vec<_>>()),
            planned.iter().any(|it| *it > 0).then_some((13, planned)),
            self.values.as_ref().map(|values| (14, values.encode())),
            self.is_last.then_some((15, Vec::new())),
            self.normal_loss_ppm.map(|ppm| (16, bytes(&ppm))),
            list(17, &extras(&self.services, room)),
            self.local_addr.filter(|_| room != Room::NoAddresses).map(|addr| (18, bytes(&addr))),
            self.back_within_s.map(|seconds| (19, bytes(&seconds))),
            self.is_unsaved.then_some((20, Vec::new())),
            list(22, &self.reaches).filter(|_| has_room_for_routing),
            (closed != 0 && has_room_for_routing).then(|| (23, bytes(&closed))),
            list(25, self.single_source.as_slice()).filter(|_| has_room_for_routing),
        ];
        bytes(&fields.into_iter().flatten().collect::<Fields>())
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DecodeBodyError> {
        let fields = body::decode::<Fields>(bytes)?;
        if let [(RECALLED, inner)] = fields.as_slice() {
            let inventory = Self::from_fields(body::decode(inner)?)?.to_inventory();
            return Ok(Self { is_recalled: true, ..inventory });
        }
        Self::from_fields(fields)
    }

    fn from_fields(fields: Fields) -> Result<Self, DecodeBodyError> {
        let (mut content, mut details) = (Self::default(), Vec::<Details>::new());
        let mut extras = List::<Extra, SERVICES_MAX>::default();
        for (kind, value) in fields {
            match kind {
                1 => content.agent = Some(body::decode(&value)?),
                2 => content.labels = Some(body::decode(&value)?),
                3 => content.services = decode_services(&value)?,
                4 => content.checks = body::decode(&value)?,
                5 => details = body::decode(&value)?,
                6 => content.trials = body::decode(&value)?,
                7 => content.asks = body::decode(&value)?,
                8 => content.is_witness = true,
                9 => content.is_reached = true,
                10 => content.in_maintenance = true,
                12 => content.link_reports = decode_link_reports(&value)?,
                // It follows the services, and has one byte for each.
                13 => content.services.iter_mut().zip(value).for_each(|(it, number)| {
                    it.planned = ServiceReason::PLANNED.get(usize::from(number)).copied().flatten();
                }),
                14 => content.values = Some(Values::decode(&value)?),
                15 => content.is_last = true,
                16 => content.normal_loss_ppm = Some(body::decode(&value)?),
                17 => extras = body::decode(&value)?,
                18 => content.local_addr = Some(body::decode(&value)?),
                19 => content.back_within_s = Some(body::decode(&value)?),
                20 => content.is_unsaved = true,
                22 => content.reaches = decode_reaches(&value)?,
                23 => mark_closed_ports(&mut content.services, body::decode(&value)?),
                25 => content.single_source = body::decode(&value)?,
                _unknown => {}
            }
        }
        content.services.iter_mut().zip(details).for_each(|(it, details)| refine(it, details));
        for (service, extra) in content.services.iter_mut().zip(extras.as_slice()) {
            extra.apply(service);
        }
        let hosts = content.checks.len().max(content.trials.len()).max(content.asks.len());
        let ports: usize = content.trials.iter().map(|it| it.ports.len()).sum();
        (hosts <= CHECKED_MAX && ports <= PORTS_MAX).then_some(content).ok_or(DecodeBodyError)
    }
}

/// Returns by how many bytes a record with these values and services could get too long.
///
/// Without values, all services fit, because link reports then give way to them.
pub(crate) fn overflow<'a>(values: &Values, services: impl Iterator<Item = &'a Name>) -> usize {
    if values.iter().next().is_none() {
        return 0;
    }
    let services: usize = services.map(|name| name.as_str().len() + SERVICE_BYTES).sum();
    (RESERVED_BYTES + values.encode().len() + services).saturating_sub(BYTES_MAX)
}

fn decode_link_reports(bytes: &[u8]) -> Result<Vec<LinkReport>, DecodeBodyError> {
    let list: List<link_report::Encoded, LINK_REPORTS_MAX> = body::decode(bytes)?;
    Ok(list.as_slice().iter().copied().filter_map(LinkReport::decode).collect())
}

fn decode_reaches(bytes: &[u8]) -> Result<Vec<ReachReport>, DecodeBodyError> {
    let list: List<ReachReport, CHECKED_MAX> = body::decode(bytes)?;
    let results: usize = list.as_slice().iter().map(|report| report.results.len()).sum();
    (results <= CHECKED_MAX + PORTS_MAX).then(|| list.as_slice().to_vec()).ok_or(DecodeBodyError)
}

fn decode_services(bytes: &[u8]) -> Result<Vec<Service>, DecodeBodyError> {
    let list: List<(Name, u8, u8, u8), SERVICES_MAX> = body::decode(bytes)?;
    if !list.as_slice().is_sorted_by(|a, b| a.0 < b.0) {
        return Err(DecodeBodyError);
    }
    let services = list.as_slice().iter().cloned().map(|(name, number, code, changes)| {
        let reason = ServiceReason::NUMBERED.get(usize::from(number)).copied();
        Service { code, changes, ..Service::new(name, reason.unwrap_or(ServiceReason::Outdated)) }
    });
    Ok(services.collect())
}

/// Returns the details of all services, if any has some. Messages without room are left out.
fn details(services: &[Service], room: Room) -> Vec<Details> {
    let mut room = if room == Room::ForAll { MESSAGES_BYTES } else { 0 };
    let of = |it: &Service| {
        let finer = (1..).zip(ServiceReason::FINER).find(|(_, finer)| finer.0 == it.reason);
        let message = if it.message.len() <= room { it.message.as_bytes() } else { &[] };
        room -= message.len();
        let port = it.witnessed_port().map_or(0, NonZeroU16::get);
        (finer.map_or(0, |it| it.0), it.failed, port, it.maintenance_s, message.to_vec())
    };
    let all: Vec<Details> = services.iter().map(of).collect();
    if all.iter().all(|it| *it == Details::default()) { Vec::new() } else { all }
}

/// Returns the extras of all services, if any has some.
fn extras(services: &[Service], room: Room) -> Vec<Extra> {
    let mut all: Vec<_> = services.iter().map(Extra::of).collect();
    if room == Room::NoAddresses {
        for extra in &mut all {
            extra.ip = None;
        }
    }
    if all.iter().all(|it| *it == Extra::default()) { Vec::new() } else { all }
}

fn refine(it: &mut Service, (finer, failed, port, maintenance_s, message): Details) {
    let finer = (1..).zip(ServiceReason::FINER).find(|(number, _)| *number == finer);
    it.reason = finer.map_or(it.reason, |(_, finer)| finer.0);
    (it.failed, it.port, it.maintenance_s) = (failed, NonZeroU16::new(port), maintenance_s);
    it.message = plain_text(&String::from_utf8_lossy(&message));
}

impl Packet {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let fields = [
            self.asks.then_some((1, Vec::new())),
            self.is_news.then_some((2, Vec::new())),
            self.pull.as_ref().map(|filter| (3, bytes(filter))),
            list(4, &self.chunks),
            list(5, &self.acks),
            self.is_reached.then_some((6, Vec::new())),
            (!self.ages.is_empty()).then(|| (7, self.ages.clone())),
            self.is_survey.then_some((8, Vec::new())),
            self.round_trips.as_ref().map(|all| (9, bytes(all))),
            self.parts.map(|parts| (10, bytes(&parts))),
            self.digests.map(|digests| (11, bytes(&digests))),
            self.path.map(|note| (12, bytes(&note))),
            self.reminder_age_ms.map(|age| (13, bytes(&age))),
            self.will_remind.then_some((14, Vec::new())),
            list(15, &self.notes),
        ];
        bytes(&(self.digest, fields.into_iter().flatten().collect::<Fields>()))
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DecodeBodyError> {
        let (digest, fields): (u64, Fields) = body::decode(bytes)?;
        let mut packet = Self { digest, ..Self::default() };
        for (kind, value) in fields {
            match kind {
                1 => packet.asks = true,
                2 => packet.is_news = true,
                3 => packet.pull = Some(body::decode(&value)?),
                4 => packet.chunks = body::decode(&value)?,
                5 => packet.acks = body::decode(&value)?,
                6 => packet.is_reached = true,
                7 => packet.ages = value,
                8 => packet.is_survey = true,
                9 => {
                    let list: List<RoundTrip, ROUND_TRIPS_MAX> = body::decode(&value)?;
                    packet.round_trips = Some(list.as_slice().to_vec());
                }
                10 => packet.parts = Some(body::decode(&value)?),
                11 => packet.digests = Some(body::decode(&value)?),
                12 => packet.path = body::decode(&value).ok(), // a later version may know more
                13 => packet.reminder_age_ms = Some(body::decode(&value)?),
                14 => packet.will_remind = true,
                15 => {
                    let list: List<Note, NOTES_MAX> = body::decode(&value)?;
                    packet.notes = list.as_slice().to_vec();
                }
                _unknown => {}
            }
        }
        let is_legal = |it: &Chunk| {
            it.index < it.count && it.count <= CHUNKS_MAX && it.bytes.len() <= CHUNK_BYTES
        };
        packet.chunks.iter().all(is_legal).then_some(packet).ok_or(DecodeBodyError)
    }
}

/// Encodes a value. That cannot fail for the types of this file.
pub(crate) fn bytes(value: &impl Encode) -> Vec<u8> {
    body::encode(value).unwrap_or_default()
}

fn list<T: Encode>(kind: u8, elements: &[T]) -> Option<(u8, Vec<u8>)> {
    (!elements.is_empty()).then(|| (kind, bytes(&elements)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::service::ListenAddress;
    use crate::wire::trial::Outcome;
    use crate::wire::warning::NoteKind;

    #[test]
    fn the_format_is_stable_and_skips_unknown_fields() {
        let name = |text: &str| text.parse::<Name>().unwrap();
        let pg = Service { code: 9, changes: 2, ..Service::new(name("pg"), ServiceReason::Killed) };
        let content = Content { agent: Some(name("1")), services: vec![pg], ..Content::default() };
        let fields = [1, 2, 1, b'1', 3, 7, 1, 2, b'p', b'g', 5, 9, 2];
        assert_eq!(content.encode(), [&[2][..], &fields].concat());
        assert_eq!(Content::decode(&[&[3, 99, 1, 0][..], &fields].concat()), Ok(content));
        let packet = Packet { digest: 7, asks: true, ..Packet::default() };
        assert_eq!(packet.encode(), [7, 1, 1, 0]);
        assert_eq!(Packet::decode(&[7, 2, 99, 1, 0, 1, 0]), Ok(packet));
    }

    #[test]
    fn notes_keep_their_format_and_their_limit() {
        let subject = NodeId::from_bits(1);
        let kind = NoteKind::AllClear;
        let note = Note { subject, start: 3, round: 4, kind, silence_ms: 5, age_ms: 6 };
        let packet = |count| Packet { notes: vec![note; count], ..Packet::default() };
        assert!(packet(1).encode().ends_with(&[3, 4, 2, 5, 6]));
        assert_eq!(Packet::decode(&packet(NOTES_MAX).encode()), Ok(packet(NOTES_MAX)));
        assert!(Packet::decode(&packet(NOTES_MAX + 1).encode()).is_err());
    }

    #[test]
    fn link_reports_keep_their_format_and_skip_unknown_symptoms() {
        let known = (NodeId::from_bits(1), 2, 200, 30, 20, 1);
        let link_reports = Vec::from_iter(LinkReport::decode(known));
        let content = Content { link_reports, ..Content::default() };
        let record = |all: &[link_report::Encoded]| bytes(&vec![(12_u8, bytes(&all))]);
        assert_eq!(content.encode(), record(&[known]));
        assert!(content.encode().ends_with(&[2, 200, 30, 20, 1]));
        assert_eq!(Content::decode(&record(&[(known.0, 99, 0, 0, 0, 0), known])), Ok(content));
        assert!(Content::decode(&record(&[known; LINK_REPORTS_MAX + 1])).is_err());
    }

    #[test]
    fn field_3_has_the_nearest_one_of_a_finer_reason() {
        for (finer, nearest) in ServiceReason::FINER {
            let services = vec![Service::new("a".parse().unwrap(), finer)];
            let content = Content { services, ..Content::default() };
            let mut fields: Fields = body::decode(&content.encode()).unwrap();
            assert_eq!(Content::decode(&bytes(&fields)), Ok(content));
            fields.retain(|field| field.0 <= 4);
            assert_eq!(Content::decode(&bytes(&fields)).unwrap().services[0].reason, nearest);
            assert_eq!(finer.state(), nearest.state());
        }
    }

    #[test]
    fn values_keep_their_format_and_their_limits() {
        let values = Some(Values::new([("b", "1"), ("a", "\n"), ("b", "")]).unwrap());
        let content = Content { values, is_last: true, ..Content::default() };
        assert_eq!(content.encode(), [2, 14, 8, 2, 1, b'a', 1, b'\n', 1, b'b', 0, 15, 0]);
        assert_eq!(Content::decode(&content.encode()), Ok(content));
        let is_legal = |keys: u8, len: usize| {
            let all: Vec<_> = (0..keys).map(|it| (vec![it], "x".repeat(len))).collect();
            Content::decode(&bytes(&vec![(14_u8, bytes(&all))])).is_ok()
        };
        assert!(is_legal(64, 31) && is_legal(1, 2_047));
        assert!(!is_legal(65, 0) && !is_legal(1, 2_048));
    }

    /// Returns a record with these services, in which all else is as long as it can be.
    fn longest(services: &[Name], values: Values) -> Content {
        let service = |name: &Name| Service {
            failed: Some(true),
            port: Some(NonZeroU16::MAX),
            maintenance_s: u32::MAX,
            planned: Some(ServiceReason::Ended),
            message: "x".repeat(120),
            ..Service::new(name.clone(), ServiceReason::Overdue)
        };
        let id = NodeId::from_bits(u128::MAX);
        let trial = Trial {
            subject: id,
            incarnation: Incarnation { start: u64::MAX, refutation: u32::MAX },
            is_outsider: true,
            hears: true,
            host: Outcome::Lost,
            ports: vec![(NonZeroU16::MAX, Outcome::Lost); PORTS_MAX / CHECKED_MAX],
        };
        let labels = (0..8).map(|it| (it.to_string().parse().unwrap(), "x".repeat(31)));
        let mut content = Content {
            agent: Some("10.10.10-alpha.10".parse().unwrap()),
            labels: Some(Labels::new(labels.collect()).unwrap()),
            services: services.iter().map(service).collect(),
            checks: vec![(id, Check::Fails(u64::MAX)); CHECKED_MAX],
            trials: vec![trial; CHECKED_MAX],
            reaches: Vec::new(),
            asks: vec![id; CHECKED_MAX],
            is_witness: true,
            is_reached: true,
            in_maintenance: true,
            back_within_s: Some(u32::MAX),
            is_unsaved: true,
            link_reports: Vec::new(),
            values: Some(values),
            is_last: true,
            normal_loss_ppm: Some(100_000),
            local_addr: Some(([u16::MAX; 8], u16::MAX).into()),
            is_recalled: false,
            single_source: List::default(),
        };
        content.set_link_reports(
            LinkReport::decode((id, 2, !0, !0, !0, !0)).map(|it| vec![it; 16]).unwrap(),
        );
        content
    }

    fn names(count: usize, len: usize) -> Vec<Name> {
        (0..count).map(|number| format!("{number:0len$}").parse().unwrap()).collect()
    }

    #[test]
    fn values_that_are_accepted_leave_room_for_all_evidence() {
        let mut rng = fastrand::Rng::with_seed(1);
        let mut accepted = 0;
        for _ in 0..500 {
            let (keys, services) = (names(rng.usize(1..=64), 2), names(64, rng.usize(20..=64)));
            let value = "x".repeat(rng.usize(..=2_048 / keys.len() - 2));
            let values = Values::new(keys.iter().map(|it| (it.as_str(), &*value))).unwrap();
            let fits = |count: &usize| overflow(&values, services[..*count].iter()) == 0;
            let most = (0..=SERVICES_MAX).rev().find(fits).unwrap();
            accepted += usize::from(most == SERVICES_MAX);
            let content = longest(&services[..most], values);
            assert!(most >= 30 && content.encode().len() <= BYTES_MAX, "{most} services");
            assert_eq!(content.link_reports.len(), LINK_REPORTS_MAX);
        }
        assert!((1..500).contains(&accepted), "{accepted}");
    }

    #[test]
    fn the_longest_record_fits_into_its_chunks() {
        let services = names(SERVICES_MAX, 64);
        assert_eq!(overflow(&Values::default(), services.iter()), 0);
        let content = longest(&services, Values::default());
        let bytes = content.encode();
        assert!(bytes.len() <= usize::from(CHUNKS_MAX) * CHUNK_BYTES, "{}", bytes.len());
        assert_eq!(Content::decode(&bytes).unwrap().trials, content.trials);
    }

    #[test]
    fn the_evidence_for_routing_gives_way_only_in_the_longest_records() {
        let results = vec![(Some(NonZeroU16::MAX), crate::wire::reach::Reach::Gone); 5];
        let report = ReachReport { subject: NodeId::from_bits(1), start: u64::MAX, results };
        for services in [1, 32, SERVICES_MAX] {
            let mut content = longest(&names(services, 64), Values::default());
            content.reaches = vec![report.clone(); CHECKED_MAX];
            let bytes = content.encode();
            let read = Content::decode(&bytes).unwrap();
            assert!(bytes.len() <= BYTES_MAX && read.trials == content.trials);
            assert!(read.reaches == content.reaches || services == SERVICES_MAX);
        }
        let too_many = Content { reaches: vec![report; CHECKED_MAX + 1], ..Content::default() };
        assert!(Content::decode(&too_many.encode()).is_err());
    }

    #[test]
    fn the_longest_record_fits_wherever_its_services_listen() {
        let mut content = longest(&names(SERVICES_MAX, 64), Values::default());
        for service in &mut content.services {
            service.listen_address =
                ListenAddress::Elsewhere(Some([0x2001, 0xdb8, 0, 0, 0, 0, 0, 1].into()));
        }
        content.set_link_reports(content.link_reports.clone());
        assert!(content.encode().len() <= BYTES_MAX, "{}", content.encode().len());
    }

    #[test]
    fn the_details_have_no_port_of_a_service_that_listens_elsewhere() {
        let second = ListenAddress::Elsewhere(Some([192, 0, 2, 2].into()));
        for listen_address in
            [ListenAddress::Member, ListenAddress::Loopback, ListenAddress::Elsewhere(None), second]
        {
            let port = NonZeroU16::new(80);
            let service = Service {
                port,
                listen_address,
                is_declared: true,
                refuses_check: true,
                ..Service::new("a".parse().unwrap(), ServiceReason::Alive)
            };
            let content = Content { services: vec![service], ..Content::default() };
            let mut fields: Fields = body::decode(&content.encode()).unwrap();
            assert_eq!(Content::decode(&bytes(&fields)), Ok(content));
            fields.retain(|field| field.0 <= 16);
            let seen = Content::decode(&bytes(&fields)).unwrap().services[0].port;
            assert_eq!(seen, port.filter(|_| listen_address == ListenAddress::Member));
        }
    }

    /// Returns the records in datagrams that were captured between agents of a release.
    fn captured(lines: &str) -> Vec<Content> {
        let mut contents = Vec::new();
        for line in lines.lines() {
            let byte = |pair| u8::from_str_radix(str::from_utf8(pair).unwrap(), 16).unwrap();
            let datagram: Vec<u8> = line.as_bytes().chunks(2).map(byte).collect();
            let body = crate::wire::Envelope::parse(&datagram).unwrap().body;
            let packet = Packet::decode(body).unwrap();
            assert_eq!(packet.encode(), body);
            contents.extend(packet.chunks.iter().map(|it| Content::decode(&it.bytes).unwrap()));
        }
        contents
    }

    /// Method: the first record has services of each kind. The others are those of witnesses, after
    /// the agent of a member with a port was killed, and then that port closed.
    #[test]
    fn records_of_b7207db_are_understood() {
        use ServiceReason::{Alive, Exited, Maintenance, Starting};

        let contents = captured(include_str!("../../../tests/released/b7207db/records.txt"));
        let own = &contents[0];
        assert_eq!(own.agent.as_ref().unwrap().as_str(), "0.15.0");
        let find = |name| own.services.iter().find(|it| it.name.as_str() == name).unwrap();
        let jobs = own.services.iter().filter(|service| service.is_job());
        let jobs = jobs.map(|job| (job.name.as_str(), job.reason, job.code));
        assert!(jobs.eq([("backup", Alive, 0), ("failing", Exited, 3), ("new", Starting, 0)]));
        let (sick, local, locked) = (find("sick"), find("local"), find("locked"));
        assert_eq!((sick.failed, sick.message.as_str()), (Some(true), "GET /: status 503"));
        assert_eq!(
            (local.listen_address, local.port),
            (ListenAddress::Loopback, NonZeroU16::new(8082))
        );
        assert_eq!((locked.refuses_check, locked.failed), (true, Some(false)));
        assert!(sick.is_fallback && find("drains").is_port_closed);
        assert!(find("repaired").reason == Maintenance && find("repaired").maintenance_s > 3_500);
        let mut trials = contents.iter().flat_map(|content| &content.trials);
        assert!(trials.any(|trial| trial.host == Outcome::Answers));
        assert!(contents.iter().any(|content| !content.reaches.is_empty()));
    }
}
