//! Turns a verdict into the reason that routes, commands and pages show.

use super::{Cause, Count, MessageFacts, NumberFacts, Verdict, Wait, verdict};
use crate::batch::turn::brake::BrakeCause;
use crate::instance::wait::{SLOW_AFTER, STALLED_AFTER, WaitDetail, WaitReason, WaitStatus};

/// Returns what a message waits for, or `None` if nothing keeps it back.
pub fn explain(number: &NumberFacts, message: &MessageFacts<'_>) -> Option<WaitStatus> {
    let Verdict::Wait(Wait { cause, until }) = verdict(number, message) else {
        return None;
    };
    let plain = |reason| WaitStatus::new(reason, until);
    let offline = |detail| plain(WaitReason::Offline).with(detail);
    let paced = |detail| plain(WaitReason::Pace).with(detail);
    Some(match cause {
        Cause::AnswerLost => offline(WaitDetail::AnswerLost),
        Cause::Schedule => plain(WaitReason::Schedule),
        Cause::Retry => plain(WaitReason::Schedule).with(WaitDetail::Retry),
        Cause::Paused | Cause::BatchPaused => plain(WaitReason::Paused),
        Cause::AudienceCheck => plain(WaitReason::Schedule).with(WaitDetail::AudienceCheck),
        Cause::Migration => plain(WaitReason::Schedule).with(WaitDetail::Migration),
        Cause::Clock => offline(WaitDetail::Clock),
        Cause::SendingHours => plain(WaitReason::SendingHours),
        Cause::DiskFull => paced(WaitDetail::DiskFull),
        Cause::Offline => plain(WaitReason::Offline),
        Cause::Moving => WaitStatus::for_node(),
        Cause::Lease | Cause::SlowDatabase => for_database(number, true),
        Cause::OptOutsUnread | Cause::CapReservation | Cause::Asking(_) => {
            for_database(number, number.delays.stuck_for >= SLOW_AFTER)
        }
        Cause::NumberHold => WaitStatus::held(number.hold.as_ref()?),
        Cause::Hold => WaitStatus::held(message.hold?),
        Cause::DailyLimit => {
            let full = message.full_limit.as_ref();
            full.map_or(plain(WaitReason::Pace), WaitStatus::held)
        }
        Cause::Outage => offline(WaitDetail::Outage),
        Cause::DailyCap => plain(WaitReason::Cap),
        Cause::Callbacks => offline(WaitDetail::CallbacksStopped),
        Cause::Repeats => WaitStatus::for_repeats(until?),
        Cause::Unreadable(Count::Contact) | Cause::Brake(BrakeCause::Unreadable) => {
            offline(WaitDetail::Brake(BrakeCause::Unreadable))
        }
        Cause::Brake(cause) => plain(WaitReason::Schedule).with(WaitDetail::Brake(cause)),
        Cause::Unreadable(_) => offline(WaitDetail::CapUnread),
        Cause::Unanswered => offline(WaitDetail::Unanswered),
        Cause::Order => plain(WaitReason::Order),
        Cause::Stalled => paced(WaitDetail::Stalled),
        Cause::BatchRate => paced(WaitDetail::BatchRate),
        Cause::Slowed => paced(WaitDetail::Slowed),
        Cause::Pace => plain(WaitReason::Pace),
    })
}

/// A short wait for the database is part of every send, so it has the reason `pace`. A long one has
/// the reason `offline`, which commands and pages show as a problem.
fn for_database(number: &NumberFacts, is_long: bool) -> WaitStatus {
    let reason = if is_long {
        WaitReason::Offline
    } else {
        WaitReason::Pace
    };
    let is_stalled = number.delays.stuck_for >= STALLED_AFTER;
    WaitStatus::new(reason, None).with(WaitDetail::Database { is_stalled })
}
