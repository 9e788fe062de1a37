//! Daily cap of an instance. Before messages are submitted, their number is reserved in the store.
//!
//! The reservation is a database row. The actor updates it by compare-and-set, and expects the
//! value that it saw last. So a late write of this actor or of a former owner never replaces a
//! newer reservation, and the next owner counts every submission. Only one write is in progress at
//! a time.

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::rows::{Kept, Personal, TypedTable, Version};
use zajil_model::id::{Epoch, InstanceId};
use zajil_model::instance::Instance;
use zajil_model::instance::pace::{CapUsage, CapWait, DailyCap, SavedDailyCap, TWO_DAYS};
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, RowWrite, StoreError, Table, WriteResult};

use crate::actor::paced_outbox::RETRY_DELAY;
use crate::context::InstanceContext;

/// Row in the store. The epoch (ownership period of the shard) distinguishes the reservations of
/// two owners.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct CapReservationRow {
    day: i32,
    reserved: u64,
    epoch: Epoch,
}

impl CapReservationRow {
    const fn saved(self) -> SavedDailyCap {
        SavedDailyCap {
            day: self.day,
            reserved: self.reserved,
        }
    }
}

#[derive(Debug)]
pub(super) struct CapReservations {
    instance: InstanceId,
    /// `None` for an instance without a cap.
    day: Option<DailyCap>,
    /// Value of the row when it was last read or written.
    stored_row: Version,
    epoch: Epoch,
    writing: bool,
    until: Option<Timestamp>,
}

/// Reservation that the actor has to store.
#[derive(Debug)]
pub(super) struct CapReservation {
    saved: SavedDailyCap,
    write: RowWrite,
}

#[derive(Debug)]
pub struct CapReservationWritten {
    saved: SavedDailyCap,
    row: Version,
    result: Result<WriteResult, StoreError>,
}

impl CapReservation {
    pub(super) async fn store(self, store: &dyn RowStore) -> CapReservationWritten {
        let Self { saved, write } = self;
        let row = write.value.clone();
        let result = store.write(vec![write]).await;
        CapReservationWritten { saved, row, result }
    }
}

impl CapReservationWritten {
    pub(super) fn error(&self) -> Option<&StoreError> {
        self.result.as_ref().err()
    }
}

pub const RESERVATIONS: TypedTable<InstanceId, (), CapReservationRow> = TypedTable::new(
    Table::DayCaps,
    "daily cap",
    Kept::Forever("each instance has one small row, which also outlasts the instance"),
    Personal::No,
);

fn saved_in(row: Option<&Vec<u8>>) -> Result<Option<SavedDailyCap>, StoreError> {
    let row = row.map(|row| RESERVATIONS.decode(row));
    Ok(row.transpose()?.map(CapReservationRow::saved))
}

/// Returns how much of its cap an instance without an actor has used, if that can be read.
pub(crate) async fn stored_cap_usage(
    context: &InstanceContext,
    instance: &Instance,
) -> Option<CapUsage> {
    instance.pace.daily_cap?;
    let row = RESERVATIONS
        .row(instance.id, ())
        .get(&*context.node.store)
        .await
        .ok()?;
    let saved = row.map(CapReservationRow::saved);
    Some(DailyCap::new(&instance.pace, saved, context.node.clock.now())?.usage())
}

impl CapReservations {
    pub(super) async fn read(
        context: &InstanceContext,
        instance: &Instance,
        epoch: Epoch,
    ) -> Result<Self, StoreError> {
        let row = RESERVATIONS.row(instance.id, ());
        let stored_row = match instance.pace.daily_cap {
            Some(_) => row.get_bytes(&*context.node.store).await?,
            // Without a cap, the row is not needed. If the instance gets a cap later and already
            // has a row, the first write fails with a conflict, which returns that row.
            None => None,
        };
        let saved = saved_in(stored_row.as_ref())?;
        Ok(Self {
            instance: instance.id,
            day: DailyCap::new(&instance.pace, saved, context.node.clock.now()),
            stored_row,
            epoch,
            writing: false,
            until: None,
        })
    }

    /// Returns how much of the cap is used. `None` for an instance without a cap.
    pub(super) fn usage(&self) -> Option<CapUsage> {
        self.day.as_ref().map(DailyCap::usage)
    }

    /// Returns until when the cap blocks all messages.
    pub(super) fn until(&self, now: Timestamp) -> Option<Timestamp> {
        self.until
            .filter(|until| *until > now && until.since(now) <= TWO_DAYS)
    }

    /// Returns why the cap blocks all messages.
    pub(super) fn wait(&self, now: Timestamp) -> Option<CapWait> {
        let until = self.until(now)?;
        let usage = self.usage()?;
        Some(if usage.used >= usage.cap {
            CapWait::Until(until)
        } else {
            CapWait::Reservation
        })
    }

    pub(super) fn set(&mut self, instance: &Instance, now: Timestamp) {
        match (&mut self.day, instance.pace.daily_cap) {
            (Some(day), Some(_)) => day.set(&instance.pace, now),
            (day, _) => *day = DailyCap::new(&instance.pace, None, now),
        }
        self.until = None;
    }

    /// Counts a message towards the cap. Returns `false` if the message has to wait.
    pub(super) fn try_acquire(&mut self, now: Timestamp) -> bool {
        let Some(day) = &mut self.day else {
            return true;
        };
        self.until = match day.try_acquire(now) {
            Ok(()) => return true,
            Err(CapWait::Until(until)) => Some(until),
            // The result of the reservation wakes the actor long before this wait ends.
            Err(CapWait::Reservation) => Some(now + RETRY_DELAY),
        };
        false
    }

    /// Refunds a message that was counted at `acquired_at` and not submitted.
    pub(super) fn refund(&mut self, acquired_at: Timestamp) {
        if let Some(day) = &mut self.day {
            day.refund(acquired_at);
            // The cap has room again.
            self.until = None;
        }
    }

    /// Returns a reservation for the next messages, if it is time to store one.
    pub(super) fn reserve(&mut self, now: Timestamp) -> Option<CapReservation> {
        if self.writing {
            return None;
        }
        let saved = self.day.as_mut()?.reserve(now)?;
        self.writing = true;
        Some(self.reservation(saved))
    }

    /// Returns a final reservation, which contains only the messages that were counted. So the next
    /// actor can use the rest of the cap.
    pub(super) fn release_unused(&self) -> Option<CapReservation> {
        if self.writing {
            return None;
        }
        let unused = self.day.as_ref()?.final_reservation()?;
        Some(self.reservation(unused))
    }

    pub(super) fn on_written(&mut self, written: CapReservationWritten) {
        self.writing = false;
        let CapReservationWritten { saved, row, result } = written;
        let outcome = result.and_then(|written| match written {
            WriteResult::Applied => Ok((row.clone(), None)),
            WriteResult::Conflict { current, .. } => {
                let theirs = saved_in(current.as_ref())?;
                Ok((current, theirs))
            }
        });
        match outcome {
            Ok((current, theirs)) => {
                let is_ours = current == row;
                (self.stored_row, self.until) = (current, None);
                match &mut self.day {
                    Some(day) if is_ours => day.on_reserved(saved),
                    Some(day) => day.on_conflict(theirs),
                    None => {}
                }
            }
            // The reservation is repeated later. If this write succeeded nevertheless, the repeated
            // write fails with a conflict, which returns the row.
            Err(error) => {
                tracing::warn!(%error, "cannot reserve messages of the daily cap");
                if let Some(day) = &mut self.day {
                    day.on_reserve_failed();
                }
            }
        }
    }

    fn reservation(&self, saved: SavedDailyCap) -> CapReservation {
        let SavedDailyCap { day, reserved } = saved;
        let value = CapReservationRow {
            day,
            reserved,
            epoch: self.epoch,
        };
        let row = RESERVATIONS.row(self.instance, ());
        let write = row.replace(self.stored_row.clone(), &value);
        CapReservation { saved, write }
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let reservation = RESERVATIONS.row(id(1), ()).key;
        assert_key(&reservation, Table::DayCaps, &[ONE], &[]);
    }
}
