//! Deletes inbound messages, events, files, channel ids and logs after their retention.

use std::time::Duration;

use zajil_model::id::{AccountId, Shard};
use zajil_model::time::{Day, Timestamp};
use zajil_storage::FEED_RETENTION;

use super::Engine;
use crate::channel;
use crate::daily_limit;
use crate::devices;
use crate::directory::DirectoryError;
use crate::feed;
use crate::identity;
use crate::inbound;

/// Number of expired days that are searched for events and logs of webhooks.
const SEARCHED_DAYS: i32 = 7;

/// The owner of this shard deletes the rows of tables that all accounts share.
const SHARED_TABLES: Shard = Shard::of(0);

const INSTANCE_BATCH_SIZE: usize = 1_000;

/// Number of failed accounts after which the deletion stops until the next call, because the store
/// itself is the likely cause.
const MAX_FAILED_ACCOUNTS: usize = 10;

impl Engine {
    /// Deletes inbound messages that are older than `retention`, and old events, files, channel ids
    /// and logs of webhooks. Also spreads the contacts of accounts that have grown large.
    ///
    /// # Errors
    /// The data of an account cannot be read or written. The next call deletes the rest.
    pub async fn delete_old_events(
        &self,
        now: Timestamp,
        retention: Duration,
    ) -> Result<(), DirectoryError> {
        let mut failures = Vec::new();
        for account in self.directory().accounts().await? {
            // Continue with the other accounts, because an operator may have to repair this one.
            let deleted = self.delete_old_data(account.id, now, retention).await;
            if let Err(error) = deleted.and(self.spread_contacts(account.id).await) {
                tracing::warn!(account = %account.id, %error, "cannot maintain the data of an account");
                failures.push(error);
            }
            if failures.len() == MAX_FAILED_ACCOUNTS {
                break;
            }
        }
        self.daily_limits().forget_unused(now);
        if self.0.node.ownership.owns(SHARED_TABLES) {
            channel::ids::delete_expired(self.rows(), now.day()).await?;
            channel::errors::delete_before(self.rows(), (now - retention).day()).await?;
            daily_limit::stored::delete_expired(self.rows(), now).await?;
            identity::passing::delete_expired(self.rows(), now, retention).await?;
            devices::delete_expired(self.rows(), now).await?;
            inbound::delete_old_indexes(self.rows(), now, (now - retention).day()).await?;
            // Requests with a key do this, too, but there may be none for weeks.
            self.idempotency().sweep(now).await?;
            self.people().scrub_when_due(now, retention).await?;
        }
        failures.pop().map_or(Ok(()), Err)
    }

    async fn delete_old_data(
        &self,
        account: AccountId,
        now: Timestamp,
        retention: Duration,
    ) -> Result<(), DirectoryError> {
        self.delete_old_ids(account, now.day()).await?;
        // The remaining data belongs to the account and not to an instance, so only the owner of
        // the account's shard deletes it.
        if !self.0.node.ownership.owns(account.shard()) {
            return Ok(());
        }
        let store = self.rows();
        let days: Vec<Day> = days_before((now - FEED_RETENTION).day()).collect();
        feed::earlier::delete_days(store, account, &days).await?;
        self.webhooks().delete_log(account, &days).await?;
        inbound::delete_old_messages(store, account, (now - retention).day()).await?;
        self.media().delete_expired(account).await?;
        self.batches()
            .delete_lists_before(account, now - retention)
            .await?;
        if let Err(error) = self.people().check_erasures(account).await {
            tracing::warn!(%account, %error, "cannot complete the erasures of an account yet");
        }
        if let Err(error) = self.marketing_caps().delete_expired(account, now).await {
            tracing::warn!(%account, %error, "cannot delete old places of the marketing cap yet");
        }
        self.audit_log().delete_expired(account, now).await?;
        Ok(())
    }

    /// Imports check this themselves. Contacts that are created one by one grow slowly enough.
    async fn spread_contacts(&self, account: AccountId) -> Result<(), DirectoryError> {
        if self.0.node.ownership.owns(account.shard()) {
            self.directory().spread_contacts(account).await?;
        }
        Ok(())
    }

    /// Deletes old channel ids of the instances that this node owns.
    async fn delete_old_ids(&self, account: AccountId, today: Day) -> Result<(), DirectoryError> {
        let (store, mut after) = (self.rows(), None);
        loop {
            let directory = self.directory();
            let instances = directory
                .instances(account, after, INSTANCE_BATCH_SIZE)
                .await?;
            let Some(last) = instances.last() else {
                return Ok(());
            };
            after = Some(last.id);
            for instance in instances {
                let is_ours = self.0.node.ownership.owns(instance.id.shard());
                if !is_ours || directory.channels().route_of(&instance).is_none() {
                    continue;
                }
                channel::earlier::delete_expired(store, instance.id, today).await?;
                self.media().delete_expired_ids(instance.id).await?;
            }
        }
    }
}

fn days_before(oldest_kept: Day) -> impl Iterator<Item = Day> {
    (oldest_kept.0 - SEARCHED_DAYS..oldest_kept.0).map(Day)
}
