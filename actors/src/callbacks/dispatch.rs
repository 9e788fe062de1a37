//! Finds the secret that signed a post, and the instances that its events are for.
//!
//! An event follows only a route that is as current as other settings. While the cached app is
//! older, a post looks up the numbers that it addresses, so it never waits for all of them. Only a
//! STOP does not wait for that lookup: it [holds](crate::callbacks::opt_outs::held) by the last known routes.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rustc_hash::FxHashMap;
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::problem::{self, Problem};
use zajil_model::time::{Mono, Timestamp};
use zajil_transport::{Notice, Secrets, TransportEvent};

use super::opt_outs::bystanders::Question;
use super::opt_outs::standby::possible_stops;
use super::{Callbacks, SignedBody};
use crate::directory::apps::{App, AppKey, FOR_STRANGERS};
use crate::directory::routes::{Route, SignerId, signer_id};
use crate::rows::read_all;
use crate::runtime::read_cache::Lifetime;

/// An old app decides only whether a post is parsed, and which STOPs hold until its routes are
/// read. So it outlasts every fault of the store.
pub(super) const FOR_PARSING: Lifetime = Lifetime {
    fresh: Lifetime::SETTINGS.fresh,
    usable: Duration::MAX,
};

/// Posts for unknown numbers share a read of their app at intervals of a millisecond for each of
/// its numbers, within these limits. The upper one is a third of the time that a post may take.
const MIN_READ_INTERVAL: Duration = Duration::from_millis(50);
const MAX_READ_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct Post<'a> {
    pub(super) app: &'a AppKey,
    pub(super) signature: &'a str,
    pub(super) body: &'a [u8],
    pub(super) arrived: Mono,
}

impl<'a> Post<'a> {
    pub(super) fn new(app: &'a AppKey, signed: &'a impl SignedBody, arrived: Mono) -> Self {
        Self {
            app,
            signature: signed.signature(),
            body: signed.body(),
            arrived,
        }
    }
}

/// An app, and which of its secrets signed a post.
#[derive(Clone)]
pub(super) struct Verified {
    app: Arc<App>,
    pub(super) signer: SignerId,
}

pub(super) type InstanceKey = (AccountId, InstanceId);

type ByInstance<T> = FxHashMap<InstanceKey, Vec<T>>;

#[derive(Debug, Default)]
pub(super) struct Dispatched {
    pub(super) events: ByInstance<TransportEvent>,
    /// Holds, their ends and limits, which count only if no later one is known.
    pub(super) statements: ByInstance<(Timestamp, TransportEvent)>,
    /// Number of events for phone numbers that no instance has.
    pub(super) unknown: usize,
    /// Instances for which there are events, but which still have an old secret.
    pub(super) old_secrets: BTreeSet<InstanceKey>,
    /// Whether events were left out, because the version of a node or the access of an instance
    /// could not be checked. The other events are stored now, and the channel has to repeat the
    /// post.
    pub(super) is_incomplete: bool,
    /// Replies for routes that may get [only their opt-outs](super::opt_outs::bystanders).
    pub(super) bystanders: Vec<(Route, Vec<TransportEvent>)>,
    /// Notices whose number has several routes, or one that does not get its events.
    contested: Vec<(Notice, Vec<Route>)>,
}

impl Callbacks {
    pub(super) async fn verify(
        &self,
        post: &Post<'_>,
        lifetime: Lifetime,
    ) -> Result<Verified, Problem> {
        // If no secret matches, one may have been replaced just now.
        for lifetime in [lifetime, FOR_STRANGERS] {
            let app = self
                .directory
                .app(post.app, lifetime)
                .await
                .map_err(|error| self.not_stored(&error))?;
            // Without a warning, because anybody can invent the names of apps.
            let app = app.ok_or(problem::wrong_signature())?;
            if let Some(verified) = Verified::of(app, post) {
                return Ok(verified);
            }
        }
        self.on_refused(post.app);
        Err(problem::wrong_signature())
    }

    pub(super) async fn dispatch(
        &self,
        post: &Post<'_>,
        verified: Verified,
        notices: &[Notice],
    ) -> Result<Dispatched, Problem> {
        let mut dispatched = self.follow_routes(post, verified.clone(), notices).await?;
        for (notice, routes) in std::mem::take(&mut dispatched.contested) {
            Box::pin(self.settle(post, &verified, &notice, &routes, &mut dispatched)).await;
        }
        Ok(dispatched)
    }

    /// Assigns the events of a contested notice.
    async fn settle(
        &self,
        post: &Post<'_>,
        verified: &Verified,
        notice: &Notice,
        routes: &[Route],
        dispatched: &mut Dispatched,
    ) {
        let checked = self.check_rivals(routes, verified.signer).await;
        dispatched.is_incomplete |= checked.is_unsure;
        let unsigned = routes
            .iter()
            .filter(|route| route.signer != verified.signer);
        // The account with access has an outdated secret, unless the post is forged.
        if checked.winners.is_empty()
            && let Some(route) = routes.iter().find(|route| verified.reaches(route))
        {
            let question = Question::Secret(post.app.id.clone());
            let is_genuine = self.ask(question, route, verified.signer, verified.secrets());
            if is_genuine.await != Ok(false) {
                dispatched.await_secret(&Vec::from_iter(unsigned.clone()));
            }
        }
        for route in unsigned.filter(|route| route.former.is_none()) {
            self.doubted_secrets
                .add(route.account, route.instance, post.arrived);
        }
        for route in checked.winners {
            dispatched.add(notice, route);
        }
        for route in checked.bystanders {
            let events = possible_stops(&notice.events);
            dispatched
                .bystanders
                .extend(events.map(|events| (route.clone(), events)));
        }
    }

    async fn follow_routes(
        &self,
        post: &Post<'_>,
        mut verified: Verified,
        notices: &[Notice],
    ) -> Result<Dispatched, Problem> {
        if post.arrived.since(verified.app.read_at) >= Lifetime::SETTINGS.usable {
            // Boxed, like the other rare steps: every post has to carry the size of its future.
            if let Some(found) = Box::pin(self.look_up(post.app, &verified, notices)).await? {
                return Ok(found);
            }
            verified = self.verify(post, Lifetime::SETTINGS).await?;
        }
        let dispatched = verified.dispatch(notices);
        let is_for_business = notices.iter().any(|notice| notice.number.is_none());
        let may_miss_instance = dispatched.unknown > 0 || is_for_business;
        if !may_miss_instance || verified.app.read_at > post.arrived {
            return Ok(dispatched);
        }
        // The instance may be new, so only a read that began after the post may drop its events.
        // Those of a whole business would reach its older instances, and so not count as unknown.
        let interval = Duration::from_millis(verified.app.routes.len() as u64);
        let interval = interval.clamp(MIN_READ_INTERVAL, MAX_READ_INTERVAL);
        let passed = post.arrived.since(Mono::from_nanos(0)).as_nanos() % interval.as_nanos();
        tokio::time::sleep(interval - Duration::from_nanos(passed as u64)).await;
        let since_arrival = Lifetime::of(self.node.clock.mono().since(post.arrived));
        Ok(self.verify(post, since_arrival).await?.dispatch(notices))
    }

    /// Returns `None` unless each notice is for a number that had the secret, and still has it.
    async fn look_up(
        &self,
        key: &AppKey,
        old: &Verified,
        notices: &[Notice],
    ) -> Result<Option<Dispatched>, Problem> {
        let mut reads = Vec::new();
        for notice in notices {
            match notice.number.as_deref() {
                Some(number) if old.has_signed(old.app.routes_of(number)) => {
                    reads.push(self.directory.number_routes(key, number));
                }
                _ => return Ok(None),
            }
        }
        let (mut dispatched, current) = (
            Dispatched::default(),
            read_all(reads)
                .await
                .map_err(|error| self.not_stored(&error))?,
        );
        let is_found = !current.is_empty() && current.iter().all(|routes| old.has_signed(routes));
        for (notice, routes) in notices.iter().zip(current) {
            old.assign(notice, &routes, &mut dispatched);
        }
        Ok(is_found.then_some(dispatched))
    }
}

impl Verified {
    /// Returns `None` if no secret of the app has signed the post.
    pub(super) fn of(app: Arc<App>, post: &Post<'_>) -> Option<Self> {
        let mut signers = app.signers.iter();
        let signer = signers
            .find(|one| one.verifier.is_signed(post.signature, post.body))?
            .id;
        Some(Self { app, signer })
    }

    /// Returns the secret that signed the post.
    pub(super) fn secrets(&self) -> Secrets {
        let signer = self.app.signers.iter().find(|one| one.id == self.signer);
        signer.map_or_default(|signer| signer.secrets.clone())
    }

    /// Returns the route for the statuses of a number, if there is exactly one and its secret signed
    /// the post.
    pub(super) fn only_route(&self, number: &str) -> Option<&Route> {
        let routes = self.app.routes_of(number).iter();
        let mut routes = routes.filter(|route| !route.is_deleted());
        let first = routes.next().filter(|route| self.reaches(route));
        first.filter(|_| routes.next().is_none())
    }

    fn dispatch(&self, notices: &[Notice]) -> Dispatched {
        let mut dispatched = Dispatched::default();
        for notice in notices {
            if let Some(number) = &notice.number {
                self.assign(notice, self.app.routes_of(number), &mut dispatched);
            } else {
                let routes = self
                    .app
                    .routes
                    .iter()
                    .filter(|route| route.belongs_to(&notice.account));
                self.assign(
                    notice,
                    &routes.cloned().collect::<Vec<_>>(),
                    &mut dispatched,
                );
            }
        }
        dispatched
    }

    /// Assigns events to those of the addressed instances whose secret signed the post.
    fn assign(&self, notice: &Notice, addressed: &[Route], dispatched: &mut Dispatched) {
        if !self.has_signed(addressed) && !dispatched.await_secret(&Vec::from_iter(addressed)) {
            dispatched.unknown += notice.events.len();
        }
        let is_plain = addressed.len() <= 1 && addressed.iter().all(|route| self.reaches(route));
        if notice.number.is_some() && !is_plain {
            return dispatched
                .contested
                .push((notice.clone(), addressed.to_vec()));
        }
        for route in addressed.iter().filter(|route| self.reaches(route)) {
            dispatched.add(notice, route);
        }
    }

    fn has_signed(&self, routes: &[Route]) -> bool {
        routes.iter().any(|route| self.reaches(route))
    }

    fn reaches(&self, route: &Route) -> bool {
        route.signer == self.signer && !route.is_deleted()
    }
}

impl Dispatched {
    fn add(&mut self, notice: &Notice, route: &Route) {
        let key = (route.account, route.instance);
        let events = notice.events.iter().filter(|event| route.carries(event));
        if let Some(at) = notice.stated_at {
            let statements = self.statements.entry(key).or_default();
            statements.extend(events.map(|event| (at, event.clone())));
        } else {
            self.events.entry(key).or_default().extend(events.cloned());
        }
    }

    /// Makes the channel repeat the post until one of these instances has the new secret, whichever
    /// account has saved it first. Returns `false` if each is deleted or has no secret, and so
    /// expects no events.
    fn await_secret(&mut self, routes: &[&Route]) -> bool {
        let expects = |route: &&&Route| route.signer != signer_id("") && !route.is_deleted();
        let keys = routes.iter().filter(expects);
        self.old_secrets
            .extend(keys.clone().map(|route| (route.account, route.instance)));
        keys.count() > 0
    }
}

#[cfg(test)]
mod tests {
    use zajil_transport::SessionEvent;

    use super::*;

    fn route(id: u64, account: u64, secret: &str) -> Route {
        Route {
            instance: InstanceId::new(id).unwrap(),
            account: AccountId::new(account).unwrap(),
            business: "700".into(),
            number: id.to_string().into(),
            signer: signer_id(secret),
            former: None,
        }
    }

    #[test]
    fn events_wait_until_their_instance_has_the_new_secret() {
        let routes = vec![
            route(1, 1, "new"),
            route(2, 1, "old"),
            route(3, 1, ""),
            route(4, 2, "old"),
        ];
        let app = App {
            read_at: Mono::from_nanos(0),
            routes,
            signers: Vec::new(),
        };
        let verified = Verified {
            app: Arc::new(app),
            signer: signer_id("new"),
        };
        let dispatch = |number: &str| {
            let notice = Notice {
                account: "700".into(),
                number: Some(number.into()),
                events: vec![TransportEvent::Session(SessionEvent::Replaced)],
                stated_at: None,
            };
            let dispatched = verified.dispatch(&[notice]);
            (dispatched.events.len(), !dispatched.old_secrets.is_empty())
        };

        assert_eq!(dispatch("1"), (1, false));
        assert_eq!([dispatch("2"), dispatch("4")], [(0, true); 2]);
        assert_eq!([dispatch("3"), dispatch("5")], [(0, false); 2]);
    }
}
