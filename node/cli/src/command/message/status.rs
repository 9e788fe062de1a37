//! `zajil message show` and `cancel`: show what has become of a message.

use anyhow::Result;
use zajil_contract::messages::{
    CancelMessage, GetMessage, GetMessageStatus, MessageCost, MessageDelay, MessageDetail,
    MessageStatus,
};
use zajil_contract::words::{MessageType, Status};

use crate::client::{Client, NodeClient};
use crate::output::{self, shown, shown_time};

/// Keys that `--json` copies from the message, because its status lacks them or has them in part.
const DETAILS: [&str; 11] = [
    "waiting_for",
    "waiting_detail",
    "waiting_remedy",
    "next_attempt_at",
    "error",
    "channel_message_id",
    "last_refusal",
    "last_refused_at",
    "delays",
    "instance",
    "batch_id",
];

pub(super) async fn show(client: &NodeClient, id: u64, json: bool) -> Result<()> {
    let status = client.call(GetMessageStatus::call(id)).await?;
    // An API key that may only send messages cannot read the details.
    let Ok(detail) = client.call(GetMessage::call(id)).await else {
        return output::print_reply(&status, json, |status| text(status, None));
    };
    let all = detail.json();
    let details = DETAILS.into_iter().map(|key| (key, all[key].clone()));
    let both = output::merged(status.json(), details.collect());
    let text = text(&status.data, Some(&detail.data));
    output::print_either(&both, &text, json)
}

pub(super) async fn cancel(client: &NodeClient, id: u64, json: bool) -> Result<()> {
    let status = client.call(CancelMessage::call(id)).await?;
    output::print_reply(&status, json, |status| text(status, None))
}

fn text(message: &MessageStatus, detail: Option<&MessageDetail>) -> String {
    let error = detail
        .map_or(&message.error, |detail| &detail.error)
        .as_ref();
    let explained = error.or(detail.and_then(|detail| detail.last_refusal.as_ref()));
    // During an attempt, the error is that of an earlier attempt, which `last refusal` shows.
    let error = error.filter(|_| detail.is_none_or(|detail| detail.status != Status::Processing));
    let cost = message.cost.as_ref();
    let delays = detail.iter().flat_map(|detail| &detail.delays);
    let delays = delays.map(|delay| ("waited", shown_delay(delay)));
    let template = detail.filter(|detail| detail.message_type == MessageType::Template);
    let template = template.and_then(|detail| detail.payload["name"].as_str());
    let lines = [
        ("message", shown(&message.message_id)),
        ("status", shown(&message.status)),
        ("recipient", shown(&message.recipient)),
        ("number", shown(&detail.map(|detail| &detail.instance.name))),
        ("template", shown(&template)),
        ("campaign", shown(&detail.map(|detail| detail.batch_id))),
        ("accepted", shown_time(message.created_at)),
        ("attempts", shown(&message.attempts)),
        ("sent", shown_time(message.sent_at)),
        ("delivered", shown_time(message.delivered_at)),
        ("read", shown_time(message.read_at)),
        ("failed", shown_time(message.failed_at)),
        ("billed as", shown(&cost.map(|cost| &cost.category))),
        ("cost", cost.map_or_default(shown_amount)),
        (
            "waiting for",
            shown(&detail.map(|detail| &detail.waiting_for)),
        ),
        (
            "because",
            shown(&detail.map(|detail| &detail.waiting_detail)),
        ),
        ("to do", shown(&detail.map(|detail| &detail.waiting_remedy))),
        ("held back", shown(&message.held_back.then_some(true))),
        (
            "next attempt",
            shown_time(detail.and_then(|detail| detail.next_attempt_at)),
        ),
        (
            "last refusal",
            detail.and_then(shown_refusal).unwrap_or_default(),
        ),
        ("error", shown(&error.map(|error| &error.code))),
        ("because", shown(&explained.map(|error| &error.message))),
        (
            "WhatsApp code",
            shown(&explained.map(|error| error.channel_code)),
        ),
        (
            "WhatsApp says",
            shown(&explained.map(|error| &error.detail)),
        ),
        ("trace id", shown(&explained.map(|error| &error.trace_id))),
        ("to do", shown(&error.map(|error| &error.remedy))),
        ("message key", shown(&message.message_key.id)),
        (
            "WhatsApp id",
            shown(&detail.map(|detail| &detail.channel_message_id)),
        ),
    ];
    output::aligned(&Vec::from_iter(lines.into_iter().chain(delays)))
}

fn shown_delay(delay: &MessageDelay) -> String {
    let (from, why) = (shown_time(delay.from), shown(&delay.wait.message));
    match delay.until {
        Some(until) => format!("from {from} to {}: {why}", shown_time(until)),
        None => format!("since {from}: {why}"),
    }
}

fn shown_refusal(detail: &MessageDetail) -> Option<String> {
    let reason = shown(&detail.last_refusal.as_ref()?.code);
    Some(match detail.last_refused_at {
        Some(at) => format!("{reason}, at {}", shown_time(at)),
        None => reason,
    })
}

fn shown_amount(cost: &MessageCost) -> String {
    match cost.sum() {
        Some(sum) if cost.is_reported => format!("{}, as reported by Meta", shown(&sum)),
        Some(sum) => format!("{}, by your prices", shown(&sum)),
        None => "no price is set: see zajil account update --help".to_owned(),
    }
}
