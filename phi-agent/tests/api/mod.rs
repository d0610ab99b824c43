//! Tests with agents inside the test process.

mod agents;
mod available;
mod clients;
mod documents;
mod findings;
mod handlers;
pub(crate) mod openapi;
mod released;
#[cfg(feature = "schema-tests")]
mod requests;
mod services;
mod single_source;
mod trace;
