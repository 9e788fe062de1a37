//! Tests of account data on a store in memory: instances, contacts, users, API keys and their
//! quotas, idempotency keys, and batches.

mod audience_checks;
mod batch_fixture;
mod batches;
mod contact_groups;
mod contacts;
mod idempotency;
mod ids;
mod instances;
mod keys;
mod logins;
mod ownership;
mod quotas;
pub(crate) mod support;
mod uploads;
