//! Marks a batch as incomplete while rows are copied into it, and says what that prevents.

use super::Rejection;
use crate::batch::audience::{Audience, Inherited, MAX_SOURCES_OF_BATCH};
use crate::batch::order::Order;
use crate::batch::{BatchRecord, CommandEffect};
use crate::problem::{self, Problem};

/// Sets or removes the mark. With it, the batch stores the sources that its checks read.
#[derive(Clone, Debug)]
pub struct CopyMark {
    pub audience: Audience,
    /// Set to undo the copy and remove the mark: the sources that the batch had before.
    pub former_audience: Option<Audience>,
    /// What the batch takes over with the audience, or what it had before a copy that is undone.
    pub inherited: Inherited,
    /// The number of commands that the batch had when the copy read it.
    pub after: u64,
}

impl CopyMark {
    pub(super) fn apply(&self, record: &mut BatchRecord) -> Result<CommandEffect, Rejection> {
        match (
            self.former_audience.is_some(),
            record.copying.as_ref() == Some(&self.audience),
        ) {
            (true, false) | (false, true) => return Ok(CommandEffect::Unchanged),
            _ if !record.life.takes_rows() => return Err(Rejection::TakesNoRows),
            (true, true) => {
                record.copying = None;
                record.life.count_change();
            }
            (false, false) if self.after != record.life.commands => {
                return Err(Rejection::Outdated);
            }
            (false, false) => {
                if record.has_partial_copy() {
                    return Err(record.why_incomplete().into());
                }
                record.copying = Some(self.audience.clone());
                record.copies += 1;
                // This ends a check that runs, which would not know the sources of the new rows.
                record.life.revision += 1;
            }
        }
        if let Some(former) = &self.former_audience {
            record.audience.clone_from(former);
            record.inherited.clone_from(&self.inherited);
        } else {
            record.audience.add(&self.audience);
            record.inherited.add(&self.inherited);
        }
        if record.audience.sources() + record.inherited.audience.sources() > MAX_SOURCES_OF_BATCH {
            return Err(problem::too_many_sources(MAX_SOURCES_OF_BATCH).into());
        }
        Ok(CommandEffect::Changed)
    }
}

impl BatchRecord {
    /// Whether an order is stored, even one that a cancel has ended.
    pub const fn has_order(&self) -> bool {
        self.order.is_some()
    }

    /// Returns the order that has yet to be carried out.
    pub fn open_order(&self) -> Option<&Order> {
        self.order
            .as_deref()
            .filter(|_| !self.life.state.is_ended())
    }

    /// Whether rows are missing, so that the batch can be neither started nor sealed.
    pub fn is_incomplete(&self) -> bool {
        self.open_order().is_some() || self.has_partial_copy()
    }

    /// Returns why the batch will not get all the rows of its copy.
    pub fn why_copy_ended(&self) -> Option<Problem> {
        let is_cancelled = self.order.is_some() && self.life.state.is_ended();
        let failure = self.copy_failure.clone();
        failure
            .filter(|_| self.copying.is_some())
            .or_else(|| (is_cancelled && self.retry_of.is_none()).then(problem::copy_cancelled))
    }

    /// Refuses rows from a client if the order of the batch brings all its rows.
    pub fn check_takes_uploads(&self) -> Result<(), Rejection> {
        match self.open_order() {
            Some(order) if !order.is_addition() => Err(Rejection::TakesNoRows),
            _ => Ok(()),
        }
    }

    pub(in crate::batch) const fn has_partial_copy(&self) -> bool {
        self.life.takes_rows() && (self.copying.is_some() || self.retry_of.is_some())
    }

    pub fn check_complete(&self) -> Result<(), Rejection> {
        if self.is_incomplete() {
            Err(self.why_incomplete().into())
        } else {
            Ok(())
        }
    }

    pub(crate) fn why_incomplete(&self) -> Problem {
        match &self.copy_failure {
            Some(failure) => problem::copy_stopped(failure),
            None => problem::copy_unfinished(self.id),
        }
    }
}
