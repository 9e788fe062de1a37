//! Every state that each contact has had, and every message that the channel has got.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use serde_json::Value;
use zajil_model::contacts::column::Columns;
use zajil_model::id::{BatchId, MessageId};
use zajil_model::message::Payload;
use zajil_model::message::lifecycle::Status;
use zajil_model::people::phone::Phone;
use zajil_model::time::{Clock as _, Timestamp};
use zajil_storage::MessageRecord;

use super::{CAMPAIGN_SECONDS, Shop};
use crate::support::phone;

/// The promise: a message obeys its contact as it was at most this long before it left.
const MINUTE: Duration = Duration::from_mins(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Standing {
    Member,
    Left,
    Deleted,
    /// Gets no message now, and must not be skipped either.
    AwaitsRefill,
    /// Has opted out, or was erased.
    Gone,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Customer {
    pub(super) standing: Standing,
    pub(super) due: u32,
    pub(super) language: &'static str,
}

pub(super) struct Campaign {
    pub(super) id: BatchId,
    /// Those who qualified when the campaign was made.
    pub(super) people: BTreeSet<usize>,
    /// Number of nodes that died while it ran.
    pub(super) deaths: usize,
}

#[derive(Debug)]
struct Sent {
    customer: usize,
    at: Timestamp,
    payload: Payload,
}

#[derive(Default)]
pub(super) struct Ledger {
    /// The states of each customer, with the time of the request that has stored them.
    states: Vec<Vec<(Range<Timestamp>, Customer)>>,
    sent: BTreeMap<MessageId, Sent>,
    noted_frames: usize,
    pub(super) declined: BTreeSet<usize>,
    /// The checked rows by their outcome.
    outcomes: BTreeMap<String, usize>,
}

impl Customer {
    pub(super) fn columns(self) -> Columns {
        let due = self.due.to_string();
        Columns::from_iter([("Due", &*due), ("Language", self.language)])
    }

    fn qualifies(self) -> bool {
        self.standing == Standing::Member && self.due > 0
    }

    fn may_be_skipped(self) -> bool {
        self.due == 0 || !matches!(self.standing, Standing::Member | Standing::AwaitsRefill)
    }
}

impl Ledger {
    pub(super) fn new(customers: usize, now: Timestamp) -> Self {
        let first = Customer {
            standing: Standing::Member,
            due: 100,
            language: "ar",
        };
        Self {
            states: vec![vec![(now..now, first)]; customers],
            ..Self::default()
        }
    }

    pub(super) fn current(&self, at: usize) -> Customer {
        self.states[at].last().unwrap().1
    }

    pub(super) fn debtors(&self) -> BTreeSet<usize> {
        BTreeSet::from_iter((0..self.states.len()).filter(|at| self.current(*at).qualifies()))
    }

    pub(super) fn all_but(&self, standing: Standing) -> Vec<usize> {
        Vec::from_iter((0..self.states.len()).filter(|at| self.current(*at).standing != standing))
    }

    pub(super) fn messages(&self) -> usize {
        self.sent.len()
    }

    pub(super) fn note_change(&mut self, at: usize, customer: Customer, request: Range<Timestamp>) {
        self.states[at].push((request, customer));
    }

    /// Call this before the wall clock jumps, because a frame has only a monotonic time.
    pub(super) fn note_messages(&mut self, shop: &Shop) {
        for frame in shop.nodes.whatsapp().frames().split_off(self.noted_frames) {
            self.noted_frames += 1;
            let sent = Sent {
                customer: customer_of(frame.recipient),
                at: shop.clock.now() - shop.clock.mono().since(frame.at),
                payload: frame.payload,
            };
            // Anything but a template confirms an opt-out.
            if matches!(sent.payload, Payload::Template(_)) {
                let earlier = self.sent.insert(frame.id, sent);
                assert!(earlier.is_none(), "sent twice: {earlier:?}");
            }
        }
    }

    /// Checks that everybody has one row, which was rightly sent or rightly skipped.
    pub(super) async fn check(&mut self, shop: &Shop, campaign: &Campaign) {
        let (mut people, mut unknown) = (BTreeSet::new(), 0);
        for row in rows_of(shop, campaign.id).await {
            let (at, state) = (
                customer_of(row.message().recipient.phone().unwrap()),
                row.state,
            );
            assert!(people.insert(at), "customer {at} has two rows");
            let history = format!("{state:?} for customer {at}: {:#?}", self.states[at]);
            let outcome = if let Some(sent) = self.sent.get(&row.id()) {
                let text = language_and_amount(&sent.payload);
                let is_told = |own: Customer| own.qualifies() && (own.language, own.due) == text;
                let is_right = self.states_before(sent.customer, sent.at).any(is_told);
                assert!(is_right, "{text:?} at {:?}, {history}", sent.at);
                let kind = ["first text", "changed text"][usize::from(state.has_changed_text)];
                kind.to_owned()
            } else if state.status == Status::Unknown {
                unknown += 1;
                "unknown".to_owned()
            } else {
                let mut states = self.states_before(at, state.ended_at.unwrap());
                assert!(states.any(Customer::may_be_skipped), "lost: {history}");
                let reason = state.failure.map(|failure| failure.reason);
                reason.map_or("suppressed".to_owned(), |reason| format!("{reason:?}"))
            };
            *self.outcomes.entry(outcome).or_default() += 1;
        }
        // An erasure hides a row, and a retry copies none of somebody who has opted out.
        let mut odd = people.symmetric_difference(&campaign.people);
        let odd = odd.find(|at| self.current(**at).standing != Standing::Gone);
        assert_eq!(odd, None, "{people:?}");
        // In a test cluster, a killed engine stores attempts until its lease ends, within 7 seconds.
        let in_flight = (7 * self.states.len()).div_ceil(CAMPAIGN_SECONDS as usize);
        assert!(
            unknown <= campaign.deaths * in_flight,
            "{unknown} are unknown"
        );
        let shown = self.check_shown(shop, campaign.id).await;
        *self.outcomes.entry("shown".to_owned()).or_default() += shown;
    }

    /// Checks that Zajil shows each message as the channel got it. Returns their number.
    pub(super) async fn check_shown(&self, shop: &Shop, id: BatchId) -> usize {
        let mut shown = 0;
        for row in rows_of(shop, id).await {
            if let Some(sent) = self.sent.get(&row.id()) {
                assert_eq!(row.message().payload, sent.payload);
                shown += 1;
            }
        }
        shown
    }

    /// Checks that no message has left beside the checked rows, and that the week had each case.
    pub(super) fn check_totals(&self) {
        println!("{:?}", self.outcomes);
        assert_eq!(self.outcomes["shown"], self.sent.len());
        let skips = ["NotInFilter", "LeftGroup", "ContactDeleted"];
        for outcome in skips.into_iter().chain(["first text", "changed text"]) {
            assert!(self.outcomes.contains_key(outcome), "no {outcome}");
        }
    }

    /// Returns each state that a customer may have had in the minute before a time.
    fn states_before(&self, at: usize, time: Timestamp) -> impl Iterator<Item = Customer> {
        let states = &self.states[at];
        let was_replaced = |(request, _): &(Range<Timestamp>, _)| request.end < time - MINUTE;
        let first = states.partition_point(was_replaced).saturating_sub(1);
        let begun = states[first..]
            .iter()
            .filter(move |state| state.0.start <= time);
        begun.map(|(_, customer)| *customer)
    }
}

pub(super) fn phone_of(customer: usize) -> Phone {
    phone(&format!("+96650{customer:07}"))
}

pub(super) fn customer_of(phone: Phone) -> usize {
    (phone.digits() % 10_000_000) as usize
}

async fn rows_of(shop: &Shop, id: BatchId) -> Vec<MessageRecord> {
    let batches = shop.nodes.engine().batches();
    let page = batches.messages(shop.account, id, None, None, 1_000);
    page.await.unwrap().messages
}

fn language_and_amount(payload: &Payload) -> (&str, u32) {
    let Payload::Template(template) = payload else {
        panic!("{payload:?} is no template");
    };
    let parts: Value = serde_json::from_str(template.components.as_ref().unwrap()).unwrap();
    let amount = parts[0]["parameters"][0]["text"].as_str().unwrap();
    (&template.language, amount.parse().unwrap())
}
