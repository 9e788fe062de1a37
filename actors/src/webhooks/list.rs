//! List of the webhook endpoints of an account. Enforces their maximum number, and that no two have
//! the same URL and events.
//!
//! Two concurrent requests could each satisfy these rules, but break them together. So the list has
//! a stored version number. A write that depends on the rules also replaces the version that was
//! read for the check. The write fails if another request has replaced that version meanwhile.

use zajil_model::id::AccountId;
use zajil_storage::{Condition, RowKey, RowWrite, Store, StoreError, Table};

use super::input::invalid;
use super::record::ENDPOINT;
use super::{EndpointError, EndpointRecord, MAX_ENDPOINTS};
use crate::directory::rows::{SCAN_ROWS, decode, decode_number, encode_number};

pub(super) struct EndpointList {
    account: AccountId,
    /// Oldest first.
    pub(super) records: Vec<EndpointRecord>,
    /// Stored version; `None` before the first endpoint.
    version: Option<Vec<u8>>,
}

/// Key of the version. Its sort key is before those of all endpoints.
fn version_row_key(account: AccountId) -> RowKey {
    RowKey::new(Table::Endpoints, encode_number(account.get()), [])
}

impl EndpointList {
    pub(super) async fn read(store: &dyn Store, account: AccountId) -> Result<Self, StoreError> {
        let partition = encode_number(account.get());
        // Use a single read, so that the version matches the endpoints.
        let rows = store.rows(Table::Endpoints, &partition, None, SCAN_ROWS, false);
        let (mut records, mut version) = (Vec::new(), None);
        for row in rows.await? {
            if row.key.sort.is_empty() {
                version = Some(row.value);
            } else {
                records.push(decode(ENDPOINT, &row.value)?);
            }
        }
        Ok(Self {
            account,
            records,
            version,
        })
    }

    /// Checks that an endpoint may be added, or may replace the one with the same id. Returns a
    /// write that must be stored together with the endpoint.
    ///
    /// # Errors
    /// `Field` if the account has too many endpoints, or another one with the same URL and events.
    /// Such a duplicate is a mistake, for example a repeated request: the receiver would get every
    /// event twice, with different signatures.
    pub(super) fn admit(&self, new: &EndpointRecord) -> Result<RowWrite, EndpointError> {
        let mut others = self.records.iter().filter(|other| other.id != new.id);
        if others.clone().count() >= MAX_ENDPOINTS {
            let message = format!("An account has at most {MAX_ENDPOINTS} webhooks.");
            return Err(invalid("url", message));
        }
        let same = others
            .find(|other| other.url == new.url && other.selection.is_equivalent(&new.selection));
        if let Some(other) = same {
            let advice = if other.is_enabled() {
                "Change that one, or select other events or instances."
            } else {
                "It is disabled: enable it instead."
            };
            let id = other.id;
            let message =
                format!("Webhook {id} already has this URL and the same events. {advice}");
            return Err(invalid("url", message));
        }
        Ok(self.replace_version())
    }

    fn replace_version(&self) -> RowWrite {
        let current = self.version.as_deref().and_then(decode_number);
        let next = encode_number(current.unwrap_or(0) + 1).to_vec();
        let condition = self
            .version
            .clone()
            .map_or(Condition::Absent, Condition::Is);
        RowWrite::put(version_row_key(self.account), next).when(condition)
    }
}
