//! Benchmarks of what a message costs nodes that store their data in a CQL database.

pub(super) mod many_numbers;
mod requests;
