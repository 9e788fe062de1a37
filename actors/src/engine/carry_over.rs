//! Stores the parts of a [carry-over](crate::restore), and lets the running features see them.
//!
//! A carry-over writes to the store behind the features. That is safe while sending is on hold, and
//! its end makes them read everything again, as the next owner of a shard would.

use parking_lot::Mutex;
use zajil_model::id::{AccountId, MessageId, Shard, Tick};
use zajil_model::opt_outs::suppression::{OptOutRequest, Wish};
use zajil_model::restore::{CarriedOver, RestoreHold};
use zajil_storage::{Cursor, LoggedEvent, RowWrite, StoreError};
use zajil_tasks::boxed;

use super::{Engine, tables};
use crate::feed::events::{AccountEvent, decode};
use crate::restore::{Part, RestoreError};

impl Engine {
    /// Stores one part of the old store.
    ///
    /// # Errors
    /// The hold has ended, this node is not alone, or the store fails. The part can be repeated.
    #[boxed]
    pub async fn carry_over(&self, part: Part) -> Result<CarriedOver, RestoreError> {
        let hold = self.restore().hold_to_carry_over().await?;
        match part {
            Part::Ids(ceilings) => {
                for (shard, ceiling) in ceilings {
                    self.0.node.clocks.skip_to(shard, ceiling).await?;
                }
            }
            Part::Messages(chunks) => return Ok(self.restore().carry_messages(&chunks).await?),
            Part::Rows(version, rows) => {
                let rows = rows.into_iter().filter_map(|row| row.row());
                let rows = Vec::from_iter(rows.map(|row| RowWrite::put(row.key, row.value)));
                let tables = tables::with_carry();
                self.restore().carry_rows(&tables, version, &rows).await?;
            }
            Part::EndOfContacts(version) => {
                let tables = tables::with_carry();
                self.restore()
                    .carry_deletions(&tables, version, true)
                    .await?;
            }
            Part::Events(account, events) => {
                let events = Box::pin(self.without_outdated_lifts(account, events)).await?;
                self.feed().carry_over(account, events).await?;
            }
            Part::End(whole) => Box::pin(self.end_carry_over(hold, whole)).await?,
        }
        Ok(CarriedOver::default())
    }

    /// Carried events come behind the newer ones of this store, so the lift of an opt-out could
    /// follow the person's next STOP.
    async fn without_outdated_lifts(
        &self,
        account: AccountId,
        mut events: Vec<LoggedEvent>,
    ) -> Result<Vec<LoggedEvent>, StoreError> {
        let opt_outs = self.opt_outs().list().suppressions(account).await?;
        events.retain(|event| match decode(Cursor::default(), event) {
            Ok((
                _,
                AccountEvent::OptOutLifted {
                    recipient,
                    remaining,
                    ..
                },
            )) => !opt_outs.consent(&recipient).outdates_lift(remaining),
            _ => true,
        });
        Ok(events)
    }

    async fn end_carry_over(
        &self,
        hold: RestoreHold,
        whole: Option<(Tick, MessageId)>,
    ) -> Result<(), RestoreError> {
        let (restore, mut endpoints) = (self.restore(), Vec::new());
        let accounts = self.directory().accounts().await?;
        for account in &accounts {
            endpoints.extend(self.webhooks().records(account.id).await?);
        }
        if let Some((version, _)) = whole {
            restore
                .carry_deletions(&tables::with_carry(), version, false)
                .await?;
        }
        for account in &accounts {
            // The numbers of one store may be newer than the suspension in the other.
            self.directory()
                .set_held(account.id, account.suspended)
                .await?;
            self.directory().add_feed_shards(account.id).await?;
            self.opt_outs().on_account_changed(account);
        }
        self.reload().await?;
        for endpoint in &endpoints {
            self.webhooks().after_carry_over(endpoint).await?;
        }
        restore.repeat_reports().await?;
        for instance in restore.senders().await? {
            let kept_from = whole.map(|(_, kept_from)| kept_from);
            self.instances().settle_carried(instance, kept_from).await?;
        }
        for account in &accounts {
            if account.deleted_at.is_some() {
                // Its other rows are deleted after the release. Until then, it is suspended.
                self.account_deletion().end_access(account.id).await?;
            } else {
                Box::pin(self.repeat_requests(account.id, hold)).await?;
            }
        }
        Ok(())
    }

    /// Drops what the features have in memory. Caches that expire within seconds need no line here.
    async fn reload(&self) -> Result<(), RestoreError> {
        self.directory().forget_all();
        self.replies().forget_all();
        self.marketing_caps().read_settings().await?;
        for shard in Shard::all() {
            self.batches().close_shard(shard).await;
            self.instances().close_shard(shard).await;
        }
        self.resume_stored_work(Shard::all().collect()).await;
        Ok(())
    }

    /// Applies the erasures and the replies since the restore to what the carry-over has brought.
    async fn repeat_requests(
        &self,
        account: AccountId,
        hold: RestoreHold,
    ) -> Result<(), RestoreError> {
        let erasures = Mutex::new(Vec::new());
        let note = |request: OptOutRequest| {
            if request.wish == Wish::Erase && request.at >= hold.restored_at {
                erasures.lock().push(request);
            }
        };
        self.opt_outs().list().visit_stored(account, &note).await?;
        self.people()
            .repeat_erasures(account, erasures.into_inner())
            .await?;
        Ok(self
            .callbacks()
            .review_replies(account, hold.restored_at)
            .await?)
    }
}
