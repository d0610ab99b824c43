//! Tests of the library that need no program. They share one binary, because each binary costs
//! build time.

mod cluster;
mod model;
mod sim;
mod wire;
