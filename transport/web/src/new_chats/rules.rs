//! When first contacts are held. Pure.
//!
//! The engine keeps one hold of first contacts, so this reports the cause that ends last.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_model::instance::first_contacts::ChatQuota;
use zajil_model::instance::hold::{Hold, HoldScope};
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::time::Timestamp;
use zajil_transport::{Quality, SessionEvent, TransportEvent};

/// Code of an ack: new chats are locked, or the person's privacy token is missing.
pub(crate) const LOCKED: u32 = 463;

/// Code of an ack: the quota of new chats is used up.
pub(crate) const QUOTA_USED: u32 = 475;

/// Applies where the server names no end. Each further refusal counts against the number.
pub(crate) const DEFAULT_HOLD: Duration = Duration::from_hours(24);

/// A lock that is active after its end, by the clock of this node, is about to end.
const OVERDUE_HOLD: Duration = Duration::from_secs(60);

/// One refusal may concern that person. This many in a row concern the number.
const REFUSALS_TO_HOLD: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    /// With the end of the time lock.
    Locked(Option<Timestamp>),
    Unlocked,
    Quota(ChatQuota),
    NoQuota,
    /// With the end of the cycle.
    QuotaUsed(Option<Timestamp>),
    /// The first message of a cycle to an unknown person was acked.
    Started,
    /// A message got [`LOCKED`] without a time lock. Has the hash of the person's address.
    Refused(u64),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Limits {
    locked_until: Option<Timestamp>,
    quota: Option<ChatQuota>,
    quota_used_until: Option<Timestamp>,
    refused_people: Vec<u64>,
    refused_until: Option<Timestamp>,
}

impl Limits {
    pub(super) fn on(&mut self, event: Event, now: Timestamp) {
        self.expire(now);
        match event {
            Event::Locked(Some(end)) if end > now => self.locked_until = Some(end),
            Event::Locked(Some(_)) => self.locked_until = Some(now + OVERDUE_HOLD),
            Event::Locked(None) => {
                self.locked_until.get_or_insert(now + DEFAULT_HOLD);
            }
            Event::Unlocked => self.locked_until = None,
            Event::Quota(quota) => {
                if self
                    .quota
                    .replace(quota)
                    .is_some_and(|old| old.limit < quota.limit)
                {
                    self.quota_used_until = None;
                }
                self.expire(now);
            }
            Event::NoQuota => {
                if self.quota.take().is_some() {
                    self.quota_used_until = None;
                }
            }
            Event::QuotaUsed(end) => self.hold_for_cycle(end, now),
            Event::Started => {
                self.refused_people.clear();
                if let Some(quota) = &mut self.quota {
                    quota.used = quota.used.saturating_add(1);
                }
            }
            Event::Refused(person) => self.count_refusal(person, now),
        }
        if self.left() == Some(0) {
            self.hold_for_cycle(None, now);
        }
    }

    pub(super) fn hold(&self, now: Timestamp) -> Option<Hold> {
        let locked = (self.locked_until.max(self.refused_until), LOCKED);
        let (until, code) = locked.max((self.quota_used_until, QUOTA_USED));
        Some(Hold {
            scope: HoldScope::FirstContacts,
            template: None,
            failure: Failure {
                reason: Reason::Restricted,
                code,
            },
            until: until.filter(|until| *until > now)?,
        })
    }

    pub(super) fn is_locked(&self, now: Timestamp) -> bool {
        self.locked_until > Some(now)
    }

    pub(super) fn cycle_ends_at(&self) -> Option<Timestamp> {
        self.quota?.resets_at
    }

    /// `None` if no quota is known.
    pub(super) fn left(&self) -> Option<u32> {
        self.quota
            .map(|quota| quota.limit.saturating_sub(quota.used))
    }

    pub(super) fn news_since(&self, before: &Self, now: Timestamp) -> Vec<TransportEvent> {
        let mut news = Vec::new();
        if self.quota != before.quota {
            news.push(TransportEvent::Quality(Quality {
                new_chats: self.quota,
                ..Quality::default()
            }));
        }
        let hold = self.hold(now);
        if hold != before.hold(now) {
            let lifted = SessionEvent::Lifted {
                scope: HoldScope::FirstContacts,
                template: None,
            };
            news.push(TransportEvent::Session(
                hold.map_or(lifted, SessionEvent::Restricted),
            ));
        }
        news
    }

    fn expire(&mut self, now: Timestamp) {
        self.locked_until.take_if(|end| *end <= now);
        let waited = self.quota_used_until.take_if(|end| *end <= now);
        if let Some(quota) = &mut self.quota
            && quota.resets_at.or(waited).is_some_and(|end| end <= now)
        {
            (quota.used, quota.resets_at) = (0, None);
        }
    }

    fn hold_for_cycle(&mut self, end: Option<Timestamp>, now: Timestamp) {
        let end = end.or(self.quota.and_then(|quota| quota.resets_at));
        let end = end.filter(|end| *end > now).or(self.quota_used_until);
        self.quota_used_until = Some(end.unwrap_or(now + DEFAULT_HOLD));
    }

    fn count_refusal(&mut self, person: u64, now: Timestamp) {
        if !self.refused_people.contains(&person) {
            self.refused_people.push(person);
        }
        if self.refused_people.len() >= REFUSALS_TO_HOLD {
            self.refused_people.clear();
            self.refused_until = Some(now + DEFAULT_HOLD);
        }
    }
}
