//! Collects the facts for a [verdict](zajil_model::instance::verdict), which both sending and the views use.

use zajil_model::instance::verdict::{Count, MessageFacts, NodeFacts, NumberFacts, Place};
use zajil_model::message::{MessageRef, Purpose};
use zajil_model::opt_outs::suppression::MarkOverride;
use zajil_model::time::Timestamp;

use crate::actor::InstanceState;
use crate::actor::daily_limit::ReplyWindow;

impl InstanceState {
    pub(super) fn number_facts(&self, node: NodeFacts) -> NumberFacts {
        let (now, instance) = (self.me.now(), &self.me.instance);
        let awaits_release = self.inbox.awaits_release || self.me.context.node.is_sending_held();
        let lost = self.outbox.lost_answers();
        NumberFacts {
            node,
            is_paused: instance.paused || instance.held || awaits_release,
            is_offline: !self.session.is_online() || self.holds.is_blocked(now),
            is_moving: self.housekeeping.is_draining(),
            lacks_opt_outs: !self.opt_outs.are_known(),
            hold: self.holds.of_all(now).cloned(),
            seeks_trial: self.review.seeks_trial(now),
            has_outage: lost.is_outage(),
            is_probing: lost.is_stopped(),
            probes_at: lost.probes_at().map(|at| self.me.wall(at)),
            cap: self.cap.wait(now),
            ..NumberFacts::default()
        }
    }

    /// Returns the marks that the batch of a message overrides.
    pub(super) fn despite(&self, message: &MessageRef) -> &MarkOverride {
        let source = message.message().copied_from;
        let batch = source.and(message.chunk().queue.batch());
        let part = batch.and_then(|batch| self.inbox.part_state(batch));
        part.map_or(MarkOverride::NONE, |part| {
            part.rules.despite.for_row(source)
        })
    }

    pub(super) fn rows_capped_until(&self) -> Option<Timestamp> {
        let kept = self.me.instance.pace.singles_percent;
        self.cap.usage()?.stops_campaigns_until(kept, self.me.now())
    }

    /// Returns the holds and limits of a message. The caller adds where the message is, and the
    /// reasons to settle it.
    pub(super) fn message_facts(
        &self,
        message: &MessageRef,
        window: ReplyWindow,
        is_prepared: bool,
    ) -> MessageFacts<'_> {
        let (now, holds) = (self.me.now(), &self.holds);
        let is_row = message.chunk().queue.batch().is_some();
        let daily_limit = match self.place(Count::DailyLimit, message, is_prepared) {
            Place::Granted if !is_prepared => self.place_in_own_limit(message, window),
            place => place,
        };
        let purpose = || self.opt_outs.purpose_of(message);
        let judged = self.judged(message.id());
        MessageFacts {
            is_prepared,
            hold: holds
                .of(message, now)
                .filter(|_| !self.review.is_trial(message, holds.saved(), now)),
            awaits_marks: purpose() == Purpose::Marketing && self.opt_outs.awaits_marks(),
            awaits_clock: is_row && self.me.context.node.clock.is_in_doubt(),
            awaits_callbacks: !is_prepared && self.faults.delays(message.id(), purpose, now),
            repeats_until: self
                .faults
                .repeats_until()
                .filter(|_| purpose() == Purpose::Marketing),
            // A prepared message has been counted.
            capped_until: (is_row && !is_prepared)
                .then(|| self.rows_capped_until())
                .flatten(),
            original: self.place(Count::Original, message, is_prepared),
            daily_limit,
            full_limit: (daily_limit != Place::Granted)
                .then(|| self.limit_hold(is_row, now))
                .flatten(),
            contact: self.place(Count::Contact, message, is_prepared),
            skip: judged.and_then(|row| row.verdict.reason_to_skip()),
            closed_until: self.closed_until(message),
            marketing_cap: self.place(Count::MarketingCap, message, is_prepared),
            ..MessageFacts::default()
        }
    }
}
