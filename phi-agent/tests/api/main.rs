//! Tests with agents inside the test process. They share one binary, which saves build time.

mod agents;
mod available;
mod clients;
mod documents;
mod findings;
mod handlers;
#[path = "../needs/mod.rs"]
mod needs;
mod openapi;
mod released;
mod requests;
mod services;
mod trace;
