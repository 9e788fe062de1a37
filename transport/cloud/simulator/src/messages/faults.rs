//! Faults and planned statuses of a message in the simulated Graph API. Script and seed determine
//! them.

use std::time::Duration;

use super::message::Status;
use super::person::Person;
use crate::dice::{Dice, Topic};
use crate::graph::ApiError;
use crate::script::{Fault, GraphScript, Rule, StatusTimes};

/// Delay between callbacks that must arrive in separate POSTs. Callbacks that are due within 10 ms
/// share a POST.
pub(super) const OVERTAKING: Duration = Duration::from_millis(20);

/// The faults that apply to a message.
#[derive(Debug)]
pub(crate) struct MessageFaults {
    faults: Vec<Fault>,
    dice: Dice,
}

/// A future status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Planned {
    pub(crate) status: Status,
    pub(crate) code: u32,
    /// Time from the send until the event.
    pub(crate) happens: Duration,
    /// Time from the send until its callback.
    pub(crate) reported: Duration,
}

impl MessageFaults {
    /// Selects the faults for the `nth` message of a number.
    pub(crate) fn select(
        script: &GraphScript,
        dice: Dice,
        person: &Person,
        nth: u64,
        attempt: u32,
    ) -> Self {
        let applies = |(index, rule): (usize, &Rule)| {
            let ends = |ending: &String| person.address().ends_with(ending.as_str());
            let applies = rule
                .every
                .is_none_or(|every| nth.is_multiple_of(u64::from(every)))
                && rule.first_attempts.is_none_or(|first| attempt <= first)
                && (rule.recipients.is_empty() || rule.recipients.iter().any(ends))
                && dice.happens(Topic::Rules, index, rule.probability.unwrap_or(1.0));
            applies.then_some(rule.fault)
        };
        let faults = script.faults.iter().enumerate().filter_map(applies);
        Self {
            faults: faults.collect(),
            dice,
        }
    }

    pub(crate) fn add(&mut self, fault: Fault) {
        self.faults.push(fault);
    }

    pub(crate) fn has(&self, fault: Fault) -> bool {
        self.faults.contains(&fault)
    }

    /// Returns the error of the first rule that refuses the message.
    pub(crate) fn refusal(&self) -> Result<(), ApiError> {
        let error = self.faults.iter().find_map(|fault| match *fault {
            Fault::Error {
                code,
                status,
                retry_after_s,
            } => Some(ApiError::simulated(code, status, retry_after_s)),
            _ => None,
        });
        error.map_or(Ok(()), Err)
    }

    /// Returns the extra delay of the response.
    pub(crate) fn answer_after(&self) -> Option<Duration> {
        self.faults.iter().find_map(|fault| match fault {
            Fault::AnswerSlow(wait) => Some(wait.at(self.dice.draw(Topic::AnswerSlow, 0))),
            _ => None,
        })
    }

    /// Whether the recipient gets the message.
    pub(crate) fn reaches(&self) -> bool {
        self.never_sent().is_none()
    }

    /// Returns the error code if the recipient never gets the message.
    fn never_sent(&self) -> Option<u32> {
        self.faults.iter().find_map(|fault| match *fault {
            Fault::Failed { code } => Some(code),
            Fault::HeldThenDropped => Some(132_015),
            _ => None,
        })
    }

    /// Plans the statuses of the message. For a reaction, Meta reports only `sent`.
    pub(crate) fn plan(&self, times: &StatusTimes, reaction: bool) -> Vec<Planned> {
        if self.has(Fault::StatusesLost) {
            return Vec::new();
        }
        let sent = if self.has(Fault::StatusFirst) {
            Duration::ZERO
        } else {
            times.sent.at(self.dice.draw(Topic::Sent, 0))
        };
        let mut plan = match self.never_sent() {
            Some(code) => vec![Planned::new(Status::Failed, code, sent)],
            None => vec![Planned::new(Status::Sent, 0, sent)],
        };
        if self.reaches() && !reaction {
            self.plan_receipts(times, sent, &mut plan);
        }
        if self.has(Fault::StatusesReversed) {
            let last = plan.last().map_or(sent, |status| status.reported);
            for (index, status) in (0..).zip(plan.iter_mut().rev()) {
                status.reported = last + OVERTAKING * index;
            }
        }
        plan
    }

    fn plan_receipts(&self, times: &StatusTimes, sent: Duration, plan: &mut Vec<Planned>) {
        let delivered = sent + times.delivered.at(self.dice.draw(Topic::Delivered, 0));
        let read = delivered + times.read.at(self.dice.draw(Topic::Read, 0));
        let read_only = self.has(Fault::ReadWithoutDelivered);
        if !read_only {
            plan.push(Planned::new(Status::Delivered, 0, delivered));
        }
        let failure = self.faults.iter().find_map(|fault| match *fault {
            Fault::FailedAfterDelivered { code } => Some(code),
            _ => None,
        });
        if let Some(code) = failure {
            plan.push(Planned::new(Status::Failed, code, read));
        } else if read_only || self.dice.happens(Topic::ReadShare, 0, times.read_share) {
            plan.push(Planned::new(Status::Read, 0, read));
        }
    }
}

impl Planned {
    const fn new(status: Status, code: u32, happens: Duration) -> Self {
        Self {
            status,
            code,
            happens,
            reported: happens,
        }
    }
}
