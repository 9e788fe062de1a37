//! Conformance tests for the trait `Store`: memory, embedded and CQL stores give the same results.

mod cancels;
mod claims;
mod compare;
mod damage;
mod empty_partitions;
#[cfg(feature = "cql-faults")]
mod faults;
mod feed;
mod groups;
mod history;
mod interrupted_flush;
mod lock_and_backup;
mod memory_reads;
mod model;
#[cfg(feature = "cql")]
mod pages;
mod retention;
#[cfg(feature = "cql")]
mod shared;
mod space;
mod store_guarantees;
mod transfer;
mod transfer_damage;
mod world;
