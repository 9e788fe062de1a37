//! Tells a restored node what the store knows that the restore has replaced.

use std::error::Error;
use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};
use parking_lot::Mutex;
use zajil_actors::batch::batches_with_groups;
use zajil_actors::directory::stored_accounts;
use zajil_actors::engine::tables;
use zajil_actors::migration;
use zajil_actors::opt_outs::OptOutList;
use zajil_actors::restore::{Contacts, OldStore, Part};
use zajil_contract::operations::{
    CarriedOver, CarryOver, CarryOverPart, CarryOverRequests, ListAccounts, NoteSource, PART_TYPE,
    PreviewRestore, Release, RestorePreview, Source,
};
use zajil_contract::route::Fields;
use zajil_contract::time::ApiTime;
use zajil_model::id::AccountId;
use zajil_model::restore::OUTCOMES_SOURCE;
use zajil_model::time::{Clock, Timestamp};
use zajil_node_cli::client::Client;
use zajil_node_cli::output::{self, shown_time};
use zajil_node_cli::progress::Progress;
use zajil_node_host::clock::SystemClock;
use zajil_storage::transfer::{held_row_key, last_restore_row_key};
use zajil_storage::{Store, StoreError};

/// Requests in one call. With the longest reasons, they stay below the limit of 1 MiB for a body.
const REQUESTS_AT_ONCE: usize = 500;

/// Is among the sources of a carry-over once all contacts are carried over.
pub(super) const CONTACTS_SOURCE: &str = "contacts";

const INTERRUPTED: &str = "interrupted: run the command again";

/// `last_backup` is when the old store was last backed up, if it knows.
pub async fn carry_over(
    client: &impl Client<Error: Error + Sync + 'static>,
    old: Arc<dyn Store>,
    last_backup: Option<Timestamp>,
    contacts: Contacts,
) -> Result<CarriedOver> {
    let accounts = common_accounts(client, &*old).await?;
    ensure!(
        !accounts.is_empty(),
        "the folder has none of this node's accounts: name the one that the restore has replaced"
    );
    let state = client
        .call(PreviewRestore::call(Release::fields()))
        .await?
        .data;
    if contacts == Contacts::OfBackup {
        ensure!(
            !state.carried_over.contains_key(CONTACTS_SOURCE),
            "an earlier run has already carried the contacts over: restore the backup again, and \
             then use --keep-backup-contacts"
        );
    }
    note(client, "folder", false).await?;
    let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
    let damage = migration::in_old_folder(&old, &clock).await.context(
        "the folder has data of an earlier version, and cannot be written to convert them: free \
         some space there or copy the folder to another disk, and run the command again",
    )?;
    let total = if let Some(why) = obstacle(&state, &*old, last_backup).await? {
        output::warning(&format!(
            "{why}: only opt-outs and erasures are carried over"
        ));
        warn_of_deletions(&*old, &accounts).await?;
        let total = requests(client, &old, &accounts).await?;
        require_whole(&damage)?;
        total
    } else {
        if state.in_database {
            output::warning(
                "in a database, the settings and contacts of the old folder replace newer ones, \
                 and deletions are not copied. Before the release, repeat your changes since the \
                 import, and delete what you deleted on the old node after the export, such as \
                 users",
            );
        }
        Box::pin(everything(client, &old, &accounts, contacts, damage)).await?
    };
    note(client, "folder", true).await?;
    Ok(total)
}

async fn warn_of_deletions(old: &dyn Store, common: &[AccountId]) -> Result<()> {
    for account in stored_accounts(old).await? {
        if account.deleted_at.is_some() && common.contains(&account.id) {
            output::warning(&format!(
                "the account {} ({}) is deleted in the old folder: if this node still has it, \
                 suspend it now, and delete it again",
                account.name, account.id
            ));
        }
    }
    Ok(())
}

/// Says why the messages and rows of the old store cannot be carried over.
async fn obstacle(
    state: &RestorePreview,
    old: &dyn Store,
    last_backup: Option<Timestamp>,
) -> Result<Option<&'static str>> {
    // A restore of version 0.4 did not note the time of its backup in the folder.
    let was_restored = old.row(&last_restore_row_key()).await?.is_some();
    let is_older = |ApiTime(backup): ApiTime| {
        last_backup.map_or(!was_restored, |last| {
            last.as_seconds() < backup.as_seconds()
        })
    };
    Ok(if !state.held {
        Some("the hold has ended")
    } else if state.backup_at.is_some_and(is_older) {
        Some("the folder is older than the backup")
    } else {
        let hold = old.row(&held_row_key()).await?;
        hold.map(|_| "the folder is itself a restore that was not released")
    })
}

async fn everything(
    client: &impl Client<Error: Error + Sync + 'static>,
    store: &Arc<dyn Store>,
    accounts: &[AccountId],
    contacts: Contacts,
    damage: Vec<StoreError>,
) -> Result<CarriedOver> {
    let mut old = OldStore::open(&**store).await?;
    old.contacts = contacts;
    let (mut total, mut done) = (CarriedOver::default(), 0);
    let mut progress = Progress::new(None, "messages and rows compared");
    let mut send = async |part: Part| {
        let reply = client.upload(CarryOverPart::call(), PART_TYPE, part.encode().into());
        total.add(reply.await.context(INTERRUPTED)?.data);
        done += part.count() as u64;
        progress.set(done, "");
        anyhow::Ok(())
    };
    note(client, OUTCOMES_SOURCE, false).await?;
    old.send_messages(&mut send).await?;
    // An erasure before the messages would make the waiting ones of its person `unknown`. After the
    // rows, the node would take it for done, and keep what only the backup has about the person.
    let entered = requests(client, store, accounts).await?;
    old.send_rows(&tables::with_carry(), &mut send).await?;
    progress.finish();
    total.add(entered);
    let mut later = common_accounts(client, &**store).await?;
    later.retain(|account| !accounts.contains(account));
    total.add(requests(client, store, &later).await?);

    if total.lost > 0 {
        output::warning(&format!(
            "{} later messages are damaged or have ids that are in use, and are left out; people \
             may have received them, so do not upload the rows of their campaigns again: {}",
            total.lost,
            output::shown(&Vec::from_iter(total.lost_from.iter().copied()))
        ));
    }
    // Only the operator can tell an earlier copy from the folder on which the node ran last.
    if let Some(at) = old.last_attempt.filter(|_| old.waiting > 0) {
        output::warning(&format!(
            "messages that were still queued in the old folder: {}. According to that folder, \
             the old node sent its last message at {}. If that is right, you can go on. If the \
             node sent messages later, the folder is an outdated copy: restore again without it, \
             or the queued messages may arrive twice",
            old.waiting,
            shown_time(ApiTime(at))
        ));
    }
    require_whole(&[damage, old.damage].concat())?;
    note(client, OUTCOMES_SOURCE, true).await?;
    if contacts == Contacts::CarriedOver {
        note(client, CONTACTS_SOURCE, true).await?;
        return Ok(total);
    }
    let dependent = batches_with_groups(&**store).await?;
    if !dependent.is_empty() {
        output::warning(&format!(
            "contacts are as in the backup, and these campaigns check their audiences after the \
             release: {}; repeat your later imports and removals first, or they will skip people \
             who have joined since, and write to people who were excluded since",
            output::shown(&dependent)
        ));
    }
    Ok(total)
}

fn require_whole(damage: &[StoreError]) -> Result<()> {
    ensure!(
        !damage.contains(&StoreError::Full),
        "the folder has data of an earlier version, and its disk is too full to convert them, so \
         opt-outs may be missing: free some space there, and run the command again"
    );
    if let Some(error) = damage.first() {
        bail!(
            "a part of the folder cannot be read ({error}), and the rest is carried over; \
             `zajil restore release --yes` treats the unreadable part as if you did not have the \
             folder"
        );
    }
    Ok(())
}

pub(super) async fn note(
    client: &impl Client<Error: Error + Sync + 'static>,
    name: &str,
    complete: bool,
) -> Result<()> {
    let source = Source::fields().name(name).complete(complete);
    Ok(client.call(NoteSource::call(source)).await.map(drop)?)
}

async fn common_accounts(
    client: &impl Client<Error: Error + Sync + 'static>,
    old: &dyn Store,
) -> Result<Vec<AccountId>> {
    let restored = client.call(ListAccounts::call()).await?.data;
    let mut common = Vec::from_iter(stored_accounts(old).await?.iter().map(|account| account.id));
    common.retain(|id| restored.iter().any(|kept| kept.id == id.get()));
    Ok(common)
}

/// Sends all opt-outs and erasures, because a late callback can date one before the backup.
async fn requests(
    client: &impl Client<Error: Error + Sync + 'static>,
    old: &Arc<dyn Store>,
    accounts: &[AccountId],
) -> Result<CarriedOver> {
    let (list, mut total) = (OptOutList::new(old.clone()), CarriedOver::default());
    for &account_id in accounts {
        let requests = Mutex::new(Vec::new());
        list.visit_stored(account_id, &|request| requests.lock().push(request))
            .await?;
        // An early request also has the row of its owner.
        let mut requests = requests.into_inner();
        requests.sort();
        requests.dedup();
        let (mut progress, mut done) = (Progress::new(None, "opt-outs and erasures compared"), 0);
        for some in requests.chunks(REQUESTS_AT_ONCE) {
            let body = CarryOverRequests {
                account_id,
                requests: some.to_vec(),
            };
            let reply = client.call(CarryOver::call(Fields::of_body(&body))).await;
            total.add(reply.context(INTERRUPTED)?.data);
            done += some.len() as u64;
            progress.set(done, "");
        }
    }
    Ok(total)
}
