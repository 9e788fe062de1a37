//! Route that sends the message of one row to a few people of your choice.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::batch::BatchRecord;
use zajil_actors::idempotency::Ticket;
use zajil_contract::batches::{BatchTest, TestBatch, TestMessage};
use zajil_contract::validate::typed::read_strictly;
use zajil_contract::validate::{ValidationReport, field};
use zajil_model::address::Address;
use zajil_model::id::InstanceId;
use zajil_model::message::{Lane, Message};
use zajil_model::problem;

use super::find_record;
use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope;
use crate::envelope::HandlerResult;
use crate::error::ApiError;
use crate::outgoing::channel_rules::ChannelRules;
use crate::outgoing::{self, DeliveryOptions, SendPlan};
use crate::request::{IdempotencyCheck, PathParam, WriteRequest};
use crate::response::USUAL_BODY;
use crate::state::ApiState;

pub(super) async fn test_batch(
    State(api): State<ApiState>,
    caller: Authorized<TestBatch>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<Vec<TestMessage>> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let record = find_record(&api, &caller, &id).await?;
    let ticket = match request.check_idempotency(&api, &caller).await? {
        IdempotencyCheck::Replay(response) => return Ok(response),
        IdempotencyCheck::New(ticket) => ticket,
    };
    let (body, report) = request.read(read_strictly::<BatchTest>)?;
    let recipients = read_recipients(&api, &record, &body.recipients.0, report).await?;
    let row = body.row.map(|row| row.0 as u32);
    let row = Box::pin(api.engine.batches().message_of_row(&record, row)).await?;
    let (sender, row) = (row.chunk.instance, row.message());
    Box::pin(send_test(&api, ticket, &record, &recipients, sender, row)).await
}

pub(super) async fn send_test(
    api: &ApiState,
    ticket: Option<Ticket>,
    record: &BatchRecord,
    recipients: &[Address],
    sender: InstanceId,
    row: &Message,
) -> HandlerResult<Vec<TestMessage>> {
    let plan = Box::pin(plan(api, record, recipients, sender, row)).await?;
    outgoing::accept(api, ticket, plan, StatusCode::CREATED, |ids| {
        let sent = (0..).zip(recipients).map(|(index, to)| TestMessage {
            message_id: ids.first.plus(index).get(),
            recipient: to.to_string(),
        });
        envelope::data(sent.collect())
            .message("Test messages queued")
            .into_json(USUAL_BODY)
    })
    .await
}

pub(super) async fn read_recipients(
    api: &ApiState,
    record: &BatchRecord,
    written: &[String],
    mut report: ValidationReport,
) -> Result<Vec<Address>, ApiError> {
    let opt_outs = api
        .engine
        .opt_outs()
        .list()
        .suppressions(record.account)
        .await?;
    let mut recipients = Vec::new();
    for (index, text) in written.iter().enumerate() {
        let address = field::read_address(text, record.country).and_then(|to| {
            let purpose = record.text.purpose();
            if opt_outs.has_opted_out(&to, purpose) {
                Err(problem::test_recipient_opted_out())
            } else if opt_outs.suppresses(&to, purpose) {
                Err(problem::possibly_opted_out())
            } else {
                Ok(to)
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
    row: &Message,
) -> Result<SendPlan, ApiError> {
    let instance = api
        .engine
        .directory()
        .instance_of(record.account, sender)
        .await?;
    let instance =
        instance.ok_or_else(|| ApiError::field("row", problem::row_of_deleted_instance()))?;
    let mut messages = Vec::new();
    for to in recipients {
        let delivery = DeliveryOptions {
            purpose: Some(record.text.purpose()),
            ..DeliveryOptions::default()
        };
        let mut message = outgoing::message(to.clone(), row.payload.clone(), delivery, None);
        ChannelRules::of(api, &instance)?
            .check(&mut message)
            .await?;
        messages.push(message);
    }
    Ok(SendPlan {
        instance,
        lane: Lane::Normal,
        bulk: false,
        bytes: messages.iter().map(Message::size_bytes).sum(),
        messages,
    })
}
