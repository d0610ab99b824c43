//! The local API: HTTP/1.1 with JSON over a Unix socket, and a client for it.
//!
//! | request | response |
//! |---|---|
//! | `GET /v1/status` | whether all is well; if not: what, since when, and what to do |
//! | `GET /v1/self` | identity, settings and counters of this agent |
//! | `GET /v1/members` | all members, with their levels of suspicion |
//! | `GET /v1/available` | the members or instances to route to; NDJSON with `?follow=true` |
//! | `GET /v1/members/{name-or-id}` | one member; 409 if several members have the name |
//! | `DELETE /v1/members/{name-or-id}` | makes all hosts forget a member that is gone |
//! | `GET /v1/members/{name-or-id}/arrivals` | NDJSON: the heartbeats of a member as they arrive |
//! | `GET /v1/events` | NDJSON: a snapshot, then every change, numbered |
//! | `GET /metrics` | the figures of this agent for Prometheus |
//! | `GET /v1/history` | the newest events, as far back as they are kept; `?since=1h` for fewer |
//! | `GET /v1/outages` | past outages and unseen time, with sums; `?who=db1&since=30d` |
//! | `GET /v1/services` | the services of all members; `?history=true` adds their newest events |
//! | `PUT /v1/services/{name}` | a heartbeat of a service on this host; `DELETE` removes it |
//! | `GET /v1/service-events` | NDJSON: all services, then every change, numbered |
//! | `GET /v1/verdict?who=db1/pg` | up, down or unknown, for a program that acts on it |
//! | `GET /v1/findings` | the bad hosts, links and zones; `?history=true` adds their events |
//! | `GET /v1/finding-events` | NDJSON: all findings, then each that begins or is over |
//! | `GET /v1/links` | loss and round trip between the groups of each label |
//! | `POST /v1/leave` | ends the agent after a graceful leave, or after it announced a restart |
//!
//! - `/v1/members` and `/v1/events` take `?state=down,suspect` and `?label=KEY=VALUE`.
//! - Each connection serves one request. The server closes it after the response.
//! - A request may have 16 KiB of headers and a body of 64 KiB. Longer ones get the status 431 or
//!   413.
//! - A user may have 32 connections. 24 of them may be streams, and 8 of those recordings. A
//!   further one replaces one that has sent no request yet. If all have sent one, the server closes
//!   the new one at once. Ordinary users share 64 connections, including 48 streams.
//! - A verdict about a lost host is held for up to 3.5 s, and counts as a stream meanwhile.
//! - A stream that has nothing to report for four seconds sends `{"event":"keep-alive"}`.
//! - Fields that end in `_s` are durations in seconds.
//! - Fields that end in `_ns` are times: nanoseconds of this host's `CLOCK_MONOTONIC`. They are
//!   strings, because a JSON number cannot hold such large values exactly.
//! - Characters that a reader could not see are escaped, such as `\u202e`.
//! - Clients must ignore fields and events that they do not know.

pub mod arrivals;
pub mod ask_error;
mod available;
pub mod client;
pub(crate) mod clients;
pub(crate) mod connections;
pub(crate) mod events;
mod exposition;
mod find;
mod findings;
mod json;
pub mod leave;
pub mod line;
pub mod listener;
mod metrics;
pub mod metrics_port;
mod outages;
mod peer;
mod problem;
mod quota;
pub mod server;
mod service_client;
mod service_events;
mod services;
mod targets;
pub(crate) mod unit;
pub(crate) mod visible;

pub use crate::views::{change, keys, own, past, testimony, value, view};
