//! Deletes expired files and the parts of incomplete uploads.
//!
//! Each file is in the list of a day, and is checked when that day has ended. If the file has
//! expired, the record of its content is deleted first, then the parts of the content. The rows
//! through which they are found are deleted last, so an interrupted deletion continues at the next
//! call.

use std::time::Duration;

use zajil_actors_runtime::rows::{MAX_UPDATE_ATTEMPTS, Sweep, Swept};
use zajil_model::id::{AccountId, MediaId};
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{DatedPartition, StoreError, WriteResult};

use super::rows::{CONTENTS, DAY_LISTS, FILES, FileRecord, SPACE, UsedSpace, part_count};
use super::{MAX_FILE_BYTES, MediaLibrary};

/// Time from the expiry of a file to its deletion, and from the end of a day to the search in its
/// list. Covers messages that are being sent, downloads in progress, and the difference between the
/// clocks of two nodes.
const GRACE: Duration = Duration::from_secs(3_600);

/// Number of list entries that are read at a time.
const LIST_ROWS: usize = 200;

pub(super) fn sweep_day<'a>(sweep: Sweep<'a>, list: &'a DatedPartition) -> Swept<'a> {
    Box::pin(async move {
        let account = AccountId::new(list.owner).ok_or("the key of a list has no account")?;
        Ok(sweep
            .feature::<MediaLibrary>()
            .sweep_list(account, list.day)
            .await?)
    })
}

impl MediaLibrary {
    /// Checks the files in the list of a day if that has ended, and empties the list.
    pub(super) async fn sweep_list(&self, account: AccountId, day: Day) -> Result<(), StoreError> {
        // Shortly after midnight, another node may still add files to the list of yesterday.
        if day >= (self.now() - GRACE).day() {
            return Ok(());
        }
        let (mut scan, mut is_empty) = (DAY_LISTS.scan((account, day)), true);
        while let Some(entries) = scan.next(self.store(), LIST_ROWS).await? {
            for entry in entries {
                if let Some(id) = entry.sort() {
                    match self.check_expiry(account, id).await {
                        Ok(()) => {}
                        // The other files must not wait until somebody has repaired this one.
                        Err(error @ StoreError::Corrupt { .. }) => {
                            tracing::error!(%account, file = %id, %error, "skipped a file whose rows are damaged");
                            is_empty = false;
                            continue;
                        }
                        Err(error) => return Err(error),
                    }
                }
                self.store().write(vec![entry.delete()]).await?;
            }
        }
        // Delete the whole partition, so that a single deletion marker replaces those of the
        // entries. Otherwise the next search would read all these markers again.
        if is_empty {
            scan.delete_partition(self.store()).await?;
        }
        Ok(())
    }

    /// Deletes a file that has expired, or puts it into the list of a later day.
    async fn check_expiry(&self, account: AccountId, id: MediaId) -> Result<(), StoreError> {
        let row = FILES.row(account, id);
        let Some(record) = row.get(self.store()).await? else {
            // The file never arrived completely.
            let max_parts = part_count(MAX_FILE_BYTES);
            return self.delete_parts(account, id, max_parts).await;
        };
        let kept_until = self.delete_expired_content(account, &record).await?;
        let write = match kept_until {
            // If the time has passed, use the list of today, which is read tomorrow at the
            // earliest.
            Some(until) => {
                let day = until.max(self.now()).day();
                DAY_LISTS.row((account, day), id).put(&())
            }
            None => row.delete(),
        };
        self.store().write(vec![write]).await?;
        Ok(())
    }

    /// Deletes the content of a file if it has expired. Otherwise returns until when it is kept.
    pub(super) async fn delete_expired_content(
        &self,
        account: AccountId,
        record: &FileRecord,
    ) -> Result<Option<Timestamp>, StoreError> {
        let _turn = self.0.space_locks.lock(account.shard()).await;
        for _ in 0..MAX_UPDATE_ATTEMPTS {
            let row = CONTENTS.row((account, record.file.sha256), ());
            let (content, version) = row.get_with_version(self.store()).await?;
            let Some(content) = content.filter(|content| content.parts == record.parts) else {
                // Delete the parts even if the content was already missing, because an earlier call
                // may have been interrupted here.
                let parts = part_count(record.file.size);
                self.delete_parts(account, record.parts, parts).await?;
                return Ok(None);
            };
            if content.expires_at() + GRACE > self.now() {
                return Ok(Some(content.expires_at()));
            }
            let space = SPACE.row(account, ());
            let (used, space_version) = space.get_with_version(self.store()).await?;
            let bytes = used.unwrap_or_default().bytes.saturating_sub(content.size);
            let writes = vec![
                row.delete_version(version),
                space.replace(space_version, &UsedSpace { bytes }),
            ];
            // If this write succeeds, the next round deletes the parts. It fails if a message has
            // started to need the content since the read. The next round then returns the new time.
            if self.store().write(writes).await? == WriteResult::Applied {
                tracing::debug!(%account, bytes = content.size, "deleted an expired file");
            }
        }
        Err(StoreError::Overloaded)
    }
}
