//! The implementations of [`Store`](zajil_storage::Store), and their backups and exports.
//!
//! There are three: [`EmbeddedStore`] in a local directory, `CqlStore` in a database that several
//! nodes share (feature `cql`), and `MemoryStore` for tests (feature `test-util`). Only the program
//! and the tests choose one, so a change here compiles neither the engine nor the API again.

#![cfg_attr(
    not(feature = "cql"),
    allow(
        dead_code,
        unused_imports,
        reason = "the CQL store uses more of the shared modules"
    )
)]

mod codec;
#[cfg(feature = "cql")]
pub mod cql;
pub mod embedded;
#[cfg(any(feature = "cql", feature = "test-util"))]
mod intents;
mod kv;
#[cfg(feature = "test-util")]
pub mod memory;
mod projection;
mod staged;
pub mod transfer;

#[cfg(feature = "cql")]
pub use cql::{CqlConfig, CqlOpenError, CqlStore};
pub use embedded::{EmbeddedConfig, EmbeddedStore, OpenError, RestoreError, restore};
#[cfg(feature = "test-util")]
pub use intents::simulated::{Connection, RequestFault};
#[cfg(feature = "test-util")]
pub use memory::MemoryStore;
pub use projection::{Budgets, SHARD_MEMORY_BUDGETS};
pub use staged::StageError;
