//! Converts old data once, in [numbered steps](steps), so that no feature has to know an old form.
//!
//! The data [records](zajil_model::migration) its last finished step. Without a record, all steps
//! run. A new store begins with all steps finished, and runs none.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::migration::{MigrationRecord, Position, Stage};
use zajil_model::time::Clock;
use zajil_storage::transfer::wa_key_row_key;
use zajil_storage::{Health, RowStore, Store, StoreError};
use zajil_tasks::boxed;

use crate::contacts::earlier::recount::ALL_INDEXED;
use crate::engine::Engine;
use crate::instance::restore_hold;
use crate::migration_record::{EARLIER_TOTALS, RECORD, has_finished};
use crate::runtime::duties::{Duties, DutyError, Round};
use runner::{Outcome, Runner};
use steps::{BEFORE_SERVING, WHILE_SERVING};
use task::{OldData, Task};

mod runner;
mod steps;
mod task;

/// Pause after a failed step before a node serves. It is short, because all messages wait.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// Interval at which a serving node tries the unfinished steps again. Each try reads one row.
const RESUME_INTERVAL: Duration = Duration::from_secs(30);

/// Returns when the steps that a node needs are finished, by this node or by another one. Waits out
/// a full disk and a database that fails. `report` gets sentences about the progress.
///
/// # Errors
/// The store has failed for good, or a step cannot read its data.
#[boxed]
pub async fn before_serving(
    store: &Arc<dyn Store>,
    clock: &Arc<dyn Clock>,
    is_cluster: bool,
    report: &(dyn Fn(&str) + Send + Sync),
) -> Result<(), StoreError> {
    // The engine refuses such a store, and says why.
    if restore_hold::is_unfinished(&**store).await? {
        return Ok(());
    }
    begin_record_if_new(&**store).await?;
    let data = OldData {
        store,
        clock,
        is_cluster,
    };
    let mut runner = Runner::new(data, Stage::BeforeServing, report);
    loop {
        match runner.run(BEFORE_SERVING, &()).await {
            Ok(Outcome::Finished) => return Ok(()),
            Ok(Outcome::RunsElsewhere) => {}
            Err(error) if may_pass(&error, &**store) => {
                let sentence = format!("the migration waits, and will try again: {error}");
                tracing::warn!("{sentence}");
                report(&sentence);
                tokio::time::sleep(RETRY_PAUSE).await;
            }
            Err(error) => return Err(error),
        }
    }
}

/// Starts the duty that runs the remaining steps, unless all are finished.
pub fn while_serving(engine: &Engine, duties: &Duties) {
    let (engine, own) = (engine.clone(), duties.clone());
    duties.spawn(async move {
        if has_finished(engine.rows(), steps::last(WHILE_SERVING)).await != Ok(true) {
            own.every("migration", RESUME_INTERVAL, &engine, resume);
        }
    });
}

/// Converts the old folder of a carry-over as far as it can, and returns why steps have failed.
/// The node derives from the carried rows what the later steps would add.
///
/// # Errors
/// Nothing can be written to the folder, so no step has run.
#[boxed]
pub async fn in_old_folder(
    store: &Arc<dyn Store>,
    clock: &Arc<dyn Clock>,
) -> Result<Vec<StoreError>, StoreError> {
    let data = OldData {
        store,
        clock,
        is_cluster: false,
    };
    let record = RECORD.row((), ()).get_if_intact(&**store).await;
    let position = record
        .ok()
        .flatten()
        .unwrap_or_default()
        .position(Stage::BeforeServing);
    let (due, mut damage) = (steps::behind(BEFORE_SERVING, position), Vec::new());
    // An earlier version would misread the converted rows.
    if !due.is_empty() {
        store.raise_format().await?;
    }
    for step in due {
        damage.extend(step.run(&Task::new(data, None), &()).await.err());
    }
    Ok(damage)
}

async fn resume(engine: Engine) -> Result<Round, DutyError> {
    let data = OldData {
        store: engine.store(),
        clock: engine.clock(),
        is_cluster: !engine.ownership().is_alone(),
    };
    // A carry-over may still bring the totals of deleted messages.
    let due =
        WHILE_SERVING.partition_point(|step| step.number < EARLIER_TOTALS || !engine.is_held());
    let mut runner = Runner::new(data, Stage::WhileServing, &|_| {});
    let outcome = runner.run(&WHILE_SERVING[..due], &engine).await?;
    Ok(
        if outcome == Outcome::Finished && due == WHILE_SERVING.len() {
            Round::Last
        } else {
            Round::Skipped
        },
    )
}

/// Every version stores the key of WhatsApp ids at its first start, so a store without it is new.
async fn begin_record_if_new(store: &dyn RowStore) -> Result<(), StoreError> {
    if store.row(&wa_key_row_key()).await?.is_some() {
        return Ok(());
    }
    ALL_INDEXED.row((), ()).set(store, &()).await?;
    let finished = MigrationRecord::default()
        .at(
            Stage::BeforeServing,
            Position::behind(steps::last(BEFORE_SERVING)),
        )
        .at(
            Stage::WhileServing,
            Position::behind(steps::last(WHILE_SERVING)),
        );
    // A conflict means that another node, or an interrupted start, has stored the same.
    store
        .write(vec![RECORD.row((), ()).insert(&finished)])
        .await
        .map(drop)
}

fn may_pass(error: &StoreError, store: &dyn Store) -> bool {
    let is_lasting = matches!(
        error,
        StoreError::Corrupt { .. } | StoreError::Invalid(_) | StoreError::Closed
    );
    !is_lasting && !matches!(store.health(), Health::Failed(_))
}
