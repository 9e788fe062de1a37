//! Routes that download all messages of a batch, as JSON or as a CSV report.
//!
//! Messages are read and sent in steps, so that a large batch needs no more memory than a small
//! one.

use std::sync::Arc;

use axum::extract::{Query, State};
use bytes::Bytes;
use futures_util::stream;
use http::Uri;
use serde::Deserialize;
use zajil_actors::engine::MessageRecord;
use zajil_contract::batches::{GetBatchReport, ListBatchMessages};
use zajil_contract::json::JsonValue;
use zajil_contract::messages::MessageSummary;
use zajil_contract::route::File;
use zajil_contract::time::ApiTime;
use zajil_model::id::{AccountId, BatchId, MessageId};
use zajil_model::lifecycle::Status;
use zajil_model::message::ListPosition;
use zajil_model::results::Charge;

use super::csv_text::CsvText;
use super::results::ButtonLabels;
use crate::auth::{Authorized, Caller};
use crate::envelope::HandlerResult;
use crate::envelope::Reply;
use crate::error::ApiError;
use crate::instances::lookup::InstanceNames;
use crate::messages;
use crate::messages::view::show_message_summary;
use crate::page::message_cursor;
use crate::request::{PathParam, RequestUrl};
use crate::response::{StreamError, streamed};
use crate::state::ApiState;
use crate::validate;

/// Number of messages that are read at a time.
const STEP: usize = 500;

const REPORT_HEADER: [&str; 19] = [
    "message_id",
    "recipient",
    "instance",
    "status",
    "client_ref",
    "created_at",
    "sent_at",
    "delivered_at",
    "read_at",
    "error",
    "channel_code",
    "row",
    "line",
    "time_zone",
    "replied_at",
    "button",
    "opted_out",
    "billed_category",
    "billed_country",
];

struct MessageStream {
    api: ApiState,
    account: AccountId,
    batch: BatchId,
    status: Option<Status>,
    next: StreamPosition,
    buttons: ButtonLabels,
}

#[derive(Clone, Copy)]
enum StreamPosition {
    /// Nothing was sent yet. If an id is given, only messages with lower ids follow.
    Begin(Option<MessageId>),
    /// Messages with lower ids than this one follow.
    Below(MessageId),
    /// All messages were sent. The end of the JSON text follows.
    End,
    /// The response is complete.
    Over,
}

impl MessageStream {
    /// Returns the next messages, and where to continue.
    async fn step(
        &self,
        mut before: Option<MessageId>,
    ) -> Result<(Vec<MessageRecord>, StreamPosition), StreamError> {
        let batches = self.api.engine.batches();
        loop {
            let page = batches
                .messages(self.account, self.batch, self.status, before, STEP)
                .await
                .map_err(|error| StreamError(error.to_string()))?;
            before = page.next;
            // A page is empty if all its recipients are erased.
            if !page.messages.is_empty() || before.is_none() {
                return Ok((
                    page.messages,
                    before.map_or(StreamPosition::End, StreamPosition::Below),
                ));
            }
        }
    }
}

pub(super) async fn list_batch_messages(
    State(api): State<ApiState>,
    caller: Authorized<ListBatchMessages>,
    PathParam(id): PathParam,
    url: RequestUrl,
) -> HandlerResult<Vec<MessageSummary>> {
    let (status, cursor) = validate::query(url.uri(), |form| {
        (
            form.optional("status", messages::status),
            form.optional("cursor", message_cursor),
        )
    })?;
    let (download, names) = begin(&api, &caller, &id, status, cursor).await?;
    caller
        .audit(&api, download.batch, Some("messages".to_owned()))
        .await;
    let names = Arc::new(names);
    let stream = stream::try_unfold(download, move |mut download| {
        let names = Arc::clone(&names);
        async move {
            let (before, mut text) = match download.next {
                StreamPosition::Begin(before) => {
                    (before, String::from("{\"success\":true,\"data\":["))
                }
                StreamPosition::Below(id) => (Some(id), String::new()),
                StreamPosition::End => {
                    download.next = StreamPosition::Over;
                    return Ok(Some((Bytes::from_static(b"]}"), download)));
                }
                StreamPosition::Over => return Ok(None),
            };
            let is_first = matches!(download.next, StreamPosition::Begin(_));
            let (records, next) = download.step(before).await?;
            for (index, record) in records.iter().enumerate() {
                if !is_first || index > 0 {
                    text.push(',');
                }
                let json = serde_json::to_string(&show_message_summary(record, &names));
                text.push_str(&json.map_err(|error| StreamError(error.to_string()))?);
            }
            download.next = next;
            Ok(Some((Bytes::from(text), download)))
        }
    });
    Ok(Reply::unchecked(streamed("application/json", None, stream)))
}

pub(super) async fn get_batch_report(
    State(api): State<ApiState>,
    caller: Authorized<GetBatchReport>,
    PathParam(id): PathParam,
    url: RequestUrl,
) -> HandlerResult<File> {
    let csv = CsvText::from_query(url.uri())?;
    let status = ReportQuery::status(url.uri())?;
    let (download, names) = begin(&api, &caller, &id, status, None).await?;
    caller
        .audit(&api, download.batch, Some("report.csv".to_owned()))
        .await;
    let file_name = format!("batch-{}-report.csv", download.batch);
    let begin = (download, csv, names);
    let stream = stream::try_unfold(begin, |(mut download, mut csv, names)| async move {
        let before = match download.next {
            StreamPosition::Begin(before) => {
                csv.write(REPORT_HEADER)?;
                before
            }
            StreamPosition::Below(id) => Some(id),
            StreamPosition::End | StreamPosition::Over => return Ok(None),
        };
        let (records, next) = download.step(before).await?;
        report(&records, &names, &download.buttons, &mut csv)?;
        download.next = next;
        Ok(Some((csv.take()?, (download, csv, names))))
    });
    Ok(Reply::unchecked(streamed(
        "text/csv; charset=utf-8",
        Some(&file_name),
        stream,
    )))
}

/// Unlike other queries, that of a report may have unknown parameters.
#[derive(Deserialize)]
struct ReportQuery {
    status: Option<String>,
}

impl ReportQuery {
    fn status(uri: &Uri) -> Result<Option<Status>, ApiError> {
        let query = Query::<Self>::try_from_uri(uri)
            .map_err(|_| ApiError::field("status", "must be given only once."))?;
        let word = query.0.status.filter(|word| !word.is_empty());
        let status = word.map(|word| messages::status(JsonValue::Text(word.into())));
        status
            .transpose()
            .map_err(|error| ApiError::field("status", error))
    }
}

async fn begin(
    api: &ApiState,
    caller: &Caller,
    id: &str,
    status: Option<Status>,
    before: Option<MessageId>,
) -> Result<(MessageStream, InstanceNames), ApiError> {
    let batch = super::find(api, caller, id).await?;
    let record = api.engine.batches().record(caller.account, batch).await?;
    let senders = record
        .senders
        .into_iter()
        .map(|sender| (sender.instance, sender.name));
    let names = InstanceNames::from_pairs(senders);
    let download = MessageStream {
        api: api.clone(),
        account: caller.account,
        batch,
        status,
        next: StreamPosition::Begin(before),
        buttons: ButtonLabels::of(&record.text),
    };
    Ok((download, names))
}

fn report(
    records: &[MessageRecord],
    names: &InstanceNames,
    buttons: &ButtonLabels,
    csv: &mut CsvText,
) -> Result<(), StreamError> {
    let time = |time: Option<_>| {
        time.map(|time| ApiTime(time).to_string())
            .unwrap_or_default()
    };
    for record in records {
        let (message, state, results) = (record.message(), &record.state, record.state.results);
        let code = state
            .failure
            .map(|failure| failure.code)
            .filter(|code| *code != 0);
        let (row, line) = message
            .list_position
            .map_or((None, None), |ListPosition(row, line)| (Some(row), line));
        csv.write([
            record.id().to_string(),
            message.recipient.to_string(),
            names.name(record.chunk.instance).name,
            state.status.label().to_owned(),
            message.client_ref.as_deref().unwrap_or_default().to_owned(),
            ApiTime(record.chunk.created_at).to_string(),
            time(state.sent_at),
            time(state.delivered_at),
            time(state.read_at),
            state
                .failure
                .map(|failure| failure.reason.label().to_owned())
                .unwrap_or_default(),
            code.map(|code| code.to_string()).unwrap_or_default(),
            row.map(|row| row.to_string()).unwrap_or_default(),
            line.map(|line| line.to_string()).unwrap_or_default(),
            record
                .chunk
                .queue
                .zone()
                .map(|zone| zone.to_string())
                .unwrap_or_default(),
            time(results.replied_at()),
            results
                .button
                .map(|key| buttons.label(key))
                .unwrap_or_default(),
            if results.opted_out { "true" } else { "" }.to_owned(),
            results
                .charge
                .map_or("", |charge| charge.category.label())
                .to_owned(),
            results
                .charge
                .as_ref()
                .and_then(Charge::country)
                .unwrap_or_default()
                .to_owned(),
        ])?;
    }
    Ok(())
}
