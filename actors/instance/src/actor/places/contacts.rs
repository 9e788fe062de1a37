//! Asks for the [verdicts](zajil_model::batch::turn) on rows that are about to leave.
//!
//! If the next rows of a queue are mostly suspect, or cannot be judged, only that queue waits.

use std::collections::BTreeMap;
use std::sync::Arc;

use zajil_actors_records::batch_parts::{JudgedRow, StoredBatches};
use zajil_actors_records::changed_texts;
use zajil_model::batch::turn::brake::SAMPLED_ROWS;
use zajil_model::batch::turn::{RowVerdict, Tally};
use zajil_model::id::MessageId;
use zajil_model::instance::send_window::WindowEntry;
use zajil_model::instance::verdict::Place;
use zajil_model::message::{MessageRef, Queue};
use zajil_model::opt_outs::marketing_cap::USE_WITHIN;
use zajil_model::problem::Problem;
use zajil_model::time::Timestamp;
use zajil_tasks::join_all;

use super::{Count, PlaceState};
use crate::actor::message_window::QueuedMessage;
use crate::actor::{InstanceMsg, InstanceState};

/// The rows of one queue that have asked together.
#[derive(Debug)]
pub struct JudgedQueue {
    queue: Queue,
    rows: Vec<MessageRef>,
    /// With the tally of the queue's next rows.
    result: Result<(Vec<JudgedRow>, Tally), Problem>,
}

struct Question {
    queue: Queue,
    rows: Vec<MessageRef>,
    /// Further rows, which are judged only to decide about the brake.
    sample: Vec<MessageRef>,
    is_braked: bool,
}

impl InstanceState {
    pub(super) fn is_judged(&self, message: &MessageRef) -> bool {
        let batch = message.chunk().queue.batch();
        let part = batch.and_then(|batch| self.inbox.part_state(batch));
        let is_of_audience = message.message().copied_from.is_some();
        part.is_some_and(|part| {
            part.rules.judges_lists || (part.rules.is_checked && is_of_audience)
        })
    }

    /// Returns the verdict on a row, unless that is too old.
    pub(in crate::actor) fn judged(&self, id: MessageId) -> Option<&JudgedRow> {
        let place = self.places[Count::Contact].known.get(&id)?;
        (self.me.now() < place.use_by).then_some(&place.judged)
    }

    /// Returns when the zone of a row opens, where the gate of its queue does not tell.
    pub(in crate::actor) fn closed_until(&self, row: &MessageRef) -> Option<Timestamp> {
        let (queue, judged) = (row.chunk().queue, self.judged(row.id()));
        let zone = match judged.and_then(|judged| judged.moved_to) {
            None if !self.inbox.opens_for_moved_rows(queue) => return None,
            moved_to => moved_to.or(queue.zone()),
        };
        let hours = self.inbox.part_state(queue.batch()?)?.hours_in(zone)?;
        hours.span(self.me.now()).opens_at()
    }

    pub(super) fn has_passed(&self, message: &MessageRef) -> bool {
        let is_skipped = |row: &JudgedRow| row.verdict.reason_to_skip().is_some();
        self.place(Count::Contact, message, false) == Place::Granted
            && !self.judged(message.id()).is_some_and(is_skipped)
            && self.closed_until(message).is_none()
    }

    /// Gives a row the text of its verdict, unless an earlier attempt may have arrived. Call this
    /// just before its attempt is added to the next append, which then stores both.
    pub(in crate::actor) fn change_text(&mut self, row: &mut WindowEntry<QueuedMessage>) {
        let item = &mut row.item;
        if let Some(RowVerdict::SendChanged(text)) = self.judged(row.id).map(|row| &row.verdict)
            // A restore also doubts rows without attempts. Nobody knows what those may have sent.
            && !(item.doubtful && row.attempts > 0)
        {
            item.message = item
                .message
                .with_message(item.message.message().with_text(text));
            item.changed_text = Some(Arc::clone(text));
        }
        // Every attempt stores the text, because the append of an earlier one may have failed.
        let text = item.changed_text.as_ref();
        if let Some(write) = text.and_then(|text| changed_texts::write(&item.message, text)) {
            self.outcomes.add_changed_text(row.id, self.me.now(), write);
        }
    }

    pub(super) fn ask_for_verdicts(&mut self, now: Timestamp) {
        let (places, mut queues) = (
            &mut self.places[Count::Contact],
            BTreeMap::<_, Vec<_>>::new(),
        );
        for id in std::mem::take(&mut places.unasked) {
            match (self.window.get(id), places.known.get_mut(&id)) {
                (Some(row), Some(place)) => {
                    place.use_by = now + USE_WITHIN;
                    queues
                        .entry(row.queue)
                        .or_default()
                        .push(row.item.message.clone());
                }
                _ => drop(places.known.remove(&id)),
            }
        }
        let questions = Vec::from_iter(
            queues
                .into_iter()
                .map(|(queue, rows)| self.question(queue, rows)),
        );
        let (context, send) = (Arc::clone(&self.me.context), self.me.sender());
        self.me.context.node.tasks.spawn(async move {
            let asked = questions
                .into_iter()
                .map(|question| question.ask(&*context.batches));
            send(InstanceMsg::RowsJudged(join_all(asked).await));
        });
    }

    pub(in crate::actor) fn on_rows_judged(&mut self, queues: Vec<JudgedQueue>) {
        let mut answers = Vec::new();
        for JudgedQueue {
            queue,
            rows,
            result,
        } in queues
        {
            let is_braked = self.set_brake(queue, result.as_ref().map(|(_, tally)| *tally));
            let verdicts = result.ok().filter(|_| !is_braked);
            let mut verdicts = verdicts.into_iter().flat_map(|(verdicts, _)| verdicts);
            let (known, mut last_to_send) = (&mut self.places[Count::Contact].known, None);
            for row in &rows {
                match (verdicts.next(), known.get_mut(&row.id())) {
                    (Some(judged), Some(place)) if place.state == PlaceState::Asked => {
                        if judged.verdict.reason_to_skip().is_none() {
                            last_to_send = Some(row);
                        }
                        place.judged = judged;
                        answers.push((row.id(), Some(true)));
                    }
                    _ => drop(known.remove(&row.id())),
                }
            }
            if let Some((batch, row)) = queue.batch().zip(last_to_send) {
                self.inbox.part(batch).last_sent = Some(row.with_message(row.message().clone()));
            }
        }
        self.on_places_answered(Count::Contact, answers);
    }

    fn question(&self, queue: Queue, rows: Vec<MessageRef>) -> Question {
        let waiting = self
            .window
            .ready_of(queue)
            .filter(|row| !self.opt_outs.is_erased(row));
        let waiting = waiting.map(|row| &row.item.message);
        let others = waiting.filter(|other| rows.iter().all(|row| row.id() != other.id()));
        let mut sample = Vec::from_iter(
            others
                .take(SAMPLED_ROWS.saturating_sub(rows.len()))
                .cloned(),
        );
        // The last row of a list cannot tell by itself whether its whole group is gone.
        if rows.len() + sample.len() == 1 {
            sample.extend(self.inbox.last_sent(queue).cloned());
        }
        Question {
            queue,
            rows,
            sample,
            is_braked: self.inbox.brake(queue).is_some(),
        }
    }
}

impl Question {
    async fn ask(self, batches: &dyn StoredBatches) -> JudgedQueue {
        let result = async {
            let (verdicts, mut tally) = (batches.judge(&self.rows).await?, Tally::default());
            verdicts.iter().for_each(|row| tally.add(&row.verdict));
            if tally.suspects() > 0 || self.is_braked {
                let others = batches.judge(&self.sample).await?;
                others.iter().for_each(|row| tally.add(&row.verdict));
            }
            Ok((verdicts, tally))
        };
        JudgedQueue {
            result: result.await,
            queue: self.queue,
            rows: self.rows,
        }
    }
}
