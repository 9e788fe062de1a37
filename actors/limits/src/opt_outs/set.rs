//! The opt-outs of one account in memory, against which every message is checked.

use std::ops::Bound;
use std::time::Duration;

use parking_lot::RwLock;
use zajil_model::id::MessageId;
use zajil_model::message::{Payload, Purpose};
use zajil_model::opt_outs::suppression::{
    Cleared, MarkOverride, Obstacle, OptOutRequest, OptOutState, Suppressions,
};
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;

/// A change applies at once for all holders of the set.
#[derive(Debug, Default)]
pub struct SuppressionSet(pub(super) RwLock<Suppressions>);

impl SuppressionSet {
    /// Whether a recipient gets no messages with this purpose.
    pub fn suppresses(&self, recipient: &Address, purpose: Purpose) -> bool {
        self.0.read().suppresses(recipient, purpose)
    }

    pub fn obstacle(&self, recipient: &Address, purpose: Purpose) -> Option<Obstacle> {
        self.0.read().obstacle(recipient, purpose)
    }

    pub fn is_marked(&self, person: &Address) -> bool {
        let all = self.0.read();
        all.has_marks() && all.consent(person).is_marked()
    }

    /// Whether marketing waits until the migration has entered the marks of stored contacts.
    pub fn awaits_marks(&self) -> bool {
        self.0.read().awaits_marks == Some(true)
    }

    /// Like [`Self::suppresses`], without possible opt-outs and marks.
    pub fn has_opted_out(&self, recipient: &Address, purpose: Purpose) -> bool {
        self.0.read().has_opted_out(recipient, purpose)
    }

    /// Wraps a message as [`Cleared`], the proof that its recipient has not opted out.
    ///
    /// # Errors
    /// The message itself, if its recipient opted out.
    pub fn clear<T>(
        &self,
        recipient: &Address,
        purpose: Purpose,
        despite: &MarkOverride,
        message: T,
    ) -> Result<Cleared<T>, T> {
        self.0.read().clear(recipient, purpose, despite, message)
    }

    pub fn is_erased(&self, address: &Address, stored_at: Timestamp) -> bool {
        self.0.read().is_erased(address, stored_at)
    }

    /// Returns the first time that the erasure of an address does not cover.
    pub fn after_erasure(&self, address: &Address) -> Option<Timestamp> {
        Some(self.consent(address).erased_at()? + Duration::from_micros(1))
    }

    /// Returns the first time that neither an erasure of an address covers, nor a move away from it.
    /// New messages count as stored then, because the clock may not have reached it.
    pub fn new_since(&self, address: &Address) -> Option<Timestamp> {
        let consent = self.consent(address);
        Some(consent.erased_at().max(consent.left_at())? + Duration::from_micros(1))
    }

    pub fn has_left(&self, address: &Address, stored_at: Timestamp) -> bool {
        self.0.read().has_left(address, stored_at)
    }

    /// Whether somebody has left an address, and has not come back.
    pub fn was_left(&self, address: &Address) -> bool {
        self.has_left(address, Timestamp::default())
    }

    pub fn has_move_since(&self, at: Timestamp) -> bool {
        self.0.read().has_move_since(at)
    }

    /// Whether a message has a file whose sender was erased.
    pub fn has_erased_file(&self, payload: &Payload) -> bool {
        let mut origins = payload.files().filter_map(|file| file.origin.as_ref());
        origins.any(|origin| {
            let is_erased = |address| self.is_erased(address, origin.received_at);
            origin.sender.iter().any(is_erased)
        })
    }

    pub fn has_erasure_since(&self, at: Timestamp) -> bool {
        self.0.read().has_erasure_since(at)
    }

    /// Number of addresses that are opted out.
    pub fn len(&self) -> usize {
        self.0.read().len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn consent(&self, recipient: &Address) -> OptOutState {
        self.0.read().consent(recipient)
    }

    /// Whether one of the addresses has a request that another lacks.
    pub fn tells_apart(&self, addresses: &[Address]) -> bool {
        addresses
            .windows(2)
            .any(|pair| self.consent(&pair[0]) != self.consent(&pair[1]))
    }

    /// Whether a request would add anything to the set.
    pub fn is_changed_by(&self, request: &OptOutRequest) -> bool {
        let known = self.consent(&request.recipient);
        known.merged(OptOutState::of(request)) != known
    }

    pub(super) fn merge(&self, recipient: &Address, consent: OptOutState) {
        self.0.write().merge(recipient, consent);
    }

    pub(super) fn add(&self, request: &OptOutRequest) {
        self.merge(&request.recipient, OptOutState::of(request));
    }

    pub(super) fn is_listed(&self, reply: MessageId) -> bool {
        self.0.read().is_listed(reply)
    }

    /// Number of people with a possible opt-out.
    pub fn undecided(&self) -> usize {
        self.0.read().undecided().len()
    }

    pub(super) fn undecided_page(
        &self,
        below: Option<&Address>,
        skip: usize,
        limit: usize,
    ) -> Vec<Address> {
        let (all, end) = (
            self.0.read(),
            below.cloned().map_or(Bound::Unbounded, Bound::Excluded),
        );
        let page = all.undecided().range((Bound::Unbounded, end)).rev();
        page.skip(skip).take(limit).cloned().collect()
    }

    /// Sets whether people with a possible opt-out get marketing.
    pub(super) fn change_choice(&self, change: impl FnOnce(Option<bool>) -> bool) {
        let choice = &mut self.0.write().sends_while_undecided;
        *choice = Some(change(*choice));
    }

    pub(super) fn change_wait(&self, change: impl FnOnce(Option<bool>) -> bool) {
        let awaits = &mut self.0.write().awaits_marks;
        *awaits = Some(change(*awaits));
    }

    pub(super) fn has_guesses(&self) -> bool {
        self.undecided() > 0 || self.0.read().has_marks()
    }

    pub(super) fn forget_choice(&self) {
        self.0.write().sends_while_undecided = None;
    }

    /// Whether an outdated choice would stop a message now, or let the next person's pass.
    pub(super) fn depends_on_choice(&self) -> bool {
        let all = self.0.read();
        !all.undecided().is_empty() || all.sends_while_undecided == Some(true)
    }

    /// Returns opted-out addresses in descending order.
    pub(super) fn page(&self, below: Option<&Address>, skip: usize, limit: usize) -> Vec<Address> {
        self.0.read().opted_out_below(below, skip, limit)
    }
}
