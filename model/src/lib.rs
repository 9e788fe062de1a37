//! Domain logic of Zajil without I/O: ids, message lifecycle, queues, pacing, retries, leases and
//! shard placement.
//!
//! Every rule is a function of state, event and time. It never waits and reads no clock. The
//! `actors` crate calls the rules and carries out their decisions. To read the code, begin with
//! [`id`], [`message`] and [`message::lifecycle`], and then read [`instance::send_window`],
//! [`instance::verdict`] and [`instance::pace`].

pub mod access;
pub mod batch;
pub mod channel_templates;
pub mod cluster;
pub mod contacts;
mod declare;
pub mod format;
pub mod id;
pub mod instance;
pub mod message;
pub mod migration;
pub mod opt_outs;
pub mod people;
pub mod problem;
pub mod replies;
pub mod reports;
pub mod restore;
pub mod text;
pub mod time;
pub mod webhooks;
