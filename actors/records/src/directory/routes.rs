//! Index of instances (WhatsApp numbers) by the ids that a channel uses in its callback events.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use zajil_actors_runtime::rows::{Kept, Personal, Terminated, TypedRow, TypedTable};
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::{Instance, TransportKind};
use zajil_storage::{RowWrite, StoreError, Table};
use zajil_tasks::boxed;

use super::apps::AppKey;
use super::{Directory, DirectoryError};

/// Routes by transport and app, sorted by number and instance.
pub const ROUTES: TypedTable<(Terminated, String), (Terminated, InstanceId), Route> =
    TypedTable::new(
        Table::WebhookRoutes,
        "webhook route",
        Kept::With(&super::instances::INSTANCES.declaration),
        Personal::No,
    );

/// Instances by transport, account and number. Prevents an account from connecting a number twice.
///
/// The name of the transport takes the place of a prefix. So no transport may be named like the
/// prefix of another table in `UniqueNames`, such as `account` or `email`.
pub const NUMBERS: TypedTable<(Terminated, AccountId, String), (), InstanceId> = TypedTable::plain(
    Table::UniqueNames,
    "number of an instance",
    Kept::With(&super::instances::INSTANCES.declaration),
    Personal::No,
);

/// A longer text is not looked up as the id of a number. Meta's have up to 17 digits.
const MAX_NUMBER_ID: usize = 32;

/// Identifies a signing secret without revealing it.
pub type SignerId = [u8; 8];

/// An instance that gets events through the callback of an app. An app is registered at the
/// channel, and all its instances share one callback URL.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Route {
    pub instance: InstanceId,
    pub account: AccountId,
    /// Id of the business account in the channel.
    pub business: Box<str>,
    /// Id of the number in the channel.
    pub number: Box<str>,
    /// Identifies the secret that must sign events for this instance.
    pub signer: SignerId,
}

fn partition(kind: TransportKind, app: &str) -> (Terminated, String) {
    (Terminated(kind.label().to_owned()), app.to_owned())
}

fn route_row(kind: TransportKind, app: &str, number: &str, id: InstanceId) -> TypedRow<Route> {
    ROUTES.row(partition(kind, app), (Terminated(number.to_owned()), id))
}

fn number_row(kind: TransportKind, account: AccountId, number: &str) -> TypedRow<InstanceId> {
    let kind = Terminated(kind.label().to_owned());
    NUMBERS.row((kind, account, number.to_owned()), ())
}

pub fn signer_id(secret: &str) -> SignerId {
    let digest = Sha256::digest(secret.as_bytes());
    *digest.first_chunk().expect("a digest has 32 bytes")
}

impl Directory {
    /// Like [`Self::instance`], and also finds an instance by the id of its number in a channel.
    #[boxed]
    pub async fn instance_or_number(
        &self,
        account: AccountId,
        kind: TransportKind,
        named: &str,
    ) -> Result<Option<Arc<Instance>>, DirectoryError> {
        let (numbers, key) = (
            &self.inner.instances.by_number,
            (account, kind, Box::from(named)),
        );
        if let Some(id) = numbers.peek(&key) {
            if let Some(instance) = self.instance_of(account, id).await?
                && self.channels().number_of(&instance).as_deref() == Some(named)
            {
                return Ok(Some(instance));
            }
            numbers.forget(&key);
        }
        let found = self.instance(account, named).await?;
        if found.is_some() || named.len() > MAX_NUMBER_ID {
            return Ok(found);
        }
        let read = || self.read_row(number_row(kind, account, named), |id| id);
        match numbers.find(&key, read).await? {
            Some(id) => self.instance_of(account, id).await,
            None => Ok(None),
        }
    }

    /// Returns the writes of two rows: one assigns callback events to the instance, and the other
    /// keeps its number unique in the account.
    pub(super) fn put_routes(&self, instance: &Instance) -> Vec<RowWrite> {
        let number = self
            .number_row(instance)
            .map(|row| row.insert(&instance.id));
        number.into_iter().chain(self.put_route(instance)).collect()
    }

    /// Returns the writes that delete the rows of `put_routes`.
    pub(super) fn delete_routes(&self, instance: &Instance) -> Vec<RowWrite> {
        let number = self.number_row(instance).map(|row| row.delete());
        number
            .into_iter()
            .chain(self.delete_route(instance))
            .collect()
    }

    /// Returns the writes that update the rows of `put_routes` after a change of the instance.
    pub(super) fn move_routes(&self, before: &Instance, after: &Instance) -> Vec<RowWrite> {
        let mut writes = Vec::new();
        let (old, new) = (self.number_row(before), self.number_row(after));
        if old.as_ref().map(|row| &row.key) != new.as_ref().map(|row| &row.key) {
            writes.extend(old.map(|row| row.delete()));
            writes.extend(new.map(|row| row.insert(&after.id)));
        }
        let channels = &self.inner.channels;
        if channels.route_of(before) != channels.route_of(after) || before.secrets != after.secrets
        {
            let put = self.put_route(after);
            let old = self.delete_route(before);
            let stale = old.filter(|old| put.as_ref().is_none_or(|put| put.key != old.key));
            writes.extend(stale);
            writes.extend(put);
        }
        writes
    }

    fn number_row(&self, instance: &Instance) -> Option<TypedRow<InstanceId>> {
        let number = self.inner.channels.number_of(instance)?;
        Some(number_row(instance.transport, instance.account, &number))
    }

    fn delete_route(&self, instance: &Instance) -> Option<RowWrite> {
        let route = self.inner.channels.route_of(instance)?;
        Some(route_row(instance.transport, &route.app, &route.number, instance.id).delete())
    }

    fn put_route(&self, instance: &Instance) -> Option<RowWrite> {
        let route = self.inner.channels.route_of(instance)?;
        let value = Route {
            instance: instance.id,
            account: instance.account,
            business: route.account.clone(),
            number: route.number.clone(),
            signer: self.signer_of(instance),
        };
        Some(route_row(instance.transport, &route.app, &route.number, instance.id).put(&value))
    }

    pub(super) fn signer_of(&self, instance: &Instance) -> SignerId {
        let channels = &self.inner.channels;
        let factory = channels.get(instance.transport);
        let callback = factory.and_then(|factory| factory.callback());
        let secrets = channels.secrets_of(instance).unwrap_or_default();
        let secret = callback.and_then(|callback| callback.signing_secret(&secrets));
        signer_id(secret.unwrap_or_default())
    }

    pub(super) async fn read_number_routes(
        &self,
        app: &AppKey,
        number: &str,
    ) -> Result<Arc<[Route]>, StoreError> {
        let (scan, number) = (
            ROUTES.scan(partition(app.kind, &app.id)),
            Terminated(number.to_owned()),
        );
        let rows = scan
            .of_first(self.store(), number, None, usize::MAX, |_| true)
            .await?;
        Ok(rows.into_iter().map(|(_, route)| route).collect())
    }

    pub(super) async fn read_routes(&self, app: &AppKey) -> Result<Vec<Route>, StoreError> {
        ROUTES
            .scan(partition(app.kind, &app.id))
            .all(self.store())
            .await
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let kind = TransportKind::SIMULATOR;
        let route = route_row(kind, "app", "7", id(2)).key;
        assert_key(
            &route,
            Table::WebhookRoutes,
            &[b"simulator\0app"],
            &[b"7\0", TWO],
        );
        let number = number_row(kind, id(1), "7").key;
        assert_key(
            &number,
            Table::UniqueNames,
            &[b"simulator\0", ONE, b"7"],
            &[],
        );
    }
}
