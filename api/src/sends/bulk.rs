//! Route for bulk requests, which send up to 100 messages. Each message is validated separately.

use std::slice::from_ref;
use std::time::Duration;

use zajil_actors::batch::Wording;
use zajil_actors::opt_outs::SuppressionSet;
use zajil_contract::channel_templates::BatchTemplate;
use zajil_contract::media::MediaChoice;
use zajil_contract::sends::{BulkSent, OnInvalid, SendBulk};
use zajil_contract::validate::{FieldPath, ValidationReport};
use zajil_model::message::{DEFAULT_TTL_SECONDS, Lane, MediaMessage, Message, Payload, Purpose};
use zajil_model::problem;
use zajil_model::time::Timestamp;

use super::request::template_purpose;
use crate::auth::Caller;
use crate::call::{Call, IdempotencyCheck, Reply};
use crate::channel_templates::shared::{self, Approval};
use crate::edge::error::{Answer, ApiError};
use crate::media::choice::file_choice;
use crate::media::chosen_file::attach;
use crate::outgoing;
use crate::outgoing::channel_rules::ChannelRules;
use crate::outgoing::{
    ContactConsent, DeliveryOptions, RecipientRef, SendContext, SendPlan, TextSource, find_address,
    find_content, find_instance,
};
use answer::{ItemResult, answer};
use shared_content::{DefaultText, find_file};

mod answer;
mod body;
mod shared_content;

#[derive(Debug)]
struct BulkDraft {
    instance: String,
    lane: Lane,
    on_invalid: OnInvalid,
    media: Option<MediaChoice>,
    text: Option<TextSource>,
    template: Option<BatchTemplate>,
    delivery: DeliveryOptions,
    items: Vec<BulkItem>,
}

/// A message of a bulk. It is validated in place, because moving it would take a large share of the
/// time of a request.
#[derive(Debug)]
struct BulkItem {
    /// Refused until the validation has succeeded.
    result: ItemResult,
    target: Option<RecipientRef>,
    text: ItemText,
    delivery: DeliveryOptions,
    client_ref: Option<Box<str>>,
    report: ValidationReport,
}

#[derive(Debug)]
enum ItemText {
    /// The message has a text of its own. `None` if this text is not valid.
    Own(Option<TextSource>),
    /// The text of the bulk, with these values for its variables.
    Default(Vec<(String, String)>),
}

pub(super) async fn send_bulk(call: &Call<SendBulk>) -> Answer<Reply<BulkSent>> {
    let ticket = match call.check_idempotency().await? {
        IdempotencyCheck::Replay(response) => return Ok(Reply::unchecked(response)),
        IdempotencyCheck::New(ticket) => ticket,
    };
    let context = SendContext::of(call).await?;
    let (mut bulk, mut report) = body::read(call, context)?;
    let mut delivery = bulk.delivery;
    let instance = find_instance(call, Some(&bulk.instance), &mut report).await?;
    let last_attempt = last_expiry(&bulk.items, &delivery, call.now());
    let (sender, mut code_ttl) = (instance.as_ref(), None);
    let (shared, file) = match (bulk.template, sender) {
        (Some(mut chosen), Some(instance)) => {
            let for_batches = [
                ("language_column", chosen.language_column.take().is_some()),
                ("translations", chosen.translations.0.is_some()),
            ];
            for (name, _) in for_batches.iter().filter(|(_, is_given)| *is_given) {
                let rule = problem::language_column_needs_batch();
                report.add_error(format_args!("channel_template.{name}"), rule);
            }
            if chosen.use_samples == Some(true) {
                report.add_error(
                    "channel_template.use_samples",
                    problem::samples_need_batch(),
                );
            }
            let instances = from_ref(instance);
            let text = shared::find(
                call,
                instances,
                chosen,
                bulk.media,
                Approval::Needed,
                &mut report,
            );
            let (text, choice) = text.await?;
            let file = find_file(call, choice, sender, last_attempt, &mut report).await?;
            let text = text.filter(|_| report.is_clean());
            let shared = text.map_or(DefaultText::Faulty, |mut text| {
                delivery.purpose = Some(template_purpose(delivery.purpose, text.purpose()));
                code_ttl = text.code_ttl();
                text.media = file.clone().map(Box::new);
                DefaultText::Channel(Wording::parse(&text))
            });
            (shared, file)
        }
        (Some(_), None) => (DefaultText::Faulty, None),
        (None, _) => {
            let shared = DefaultText::find(call, bulk.text, &mut report).await?;
            let (has_file, choice) = (
                bulk.media.is_some(),
                bulk.media.map(|media| file_choice(media, "media.")),
            );
            match find_file(call, choice, sender, last_attempt, &mut report).await? {
                Some(file) => (shared.or_empty(), Some(file)),
                None if has_file => (DefaultText::Faulty, None),
                None => (shared, None),
            }
        }
    };
    call.opt_outs().await_starts(call.account).await;
    let optouts = call.opt_outs().list().suppressions(call.account).await?;
    let rules = instance.as_deref();
    let rules = rules
        .map(|instance| ChannelRules::of(call, instance))
        .transpose()?;
    let mut consent = ContactConsent::default();
    let mut messages = Vec::with_capacity(bulk.items.len());
    for item in &mut bulk.items {
        if matches!(item.text, ItemText::Default(_)) {
            item.delivery.ttl = item.delivery.ttl.or(delivery.ttl).or(code_ttl);
            item.delivery.is_login_code = code_ttl.is_some();
        }
        let message = validate_item(
            call,
            item,
            (&shared, file.as_ref()),
            &delivery,
            (&optouts, &mut consent, rules.as_ref()),
        );
        if let Some(message) = message.await? {
            item.result = ItemResult::Queued {
                recipient: message.recipient.clone(),
                send_at: message.send_at,
            };
            messages.push(message);
        }
    }
    let (none_good, some_bad) = (messages.is_empty(), messages.len() < bulk.items.len());
    let refuse = none_good || (some_bad && bulk.on_invalid == OnInvalid::Reject);
    merge_reports(&mut report, &mut bulk.items, refuse);
    call.validate(report)?;
    let instance = instance.ok_or(ApiError::INTERNAL)?;
    let has_placeholder = messages.iter().any(Message::has_unfilled_token);
    call.warn(has_placeholder.then(problem::token_needs_campaign));
    if let Some(first) = messages.first() {
        outgoing::warn_of_obstacle(call, &instance, first).await;
    }
    let bytes = call.body_size();
    let plan = SendPlan {
        instance,
        lane: bulk.lane,
        messages,
        bulk: true,
        bytes,
    };
    outgoing::accept(call, ticket, plan, |reserved| {
        answer(call, reserved, &bulk.items)
    })
    .await
}

/// Returns the time at which the last message expires. `shared` has the values for messages without
/// their own `send_at` or `ttl`.
fn last_expiry(items: &[BulkItem], shared: &DeliveryOptions, now: Timestamp) -> Timestamp {
    let expiries = items.iter().map(|BulkItem { delivery, .. }| {
        let due = delivery.send_at.or(shared.send_at).unwrap_or(now);
        let ttl = delivery.ttl.or(shared.ttl).unwrap_or(DEFAULT_TTL_SECONDS);
        due.max(now) + Duration::from_secs(u64::from(ttl))
    });
    expiries.max().unwrap_or(now)
}

/// Takes the content out of an item, and returns its message. If the message is invalid, returns
/// `None`, and the item has the errors.
async fn validate_item(
    caller: &Caller,
    item: &mut BulkItem,
    (shared, file): (&DefaultText, Option<&MediaMessage>),
    delivery: &DeliveryOptions,
    (optouts, consent, rules): (
        &SuppressionSet,
        &mut ContactConsent,
        Option<&ChannelRules<'_>>,
    ),
) -> Answer<Option<Message>> {
    let (own_delivery, report) = (&mut item.delivery, &mut item.report);
    let (recipient, contact) = find_address(caller, item.target.take(), report).await?;
    let mut payload = match &mut item.text {
        ItemText::Own(text) => {
            let content = find_content(caller, text.take(), report).await?;
            content.map(|content| Payload::Text(content.into()))
        }
        ItemText::Default(variables) => shared.payload(std::mem::take(variables), report),
    };
    if let (Some(file), Some(payload)) = (file, &mut payload) {
        report.add_model_errors(attach(file, payload));
    }
    let Some(recipient) = recipient else {
        return Ok(None);
    };
    let purpose = match (&item.text, shared, delivery.purpose) {
        (ItemText::Default(_), DefaultText::Channel(_), Some(of_template)) => {
            Some(template_purpose(own_delivery.purpose, of_template))
        }
        _ => own_delivery.purpose.or(delivery.purpose),
    };
    let delivery = DeliveryOptions {
        send_at: own_delivery.send_at.or(delivery.send_at),
        ttl: own_delivery.ttl.or(delivery.ttl),
        on_ambiguous: own_delivery.on_ambiguous,
        purpose,
        reply_to: own_delivery.reply_to.take(),
        link_preview: delivery.link_preview,
        extra_fields: None,
        is_login_code: own_delivery.is_login_code,
    };
    let purpose = delivery.purpose.unwrap_or(Purpose::Service);
    if let Some(obstacle) = optouts.obstacle(&recipient, purpose) {
        report.add_error("recipient", outgoing::obstacle_error(obstacle));
    } else if consent.refuses(caller, contact.as_deref(), purpose).await? {
        report.add_error("recipient", problem::gets_no_marketing());
    }
    if let Some(payload) = payload.filter(|_| report.is_clean()) {
        let client_ref = item.client_ref.take();
        let mut message = outgoing::message(recipient.clone(), payload, delivery, client_ref);
        if let Some(rules) = rules {
            check_channel(rules, &mut message, report).await?;
        }
        if report.is_clean() {
            return Ok(Some(message));
        }
    }
    if let ItemResult::Refused { recipient: written } = &mut item.result {
        written.get_or_insert_with(|| recipient.to_string());
    }
    Ok(None)
}

/// Adds the reasons to `report` if the channel does not accept the message.
async fn check_channel(
    rules: &ChannelRules<'_>,
    message: &mut Message,
    report: &mut ValidationReport,
) -> Answer<()> {
    match rules.check(message).await {
        Ok(()) => {}
        Err(ApiError::Invalid(problems)) => report.add_all(problems),
        Err(error) => return Err(error),
    }
    if !rules.has_open_window(message).await? {
        report.add_error("recipient", problem::window_closed());
    }
    Ok(())
}

/// Adds the ignored fields of all messages to the report of the bulk. If the bulk is refused, adds
/// the errors of the messages as well.
fn merge_reports(report: &mut ValidationReport, items: &mut [BulkItem], refuse: bool) {
    let messages = FieldPath::Member(&FieldPath::Root, "messages");
    for (index, one) in items.iter_mut().enumerate() {
        let path = FieldPath::Item(&messages, index);
        if refuse || !report.is_clean() {
            report.merge(path, std::mem::take(&mut one.report));
        } else {
            let ignored = one.report.take_ignored();
            report.absorb_ignored(path, ignored);
        }
    }
}
