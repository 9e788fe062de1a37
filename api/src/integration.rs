//! Routes of the Integration API, which applications call with an API key. The Dashboard API has
//! most of them as well.

pub(crate) mod batches;
pub(crate) mod bulk;
pub(crate) mod changes;
mod channel_rules;
pub(crate) mod channel_templates;
pub(crate) mod contacts;
pub(crate) mod inbound;
pub(crate) mod instances;
pub(crate) mod linked_phones;
pub(crate) mod me;
pub(crate) mod media;
mod message_key;
pub(crate) mod message_statuses;
pub(crate) mod message_views;
pub(crate) mod messages;
pub(crate) mod people;
pub(crate) mod send_common;
pub(crate) mod sends;
pub(crate) mod stats;
pub(crate) mod suppressions;
pub(crate) mod templates;
pub(crate) mod upload;
pub(crate) mod votes;
mod waits;
pub(crate) mod webhooks;
