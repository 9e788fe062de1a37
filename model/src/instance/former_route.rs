//! Ids that an instance had at its channel, and under which its callbacks are still heard.
//!
//! A number that moves to another business account gets a new id. The old id keeps receiving until
//! the new one is registered, and the channel repeats earlier callbacks for days. People also answer the
//! last messages of a number that was deleted.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::SealedSecrets;
use crate::time::Timestamp;

/// How long an old id is heard. Meta repeats a callback this long.
const HEARD_FOR: Duration = Duration::from_secs(7 * 86_400);

/// Maximum number of old ids of an instance: enough for a move and a few typing errors.
const MAX_KEPT: usize = 8;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerRoute {
    pub app: Box<str>,
    pub number: Box<str>,
    /// The secret with which `app` signed. It counts only while the instance has another app.
    pub secrets: SealedSecrets,
    pub claim: FormerClaim,
}

/// The right of an instance to the callbacks of an id that it no longer has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerClaim {
    pub until: Timestamp,
    /// Whether the channel had confirmed that the token may read the id. Anybody can enter an id.
    pub is_confirmed: bool,
    /// Whether the instance was deleted. Then its account gets only the opt-outs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_deleted: bool,
}

/// Oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FormerRoutes(Vec<FormerRoute>);

impl FormerClaim {
    pub fn new(is_confirmed: bool, now: Timestamp) -> Self {
        Self {
            until: now + HEARD_FOR,
            is_confirmed,
            is_deleted: false,
        }
    }

    pub fn holds_at(self, now: Timestamp) -> bool {
        now < self.until
    }
}

impl FormerRoutes {
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Includes routes that have expired since the instance was last changed.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &FormerRoute> {
        self.0.iter()
    }

    pub fn any_heard_at(&self, now: Timestamp) -> bool {
        self.iter().any(|route| route.claim.holds_at(now))
    }

    /// Adds the route that an instance has just left, and drops the routes that have expired or that
    /// the instance has again.
    pub fn update(
        &mut self,
        left: Option<FormerRoute>,
        is_current: impl Fn(&FormerRoute) -> bool,
        now: Timestamp,
    ) {
        self.0.extend(left);
        self.0
            .retain(|route| route.claim.holds_at(now) && !is_current(route));
        self.0.drain(..self.0.len().saturating_sub(MAX_KEPT));
    }

    /// Adds the last route of an instance that is deleted, and limits all routes to opt-outs.
    pub fn on_deleted(&mut self, last: Option<FormerRoute>, now: Timestamp) {
        self.update(last, |_| false, now);
        for route in &mut self.0 {
            route.claim.is_deleted = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

    fn change(routes: &mut FormerRoutes, from: u32, to: u32, now: Timestamp) -> Vec<String> {
        let left = FormerRoute {
            app: "app".into(),
            number: from.to_string().into(),
            secrets: SealedSecrets::default(),
            claim: FormerClaim::new(false, now),
        };
        routes.update(Some(left), |route| *route.number == to.to_string(), now);
        Vec::from_iter(routes.iter().map(|route| route.number.to_string()))
    }

    #[test]
    fn old_id_stays_until_it_expires_or_returns() {
        let routes = &mut FormerRoutes::default();

        assert_eq!(change(routes, 1, 2, NOW), ["1"]);
        assert_eq!(change(routes, 2, 3, NOW), ["1", "2"]);
        assert_eq!(change(routes, 3, 1, NOW), ["2", "3"]);
        assert_eq!(change(routes, 1, 4, NOW + HEARD_FOR), ["1"]);
    }

    #[test]
    fn number_of_old_ids_is_bounded() {
        let routes = &mut FormerRoutes::default();
        for id in 0..20 {
            change(routes, id, id + 1, NOW);
        }

        assert_eq!(routes.iter().count(), MAX_KEPT);
    }
}
