//! Tests of the append-only log: after a crash, it returns all acknowledged records or an error.

mod committing;
mod damage;
mod failure;
mod killing;
mod model;
mod retiring;
mod roundtrip;
mod space;
mod support;
mod torn;
