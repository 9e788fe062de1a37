//! List of the webhook endpoints of an account. Enforces their maximum number, and that no two have
//! the same URL and events.
//!
//! Two concurrent requests could each satisfy these rules, but break them together. So the list has
//! a stored version number. A write that depends on the rules also replaces the version that was
//! read for the check. The write fails if another request has replaced that version meanwhile.

use zajil_actors_runtime::rows::{Kept, Personal, SCAN_ROWS, TypedTable, Version};
use zajil_model::id::AccountId;
use zajil_model::problem::{self, Problem};
use zajil_storage::{RowStore, RowWrite, StoreError, Table};

use super::record::ENDPOINTS;
use super::{EndpointRecord, MAX_ENDPOINTS};

pub(super) struct EndpointList {
    account: AccountId,
    /// Oldest first.
    pub(super) records: Vec<EndpointRecord>,
    /// Stored version; `None` before the first endpoint.
    version: Version,
}

/// Shares its partition with the endpoints. Its empty sort key is before theirs.
pub const VERSIONS: TypedTable<AccountId, (), u64> = TypedTable::plain(
    Table::Endpoints,
    "version of a list of webhook endpoints",
    Kept::Forever("each account has one small row"),
    Personal::No,
);

impl EndpointList {
    pub(super) async fn read(store: &dyn RowStore, account: AccountId) -> Result<Self, StoreError> {
        // Use a single read, so that the version matches the endpoints.
        let rows = ENDPOINTS.scan(account).next(store, SCAN_ROWS).await?;
        let (mut records, mut version) = (Vec::new(), None);
        for row in rows.into_iter().flatten() {
            if row.raw.key.sort.is_empty() {
                version = Some(row.raw.value);
            } else {
                records.push(row.value()?);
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
    /// `validation` if the account has too many endpoints, or another one with the same URL and events.
    /// Such a duplicate is a mistake, for example a repeated request: the receiver would get every
    /// event twice, with different signatures.
    pub(super) fn admit(&self, new: &EndpointRecord) -> Result<RowWrite, Problem> {
        let mut others = self.records.iter().filter(|other| other.id != new.id);
        if others.clone().count() >= MAX_ENDPOINTS {
            return Err(problem::account_full(MAX_ENDPOINTS, "webhooks").at("url"));
        }
        let same = others.find(|other| {
            other.url == new.url
                && other.format == new.format
                && other.selection.is_equivalent(&new.selection)
        });
        if let Some(other) = same {
            let problem = if other.is_enabled() {
                problem::webhook_exists(other.id)
            } else {
                problem::disabled_webhook_exists(other.id)
            };
            return Err(problem.at("url"));
        }
        Ok(self.replace_version())
    }

    fn replace_version(&self) -> RowWrite {
        let row = VERSIONS.row(self.account, ());
        let current = row.decode(&self.version).unwrap_or(None);
        row.replace(self.version.clone(), &(current.unwrap_or(0) + 1))
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        assert_key(&VERSIONS.row(id(1), ()).key, Table::Endpoints, &[ONE], &[]);
    }
}
