//! One turn of the actor: a message from its mailbox, and then all work that is possible.

use zajil_model::instance::verdict::Cause;

use crate::actor::queue_reader::ChunkOrder;
use crate::actor::{InstanceMsg, InstanceState, outage, requests};

impl InstanceState {
    pub(super) fn handle_message(&mut self, msg: InstanceMsg) {
        match msg {
            InstanceMsg::Stored(chunk) => self.on_stored(chunk, ChunkOrder::InOrder),
            InstanceMsg::StoredOutOfOrder(chunk) => self.on_stored(chunk, ChunkOrder::OutOfOrder),
            InstanceMsg::BacklogGrew => self.inbox.grew(&self.me.handle),
            InstanceMsg::PartAppended(batch) => self.on_part_grew(batch),
            InstanceMsg::DueAt(due) => self.schedule.due_at(due),
            InstanceMsg::Part(batch, part, reply) => self.on_part(batch, *part, reply),
            InstanceMsg::PartRead(batch, part) => self.on_part_read(batch, part),
            InstanceMsg::Due => self.housekeeping.on_wake(self.me.mono()),
            InstanceMsg::Loaded(loaded) => self.on_loaded(*loaded),
            InstanceMsg::Scheduled(scheduled) => self.on_scheduled(scheduled),
            InstanceMsg::ExpiryScanned(scanned) => self.on_expiry_scanned(*scanned),
            InstanceMsg::AppendFinished => {}
            InstanceMsg::Suppressions(Some(set)) => self.opt_outs.set(set),
            InstanceMsg::Suppressions(None) => self.me.read_opt_outs(),
            InstanceMsg::MovedToMarketing(moved) => self.opt_outs.set_moved(moved),
            InstanceMsg::Opened(generation, result) => {
                self.session.on_opened(&mut self.me, generation, result);
            }
            InstanceMsg::TransportStopped => {
                self.process_events();
                self.session.on_stopped();
            }
            InstanceMsg::WindowsRead(windows) => self.on_windows_read(windows),
            InstanceMsg::PlacesAnswered(count, answers) => self.on_places_answered(count, answers),
            InstanceMsg::PeopleCounted(usage) => self.on_people_counted(usage),
            InstanceMsg::Probed(is_good) => {
                let mono = self.me.mono();
                self.outbox.lost_answers_mut().on_probed(is_good, mono);
            }
            InstanceMsg::CapWritten(written) => self.cap.on_written(*written),
            InstanceMsg::TransportEvents => self.process_events(),
            InstanceMsg::Apply(instance, reply) => self.on_apply(instance, reply),
            InstanceMsg::ReviewHolds(reply) => self.review_now(Some(reply)),
            InstanceMsg::SkipWait(reply) => {
                self.faults.skip_wait(self.me.now());
                self.skip_report_of_trial(self.me.now());
                self.housekeeping.request_checkpoint();
                requests::answer(reply, ());
            }
            InstanceMsg::TrialPassed(scope) => self.end_tested_holds(scope, self.me.now()),
            InstanceMsg::RepeatTrial => self.repeat_trial(self.me.now()),
            InstanceMsg::HealthRead(read, reply) => self.on_health(*read, reply),
            InstanceMsg::Connect => self.session.reopen(&self.me),
            InstanceMsg::Pairing(action, reply) => {
                requests::answer(reply, self.session.pair(&self.me, action));
            }
            InstanceMsg::Transport(reply) => {
                let is_usable = self.session.is_online() && self.me.may_send();
                requests::answer(
                    reply,
                    self.session.transport().filter(|_| is_usable).cloned(),
                );
            }
            InstanceMsg::Discard(reply) => self.session.unlink(&self.me, reply),
            InstanceMsg::Cancel(id, reply) => self.on_cancel(id, reply),
            InstanceMsg::Skip(rows, reply) => self.on_skip(rows, reply),
            InstanceMsg::RowsJudged(queues) => self.on_rows_judged(queues),
            InstanceMsg::Purge(reply) => self.on_purge(reply),
            InstanceMsg::PurgeStored(last) => self.on_purged(last),
            InstanceMsg::Reload => self.reload(),
            InstanceMsg::Barrier(reply) => requests::answer(reply, ()),
            InstanceMsg::View(reply) => requests::answer(reply, self.view()),
            InstanceMsg::Outlook(content, reply) => {
                requests::answer(reply, self.outlook(&content));
            }
            InstanceMsg::Figures(reply) => requests::answer(reply, self.figures()),
            InstanceMsg::Obstacle(request, reply) => self.find_obstacle(*request, reply),
            InstanceMsg::Waiting(record, reply) => {
                requests::answer(reply, self.waiting_for(&record));
            }
            InstanceMsg::StopSending(reply) => self.housekeeping.await_session_end(reply),
            InstanceMsg::Handover(reply) => {
                self.outbox.abandon_in_flight();
                self.housekeeping.await_quiet(reply);
            }
            InstanceMsg::Drain => {
                self.housekeeping.drain();
                self.requeue_all(Cause::Moving);
            }
        }
    }

    /// Does all work that is possible now, and requests a wake-up for the time when more is due.
    pub(super) fn make_progress(&mut self) {
        let (now, mono) = (self.me.now(), self.me.mono());
        self.follow_parts(now);
        self.outbox.release_early(mono, &self.claims);
        self.process_appended(now, mono);
        while let Some(id) = self.outbox.next_timed_out(mono) {
            self.on_ambiguous(id, now);
        }
        self.settle_unreported(now);
        self.session.open_when_due(&self.me, now);
        self.expire(now);
        // Nobody reports the return of the lease or of disk space, so the actor polls for both.
        let node = self.me.node_facts();
        self.outbox.set_brake(self.braked_until(mono));
        if self.outbox.lost_answers_mut().begin_probe(mono) {
            outage::probe(&self.me, &self.session);
        }
        self.review_when_due(now);
        self.follow_faults(now, node);
        let number = self.number_facts(node);
        let has_sent = number.stop().is_none() && self.submit_due(&number);
        if has_sent {
            // Answers may have arrived during the submission.
            self.process_events();
        }
        let number = self.number_facts(node);
        if number.stop().is_none() {
            self.prepare(&number);
            self.daily_limit.read_windows(&self.me, &self.session);
        } else if let Some(stop) = number.stop()
            && self.claims.are_taken()
        {
            // Nothing can be sent now, so return the prepared messages to their queues. Otherwise,
            // if the actor crashed, the next one would not know whether they were submitted. The
            // channel cannot detect repeated ids, so the next actor might have to settle them as
            // `unknown`.
            self.requeue_all(stop.cause);
        }
        if !self.housekeeping.is_draining() {
            self.end_passes(now);
            self.check_queues(now, mono);
        }
        self.window.free_unused();
        self.outbox.free_unused();
        let bytes = self.window.bytes();
        self.housekeeping
            .count_bytes(bytes, &self.me.context.window_bytes);
        // Check again, because a hold may have begun in this turn.
        let number = self.number_facts(node);
        let can_send = number.stop().is_none();
        self.follow_waits(&number, now);
        self.ask_for_places(now, mono);
        self.give_places_back(now, mono, can_send);
        self.wake_when_needed(now, mono, node.may_send(), can_send);
        if can_send && self.outbox.submits_at_next_tick(mono) {
            self.me.events.suspend_notifications();
        }
        let next_group = self.outbox.next_group_at(mono).filter(|_| can_send);
        self.defers_events = next_group.is_some();
        self.me.events.set_paced_until(next_group);
        self.linked.finish(&self.me, &mut self.outcomes);
        self.finish_appends(mono, can_send);
        let is_braked = self.outbox.braked_until().is_some();
        let is_stuck = !has_sent && !is_braked && number.should_send() && self.has_unsent_due();
        self.me.handle.set_stuck(is_stuck, mono);
        let awaits_delivery = self.review.has_sent_trial() || self.faults.is_failing();
        self.me.handle.reports.await_delivery(awaits_delivery);
    }
}
