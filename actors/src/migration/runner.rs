//! Runs the unfinished steps of a stage on one node at a time.
//!
//! The runner claims the record by compare-and-set, and renews its claim like a lease. Each renewal
//! also stores the position, so the next runner continues there. A runner that was frozen and has
//! lost its claim notices that at its next renewal. What it does until then is safe to repeat.

use std::pin::pin;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};
use zajil_model::cluster::lease::{EXPIRY_TIMEOUT, RENEW_INTERVAL};
use zajil_model::migration::{MigrationRecord, Position, Stage};
use zajil_storage::{StoreError, WriteResult};

use super::steps::{self, Step};
use super::task::{OldData, Task};
use crate::migration_record::RECORD;
use crate::rows::Version;

/// Interval at which a node looks at the record while another one runs the steps.
const WATCH_INTERVAL: Duration = Duration::from_millis(250);

/// Interval between the lines about one step in the log.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Finished,
    /// Another node has the claim, and is alive.
    RunsElsewhere,
}

pub(super) struct Runner<'a> {
    data: OldData<'a>,
    stage: Stage,
    report: &'a (dyn Fn(&str) + Send + Sync),
    process: u64,
    /// The record as it was last read or written.
    record: MigrationRecord,
    version: Version,
    /// The step of the last line in the log, and its time.
    logged: Option<(u32, Instant)>,
}

impl<'a> Runner<'a> {
    pub(super) fn new(
        data: OldData<'a>,
        stage: Stage,
        report: &'a (dyn Fn(&str) + Send + Sync),
    ) -> Self {
        Self {
            data,
            stage,
            report,
            process: rand::random(),
            record: MigrationRecord::default(),
            version: None,
            logged: None,
        }
    }

    pub(super) async fn run<C: Sync>(
        &mut self,
        steps: &[Step<C>],
        context: &C,
    ) -> Result<Outcome, StoreError> {
        self.read().await?;
        let due = steps::behind(steps, self.record.position(self.stage));
        let Some(first) = due.first() else {
            return Ok(Outcome::Finished);
        };
        if self.data.is_cluster && self.record.is_claimed_by_other(self.process) {
            self.show(first, Some("another node runs it".to_owned()));
            if self.is_runner_alive().await? {
                return Ok(Outcome::RunsElsewhere);
            }
        }
        if !self.write(self.record.claimed(self.process)).await? {
            return Ok(Outcome::RunsElsewhere);
        }
        for step in due {
            if !self.run_step(step, context).await? {
                return Ok(Outcome::RunsElsewhere);
            }
        }
        self.write(self.record.released()).await?;
        let step = self.record.position(self.stage).finished;
        tracing::info!("the migration has finished step {step}");
        Ok(Outcome::Finished)
    }

    /// Returns `false` if another node has taken the claim.
    async fn run_step<C: Sync>(&mut self, step: &Step<C>, context: &C) -> Result<bool, StoreError> {
        let begun = self.record.position(self.stage);
        let task = Task::new(self.data, begun.account);
        let mut work = pin!(step.run(&task, context));
        loop {
            self.show(step, task.progress());
            let ended = timeout(RENEW_INTERVAL, &mut work).await.ok();
            let position = match ended {
                Some(Ok(())) => Position::behind(step.number),
                _ => Position {
                    account: task.last_account(),
                    ..begun
                },
            };
            let record = self.record.at(self.stage, position).claimed(self.process);
            let has_claim = self.write(record).await;
            match ended {
                Some(result) => return result.and(has_claim),
                None if !has_claim? => return Ok(false),
                None => {}
            }
        }
    }

    /// Watches the record for as long as a live runner can take to change it.
    async fn is_runner_alive(&mut self) -> Result<bool, StoreError> {
        let (before, until) = (self.record, Instant::now() + EXPIRY_TIMEOUT);
        while self.record == before && Instant::now() < until {
            sleep(WATCH_INTERVAL).await;
            self.read().await?;
        }
        Ok(self.record != before)
    }

    /// If the record is damaged, all steps run again.
    async fn read(&mut self) -> Result<(), StoreError> {
        let row = RECORD.row((), ());
        self.version = row.get_bytes(&**self.data.store).await?;
        self.record = row.decode(&self.version).ok().flatten().unwrap_or_default();
        Ok(())
    }

    /// Returns `false` if another node has changed the record.
    async fn write(&mut self, record: MigrationRecord) -> Result<bool, StoreError> {
        let write = RECORD.row((), ()).replace(self.version.clone(), &record);
        let version = write.value.clone();
        let is_applied = self.data.store.write(vec![write]).await? == WriteResult::Applied;
        if is_applied {
            (self.record, self.version) = (record, version);
        }
        Ok(is_applied)
    }

    fn show<C>(&mut self, step: &Step<C>, progress: Option<String>) {
        let progress = progress
            .map(|text| format!(" ({text})"))
            .unwrap_or_default();
        let sentence = format!("migration, step {}: {}{progress}", step.number, step.what);
        (self.report)(&sentence);
        let is_recent =
            |(number, at): (u32, Instant)| number == step.number && at.elapsed() < LOG_INTERVAL;
        if !self.logged.is_some_and(is_recent) {
            tracing::info!("{sentence}");
            self.logged = Some((step.number, Instant::now()));
        }
    }
}
