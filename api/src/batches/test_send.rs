//! Route that sends the message of one row, or of each language, to a few people of your choice.

use zajil_actors::batch::BatchRecord;
use zajil_actors::idempotency::Ticket;
use zajil_contract::batches::{TestBatch, TestMessage};
use zajil_contract::validate::{ValidationReport, field};
use zajil_model::id::InstanceId;
use zajil_model::message::{Lane, Message, MessageRef};
use zajil_model::opt_outs::suppression::Obstacle;
use zajil_model::people::address::Address;
use zajil_model::problem;

use super::find_record;
use crate::call::{Call, Context, IdempotencyCheck, Reply};
use crate::edge::error::{Answer, ApiError};
use crate::edge::response::USUAL_BODY;
use crate::messages::login_codes::require_copyable;
use crate::outgoing;
use crate::outgoing::channel_rules::ChannelRules;
use crate::outgoing::{DeliveryOptions, SendPlan};
use crate::state::ApiState;

pub(super) async fn test_batch(call: &Call<TestBatch>) -> Answer<Reply<Vec<TestMessage>>> {
    let record = find_record(call, call.id).await?;
    require_copyable(call, &record)?;
    let ticket = match call.check_idempotency().await? {
        IdempotencyCheck::Replay(response) => return Ok(Reply::unchecked(response)),
        IdempotencyCheck::New(ticket) => ticket,
    };
    let (body, report) = call.body_and_report()?;
    let recipients = read_recipients(call, &record, &body.recipients.0, report).await?;
    let row = body.row.map(|row| row.0);
    let found = call.batches().messages_to_test(&record, row).await?;
    let sender = found[0].chunk().instance;
    let rows = Vec::from_iter(found.iter().map(MessageRef::message));
    Box::pin(send_test(call, ticket, &record, &recipients, sender, &rows)).await
}

pub(super) async fn send_test(
    call: &Context,
    ticket: Option<Ticket>,
    record: &BatchRecord,
    recipients: &[Address],
    sender: InstanceId,
    rows: &[&Message],
) -> Answer<Reply<Vec<TestMessage>>> {
    let plan = Box::pin(plan(call, record, recipients, sender, rows)).await?;
    outgoing::accept(call, ticket, plan, |ids| {
        let all = rows.iter().flat_map(|_| recipients);
        let sent = (0..).zip(all).map(|(index, to)| TestMessage {
            message_id: ids.first.plus(index).get(),
            recipient: to.to_string(),
        });
        call.json(sent.collect(), USUAL_BODY)
    })
    .await
}

pub(super) async fn read_recipients(
    api: &ApiState,
    record: &BatchRecord,
    written: &[String],
    mut report: ValidationReport,
) -> Answer<Vec<Address>> {
    let opt_outs = api.opt_outs().list().suppressions(record.account).await?;
    let mut recipients = Vec::new();
    for (index, text) in written.iter().enumerate() {
        let address = field::read_address(text, record.country).and_then(|to| {
            match opt_outs.obstacle(&to, record.text.purpose()) {
                Some(Obstacle::OptOut) => Err(problem::test_recipient_opted_out()),
                Some(obstacle) => Err(outgoing::obstacle_error(obstacle)),
                None => Ok(to),
            }
        });
        recipients.extend(report.check(&format!("recipients.{index}"), address));
    }
    report.into_warnings()?;
    Ok(recipients)
}

async fn plan(
    api: &ApiState,
    record: &BatchRecord,
    recipients: &[Address],
    sender: InstanceId,
    rows: &[&Message],
) -> Answer<SendPlan> {
    let instance = api.directory().instance_of(record.account, sender).await?;
    let instance =
        instance.ok_or_else(|| ApiError::field("row", problem::row_of_deleted_instance()))?;
    let mut messages = Vec::new();
    for row in rows {
        for to in recipients {
            let delivery = DeliveryOptions {
                purpose: Some(record.text.purpose()),
                ttl: record.text.code_ttl(),
                ..DeliveryOptions::default()
            };
            let mut message = outgoing::message(to.clone(), row.payload.clone(), delivery, None);
            message.has_token = row.has_token;
            ChannelRules::of(api, &instance)?
                .check(&mut message)
                .await?;
            messages.push(message);
        }
    }
    Ok(SendPlan {
        instance,
        lane: Lane::Normal,
        bulk: false,
        bytes: messages.iter().map(Message::size_bytes).sum(),
        messages,
    })
}
