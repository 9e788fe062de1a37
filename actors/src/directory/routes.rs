//! Index of instances (WhatsApp numbers) by the ids that a channel uses in its callback events.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::{Instance, TransportKind};
use zajil_storage::{Condition, RowKey, RowWrite, StoreError, Table};
use zajil_transport::CallbackRoute;

use super::Directory;
use super::rows::{SCAN_ROWS, decode, encode, encode_number, load_all, unique_name_row_key};

/// Identifies a signing secret without revealing it.
pub type SignerId = [u8; 8];

/// An instance that gets events through the callback of an app. An app is registered at the channel,
/// and all its instances share one callback URL.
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

fn partition(kind: TransportKind, app: &str) -> Vec<u8> {
    [kind.label().as_bytes(), &[0], app.as_bytes()].concat()
}

fn route_row_key(instance: &Instance, route: &CallbackRoute) -> RowKey {
    let sort = [
        route.number.as_bytes(),
        &[0],
        &encode_number(instance.id.get()),
    ]
    .concat();
    let partition = partition(instance.transport, &route.app);
    RowKey::new(Table::WebhookRoutes, partition, sort)
}

/// Key of the row that prevents an account from connecting a number twice.
fn number_row_key(instance: &Instance, number: &str) -> RowKey {
    let kind = instance.transport.label();
    unique_name_row_key(kind, Some(instance.account), number.as_bytes())
}

pub fn signer_id(secret: &str) -> SignerId {
    let digest = Sha256::digest(secret.as_bytes());
    *digest.first_chunk().expect("a digest has 32 bytes")
}

impl Directory {
    /// Returns the writes of two rows: one assigns callback events to the instance, and the other
    /// keeps its number unique in the account.
    pub(super) fn put_routes(&self, instance: &Instance) -> Vec<RowWrite> {
        let reserve = |key| {
            let id = encode_number(instance.id.get()).to_vec();
            RowWrite::put(key, id).when(Condition::Absent)
        };
        let number_row = self.number_row_key(instance).map(reserve);
        number_row
            .into_iter()
            .chain(self.put_route(instance))
            .collect()
    }

    /// Returns the writes that delete the rows of `put_routes`.
    pub(super) fn delete_routes(&self, instance: &Instance) -> Vec<RowWrite> {
        let rows = [self.number_row_key(instance), self.route_row_key(instance)];
        rows.into_iter().flatten().map(RowWrite::delete).collect()
    }

    /// Returns the writes that update the rows of `put_routes` after a change of the instance.
    pub(super) fn move_routes(&self, before: &Instance, after: &Instance) -> Vec<RowWrite> {
        let mut writes = Vec::new();
        if self.number_row_key(before) != self.number_row_key(after) {
            writes.extend(self.number_row_key(before).map(RowWrite::delete));
            let puts = self.put_routes(after);
            writes.extend(
                puts.into_iter()
                    .filter(|it| it.key.table != Table::WebhookRoutes),
            );
        }
        let channels = &self.inner.channels;
        if channels.route_of(before) != channels.route_of(after) || before.secrets != after.secrets
        {
            let put = self.put_route(after);
            let old = self.route_row_key(before);
            let stale = old.filter(|old| put.as_ref().is_none_or(|put| put.key != *old));
            writes.extend(stale.map(RowWrite::delete));
            writes.extend(put);
        }
        writes
    }

    fn number_row_key(&self, instance: &Instance) -> Option<RowKey> {
        let number = self.inner.channels.number_of(instance)?;
        Some(number_row_key(instance, &number))
    }

    fn route_row_key(&self, instance: &Instance) -> Option<RowKey> {
        let route = self.inner.channels.route_of(instance)?;
        Some(route_row_key(instance, &route))
    }

    fn put_route(&self, instance: &Instance) -> Option<RowWrite> {
        let route = self.inner.channels.route_of(instance)?;
        let row = Route {
            instance: instance.id,
            account: instance.account,
            business: route.account.clone(),
            number: route.number.clone(),
            signer: self.signer_of(instance),
        };
        Some(RowWrite::put(route_row_key(instance, &route), encode(&row)))
    }

    fn signer_of(&self, instance: &Instance) -> SignerId {
        let channels = &self.inner.channels;
        let factory = channels.get(instance.transport);
        let callback = factory.and_then(|factory| factory.callback());
        let secrets = channels.secrets_of(instance).unwrap_or_default();
        let secret = callback.and_then(|callback| callback.signing_secret(&secrets));
        signer_id(secret.unwrap_or_default())
    }

    /// Whether an instance has this number, and accepts events that were signed with this secret.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn has_route(
        &self,
        kind: TransportKind,
        app: &str,
        number: &str,
        signer: SignerId,
    ) -> Result<bool, StoreError> {
        let (table, partition) = (Table::WebhookRoutes, partition(kind, app));
        let after = [number.as_bytes(), &[0]].concat();
        let rows = self
            .store()
            .rows(table, &partition, Some(&after), SCAN_ROWS, false)
            .await?;
        for row in rows.iter().filter(|row| row.key.sort.starts_with(&after)) {
            if decode::<Route>("webhook route", &row.value)?.signer == signer {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Counts the connected numbers of an instance's business account, including its own.
    pub(crate) async fn numbers_of_business(&self, instance: &Instance) -> Result<u32, StoreError> {
        let Some(own) = self.inner.channels.route_of(instance) else {
            return Ok(1);
        };
        let routes = self.routes(instance.transport, &own.app).await?;
        let numbers = routes.iter().filter(|route| route.business == own.account);
        let numbers: BTreeSet<_> = numbers.map(|route| &route.number).collect();
        Ok(u32::try_from(numbers.len()).unwrap_or(u32::MAX).max(1))
    }

    /// Returns the instances that get events through the callback of an app.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn routes(&self, kind: TransportKind, app: &str) -> Result<Vec<Route>, StoreError> {
        let partition = partition(kind, app);
        load_all(
            self.store(),
            "webhook route",
            Table::WebhookRoutes,
            &partition,
        )
        .await
    }
}
