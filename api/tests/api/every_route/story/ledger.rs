//! The messages that the shop has asked for, and whether each must leave, may leave or must not.

use std::collections::BTreeMap;

use zajil_model::message::Purpose;

use super::people::{Change, Number, People};
use super::routes::Route;

#[derive(Debug)]
pub(crate) struct Ledger {
    pub(crate) people: People,
    /// By the label in their content, and by recipient.
    messages: BTreeMap<(u32, Number), Message>,
    labels: u32,
}

#[derive(Debug)]
struct Message {
    route: Route,
    purpose: Purpose,
    /// Whether something has stood in its way at some time. A skip is final, so Zajil need not send
    /// the message even if nothing stops it any more.
    was_stopped: bool,
    /// Whether its recipient has since left the number, or was erased.
    is_void: bool,
    has_left: bool,
}

impl Ledger {
    pub(super) const fn new(people: People) -> Self {
        Self {
            people,
            messages: BTreeMap::new(),
            labels: 0,
        }
    }

    /// Notes a message to everybody whom the route addresses. Returns the label for its content.
    pub(crate) fn on_requested(&mut self, route: Route, purpose: Purpose) -> String {
        self.labels += 1;
        for (number, known) in &self.people.numbers {
            if known.is_addressed(route, purpose) {
                let message = Message {
                    route,
                    purpose,
                    was_stopped: known.stops(route, purpose),
                    is_void: false,
                    has_left: false,
                };
                self.messages.insert((self.labels, *number), message);
            }
        }
        format!("#{}#", self.labels)
    }

    /// `people` are those after the change.
    pub(super) fn on_changed(&mut self, change: &Change, people: People) {
        self.people = people;
        for ((_, number), message) in &mut self.messages {
            let (known, Message { route, purpose, .. }) = (&self.people.numbers[number], &*message);
            let is_free = known.is_addressed(*route, *purpose) && !known.stops(*route, *purpose);
            message.was_stopped |= !is_free;
            if let Change::Erase(gone) | Change::Move { from: gone, .. } = change {
                message.is_void |= gone == number;
            }
        }
    }

    /// Judges a message that has left since the last change.
    pub(super) fn on_sent(&mut self, number: Number, content: &str) {
        let label = content.split('#').nth(1).and_then(|text| text.parse().ok());
        let message = label.and_then(|label| self.messages.get_mut(&(label, number)));
        let Some(message) = message else {
            panic!("{number} has got a message that was not for them: {content}");
        };
        let known = &self.people.numbers[&number];
        let is_stopped = known.stops(message.route, message.purpose) && !known.is_given_up;
        assert!(
            !is_stopped && !message.is_void,
            "{number} must not get {content}: {message:?}, {known:?}"
        );
        message.has_left = true;
        if message.route.overrides_status() && known.stops(Route::Contacts, message.purpose) {
            self.people.cases.insert("a campaign overrides a mark");
        }
    }

    /// Describes the messages that must still leave.
    pub(super) fn missing(&self, purpose: Purpose) -> Vec<String> {
        let is_missing = |message: &Message| {
            message.purpose == purpose
                && !(message.has_left || message.was_stopped || message.is_void)
        };
        let missing = self.messages.iter().filter(|(_, own)| is_missing(own));
        missing
            .map(|((label, number), message)| format!("#{label}# to {number}: {:?}", message.route))
            .collect()
    }
}
