//! The line that is stored before a change, so that no crash leaves the change without one.
//!
//! It has an action of its own, which no reader takes for a change. The final line gets a new
//! position, where readers that only ask for newer lines find it.

use zajil_model::id::AccountId;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::{AuditLine, AuditLog, LINES, Position, hour_of, rows_of};

pub(super) const SUFFIX: &str = ".unconfirmed";

/// Age up to which a vacant position is used again: a minute, so that its line is nearly in order.
const VACANT_MICROS: u64 = 60_000_000;

/// A stored line that stays unless it is [concluded](AuditLog::conclude).
#[derive(Clone, Copy, Debug)]
pub struct Unconfirmed(Position);

impl AuditLog {
    /// Stores that a change is about to be made, in place of the `earlier` line about it.
    #[boxed]
    pub async fn begin(
        &self,
        account: AccountId,
        earlier: Option<Unconfirmed>,
        mut line: AuditLine,
    ) -> Result<Unconfirmed, StoreError> {
        line.action.push_str(SUFFIX);
        let begun = earlier.unwrap_or_else(|| {
            let next = self.next_position(line.at);
            let vacant = self.vacant.lock().get_mut(&account).and_then(Vec::pop);
            let recent = vacant.filter(|(at, _)| at.abs_diff(next.0) < VACANT_MICROS);
            Unconfirmed(recent.unwrap_or(next))
        });
        let rows = rows_of(account, &[(begun.0, &line)]);
        self.node.store.write(rows).await.map(|_| begun)
    }

    /// Replaces the line that was `begun` by `lines`, which have the same time. Without any,
    /// nothing was changed.
    #[boxed]
    pub async fn conclude(
        &self,
        account: AccountId,
        begun: Option<Unconfirmed>,
        lines: &[AuditLine],
    ) -> Result<(), StoreError> {
        let lines = Vec::from_iter(lines.iter().map(|line| (self.next_position(line.at), line)));
        let (store, mut rows) = (&self.node.store, rows_of(account, &lines));
        if let Some(Unconfirmed(position)) = begun {
            let hour = hour_of(position);
            if lines.iter().any(|(new, _)| hour_of(*new) != hour) {
                // A database may store one partition of a write without the other.
                store.write(std::mem::take(&mut rows)).await?;
            }
            rows.push(LINES.row((account, hour), position).delete());
        }
        if !rows.is_empty() {
            store.write(rows).await?;
        }
        let mut vacant = self.vacant.lock();
        if lines.is_empty() {
            vacant
                .entry(account)
                .or_default()
                .extend(begun.map(|line| line.0));
        } else {
            vacant.remove(&account);
        }
        Ok(())
    }
}
