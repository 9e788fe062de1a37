//! Creates a batch, stores its record, and tells its instances of its state.

pub(crate) mod create;
pub(crate) mod notify;
pub mod provenance;
pub(crate) mod recent;
pub mod store;
