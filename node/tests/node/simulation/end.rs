//! The end of a run: the faults stop, every row must be accounted for, and then retention must delete
//! all that people wrote or got.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::RngExt as _;
use zajil_model::batch::turn::brake::BRAKE_PATIENCE;
use zajil_model::id::BatchId;
use zajil_model::message::lifecycle::Status;
use zajil_model::message::refusal::Reason;
use zajil_storage::MessageRecord;

use super::campaigns::campaign_of;
use super::choices::{Choices, PRIVATE, text};
use super::clock::{DAY, HOUR, SECOND};
use super::ledger::{Fate, Row};
use super::world::{RETENTION, World};

/// Days that the operator lets pass after each round, for waits after 131049, caps and plans.
const ROUNDS: [u32; 10] = [0, 0, 2, 0, 7, 0, 2, 2, 2, 2];

/// The 37 days of a batch, and what a wrong clock can add.
const BATCH_AGE: Duration = Duration::from_secs(39 * 86_400);

/// Messages are deleted by the week, and the clock may have been a day ahead.
const SLACK: Duration = Duration::from_secs(9 * 86_400);

impl World {
    pub(super) fn end(&mut self) {
        self.end_faults();
        let mut open = self.open_rows();
        for days in ROUNDS {
            if open.is_empty() {
                break;
            }
            if days > 0 {
                self.stop_for(days * DAY - 2 * HOUR);
                self.wait(SECOND);
            }
            for batch in self.list("/batches?per_page=100") {
                if open.keys().any(|row| campaign_of(&batch) == row.campaign) {
                    self.finish(&batch);
                }
            }
            self.wait(10 * SECOND);
            open = self.open_rows();
        }
        for (row, copies) in open {
            let states = copies
                .iter()
                .map(|copy| (copy.chunk.queue.batch(), copy.state.status));
            self.fail(format!(
                "no advice sends {row}: {:?}",
                Vec::from_iter(states)
            ));
        }
        self.check_retention();
    }

    fn end_faults(&mut self) {
        self.note("the faults end");
        self.outside.lock().has_faults = false;
        self.set_full(false);
        self.set_clock(0);
        self.release();
        self.call(
            "suspend_account",
            &mut Choices::from([("suspended", "false".to_owned())]),
        );
        self.call(
            "update_account",
            &mut Choices::from([("cap", "null".to_owned())]),
        );
        for instance in self.list("/instances") {
            for route in ["connect_instance", "resume_instance"] {
                self.call(
                    route,
                    &mut Choices::from([("instance", text(&instance["id"]))]),
                );
            }
        }
        self.wait(12 * SECOND);
    }

    fn finish(&mut self, batch: &serde_json::Value) {
        let id = text(&batch["id"]);
        let choices = &mut Choices::from([("batch", id.clone())]);
        let waits = self.get(&format!("/batches/{id}"))["waiting"].to_string();
        if waits.contains("recipients_missing") {
            // Nobody fills the group again, so the campaign has to end this wait by itself.
            self.wait(BRAKE_PATIENCE + 10 * SECOND);
        }
        // Only the operator knows that no more rows follow.
        if !self.follow_advice(&id)
            && batch["sealed"] == false
            && self.succeeds("seal_batch", choices)
        {
            self.follow_advice(&id);
        }
    }

    /// Returns the rows that are neither sent, nor `unknown`, nor excluded for a true reason.
    fn open_rows(&mut self) -> BTreeMap<Row, Vec<MessageRecord>> {
        self.check_statuses();
        let mut rows: BTreeMap<_, Vec<_>> = BTreeMap::new();
        // The rows of a changed draft are those of its replacement, once that is complete.
        let mut void = self.list("/batches?per_page=100");
        void.retain(|batch| {
            !batch["replaced_by"].is_null()
                || batch["start_refusal"]["code"] == "replacement_unfinished"
        });
        for record in self.disk.messages() {
            let batch = record.chunk.queue.batch().map(BatchId::get);
            if batch.is_none_or(|id| void.iter().all(|other| other["id"] != id)) {
                let row = Row::of(record.message());
                rows.entry(row).or_default().push(record);
            }
        }
        // No advice sends a campaign after its end.
        let mut over = self.list("/batches?per_page=100");
        over.retain(|batch| {
            batch["end_at"].as_str().is_some_and(|end| {
                end.parse::<jiff::Timestamp>().unwrap().as_second() < self.wall().as_seconds()
            })
        });
        let unconfirmable = &self.unconfirmed() & &self.commanded;
        let opted_out = ["/suppressions", "/possible-opt-outs"]
            .map(|path| self.get(path).to_string())
            .concat();
        let ledger = self.ledger.lock();
        rows.retain(|row, copies| {
            let facts = &ledger.rows[row];
            let has = |status| copies.iter().any(|copy| copy.state.status == status);
            // A single message has no retry, and a batch has none after 30 days.
            let first = copies[0].chunk.queue.batch();
            let is_final = first.is_none_or(|batch| self.latest > batch.tick().time() + 28 * DAY);
            let may_repeat = facts.repeats > 0 || ledger.resending.contains(&row.campaign);
            // The report of its failure was lost with a disk or a number.
            let lacks_report = has(Status::Sent) && !facts.submitted.is_empty();
            // Zajil says that a lost retry may have sent it, and the operator knows of one.
            let mut batches = copies.iter().filter_map(|copy| copy.chunk.queue.batch());
            let has_lost_retry = batches.any(|id| unconfirmable.contains(&id.to_string()));
            let mut batches = copies.iter().filter_map(|copy| copy.chunk.queue.batch());
            let is_over = batches.any(|id| over.iter().any(|batch| batch["id"] == id.get()));
            let is_refused = ledger.unwilling.contains(&row.person)
                && (has(Status::Suppressed) || opted_out.contains(&row.person));
            // An allowed repetition has failed, and the attempt before it may have arrived.
            let failed_in_doubt =
                |copy: &MessageRecord| copy.state.doubtful && copy.state.by_channel;
            // 131049 gets two retries.
            let is_out_of_retries = facts.count(Fate::Limited) > 0 && copies.len() > 2;
            // The ledger has checked the reason.
            let is_unwanted = |copy: &MessageRecord| {
                let reason = copy.state.final_failure().map(|why| why.reason);
                matches!(
                    reason,
                    Some(Reason::ContactDeleted | Reason::LeftGroup | Reason::Excluded)
                )
            };
            let is_done = facts.count(Fate::Shown) > 0
                || has(Status::Delivered)
                || copies.iter().any(is_unwanted)
                || has(Status::Unknown)
                || lacks_report
                || facts.may_be_erased
                || has_lost_retry
                || is_refused
                || (may_repeat && copies.iter().any(failed_in_doubt))
                || is_out_of_retries
                || is_over
                || is_final;
            !is_done || copies.iter().any(|copy| !copy.state.status.is_settled())
        });
        rows
    }

    fn check_retention(&mut self) {
        // Lets batches end that nobody has started, and webhooks deliver their last events.
        self.stop_for(BATCH_AGE);
        self.wait(3 * SECOND);
        let stored = self.disk.messages().len();
        let days = [0, 30, 400][self.dice.random_range(0..3)];
        self.stop_for(RETENTION + SLACK + days * DAY - BATCH_AGE);
        self.wait(SECOND);
        if self.disk.messages().len() < stored {
            self.fail("retention does not pause after a long stop".to_owned());
        } else if stored > 0 {
            self.reach("a pause of retention");
        }
        self.stop_for(2 * HOUR);
        self.wait(3 * SECOND);
        if let Some(record) = self.disk.messages().first() {
            self.fail(format!(
                "{} outlives its retention",
                Row::of(record.message())
            ));
        }
        for row in self.disk.rows() {
            // A contact keeps its columns until the account deletes it.
            let is_kept = row.key.table == zajil_storage::Table::Contacts;
            if !is_kept && String::from_utf8_lossy(&row.value).contains(PRIVATE) {
                self.fail(format!(
                    "a text in {:?} outlives its retention",
                    row.key.table
                ));
            }
        }
    }
}
