//! Words for what a message, a batch or an instance waits for, and for what to do about it.

use std::sync::Arc;

use zajil_actors::batch::BatchRecord;
use zajil_contract::instances::{HoldShown, Wait};
use zajil_contract::time::optional_time;
use zajil_contract::words::WaitCause;
use zajil_model::batch::turn::brake::{BRAKE_PATIENCE, BrakeCause};
use zajil_model::id::InstanceId;
use zajil_model::instance::hold::{HeldContent, Hold, Holds};
use zajil_model::instance::wait::{WaitDetail, WaitReason, WaitStatus};
use zajil_model::instance::{CloseReason, Instance, PauseCause, SessionState};
use zajil_model::message::advice::Advice;
use zajil_model::message::refusal::{ChannelError, Failure};
use zajil_model::problem::{self, Problem};
use zajil_tasks::join_all;

use crate::state::ApiState;

pub(crate) fn show_wait(
    wait: &WaitStatus,
    instance: &str,
    pause: Option<PauseCause>,
    error: Option<&ChannelError>,
    advice: impl Fn(Failure) -> Advice,
) -> Wait {
    let pause = pause.filter(|_| wait.reason == WaitReason::Paused);
    let (message, remedy) = match pause {
        Some(pause) => (sentence_of_pause(pause), Some(remedy_of_pause(pause))),
        None => (sentence(wait), remedy(wait, advice)),
    };
    Wait {
        reason: wait.reason.into(),
        cause: Some(pause.map_or_else(|| cause(wait), |pause| pause.label().into())),
        message: message.to_string(),
        remedy: remedy_for(remedy, instance),
        until: optional_time(wait.next_attempt_at),
        hold: wait
            .hold()
            .map(|hold| HoldShown::from(hold).explained(error)),
        stalled: matches!(
            wait.detail,
            Some(
                WaitDetail::Stalled
                    | WaitDetail::DiskFull
                    | WaitDetail::Database { is_stalled: true }
            )
        ),
    }
}

/// Returns a remedy whose commands name the instance.
pub(crate) fn remedy_for(remedy: Option<Problem>, instance: &str) -> Option<String> {
    remedy.map(|remedy| remedy.for_instance(instance).to_string())
}

/// Returns why a new message cannot leave, and the remedy.
pub(crate) fn explain_obstacle(
    api: &ApiState,
    instance: &Instance,
    wait: &WaitStatus,
) -> (Problem, Problem) {
    let advice = |failure| api.channels().advice(instance.transport, failure);
    let remedy = match wait.reason {
        WaitReason::Paused if !instance.paused => Some(problem::release_sending()),
        _ => remedy(wait, advice),
    };
    let remedy = remedy.unwrap_or_else(problem::raise_limit);
    (sentence(wait), remedy.for_instance(&instance.name))
}

/// Returns the sentence and the remedy for a wait that is caused by a lost connection. The wait
/// itself is the same as for a number that somebody has disconnected.
pub(crate) async fn explain_lost_connection(
    api: &ApiState,
    instance: &Arc<Instance>,
    wait: &WaitStatus,
) -> Option<(Problem, Problem)> {
    if *wait != WaitStatus::new(WaitReason::Offline, None) {
        return None;
    }
    let status = Box::pin(api.instances().session_status(instance)).await;
    let reason = CloseReason::Offline;
    (status.session == SessionState::Closed { reason })
        .then(|| (problem::outage(), problem::wait_for_connection()))
}

/// Warns of each number that cannot send the rows of a batch until somebody acts. A failed read
/// gives no warning: it must not fail the request.
pub(crate) async fn blocked_senders(api: &ApiState, record: &BatchRecord) -> Vec<Problem> {
    let senders = record.senders.iter();
    let reads = senders.map(|sender| block_of(api, record, sender.instance));
    let blocks = join_all(reads.collect::<Vec<_>>()).await;
    blocks.into_iter().flatten().collect()
}

/// Leaves out the holds of single templates, whose status has its own warnings.
async fn block_of(api: &ApiState, record: &BatchRecord, id: InstanceId) -> Option<Problem> {
    let instance = api.directory().instance_of(record.account, id).await;
    let instance = instance.ok()??;
    let holds = Holds::from(api.instances().session_status(&instance).await.holds);
    let content = HeldContent {
        template: None,
        purpose: record.text.purpose(),
        needs_no_window: record.text.channel_template.is_some(),
    };
    let now = api.now();
    let mut active = holds.active(now);
    let hold = active.find(|hold| hold.affects(&content) && hold.needs_person(now))?;
    let (reason, remedy) = explain_obstacle(api, &instance, &WaitStatus::held(hold));
    Some(problem::sender_blocked(&instance.name, reason, remedy))
}

pub(super) fn cause(wait: &WaitStatus) -> WaitCause {
    match &wait.detail {
        None => wait.reason.label().into(),
        Some(WaitDetail::Slowed) => WaitCause::Slowed,
        Some(WaitDetail::BatchRate) => WaitCause::BatchRate,
        Some(WaitDetail::Outage) => WaitCause::Outage,
        Some(WaitDetail::Unanswered) => WaitCause::Unanswered,
        Some(WaitDetail::AnswerLost) => WaitCause::AnswerLost,
        Some(WaitDetail::Hold(hold)) if hold.is_own_limit() => WaitCause::DailyLimit,
        Some(WaitDetail::Hold(_)) => WaitCause::Restricted,
        Some(WaitDetail::Stalled) => WaitCause::Stalled,
        Some(WaitDetail::CapUnread) => WaitCause::CapUnread,
        Some(WaitDetail::CallbacksStopped) => WaitCause::CallbacksStopped,
        Some(WaitDetail::DiskFull) => WaitCause::DiskFull,
        Some(WaitDetail::Repeats) => WaitCause::CallbackRepeats,
        Some(WaitDetail::AudienceCheck) => WaitCause::AudienceCheck,
        Some(WaitDetail::Database { .. }) => WaitCause::Database,
        Some(WaitDetail::Node) => WaitCause::Node,
        Some(WaitDetail::Retry) => WaitCause::Retry,
        Some(WaitDetail::Migration) => WaitCause::Migration,
        Some(WaitDetail::Clock) => WaitCause::ClockJump,
        Some(WaitDetail::Brake(BrakeCause::LeftAudience)) => WaitCause::RecipientsMissing,
        Some(WaitDetail::Brake(BrakeCause::InvalidValues)) => WaitCause::ValuesInvalid,
        Some(WaitDetail::Brake(BrakeCause::Unreadable)) => WaitCause::ContactsUnread,
    }
}

pub(super) fn explain_pause(cause: PauseCause) -> Problem {
    problem::followed_by(sentence_of_pause(cause), remedy_of_pause(cause))
}

fn sentence(wait: &WaitStatus) -> Problem {
    match (&wait.detail, wait.reason) {
        (Some(WaitDetail::Slowed), _) => problem::slowed(),
        (Some(WaitDetail::BatchRate), _) => problem::at_batch_rate(),
        (None, WaitReason::SendingHours) => problem::outside_sending_hours(),
        (Some(WaitDetail::Outage), _) => problem::waits_for_probe(),
        (Some(WaitDetail::Unanswered), _) => problem::unanswered(),
        (Some(WaitDetail::AnswerLost), _) => problem::answer_lost(),
        (Some(WaitDetail::Hold(hold)), _) if hold.is_own_limit() => problem::daily_limit_reached(),
        (Some(WaitDetail::Hold(hold)), _) => hold.failure.reason.message(),
        (Some(WaitDetail::Stalled), _) => problem::stalled(),
        (Some(WaitDetail::CapUnread), _) => problem::cap_unread(),
        (Some(WaitDetail::DiskFull), _) => problem::waits_for_disk(),
        (Some(WaitDetail::CallbacksStopped), _) => problem::marketing_waits(),
        (Some(WaitDetail::Repeats), _) => problem::waits_for_repeats(),
        (Some(WaitDetail::AudienceCheck), _) => problem::waits_for_audience(),
        (Some(WaitDetail::Database { .. }), _) => problem::waits_for_database(),
        (Some(WaitDetail::Node), _) => problem::waits_for_node(),
        (Some(WaitDetail::Retry), _) => problem::waits_for_retry(),
        (Some(WaitDetail::Migration), _) => problem::waits_for_migration(),
        (Some(WaitDetail::Clock), _) => problem::waits_for_clock(),
        (Some(WaitDetail::Brake(cause)), _) => explain_brake(*cause).0,
        (None, WaitReason::Pace) => problem::at_own_pace(),
        (None, WaitReason::Order) => problem::waits_in_order(),
        (None, WaitReason::Offline) => problem::offline(),
        (None, WaitReason::Cap) => problem::daily_cap_reached(),
        (None, WaitReason::Schedule) => problem::not_due(),
        (None, WaitReason::Paused) => problem::paused(),
        (None, WaitReason::Restricted) => problem::restricted(),
    }
}

fn remedy(wait: &WaitStatus, advice: impl Fn(Failure) -> Advice) -> Option<Problem> {
    match (&wait.detail, wait.reason) {
        (Some(WaitDetail::Hold(hold)), _) => remedy_of_hold(hold, advice),
        (Some(WaitDetail::Stalled), _) => Some(problem::read_log()),
        (Some(WaitDetail::CapUnread | WaitDetail::Node), _) => Some(problem::see_status()),
        (Some(WaitDetail::Database { .. }), _) => (!wait.is_routine()).then(problem::see_status),
        (Some(WaitDetail::Repeats), _) => Some(problem::skip_wait()),
        (Some(WaitDetail::DiskFull), _) => Some(problem::free_disk()),
        (Some(WaitDetail::CallbacksStopped), _) => Some(problem::repair_callbacks()),
        (Some(WaitDetail::Brake(cause)), _) => Some(explain_brake(*cause).1),
        (None, WaitReason::Offline) => Some(problem::see_instance()),
        (None, WaitReason::Paused) => Some(problem::start_or_resume()),
        _ => None,
    }
}

/// Returns the sentence and the remedy.
fn explain_brake(cause: BrakeCause) -> (Problem, Problem) {
    let minutes = BRAKE_PATIENCE.as_secs() / 60;
    match cause {
        BrakeCause::LeftAudience => (
            problem::waits_for_members(minutes),
            problem::restore_members(),
        ),
        BrakeCause::InvalidValues => (
            problem::waits_for_values(minutes),
            problem::correct_values(),
        ),
        BrakeCause::Unreadable => (problem::contacts_unread(), problem::see_status()),
    }
}

const fn sentence_of_pause(cause: PauseCause) -> Problem {
    match cause {
        PauseCause::AwaitsHistory => problem::awaits_history(),
        PauseCause::OtherNumber => problem::other_number(),
        PauseCause::UnconfirmedNumber => problem::unconfirmed_number(),
    }
}

const fn remedy_of_pause(cause: PauseCause) -> Problem {
    match cause {
        PauseCause::AwaitsHistory => problem::wait_for_history(),
        PauseCause::OtherNumber | PauseCause::UnconfirmedNumber => problem::confirm_number(),
    }
}

/// A limit that Zajil keeps has a remedy only if its channel knows a way to raise it.
pub(super) fn remedy_of_hold(hold: &Hold, advice: impl Fn(Failure) -> Advice) -> Option<Problem> {
    let usual = Advice::of(hold.failure.reason).remedy;
    Some(advice(hold.failure).remedy).filter(|remedy| !hold.is_own_limit() || *remedy != usual)
}
