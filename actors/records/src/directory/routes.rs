//! Index of instances (WhatsApp numbers) by the ids that a channel uses in its callback events.
//!
//! An instance has one route for its present ids, and one for each of its
//! [former ids](zajil_model::instance::FormerRoute). A deleted instance has only former ids.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use zajil_actors_runtime::rows::{Kept, Personal, Terminated, TypedRow, TypedTable};
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::{FormerClaim, FormerRoute, Instance, SealedSecrets, TransportKind};
use zajil_model::time::Timestamp;
use zajil_storage::{RowWrite, StoreError, Table};
use zajil_tasks::boxed;
use zajil_transport::{Secrets, SecretsError, TransportEvent};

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
    /// Id of the business account in the channel. Empty for a former id.
    pub business: Box<str>,
    /// Id of the number in the channel.
    pub number: Box<str>,
    /// Identifies the secret that must sign events for this instance.
    pub signer: SignerId,
    /// Set if the instance no longer has this id, or this app.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former: Option<FormerClaim>,
}

impl Route {
    /// Whether the instance gets what the channel says about a whole business account. A ban of the
    /// account that a number has left must not stop the number.
    pub fn belongs_to(&self, business: &str) -> bool {
        self.former.is_none() && *self.business == *business
    }

    pub fn is_deleted(&self) -> bool {
        self.former.is_some_and(|claim| claim.is_deleted)
    }

    /// Whether the instance gets an event that names this number.
    pub fn carries(&self, event: &TransportEvent) -> bool {
        self.former.is_none_or(|claim| match event {
            TransportEvent::Session(_) => false,
            TransportEvent::Change(_) => claim.is_confirmed,
            _ => true,
        })
    }

    /// Between a confirmed former id and the present id of another instance, the channel decides
    /// when an event arrives, as it does between two present ids.
    fn outranks(&self, other: &Self) -> bool {
        let has_right = |route: &Self| route.former.is_none_or(|claim| claim.is_confirmed);
        self.signer == other.signer && has_right(self) && !has_right(other)
    }
}

/// Leaves out former ids that have expired, or to which another instance has a better right.
/// `routes` is sorted by number.
fn heard(routes: Vec<Route>, now: Timestamp) -> Vec<Route> {
    if routes.iter().all(|route| route.former.is_none()) {
        return routes;
    }
    let is_live = |route: &&Route| route.former.is_none_or(|claim| claim.holds_at(now));
    let mut heard = Vec::with_capacity(routes.len());
    for same in routes.chunk_by(|one, next| one.number == next.number) {
        let live = same.iter().filter(is_live);
        let is_best = |route: &&Route| !live.clone().any(|other| other.outranks(route));
        heard.extend(live.clone().filter(is_best).cloned());
    }
    heard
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

    /// Returns the writes of the rows that assign callback events to the instance, and of the row
    /// that keeps its number unique in the account.
    pub(super) fn put_routes(&self, instance: &Instance) -> Vec<RowWrite> {
        let number = self
            .number_row(instance)
            .map(|row| row.insert(&instance.id));
        let routes = self.route_rows(instance).into_iter();
        let routes = routes.map(|(row, route)| row.put(&route));
        number.into_iter().chain(routes).collect()
    }

    /// Notes in `after` which id it has left, and returns the writes that update the rows of
    /// `put_routes`.
    pub(super) fn move_routes(&self, before: &Instance, after: &mut Instance) -> Vec<RowWrite> {
        let mut writes = Vec::new();
        let (old, new) = (self.number_row(before), self.number_row(after));
        if old.as_ref().map(|row| &row.key) != new.as_ref().map(|row| &row.key) {
            writes.extend(old.map(|row| row.delete()));
            writes.extend(new.map(|row| row.insert(&after.id)));
        }
        if before.connects_like(after) {
            return writes;
        }
        let current = self.channels().route_of(after);
        let is_current = |route: &FormerRoute| {
            let mut current = current.iter();
            current.any(|to| (&to.app, &to.number) == (&route.app, &route.number))
        };
        after
            .former_routes
            .update(self.as_former(before), is_current, self.now());
        // An id that the instance enters again later needs a new confirmation.
        let mut ids = Vec::from_iter(self.channels().number_of(after));
        ids.extend(current.into_iter().flat_map(|to| [to.account, to.number]));
        after.confirmed_ids.retain(|id| ids.contains(id));
        writes.extend(self.replace_routes(before, after));
        writes
    }

    /// Returns what stays of an instance that is deleted, and the writes that update its routes.
    pub(super) fn retire_routes(&self, instance: &Instance) -> (Instance, Vec<RowWrite>) {
        let mut deleted = Instance {
            secrets: SealedSecrets::default(),
            is_deleted: true,
            ..instance.clone()
        };
        let last = self.as_former(instance);
        deleted.former_routes.on_deleted(last, self.now());
        let mut writes = self.replace_routes(instance, &deleted);
        writes.extend(self.number_row(instance).map(|row| row.delete()));
        (deleted, writes)
    }

    pub(super) fn replace_routes(&self, before: &Instance, after: &Instance) -> Vec<RowWrite> {
        let (kept, mut writes) = (self.route_rows(after), Vec::new());
        for (row, _) in self.route_rows(before) {
            if kept.iter().all(|(other, _)| other.key != row.key) {
                writes.push(row.delete());
            }
        }
        writes.extend(kept.iter().map(|(row, route)| row.put(route)));
        writes
    }

    /// Returns the secrets that verify the callbacks of an app for an instance.
    pub(super) fn secrets_in(
        &self,
        app: &str,
        instance: &Instance,
    ) -> Result<Secrets, SecretsError> {
        let channels = self.channels();
        let is_current = !instance.is_deleted
            && channels
                .route_of(instance)
                .is_some_and(|to| *to.app == *app);
        let mut former = instance.former_routes.iter();
        match former.rfind(|route| *route.app == *app && !is_current) {
            Some(route) => channels.open(instance.id.get(), &route.secrets),
            None => channels.secrets_of(instance),
        }
    }

    pub(super) fn signer_in(&self, app: &str, instance: &Instance) -> SignerId {
        let secrets = self.secrets_in(app, instance).unwrap_or_default();
        signer_id(self.signing_secret(instance, &secrets).unwrap_or_default())
    }

    fn signing_secret<'s>(&self, instance: &Instance, secrets: &'s Secrets) -> Option<&'s str> {
        let callback = self.channels().get(instance.transport)?.callback()?;
        callback.signing_secret(secrets)
    }

    /// Returns those of some secrets that verify callbacks, so never the access token.
    pub(super) fn only_signing(&self, instance: &Instance, all: &Secrets) -> Secrets {
        let (signing, mut kept) = (self.signing_secret(instance, all), Secrets::default());
        for (name, value) in all.iter().filter(|(_, value)| Some(*value) == signing) {
            kept.set(name, value);
        }
        kept
    }

    /// Returns the present route as it is kept after a change.
    fn as_former(&self, instance: &Instance) -> Option<FormerRoute> {
        let channels = self.channels();
        let route = channels.route_of(instance)?;
        let kept = self.only_signing(instance, &channels.secrets_of(instance).ok()?);
        Some(FormerRoute {
            claim: FormerClaim::new(instance.confirmed_ids.contains(&route.number), self.now()),
            secrets: channels.seal(instance.id.get(), &kept).ok()?,
            app: route.app,
            number: route.number,
        })
    }

    pub(super) fn number_row(&self, instance: &Instance) -> Option<TypedRow<InstanceId>> {
        let number = self.inner.channels.number_of(instance)?;
        Some(number_row(instance.transport, instance.account, &number))
    }

    fn route_rows(&self, instance: &Instance) -> Vec<(TypedRow<Route>, Route)> {
        let entry = |app: &str, number: &str, business: &str, former| {
            let route = Route {
                instance: instance.id,
                account: instance.account,
                business: business.into(),
                number: number.into(),
                signer: self.signer_in(app, instance),
                former,
            };
            (
                route_row(instance.transport, app, number, instance.id),
                route,
            )
        };
        let current = self.channels().route_of(instance);
        let current = current.filter(|_| !instance.is_deleted);
        let current = current.map(|to| entry(&to.app, &to.number, &to.account, None));
        let former = instance.former_routes.iter();
        let former = former.map(|old| entry(&old.app, &old.number, "", Some(old.claim)));
        current.into_iter().chain(former).collect()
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
        let routes = rows.into_iter().map(|(_, route)| route).collect();
        Ok(heard(routes, self.now()).into())
    }

    pub(super) async fn read_routes(&self, app: &AppKey) -> Result<Vec<Route>, StoreError> {
        let scan = ROUTES.scan(partition(app.kind, &app.id));
        Ok(heard(scan.all(self.store()).await?, self.now()))
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn former_id_gives_way_to_a_better_right() {
        let now = Timestamp::from_seconds(1_800_000_000);
        let route = |instance, number: &str, is_confirmed: Option<bool>| Route {
            instance: id(instance),
            account: id(instance),
            business: "700".into(),
            number: number.into(),
            signer: signer_id("secret"),
            former: is_confirmed.map(|is_confirmed| FormerClaim::new(is_confirmed, now)),
        };
        let routes = vec![
            route(1, "7", Some(false)),
            route(2, "7", None),
            route(3, "8", Some(false)),
            route(4, "8", Some(true)),
            route(5, "9", Some(false)),
        ];

        let heard = heard(routes, now).into_iter();

        assert_eq!(
            Vec::from_iter(heard.map(|route| (route.instance.get(), route.belongs_to("700")))),
            [(2, true), (4, false), (5, false)]
        );
    }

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
