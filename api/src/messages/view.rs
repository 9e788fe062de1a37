//! Finds a message, and shows it with its status and history.

use std::borrow::Cow;
use std::sync::Arc;

use zajil_actors::engine::MessageRecord;
use zajil_actors::instance::Particulars;
use zajil_contract::conversions::MessageConversions;
use zajil_contract::messages::{
    MessageDetail, MessageFailure, MessageKey, MessageStatus, MessageSummary, StatusStep,
};
use zajil_contract::time::{ApiTime, optional_time};
use zajil_model::id::MessageId;
use zajil_model::instance::Instance;
use zajil_model::instance::wait::WaitStatus;
use zajil_model::message::Message;
use zajil_model::message::advice::Advice;
use zajil_model::message::lifecycle::{MessageState, Status};
use zajil_model::message::login_codes::without_code;
use zajil_model::message::refusal::{ChannelError, Failure};
use zajil_model::message::wa_id::WaId;
use zajil_model::people::address::Address;
use zajil_model::problem::INSTANCE_PLACEHOLDER;
use zajil_model::reports::results::Prices;
use zajil_model::time::Timestamp;

use super::payload::{content_json, without_quoted_code};
use crate::auth::Caller;
use crate::cost::show_message_cost;
use crate::edge::error::{Answer, ApiError};
use crate::instances::lookup::InstanceNames;
use crate::instances::waits;
use crate::messages::login_codes::LoginCodes;
use crate::outgoing::first_status;
use crate::state::ApiState;

/// Returns a message as its recipient gets it, with its token in place of the stand-in.
fn as_sent<'r>(api: &ApiState, record: &'r MessageRecord) -> Cow<'r, Message> {
    let message = record.message();
    if message.has_token {
        Cow::Owned(message.with_token(&api.link_token(record.id())))
    } else {
        Cow::Borrowed(message)
    }
}

/// Returns the text that stands for a message in lists. That of a template is only its name, so no
/// read is needed to hide a code.
pub(crate) fn headline(api: &ApiState, record: &MessageRecord, codes: LoginCodes) -> String {
    let message = as_sent(api, record);
    if message.is_login_code && codes == LoginCodes::Hidden {
        return without_code(&message.payload).headline().to_owned();
    }
    message.payload.headline().to_owned()
}

pub(crate) fn show_message_summary(
    api: &ApiState,
    record: &MessageRecord,
    names: &InstanceNames,
    prices: Option<&Prices>,
    codes: LoginCodes,
) -> MessageSummary {
    let message = record.message();
    MessageSummary {
        id: record.id().get(),
        recipient_number: message.recipient.to_string(),
        content: headline(api, record, codes),
        error: record.state.final_failure().map(show_failure),
        message_type: message.payload.kind().into(),
        status: record.state.status.into(),
        instance: names.name(record.chunk.instance),
        batch_id: record.chunk.batch().map(|batch| batch.get()),
        client_ref: message.client_ref.clone(),
        created_at: ApiTime(record.chunk.created_at),
        left_at: optional_time(record.left_at()),
        cost: show_message_cost(record, prices),
    }
}

fn show_failure(failure: Failure) -> MessageFailure {
    MessageFailure {
        code: failure.reason.into(),
        message: failure.reason.message().to_string(),
        channel_code: (failure.code != 0).then_some(failure.code),
        detail: None,
        trace_id: None,
        remedy: None,
    }
}

/// Adds the channel's words, if they are about this failure.
fn explain_failure(
    failure: Failure,
    words: Option<&ChannelError>,
    hidden_code: Option<&Message>,
) -> MessageFailure {
    let words = words.filter(|words| words.code == failure.code);
    let show = |text: &str| match hidden_code {
        Some(message) => without_quoted_code(text, message),
        None => text.into(),
    };
    MessageFailure {
        detail: words.map(|words| show(&words.text)),
        trace_id: words.and_then(|words| words.trace_id.clone()),
        ..show_failure(failure)
    }
}

pub(crate) fn show_message_status(
    record: &MessageRecord,
    wa_id: WaId,
    prices: Option<&Prices>,
) -> MessageStatus {
    let (message, state) = (record.message(), &record.state);
    MessageStatus {
        message_id: record.id().get(),
        status: state.status.into(),
        recipient: message.recipient.to_string(),
        sent_at: optional_time(state.sent_at),
        delivered_at: optional_time(state.delivered_at),
        read_at: optional_time(state.read_at),
        failed_at: optional_time(state.ended_at.filter(|_| state.status == Status::Failed)),
        created_at: Some(ApiTime(record.chunk.created_at)),
        attempts: Some(state.attempts),
        error: state.failure.map(show_failure),
        message_key: message_key(record, wa_id),
        held_back: state.held_back,
        client_ref: message.client_ref.clone(),
        cost: show_message_cost(record, prices),
    }
}

fn message_key(record: &MessageRecord, wa_id: WaId) -> MessageKey {
    MessageKey::new(jid(&record.message().recipient), true, wa_id.to_string())
}

/// Returns WhatsApp's id of the chat with a person (JID), as in `remoteJid` of a `message_key`.
pub(crate) fn jid(person: &Address) -> String {
    match person {
        Address::Phone(phone) => format!("{}@s.whatsapp.net", phone.digits()),
        Address::User(id) => id.to_string(),
    }
}

pub(crate) fn show_message_detail(
    api: &ApiState,
    record: &MessageRecord,
    instance: Option<&Arc<Instance>>,
    waiting: Option<&WaitStatus>,
    particulars: Particulars,
    prices: Option<&Prices>,
    hides_code: bool,
) -> MessageDetail {
    let (message, state) = (record.message(), &record.state);
    let next = waiting
        .and_then(|waiting| waiting.next_attempt_at)
        .or(state.next_at);
    let names = InstanceNames::of(instance.map(std::slice::from_ref).unwrap_or_default());
    let advice = |failure: Failure| match instance {
        Some(instance) => api.channels().advice(instance.transport, failure),
        None => Advice::of(failure.reason),
    };
    let pause = instance.and_then(|instance| instance.link.pause_cause);
    let has_detail = pause.is_some() || waiting.is_some_and(|wait| wait.detail.is_some());
    let name = instance.map_or(INSTANCE_PLACEHOLDER, |instance| instance.name.as_str());
    let shown = waiting.map(|wait| waits::show_wait(wait, name, pause, None, advice));
    let (sentence, remedy) = shown
        .clone()
        .map(|wait| (wait.message, wait.remedy))
        .unzip();
    let hidden_code = hides_code.then_some(message);
    let explain = |failure| explain_failure(failure, particulars.error.as_ref(), hidden_code);
    let refusal = particulars.last_refusal;
    let error = state.failure.map(explain).map(|error| MessageFailure {
        remedy: state
            .final_failure()
            .map(|failure| advice(failure).remedy.for_instance(name).to_string()),
        ..error
    });
    MessageDetail {
        media_id: None,
        delays: Vec::new(),
        id: record.id().get(),
        recipient_number: message.recipient.to_string(),
        message_type: message.payload.kind().into(),
        status: state.status.into(),
        instance: names.name(record.chunk.instance),
        batch_id: record.chunk.batch().map(|batch| batch.get()),
        client_ref: message.client_ref.clone(),
        priority: record.chunk.queue.lane().into(),
        payload: content_json(&as_sent(api, record), hides_code),
        token: message.has_token.then(|| api.link_token(record.id())),
        conversions: MessageConversions::of(state.results),
        ttl: message.ttl_seconds,
        send_at: optional_time(message.send_at),
        on_ambiguous: message.on_ambiguous.into(),
        attempts: state.attempts,
        last_refusal: refusal.map(|refusal| explain(refusal.failure)),
        last_refused_at: optional_time(refusal.and_then(|refusal| refusal.at)),
        history: history(record.chunk.created_at, message.send_at, state),
        error,
        message_key: message_key(record, api.wa_id(record.id())),
        channel_message_id: particulars.channel_id,
        held_back: state.held_back,
        created_at: ApiTime(record.chunk.created_at),
        waiting_for: waiting.map(|waiting| waiting.reason.into()),
        waiting: shown,
        waiting_detail: sentence.filter(|_| has_detail),
        waiting_remedy: remedy.flatten(),
        next_attempt_at: optional_time(next.filter(|_| !state.status.is_settled())),
        cost: show_message_cost(record, prices),
    }
}

/// Returns the known statuses of a message, in the order of its life cycle.
///
/// Some channels round times down to whole seconds, so a status may seem to be earlier than the
/// previous status. It then gets the time of the previous status.
fn history(
    created: Timestamp,
    send_at: Option<Timestamp>,
    state: &MessageState,
) -> Vec<StatusStep> {
    let initial_status = first_status(send_at, created);
    let step = |status: Status, at: Option<Timestamp>| at.map(|at| (status.into(), at));
    let steps = [
        Some((initial_status, created)),
        step(Status::Processing, state.first_attempt_at),
        step(Status::Sent, state.sent_at),
        step(Status::Delivered, state.delivered_at),
        step(Status::Read, state.read_at),
        step(state.status, state.ended_at),
    ];
    let mut latest = created;
    let in_order = steps.into_iter().flatten().map(|(status, at)| {
        latest = latest.max(at);
        StatusStep {
            status,
            at: ApiTime(latest),
        }
    });
    in_order.collect()
}

/// Finds a message. Also returns `NotFound` if it belongs to another account, or to an instance
/// that the caller may not use.
pub(crate) async fn find(caller: &Caller, id: MessageId) -> Answer<MessageRecord> {
    let record = find_by_id(caller, id).await?;
    record.ok_or(ApiError::NOT_FOUND)
}

pub(super) async fn find_by_id(caller: &Caller, id: MessageId) -> Answer<Option<MessageRecord>> {
    let is_visible = |record: &MessageRecord| {
        record.chunk.account == caller.account && caller.may_use(record.chunk.instance)
    };
    Ok(caller.queries().message(id).await?.filter(is_visible))
}

#[cfg(test)]
mod tests {
    use zajil_model::message::lifecycle::MessageEvent;

    use super::*;

    #[test]
    fn history_has_the_order_of_the_life_cycle() {
        let created = Timestamp::from_micros(1_800_000_000_700_000);
        let whole_second = Timestamp::from_seconds(1_800_000_000);
        let mut state = MessageState::default();
        state.apply(MessageEvent::Attempt(1), created);
        for event in [
            MessageEvent::Acked,
            MessageEvent::Delivered,
            MessageEvent::Read,
        ] {
            state.apply(event, whole_second);
        }

        let steps = history(created, None, &state);

        let statuses: Vec<_> = steps.iter().map(|step| step.status.as_str()).collect();
        let expected = ["pending", "processing", "sent", "delivered", "read"];
        assert_eq!(statuses, expected);
        assert!(steps.iter().all(|step| step.at == ApiTime(created)));
    }
}
