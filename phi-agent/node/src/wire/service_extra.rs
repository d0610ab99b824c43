//! Field 17 of a record: where a service listens, and how it is checked.

use std::net::IpAddr;
use std::num::NonZeroU16;

use bincode::{Decode, Encode};

use super::service::{Awaits, ListenAddress, SERVICES_MAX, Service};

const DECLARED: u8 = 1;
const REFUSES_CHECK: u8 = 2;
const LOOPBACK: u8 = 4;
const ELSEWHERE: u8 = 8;
const NEXT_RUN: u8 = 16;
const END_OF_ORDER: u8 = 32;
const WAS_UP: u8 = 64;
const FALLBACK: u8 = 128;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Extra {
    flags: u8,
    /// The port of a service that is not at its member's address, or 0. The details then have none.
    port: u16,
    pub(super) ip: Option<IpAddr>,
}

impl Extra {
    pub(super) fn of(service: &Service) -> Self {
        let place = match service.listen_address {
            ListenAddress::Member => 0,
            ListenAddress::Loopback => LOOPBACK,
            ListenAddress::Elsewhere(_) => ELSEWHERE,
        };
        let declared = if service.is_declared { DECLARED } else { 0 };
        let refuses_check = if service.refuses_check { REFUSES_CHECK } else { 0 };
        let was_up = if service.was_up { WAS_UP } else { 0 };
        let fallback = if service.is_fallback { FALLBACK } else { 0 };
        let awaits = match service.awaits {
            Awaits::Nothing => 0,
            Awaits::NextRun => NEXT_RUN,
            Awaits::EndOfOrder => END_OF_ORDER,
        };
        let port = service.port.filter(|_| service.listen_address != ListenAddress::Member);
        Self {
            flags: place | declared | refuses_check | awaits | was_up | fallback,
            port: port.map_or(0, NonZeroU16::get),
            ip: service.listen_address.ip(),
        }
    }

    pub(super) fn apply(self, service: &mut Service) {
        let has = |flag: u8| self.flags & flag != 0;
        service.is_declared = has(DECLARED);
        service.refuses_check = has(REFUSES_CHECK);
        service.was_up = has(WAS_UP);
        service.is_fallback = has(FALLBACK);
        if has(NEXT_RUN) {
            service.awaits = Awaits::NextRun;
        } else if has(END_OF_ORDER) {
            service.awaits = Awaits::EndOfOrder;
        }
        if has(LOOPBACK) {
            service.listen_address = ListenAddress::Loopback;
        } else if has(ELSEWHERE) {
            service.listen_address = ListenAddress::Elsewhere(self.ip);
        }
        service.port = NonZeroU16::new(self.port).or(service.port);
    }
}

/// Returns one bit for each service that has closed its port. The flags above are all taken.
pub(super) fn closed_ports(services: &[Service]) -> u64 {
    const { assert!(SERVICES_MAX <= u64::BITS as usize) };
    let numbered = (0..u64::BITS).zip(services);
    numbered.map(|(bit, service)| u64::from(service.is_port_closed) << bit).sum()
}

pub(super) fn mark_closed_ports(services: &mut [Service], bits: u64) {
    for (bit, service) in (0..u64::BITS).zip(services) {
        service.is_port_closed = bits & (1 << bit) != 0;
    }
}
