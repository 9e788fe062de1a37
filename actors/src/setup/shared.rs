//! Numbers that several accounts have connected, so that each of them gets the replies.

use tokio::time::timeout;
use zajil_model::instance::Instance;
use zajil_tasks::boxed;
use zajil_transport::ChangeSubject;

use super::{CONFIRMATION_TIMEOUT, Setups};
use crate::directory::DirectoryError;
use crate::rows::read_all;

impl Setups {
    /// Returns the names of the other accounts that have access to the number of an instance, unless
    /// its own token does not work. Takes two reads for each account, and asks the channel only if
    /// one has the number. A failure is only logged, because the number is stored already.
    #[boxed]
    pub async fn sharing_accounts(&self, instance: &Instance) -> Vec<String> {
        let found = timeout(CONFIRMATION_TIMEOUT, self.find_sharing(instance)).await;
        found.ok().and_then(Result::ok).unwrap_or_else(|| {
            tracing::warn!(instance = %instance.id, "cannot look for the number in other accounts");
            Vec::new()
        })
    }

    async fn find_sharing(&self, instance: &Instance) -> Result<Vec<String>, DirectoryError> {
        let (directory, mut names) = (&self.directory, Vec::new());
        let (channels, kind) = (directory.channels(), instance.transport);
        let number = channels.number_of(instance);
        let Some(number) = number.filter(|_| directory.has_callbacks(instance)) else {
            return Ok(names);
        };
        let mut accounts = directory.present_accounts().await?;
        accounts.retain(|account| account.id != instance.account);
        let ids = Vec::from_iter(accounts.iter().map(|account| account.id));
        let reads = ids
            .into_iter()
            .map(|id| directory.instance_or_number(id, kind, &number));
        let (others, subject) = (read_all(reads).await?, ChangeSubject::Number);
        if others.iter().all(Option::is_none)
            || self
                .management
                .confirm_access(instance, subject)
                .await
                .is_err()
        {
            return Ok(names);
        }
        // This stores the confirmation, which decides while no token works.
        self.callbacks.has_access(instance, subject).await.ok();
        for (account, other) in accounts.into_iter().zip(others) {
            if let Some(other) = other
                && channels
                    .route_of(&other)
                    .is_some_and(|to| to.number == number)
                && self.callbacks.has_access(&other, subject).await == Ok(true)
            {
                names.push(account.name);
            }
        }
        Ok(names)
    }
}
