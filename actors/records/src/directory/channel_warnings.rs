//! Recent warnings of channels. Those of an account share a partition, so that one read finds the few
//! instances that have any.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use zajil_actors_runtime::rows::{Kept, Personal, SCAN_ROWS, TypedTable};
use zajil_model::channel_warning::{ChannelWarning, RecentWarnings, WarningKind};
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::Instance;
use zajil_storage::{RowWrite, StoreError, Table};
use zajil_tasks::boxed;

use super::Directory;

/// Each kind has its own row, because a violation and its ban may arrive at the same time.
pub const WARNINGS: TypedTable<AccountId, (InstanceId, String), RecentWarnings> = TypedTable::new(
    Table::Checkpoints,
    "warnings of a channel",
    Kept::Forever("a row has only the latest warnings of its kind"),
    Personal::No,
)
.prefixed("warnings");

impl Directory {
    /// Returns the warnings of an instance, newest first.
    ///
    /// # Errors
    /// The store cannot be read.
    #[boxed]
    pub async fn channel_warnings(
        &self,
        instance: &Instance,
    ) -> Result<Vec<ChannelWarning>, StoreError> {
        if self.channels().route_of(instance).is_none() {
            return Ok(Vec::new());
        }
        let (scan, kinds) = (WARNINGS.scan(instance.account), WarningKind::ALL.len());
        let rows = scan
            .of_first(self.store(), instance.id, None, kinds, |_| true)
            .await?;
        let shown = rows
            .into_iter()
            .flat_map(|(_, warnings)| warnings.shown_at(self.now()));
        let mut warnings: Vec<_> = shown.collect();
        warnings.sort_by_key(|warning| Reverse(warning.at));
        Ok(warnings)
    }

    /// Returns the kinds of warnings that the instances of an account have.
    ///
    /// # Errors
    /// The store cannot be read.
    #[boxed]
    pub async fn warned_instances(
        &self,
        account: AccountId,
    ) -> Result<BTreeMap<InstanceId, Vec<WarningKind>>, StoreError> {
        let (mut scan, mut warned) = (WARNINGS.scan(account), BTreeMap::<_, Vec<_>>::new());
        while let Some(rows) = scan.next(self.store(), SCAN_ROWS).await? {
            for row in rows {
                let newest = row.value()?.shown_at(self.now()).next();
                if let Some(((instance, _), warning)) = row.sort().zip(newest) {
                    warned.entry(instance).or_default().push(warning.kind);
                }
            }
        }
        Ok(warned)
    }

    /// Returns the write that adds a warning, if it is news.
    #[boxed]
    pub async fn plan_warning(
        &self,
        instance: &Instance,
        warning: &ChannelWarning,
    ) -> Result<Option<RowWrite>, StoreError> {
        let kind = warning.kind.label().to_owned();
        let row = WARNINGS.row(instance.account, (instance.id, kind));
        let mut recent = row.get_if_intact(self.store()).await?.unwrap_or_default();
        Ok(recent.add(warning, self.now()).then(|| row.put(&recent)))
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let key = WARNINGS.row(id(1), (id(2), "kind".to_owned())).key;
        assert_key(
            &key,
            Table::Checkpoints,
            &[b"warnings", ONE],
            &[TWO, b"kind"],
        );
    }
}
