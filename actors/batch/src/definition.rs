//! What a batch is: its creation, its stored record, and what its instances are told of it.

pub(crate) mod create;
pub(crate) mod notify;
pub mod provenance;
pub(crate) mod recent;
pub mod store;
