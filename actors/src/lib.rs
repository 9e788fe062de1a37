//! Actors that send messages, run batches and post webhooks, and the engine that the API calls.
//!
//! ```text
//! API ─► accept ─► admission control ─► instance handle ──append──► store (log)
//!                                              │ notify
//!                                              ▼
//!                          supervisor ─► instance actor
//!                                        inbox ─► send window ─► outbox ─► transport
//!                                          ▲                                   │
//!                                          └───── store ◄───── outcomes ◄──────┘
//! ```
//!
//! The rules are in `zajil-model`, which does no I/O. This crate does the I/O that the rules
//! demand. Handlers of actors never wait for a store or a transport: the results arrive as
//! messages.
//!
//! Each feature has one entry type, which [`engine::Engine`] creates and hands out. This crate has
//! the engine and the features that join several others. The rest are in the crates below its
//! folder, and are exported from here:
//!
//! | crate | content |
//! |---|---|
//! | `instance`, `batch`, `key_quota`, `webhooks` | one kind of actor each |
//! | `contacts` | contacts with their groups and columns, and their writer |
//! | `reading` | reads the rows of lists, for batches and imports |
//! | `limits` | the limits on sending that all numbers of an account share |
//! | `records` | what is stored apart from messages, such as accounts and files |
//! | `runtime` | rows, timers, supervision, and requests between nodes |

pub mod accept;
pub mod account_deletion;
pub mod callbacks;
pub mod channel_templates;
pub mod conversions;
pub mod engine;
pub mod fence;
pub mod migration;
pub mod migration_record;
pub mod people;
pub mod replies;
pub mod reports;
pub mod restore;
pub mod setup;

pub use zajil_actors_batch as batch;
pub use zajil_actors_contacts as contacts;
pub use zajil_actors_instance as instance;
use zajil_actors_instance::devices;
pub use zajil_actors_key_quota as key_quota;
pub use zajil_actors_limits::{daily_limit, holders, marketing_cap, opt_outs};
pub use zajil_actors_reading as reading;
pub use zajil_actors_records::{
    audit, channel, channel_management, directory, drafts, feed, idempotency, identity, inbound,
    media,
};
pub use zajil_actors_runtime as runtime;
pub use zajil_actors_runtime::metrics;
use zajil_actors_runtime::rows;
pub use zajil_actors_webhooks as webhooks;
