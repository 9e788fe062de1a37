//! The rows of a batch: how they become messages, and what is stored of those that do not.

pub mod cells;
pub(crate) mod chunks;
pub(crate) mod conversion;
pub(crate) mod counts;
pub(crate) mod declined;
pub mod earlier;
pub(crate) mod languages;
pub(crate) mod left_out;
pub(crate) mod list_order;
pub(crate) mod notes;
pub mod part_append;
pub(crate) mod people;
pub mod receipts;
pub(crate) mod refusal_counts;
pub mod refused;
pub(crate) mod shown_columns;
pub(crate) mod zone;
