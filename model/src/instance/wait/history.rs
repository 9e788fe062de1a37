//! What has kept the messages of a number back lately, so that a late message can say why.

use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{WaitDetail, WaitReason, WaitStatus};
use crate::instance::hold::{HeldContent, Hold};
use crate::message::Purpose;
use crate::time::Timestamp;

/// A message that has waited less is not late, and needs no reason.
pub const LATE_AFTER: Duration = Duration::from_secs(5);

/// The history is a part of each checkpoint, so it stays within a few kilobytes. A number that
/// reaches a limit every day still has a month.
const MAX_WAITS: usize = 32;

/// A cause that returns within this time continues its wait. A refused token, for example, is tried
/// again every minute.
const SAME_WAIT_WITHIN: Duration = Duration::from_secs(90);

/// An actor ends the waits that it finds at its start, which is just after its first message came.
const MIN_OVERLAP: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PastCause {
    Hold(Hold),
    Paused,
    Disconnected,
    Outage,
    DiskFull,
    DailyCap,
    /// Only the share of the daily cap for single messages was left.
    CapOfCampaigns,
    Callbacks,
    Repeats,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastWait {
    pub cause: PastCause,
    pub from: Timestamp,
    /// `None` while it lasts.
    pub until: Option<Timestamp>,
}

/// The oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct WaitHistory(Vec<PastWait>);

impl WaitHistory {
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Notes what keeps messages back now. Returns whether a wait has begun or ended.
    pub fn follow(&mut self, causes: Vec<PastCause>, now: Timestamp) -> bool {
        let mut has_changed = false;
        for open in self.0.iter_mut().filter(|wait| wait.until.is_none()) {
            if !causes.iter().any(|cause| cause.is_same(&open.cause)) {
                (open.until, has_changed) = (Some(open.end(now)), true);
            }
        }
        for cause in causes {
            let goes_on = |wait: &&mut PastWait| {
                let is_recent = |until| now <= until + SAME_WAIT_WITHIN;
                wait.cause.is_same(&cause) && wait.until.is_none_or(is_recent)
            };
            if let Some(wait) = self.0.iter_mut().find(goes_on) {
                has_changed |= wait.until.take().is_some();
                wait.cause = cause;
            } else {
                has_changed |= self.begin(cause, now);
            }
        }
        has_changed
    }

    /// Returns the waits that have affected a message during its own wait.
    pub fn of_message<'a>(
        &'a self,
        content: HeldContent<'a>,
        is_row: bool,
        waited: Range<Timestamp>,
    ) -> impl Iterator<Item = &'a PastWait> {
        self.0.iter().filter(move |wait| {
            let end = wait.until.unwrap_or_else(|| wait.end(waited.end));
            wait.cause.affects(&content, is_row) && overlaps(wait.from..end, &waited)
        })
    }

    /// The oldest wait that has ended gives way. Returns `false` if none has.
    fn begin(&mut self, cause: PastCause, from: Timestamp) -> bool {
        if self.0.len() >= MAX_WAITS {
            let Some(oldest) = self.0.iter().position(|wait| wait.until.is_some()) else {
                return false;
            };
            self.0.remove(oldest);
        }
        let until = None;
        self.0.push(PastWait { cause, from, until });
        true
    }
}

/// Whether something has lasted during a noticeable part of a message's wait.
pub fn overlaps(lasted: Range<Timestamp>, waited: &Range<Timestamp>) -> bool {
    lasted.start.max(waited.start) + MIN_OVERLAP <= lasted.end.min(waited.end)
}

impl PastWait {
    /// A hold ends at its time even if no actor runs.
    fn end(&self, now: Timestamp) -> Timestamp {
        match &self.cause {
            PastCause::Hold(hold) => hold.until.min(now),
            _ => now,
        }
    }
}

impl PastCause {
    /// Returns the wait as a message showed it at the time.
    pub fn status(&self) -> WaitStatus {
        let plain = |reason| WaitStatus::new(reason, None);
        let offline = |detail| plain(WaitReason::Offline).with(detail);
        match self {
            Self::Hold(hold) => plain(WaitReason::Restricted).with(WaitDetail::Hold(hold.clone())),
            Self::Paused => plain(WaitReason::Paused),
            Self::Disconnected => plain(WaitReason::Offline),
            Self::Outage => offline(WaitDetail::Outage),
            Self::DiskFull => plain(WaitReason::Pace).with(WaitDetail::DiskFull),
            Self::DailyCap | Self::CapOfCampaigns => plain(WaitReason::Cap),
            Self::Callbacks => offline(WaitDetail::CallbacksStopped),
            Self::Repeats => offline(WaitDetail::Repeats),
        }
    }

    fn is_same(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Hold(one), Self::Hold(other)) => {
                (one.scope, one.failure, &one.template)
                    == (other.scope, other.failure, &other.template)
            }
            _ => self == other,
        }
    }

    fn affects(&self, content: &HeldContent<'_>, is_row: bool) -> bool {
        match self {
            Self::Hold(hold) if hold.is_own_limit() => content.needs_no_window || is_row,
            Self::Hold(hold) => hold.affects(content),
            Self::CapOfCampaigns => is_row,
            Self::Callbacks | Self::Repeats => content.purpose == Purpose::Marketing,
            _ => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const REPLY: HeldContent<'_> = HeldContent {
        template: None,
        purpose: Purpose::Service,
        needs_no_window: false,
    };

    fn at(second: i64) -> Timestamp {
        Timestamp::from_seconds(1_800_000_000 + second)
    }

    fn pause(history: &mut WaitHistory, from: i64, until: i64) {
        history.follow(vec![PastCause::Paused, PastCause::Callbacks], at(from));
        history.follow(Vec::new(), at(until));
    }

    #[test]
    fn message_names_the_waits_that_overlap_and_affect_it() {
        let mut history = WaitHistory::default();
        for (from, until) in [(0, 10), (50, 60), (1_000, 1_010), (2_000, 2_010)] {
            pause(&mut history, from, until);
        }

        let named = history.of_message(REPLY, false, at(5)..at(2_000));

        let periods = Vec::from_iter(named.map(|wait| (wait.from, wait.until)));
        let expected = [(at(0), Some(at(60))), (at(1_000), Some(at(1_010)))];
        assert_eq!(periods, expected);
    }

    #[test]
    fn oldest_waits_give_way() {
        let mut history = WaitHistory::default();

        for hour in 0..100 {
            pause(&mut history, hour * 3_600, hour * 3_600 + 10);
        }

        assert_eq!(history.0.len(), MAX_WAITS);
        assert_eq!(history.0[0].from, at(84 * 3_600));
    }
}
