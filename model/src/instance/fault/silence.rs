//! Notices that a channel accepts messages and posts few or no callbacks, so that STOPs are missed.
//!
//! The acks of a number are counted in *rounds*. A round ends as soon as there are receipts for
//! half of its acks, which normally takes a second. A round that is still open at its deadline is
//! a fault. Receipts count whichever message they are about, so a channel that reports everything
//! late has no fault, and neither has a campaign to phones that are off: Meta still reports `sent`.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Fault, FaultCause};
use crate::message::wa_id::WaId;
use crate::time::Timestamp;

/// Time in which the receipt of a message is expected. Meta reports `sent` within seconds.
const RECEIPT_WITHIN: Duration = Duration::from_secs(90);

/// Numbers of acks, each with the time after it in which the round has to end. Few messages get
/// longer, because single statuses can be missing. Both times end before an idle actor does.
const DEADLINES: [(u8, Duration); 2] = [(5, Duration::from_secs(240)), (20, RECEIPT_WITHIN)];

/// Acks for each receipt at which a round ends. A lower share would miss a path that loses 95 % of
/// the callbacks, because the channel's repeats bring a third of them through within two minutes.
const ACKS_PER_RECEIPT: u32 = 2;

/// Acks from before the first receipt of a round that still count. Receipts that are only late then
/// keep up with the further acks and end the round, while receipts that get lost do not.
const ACKS_BEFORE_FIRST_RECEIPT: u32 = 20;

/// New messages in a row whose receipts end a fault, even if the missed ones are never repeated. On
/// a path that loses 95 % of the callbacks, three in a thousand such runs succeed by chance.
const RECOVERED_AFTER: u8 = 3;

/// Time after the last ack from which one marketing message may try to cause a callback. With the
/// time until waiting messages are checked, that is one a minute.
const TRIAL_AFTER: Duration = Duration::from_secs(50);

/// Time after the last ack for which the fault is shown. Else a retired number would alert for ever.
const SHOWN_FOR: Duration = Duration::from_secs(86_400);

/// Time without a callback after which a number is idle. People write STOP soon after a message, so
/// an idle number is unlikely to have missed one.
const IDLE_AFTER: Duration = Duration::from_secs(86_400);

/// What missing callbacks mean on a channel.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CallbackNeed {
    /// Statuses and replies come on the connection that sends.
    #[default]
    Unused,
    /// They are a fault.
    Expected,
    /// Marketing also waits.
    Required,
}

/// The kinds of receipts. A message gets each at most once, so they are counted apart.
#[derive(Clone, Copy, Debug)]
pub enum Receipt {
    SentOrFailed,
    Delivered,
    Read,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct Silence {
    pub need: CallbackNeed,
    heard_at: Option<Timestamp>,
    round: Option<Round>,
}

/// What the next owner of an instance continues with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedSilence {
    has_heard: bool,
    #[serde(rename = "unreported")]
    round: Option<Round>,
}

/// The acks that still lack their share of receipts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
struct Round {
    /// All acks, up to 255. The deadlines follow from them.
    count: u8,
    /// The acks that need receipts. See [`ACKS_BEFORE_FIRST_RECEIPT`].
    acks: u32,
    /// By [`Receipt`].
    receipts: [u32; 3],
    first: Timestamp,
    last: Timestamp,
    deadline: Option<Timestamp>,
    #[serde(skip)]
    recovery: Recovery,
}

/// Follows one new message at a time during a fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Recovery {
    /// The message, and the time by which its receipt is expected.
    awaited: Option<(WaId, Timestamp)>,
    in_a_row: u8,
}

impl Silence {
    /// Adds what is stored. `last_callback` may have arrived while no actor ran.
    pub fn resume(
        &mut self,
        saved: Option<SavedSilence>,
        last_callback: Option<Timestamp>,
        now: Timestamp,
    ) {
        let saved = saved.unwrap_or_default();
        self.round = self.round.or(saved.round);
        if saved.has_heard {
            self.heard_at = self.heard_at.or(last_callback).or(Some(now));
        }
        if let Some(at) = last_callback {
            self.on_callback(at);
        }
    }

    /// Leaves out a deadline that has not passed, because a node that is down hears nothing.
    pub fn saved(&self, now: Timestamp) -> Option<SavedSilence> {
        let saved = SavedSilence {
            has_heard: self.heard_at.is_some(),
            round: self.overdue(now),
        };
        (saved != SavedSilence::default()).then_some(saved)
    }

    pub fn on_ack(&mut self, id: WaId, now: Timestamp) {
        if self.need == CallbackNeed::Unused {
            return;
        }
        let round = self.round.get_or_insert_with(|| Round {
            first: now,
            ..Round::default()
        });
        round.count = round.count.saturating_add(1);
        (round.acks, round.last) = (round.acks.saturating_add(1), now);
        let reached = DEADLINES.iter().filter(|(count, _)| *count == round.count);
        round.deadline = reached
            .map(|(_, time)| now + *time)
            .chain(round.deadline)
            .min();
        if round.is_overdue(now) {
            round.recovery.on_ack(id, now);
        }
    }

    /// Notes any status or reply.
    pub fn on_callback(&mut self, at: Timestamp) {
        if self.need == CallbackNeed::Unused {
            return;
        }
        // The callbacks were set up only now, so the messages before get no receipts.
        if self.heard_at.is_none() {
            self.end_round();
        }
        self.heard_at = self.heard_at.max(Some(at));
    }

    /// Whether callbacks tell what becomes of a message after its ack.
    pub fn hears(&self, now: Timestamp) -> bool {
        self.heard_at.is_some() && self.overdue(now).is_none()
    }

    /// Returns the earliest time of the next trial message, if marketing waits.
    pub fn trial_at(&self, now: Timestamp) -> Option<Timestamp> {
        self.overdue(now)
            .filter(|_| self.need == CallbackNeed::Required)
            .map(|round| round.last + TRIAL_AFTER)
    }

    /// Counts a receipt. If it ends a fault, returns since when callbacks were missing.
    pub(super) fn on_receipt(
        &mut self,
        receipt: Receipt,
        id: WaId,
        now: Timestamp,
    ) -> Option<Timestamp> {
        let round = self.round.as_mut()?;
        if round.receipts == [0; 3] && !round.is_overdue(now) {
            round.acks = round.acks.min(ACKS_BEFORE_FIRST_RECEIPT);
        }
        let count = &mut round.receipts[receipt as usize];
        *count = count.saturating_add(1);
        let has_its_share = *count >= round.acks.div_ceil(ACKS_PER_RECEIPT);
        let has_recovered = round.recovery.on_receipt(id);
        let ended = self.round.take_if(|_| has_its_share || has_recovered)?;
        ended.is_overdue(now).then_some(ended.first)
    }

    pub(super) const fn end_round(&mut self) {
        self.round = None;
    }

    pub(super) fn was_idle_at(&self, time: Timestamp) -> bool {
        self.heard_at.is_none_or(|at| time.since(at) >= IDLE_AFTER)
    }

    pub(super) fn begins_at(&self) -> Option<Timestamp> {
        self.round?.deadline
    }

    pub(super) fn fault(&self, now: Timestamp) -> Option<Fault> {
        let round = self
            .overdue(now)
            .filter(|round| now < round.last + SHOWN_FOR)?;
        Some(Fault {
            cause: if self.heard_at.is_some() {
                FaultCause::CallbacksStopped
            } else {
                FaultCause::NoCallbacks
            },
            since: round.first,
            delays: self.trial_at(now).is_some(),
            failure: None,
        })
    }

    fn overdue(&self, now: Timestamp) -> Option<Round> {
        self.round.filter(|round| round.is_overdue(now))
    }
}

impl Round {
    fn is_overdue(&self, now: Timestamp) -> bool {
        self.deadline.is_some_and(|at| at <= now)
    }
}

impl Recovery {
    fn on_ack(&mut self, id: WaId, now: Timestamp) {
        if self.awaited.is_some_and(|(_, due)| due <= now) {
            *self = Self::default();
        }
        self.awaited.get_or_insert((id, now + RECEIPT_WITHIN));
    }

    /// Returns whether enough messages in a row have got their receipt.
    fn on_receipt(&mut self, id: WaId) -> bool {
        let received = self.awaited.take_if(|(awaited, _)| *awaited == id);
        self.in_a_row += u8::from(received.is_some());
        self.in_a_row >= RECOVERED_AFTER
    }
}
