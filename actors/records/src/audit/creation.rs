//! Finds the line that says who has created something.
//!
//! That line was written right after the creation, so one short read finds it in a log of any size,
//! also for things that earlier versions have created.

use zajil_model::id::AccountId;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::{AuditLine, AuditLog, LINES, MAX_FURTHER_READS, MAX_PAGE, earlier, hour_of};

/// The thing and its line may have their times from two nodes, whose clocks differ by less.
const BEFORE_MICROS: u64 = 10_000_000;

/// No request that creates a key, a user or a webhook takes longer.
const AFTER_MICROS: u64 = 300_000_000;

impl AuditLog {
    /// Returns the line with this action and subject that was written at about `created_at`.
    #[boxed]
    pub async fn line_of_creation(
        &self,
        account: AccountId,
        action: &str,
        subject: &str,
        created_at: Timestamp,
    ) -> Result<Option<AuditLine>, StoreError> {
        let at = created_at.as_micros().unsigned_abs();
        let (first, last) = (
            (at.saturating_sub(BEFORE_MICROS), 0),
            (at + AFTER_MICROS, 0),
        );
        let hours = (hour_of(first)..=hour_of(last)).map(|hour| LINES.scan((account, hour)));
        for scan in Vec::from_iter(hours.chain([earlier::LINES.scan(account)])) {
            let mut scan = scan.after(Some(first));
            'pages: for _ in 0..MAX_FURTHER_READS {
                let Some(rows) = scan.next(&*self.node.store, MAX_PAGE).await? else {
                    break;
                };
                for row in rows {
                    if row.sort() > Some(last) {
                        break 'pages;
                    }
                    let line = row.value()?;
                    if line.action == action && line.subject == subject {
                        return Ok(Some(line));
                    }
                }
            }
        }
        Ok(None)
    }
}
