//! Campaigns that somebody still prepares in the console: its forms, and the file of the list.
//!
//! A draft has no rows. It is one record, changed by compare-and-set, so any node can serve it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::rows::{
    Age, Change, Export, Kept, OnErasure, Personal, SCAN_ROWS, Sweep, Sweeper, Swept, TypedTable,
};
use zajil_model::id::{AccountId, BatchId, MediaId};
use zajil_model::message::MediaFile;
use zajil_model::problem;
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, RowWrite, StoreError, Table};
use zajil_tasks::boxed;

use crate::directory::{DirectoryError, stored_accounts};
use crate::media::{MediaError, MediaLibrary, UPLOAD_LIFETIME};

/// All drafts of an account are read together, and shown on one page.
const MAX_DRAFTS: usize = 50;

/// Twice the largest form of the console.
const MAX_FORM_BYTES: usize = 128 << 10;

/// For so long, an open page or a repeated start still finds the batch of its draft.
const CLOSED_LIFETIME: Duration = Duration::from_secs(86_400);

pub const DRAFTS: TypedTable<AccountId, DraftId, DraftRecord> = TypedTable::new(
    Table::Meta,
    "draft",
    Kept::For(Age::StatedInRow, Sweeper::EachAccount(delete_expired)),
    Personal::Yes(
        Export::Omits("Zajil does not read the forms of a draft"),
        OnErasure::Stays("Zajil does not read the forms of a draft"),
    ),
)
.prefixed("drafts");

/// No batch has the id of a draft.
pub type DraftId = BatchId;

#[derive(Clone, Debug)]
pub struct Drafts {
    pub node: Arc<NodeContext>,
    pub media: MediaLibrary,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DraftRecord {
    pub id: DraftId,
    /// Only the client knows what they mean.
    pub forms: BTreeMap<String, String>,
    pub list: Option<KeptList>,
    /// Whether its age has deleted the list.
    pub has_lost_list: bool,
    /// Whether it, or the draft that it copies, comes from a backup. It may have been sent since.
    #[serde(default)]
    pub is_restored: bool,
    /// The batch that it has become. It then is *closed*, and does not change any more.
    pub batch: Option<BatchId>,
    pub revision: u64,
    pub updated_at: Timestamp,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct KeptList {
    pub id: MediaId,
    pub file: MediaFile,
    pub name: String,
    /// People who are erased later are left out of the list. A copy keeps this time.
    pub uploaded_at: Timestamp,
}

impl DraftRecord {
    /// A closed draft names a list only so that the file is deleted with it.
    pub fn usable_list(&self) -> Option<KeptList> {
        self.list.clone().filter(|_| self.batch.is_none())
    }

    pub fn expires_at(&self) -> Timestamp {
        self.updated_at + self.batch.map_or(UPLOAD_LIFETIME, |_| CLOSED_LIFETIME)
    }
}

impl KeptList {
    pub fn expires_at(&self) -> Timestamp {
        self.uploaded_at + UPLOAD_LIFETIME
    }
}

impl Drafts {
    /// Returns those that are not closed, newest first.
    #[boxed]
    pub async fn open(&self, account: AccountId) -> Result<Vec<DraftRecord>, DirectoryError> {
        let mut drafts = self.all(account).await?;
        drafts.retain(|draft| draft.batch.is_none());
        Ok(drafts)
    }

    #[boxed]
    pub async fn get(
        &self,
        account: AccountId,
        id: DraftId,
    ) -> Result<DraftRecord, DirectoryError> {
        let draft = DRAFTS.row(account, id).get(&*self.node.store).await?;
        draft.ok_or(DirectoryError::NotFound("draft"))
    }

    #[boxed]
    pub async fn create(
        &self,
        account: AccountId,
        forms: BTreeMap<String, String>,
        is_restored: bool,
    ) -> Result<DraftRecord, DirectoryError> {
        check_size(&forms)?;
        if self.open(account).await?.len() >= MAX_DRAFTS {
            return Err(problem::too_many_drafts(MAX_DRAFTS).at("forms").into());
        }
        let draft = DraftRecord {
            id: self.node.ids().allocate().await?,
            forms,
            list: None,
            has_lost_list: false,
            is_restored,
            batch: None,
            revision: 0,
            updated_at: self.node.clock.now(),
        };
        let write = DRAFTS.row(account, draft.id).insert(&draft);
        self.node.store.write(vec![write]).await?;
        Ok(draft)
    }

    /// Replaces the forms of these names. With a `batch`, closes the draft.
    ///
    /// # Errors
    /// A `revision` is given, and the draft has another.
    #[boxed]
    pub async fn save(
        &self,
        account: AccountId,
        id: DraftId,
        revision: Option<u64>,
        forms: &[(String, String)],
        batch: Option<BatchId>,
    ) -> Result<DraftRecord, DirectoryError> {
        let save = |draft: &mut DraftRecord| {
            if revision.is_some_and(|expected| expected != draft.revision) {
                return Err(problem::batch_outdated().into());
            }
            draft.forms.extend(forms.iter().cloned());
            draft.batch = batch;
            Ok(())
        };
        let (_, draft) = self.change(account, id, save).await?;
        if draft.batch.is_some()
            && let Err(error) = self.delete_file(account, draft.list.as_ref()).await
        {
            tracing::warn!(%error, "cannot delete the list of a closed draft yet");
        }
        Ok(draft)
    }

    /// Returns the write that closes a draft, unless it has changed since it was read. With
    /// `gives_list`, the file of its list belongs to the batch from then on.
    #[boxed]
    pub async fn closing(
        &self,
        account: AccountId,
        read: &DraftRecord,
        batch: BatchId,
        gives_list: bool,
    ) -> Result<RowWrite, DirectoryError> {
        let row = DRAFTS.row(account, read.id);
        let (stored, version) = row.get_with_version(&*self.node.store).await?;
        let stored = stored.filter(|draft| draft.revision == read.revision);
        let mut draft = stored.ok_or_else(problem::batch_outdated)?;
        draft.list.take_if(|_| gives_list);
        (draft.batch, draft.updated_at) = (Some(batch), self.node.clock.now());
        draft.revision += 1;
        Ok(row.replace(version, &draft))
    }

    /// Gives a draft its list, and deletes the file that is left over: the earlier one, or this one.
    #[boxed]
    pub async fn keep_list(
        &self,
        account: AccountId,
        id: DraftId,
        list: KeptList,
    ) -> Result<DraftRecord, DirectoryError> {
        let keep = |draft: &mut DraftRecord| {
            (draft.list, draft.has_lost_list) = (Some(list.clone()), false);
            Ok(())
        };
        let changed = self.change(account, id, keep).await;
        let unused = match &changed {
            Ok((before, _)) if before.batch.is_none() => before.list.as_ref(),
            _ => Some(&list),
        };
        self.delete_file(account, unused).await?;
        Ok(changed?.1)
    }

    #[boxed]
    pub async fn delete(
        &self,
        account: AccountId,
        draft: &DraftRecord,
    ) -> Result<(), DirectoryError> {
        // The file goes first, because it is found only through its draft.
        self.delete_file(account, draft.list.as_ref()).await?;
        let delete = |stored: &mut DraftRecord| {
            let is_same = stored.revision == draft.revision;
            is_same
                .then(|| Change::Delete(Vec::new()))
                .ok_or(DirectoryError::Busy)
        };
        let row = DRAFTS.row(account, draft.id);
        row.update(&*self.node.store, delete).await?;
        Ok(())
    }

    /// Deletes expired drafts, and the expired lists of the other drafts.
    async fn delete_expired(
        &self,
        account: AccountId,
        now: Timestamp,
    ) -> Result<(), DirectoryError> {
        for draft in self.all(account).await? {
            if draft.expires_at() <= now {
                self.delete(account, &draft).await?;
                continue;
            }
            let Some(list) = draft.list.filter(|list| list.expires_at() <= now) else {
                continue;
            };
            self.delete_file(account, Some(&list)).await?;
            let forget = |stored: &mut DraftRecord| {
                stored.has_lost_list |= stored.list.take_if(|kept| kept.id == list.id).is_some();
                Ok::<_, DirectoryError>(Change::Put(Vec::new()))
            };
            let row = DRAFTS.row(account, draft.id);
            row.update(&*self.node.store, forget).await?;
        }
        Ok(())
    }

    async fn all(&self, account: AccountId) -> Result<Vec<DraftRecord>, DirectoryError> {
        Ok(DRAFTS
            .scan(account)
            .reversed()
            .all(&*self.node.store)
            .await?)
    }

    /// Returns the draft before and after the change.
    async fn change(
        &self,
        account: AccountId,
        id: DraftId,
        edit: impl Fn(&mut DraftRecord) -> Result<(), DirectoryError> + Send + Sync,
    ) -> Result<(DraftRecord, DraftRecord), DirectoryError> {
        let change = |draft: &mut DraftRecord| {
            if draft.batch.is_some() {
                return Ok(Change::Keep);
            }
            edit(draft)?;
            draft.revision += 1;
            draft.updated_at = self.node.clock.now();
            check_size(&draft.forms).map(|()| Change::Put(Vec::new()))
        };
        Ok(DRAFTS
            .row(account, id)
            .update(&*self.node.store, change)
            .await?)
    }

    async fn delete_file(
        &self,
        account: AccountId,
        list: Option<&KeptList>,
    ) -> Result<(), DirectoryError> {
        let Some(list) = list else { return Ok(()) };
        match Box::pin(self.media.delete(account, list.id)).await {
            Ok(()) | Err(MediaError::NotFound) => Ok(()),
            Err(MediaError::Store(error)) => Err(error.into()),
            Err(_) => Err(DirectoryError::Busy),
        }
    }
}

/// Marks the drafts of a backup. Skips a damaged one, which cannot start either.
#[boxed]
pub async fn mark_restored(rows: &dyn RowStore) -> Result<(), StoreError> {
    for account in stored_accounts(rows).await? {
        let mut scan = DRAFTS.scan(account.id);
        while let Some(page) = scan.next(rows, SCAN_ROWS).await? {
            for found in page {
                let Ok(found) = found.value() else { continue };
                let row = DRAFTS.row(account.id, found.id);
                if let (Some(mut draft), version) = row.get_with_version(rows).await? {
                    draft.is_restored = true;
                    // A conflict means that another node has done the same.
                    rows.write(vec![row.replace(version, &draft)]).await?;
                }
            }
        }
    }
    Ok(())
}

fn delete_expired(sweep: Sweep<'_>, account: AccountId) -> Swept<'_> {
    let deleted = sweep.feature::<Drafts>().delete_expired(account, sweep.now);
    Box::pin(async move { Ok(deleted.await?) })
}

fn check_size(forms: &BTreeMap<String, String>) -> Result<(), DirectoryError> {
    let sizes = forms.iter().map(|(name, form)| name.len() + form.len());
    if sizes.sum::<usize>() <= MAX_FORM_BYTES {
        return Ok(());
    }
    Err(problem::draft_too_large(MAX_FORM_BYTES).at("forms").into())
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let key = DRAFTS.row(id(1), id(2)).key;
        assert_key(&key, Table::Meta, &[b"drafts", ONE], &[TWO]);
    }
}
