//! How far the conversion of old data has come, and which node may go on with it.
//!
//! The numbered steps form two stages, and each stage runs its steps in order. The record is part of
//! the data, so backups and exports contain it.

use serde::{Deserialize, Serialize};

use crate::id::AccountId;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    BeforeServing,
    /// For steps that grow with the contacts, or that need a running node.
    WhileServing,
}

/// Data without a record has the default: no step is finished.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MigrationRecord {
    before_serving: Position,
    while_serving: Position,
    runner: Option<Claim>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The number of the last finished step.
    pub finished: u32,
    /// The last account that the next step has finished.
    pub account: Option<AccountId>,
}

/// The process that runs a step. It raises `beat` for as long as it lives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Claim {
    process: u64,
    beat: u64,
}

impl MigrationRecord {
    pub const fn position(&self, stage: Stage) -> Position {
        match stage {
            Stage::BeforeServing => self.before_serving,
            Stage::WhileServing => self.while_serving,
        }
    }

    #[must_use]
    pub const fn at(mut self, stage: Stage, position: Position) -> Self {
        match stage {
            Stage::BeforeServing => self.before_serving = position,
            Stage::WhileServing => self.while_serving = position,
        }
        self
    }

    /// Whether another process has claimed the steps. It is dead if the record stops changing.
    pub fn is_claimed_by_other(&self, process: u64) -> bool {
        self.runner.is_some_and(|claim| claim.process != process)
    }

    /// Takes or renews the claim. The result always differs from this record.
    #[must_use]
    pub fn claimed(self, process: u64) -> Self {
        let beat = self.runner.map_or(0, |claim| claim.beat + 1);
        let runner = Some(Claim { process, beat });
        Self { runner, ..self }
    }

    #[must_use]
    pub const fn released(self) -> Self {
        let runner = None;
        Self { runner, ..self }
    }
}

impl Position {
    pub const fn behind(finished: u32) -> Self {
        let account = None;
        Self { finished, account }
    }
}
