//! Route that sends the message of one row to a few people of your choice.

use axum::extract::{Request, State};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::batch::BatchRecord;
use zajil_model::address::Address;
use zajil_model::batch::MAX_TEST_ROW;
use zajil_model::message::{Lane, Message};

use super::find_record;
use crate::auth::{Authorized, SendGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::channel_rules::ChannelRules;
use crate::integration::send_common::{self, DeliveryOptions, SendPlan};
use crate::json::JsonValue;
use crate::request::{IdempotencyCheck, PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::typed::{FromValue, read_strictly, request_body};
use crate::validate::values::Whole;
use crate::validate::{FieldError, field};

/// A test goes to colleagues. It ignores the rules of the batch, so it must not serve as a list.
const MAX_RECIPIENTS: usize = 5;

const MAX_ROW: i64 = MAX_TEST_ROW as i64;

request_body! {
    /// Who gets which row.
    #[derive(ToSchema)]
    #[schema(example = json!({ "recipients": ["+966501234567"] }))]
    pub(crate) struct BatchTest {
        /// 1 to 5 phone numbers.
        #[schema(value_type = Vec<String>, max_items = 5)]
        recipients: Recipients,
        /// Number of the row, from 0 to 9,999. Default: the first that became a message.
        #[schema(value_type = Option<u32>)]
        row: Option<Whole<0, MAX_ROW>>,
    }
}

#[derive(Debug, Default)]
pub(crate) struct Recipients(Vec<String>);

/// A message of a test.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct TestMessage {
    /// Id of the message.
    message_id: u64,
    /// Phone number in E.164 format, or user id.
    recipient: String,
}

/// Sends the message of one row to up to five people.
///
/// These are ordinary messages: opt-outs apply, and Meta bills them. They ignore the state and the
/// rules of the batch, and are not in its figures.
#[utoipa::path(
    post,
    path = "/{id}/test",
    operation_id = "test_batch",
    tag = "Batches",
    params(("id" = u64, Path, description = "The id of the batch")),
    request_body = BatchTest,
    responses((status = 201, body = Data<Vec<TestMessage>>, description = "The messages are stored durably."))
)]
pub(crate) async fn test_batch(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let record = find_record(&api, &caller, &id).await?;
    let ticket = match request.check_idempotency(&api, &caller).await? {
        IdempotencyCheck::Replay(response) => return Ok(response),
        IdempotencyCheck::New(ticket) => ticket,
    };
    let (recipients, row) = read(&api, &request, &record).await?;
    let plan = Box::pin(plan(&api, &record, &recipients, row)).await?;
    send_common::accept(&api, ticket, plan, StatusCode::CREATED, |ids| {
        let sent = (0..).zip(&recipients).map(|(index, to)| TestMessage {
            message_id: ids.first.plus(index).get(),
            recipient: to.to_string(),
        });
        envelope::to_json(
            "Test messages queued",
            &sent.collect::<Vec<_>>(),
            Vec::new(),
        )
    })
    .await
}

async fn read(
    api: &ApiState,
    request: &WriteRequest,
    record: &BatchRecord,
) -> Result<(Vec<Address>, Option<u32>), ApiError> {
    let (body, mut report) = request.read(read_strictly::<BatchTest>)?;
    let opt_outs = api
        .engine
        .opt_outs()
        .list()
        .suppressions(record.account)
        .await?;
    let mut recipients = Vec::new();
    for (index, text) in body.recipients.0.iter().enumerate() {
        let address = field::read_address(text, record.country).and_then(|to| {
            let is_wanted = !opt_outs.suppresses(&to, record.text.purpose());
            is_wanted
                .then_some(to)
                .ok_or("has opted out: test with another number.".into())
        });
        recipients.extend(report.check(&format!("recipients.{index}"), address));
    }
    report.into_warnings()?;
    Ok((recipients, body.row.map(|row| row.0 as u32)))
}

async fn plan(
    api: &ApiState,
    record: &BatchRecord,
    recipients: &[Address],
    row: Option<u32>,
) -> Result<SendPlan, ApiError> {
    let row = api.engine.batches().message_of_row(record, row).await?;
    let instance = api
        .engine
        .directory()
        .instance_of(record.account, row.chunk.instance)
        .await?;
    let instance = instance
        .ok_or_else(|| ApiError::field("row", "belongs to a deleted instance: name another."))?;
    let mut messages = Vec::new();
    for to in recipients {
        let delivery = DeliveryOptions {
            purpose: Some(record.text.purpose()),
            ..DeliveryOptions::default()
        };
        let mut message =
            send_common::message(to.clone(), row.message().payload.clone(), delivery, None);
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

impl FromValue for Recipients {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        let items = field::list(value)?;
        if !(1..=MAX_RECIPIENTS).contains(&items.len()) {
            return Err(format!("must have 1 to {MAX_RECIPIENTS} items.").into());
        }
        let texts = items
            .into_iter()
            .map(|item| field::number_text(item).map(String::from));
        texts.collect::<Result<_, _>>().map(Self)
    }
}
