//! The code behind the fuzz targets: converts bytes to inputs of an agent, and checks the promises.
//!
//! These are ordinary functions, so any compiler can replay an input that a fuzzer found.

mod api;
mod datagram;
mod declared;
mod lies;
mod node;
mod records;
mod services;
#[path = "../../node/src/proto/node/test_network/mod.rs"]
#[expect(dead_code, unused_imports, reason = "the tests of the node use all of it")]
mod test_network;

use std::collections::BTreeMap;

use arbitrary::{Arbitrary, Result, Unstructured};
use phi_node::internal::wire::Kind;
// The test network looks for these at the root of its crate.
use phi_node::internal::{ident, proto, seal, wire};

/// A target: the code that runs one input.
pub type Target = fn(&[u8]);

/// All targets, by name.
pub const TARGETS: [(&str, Target); 6] = [
    ("fuzz_datagram", datagram),
    ("fuzz_node", node),
    ("fuzz_api", api),
    ("fuzz_records", records),
    ("fuzz_services", services),
    ("fuzz_declared", declared),
];

/// Runs one input of the target `fuzz_datagram`.
pub fn datagram(data: &[u8]) {
    datagram::run(data);
}

/// Runs one input of the target `fuzz_node`.
pub fn node(data: &[u8]) {
    run(data, node::run);
}

/// Runs one input of the target `fuzz_api`.
pub fn api(data: &[u8]) {
    run(data, api::run);
}

/// Sends damaged and made-up records between members.
pub fn records(data: &[u8]) {
    run(data, records::run);
}

/// Runs an agent with made-up saved services and reports.
pub fn services(data: &[u8]) {
    run(data, services::run);
}

/// Reads made-up declarations of services, and answers to their checks.
pub fn declared(data: &[u8]) {
    declared::run(data);
}

/// Returns whether members understand the record that `fuzz_records` damages.
pub fn is_record_understood() -> bool {
    records::is_understood()
}

/// Returns a real datagram of each kind.
pub fn samples() -> BTreeMap<Kind, Vec<u8>> {
    node::samples()
}

/// Decodes a list of 0 to 7 elements. The lists of `arbitrary` itself mostly end after one.
fn few<'a, T: Arbitrary<'a>>(data: &mut Unstructured<'a>) -> Result<Vec<T>> {
    let length = data.int_in_range(0..=7)?;
    (0..length).map(|_| data.arbitrary()).collect()
}

/// Decodes elements until the data ends, at most 100.
fn rest<'a, T: Arbitrary<'a>>(data: &mut Unstructured<'a>) -> Result<Vec<T>> {
    let next = || (!data.is_empty()).then(|| data.arbitrary());
    std::iter::from_fn(next).take(100).collect()
}

/// Decodes up to 255 bytes.
fn bytes(data: &mut Unstructured<'_>) -> Result<Vec<u8>> {
    let length = usize::from(data.arbitrary::<u8>()?).min(data.len());
    data.bytes(length).map(<[u8]>::to_vec)
}

/// Decodes an input and runs it. Ignores bytes that are not a complete input.
fn run<'a, T: Arbitrary<'a>>(data: &'a [u8], drive: impl FnOnce(T)) {
    if let Ok(input) = T::arbitrary_take_rest(Unstructured::new(data)) {
        drive(input);
    }
}
