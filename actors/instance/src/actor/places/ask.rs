//! Asks for the places of a group of messages, and notes the answers.

use std::time::Duration;

use zajil_actors_limits::marketing_cap::Ticket;
use zajil_actors_records::batch_parts::JudgedRow;
use zajil_model::id::MessageId;
use zajil_model::instance::send_window::WindowEntry;
use zajil_model::instance::verdict::Place;
use zajil_model::opt_outs::marketing_cap::{USE_WITHIN, group_size};
use zajil_model::time::{Mono, Timestamp};

use super::limit::Terms;
use super::{COUNTS, Count, KnownPlace, PlaceState, SUBMIT_WITHIN};
use crate::actor::daily_limit::ReplyWindow;
use crate::actor::message_window::QueuedMessage;
use crate::actor::{InstanceMsg, InstanceState};

/// Returns how many messages of a group are left when the next group asks. Rows are judged earlier,
/// so that the marketing cap finds rows to ask for.
const fn left_at_next_ask(count: Count, group: usize) -> usize {
    match count {
        Count::Contact => group * 3 / 4,
        _ => group / 4,
    }
}

impl InstanceState {
    pub(in crate::actor) fn ask_for_places(&mut self, now: Timestamp, mono: Mono) {
        for count in COUNTS {
            self.ask_in(count, now, mono);
        }
    }

    /// Sends the next request, unless one is on its way.
    fn ask_in(&mut self, count: Count, now: Timestamp, mono: Mono) {
        let places = &mut self.places[count];
        if places.unasked.is_empty() || places.asked_at.is_some() {
            return;
        }
        places.asked_at = Some(mono);
        if count == Count::Contact {
            return self.ask_for_verdicts(now);
        }
        places.use_by = (now + USE_WITHIN).max(places.use_by + Duration::from_micros(1));
        let (mut tickets, mut terms, mut ids) = (Vec::new(), Vec::new(), Vec::new());
        for id in std::mem::take(&mut places.unasked) {
            if let Some(place) = places.known.get_mut(&id) {
                place.use_by = places.use_by;
                tickets.push(place.ticket(id));
                terms.push(place.terms);
                ids.push(id);
            }
        }
        let (caps, send) = (self.me.context.marketing_caps.clone(), self.me.sender());
        let (account, instance) = (self.me.instance.account, self.me.id());
        let was_failing = places.failed_at.is_some();
        let is_simulated = self.me.instance.is_simulated();
        let (limit, holders) = (self.limit_client(), self.me.context.holders.clone());
        self.me.context.node.tasks.spawn(async move {
            let decided = |taken: Vec<bool>| taken.into_iter().map(Some).collect();
            let taken = match count {
                Count::Original => Box::pin(holders.take(&ids)).await.map(decided),
                Count::Contact => return,
                Count::MarketingCap => {
                    let caps = caps.for_numbers(is_simulated);
                    Box::pin(caps.take(account, &tickets)).await.map(decided)
                }
                Count::DailyLimit => {
                    let taken = Box::pin(limit.take(&tickets, &mut terms)).await;
                    if !matches!(&taken, Ok((answers, _)) if !answers.contains(&None)) {
                        // So the next attempt does not read the same windows again.
                        let closed = ids.iter().zip(terms).filter(|(_, one)| one.is_closed);
                        send(InstanceMsg::WindowsRead(
                            closed.map(|(id, _)| (*id, None)).collect(),
                        ));
                    }
                    taken.map(|(answers, usage)| {
                        send(InstanceMsg::PeopleCounted(usage));
                        answers
                    })
                }
            };
            if let (Err(error), false) = (&taken, was_failing) {
                tracing::warn!(%instance, ?error, ?count, "messages wait for an unreadable count");
            }
            let mut taken = taken.into_iter().flatten();
            let answer = |ticket: &Ticket| (ticket.message, taken.next().flatten());
            let answers = tickets.iter().map(answer).collect();
            send(InstanceMsg::PlacesAnswered(count, answers));
        });
    }

    pub(in crate::actor) fn on_places_answered(
        &mut self,
        count: Count,
        answers: Vec<(MessageId, Option<bool>)>,
    ) {
        let (places, now, mono) = (&mut self.places[count], self.me.now(), self.me.mono());
        let was_failing = places.is_failing(mono);
        let has_failed = answers.iter().any(|(_, is_taken)| is_taken.is_none());
        let asked_at = places.asked_at.take().filter(|_| !has_failed);
        places.answer_time = asked_at.map_or(Duration::ZERO, |at| mono.since(at));
        (places.failed_at, places.is_awaited) = (has_failed.then_some(mono), false);
        places.returns.check_soon(mono);
        for (id, is_taken) in answers {
            if let Some(place) = places.known.get_mut(&id) {
                place.state = match is_taken {
                    Some(true) => PlaceState::Taken,
                    Some(false) => PlaceState::Denied,
                    None => PlaceState::Unanswered,
                };
            }
        }
        self.part_rates.lead.on_answered(self.places.answer_time());
        if was_failing && !has_failed {
            self.hasten_delayed(now);
        }
    }

    /// Adds a message and the next ones of its queue to the next request.
    pub(super) fn add_group(
        &mut self,
        count: Count,
        first: &WindowEntry<QueuedMessage>,
        now: Timestamp,
    ) {
        let (mono, last) = (self.me.mono(), self.places[count].groups.get(&first.queue));
        let answer_time = self.places.answer_time();
        let size = last.map_or(1, |(size, at)| {
            group_size(*size, mono.since(*at), answer_time, self.outbox.rate())
        });
        let lacks_place = |entry: &&WindowEntry<QueuedMessage>| {
            let message = &entry.item.message;
            self.places[count]
                .state(entry.id, now + SUBMIT_WITHIN)
                .is_none()
                && self.needs_place(count, message)
                // A copy that may yet lose its row would take the person's place from the winner.
                && (count == Count::Original
                    || self.place(Count::Original, message, false) == Place::Granted)
                // An erased person has no contact, which must not look like a broken import.
                && (count != Count::Contact || !self.opt_outs.is_erased(entry))
                // A row that is going to be skipped would take a place from another message.
                && (count != Count::MarketingCap || self.has_passed(message))
        };
        let next = std::iter::once(first).chain(self.window.ready_of(first.queue));
        let group: Vec<_> = next.filter(lacks_place).take(size).collect();
        self.places[count]
            .groups
            .insert(first.queue, (group.len(), mono));
        for (index, entry) in group.iter().enumerate() {
            let place = KnownPlace {
                recipient: entry.recipient.clone(),
                state: PlaceState::Asked,
                use_by: now,
                is_doubtful: entry.item.doubtful,
                asks_for_more: index + left_at_next_ask(count, group.len()) == group.len(),
                terms: Terms {
                    is_row: entry.queue.batch().is_some(),
                    is_closed: entry.item.window == ReplyWindow::Closed,
                },
                judged: JudgedRow::default(),
            };
            self.places[count].known.insert(entry.id, place);
            self.places[count].unasked.push(entry.id);
        }
    }
}
