//! The stored data of the engine apart from sent messages: accounts, numbers, files, inbound
//! messages and the change feed.
//!
//! Each module is one feature with one entry type. No feature here has an actor.

pub mod audit;
pub mod batch_parts;
pub mod changed_texts;
pub mod channel;
pub mod channel_management;
pub mod directory;
pub mod drafts;
pub mod earlier;
pub mod feed;
pub mod idempotency;
pub mod identity;
pub mod inbound;
pub mod latest_templates;
pub mod media;
