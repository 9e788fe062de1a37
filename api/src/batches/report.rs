//! Route that downloads the report of a batch as CSV, in steps.

use axum::extract::{Query, State};
use bytes::Bytes;
use futures_util::stream;
use http::Uri;
use zajil_actors::batch::{BatchRecord, CellReader, ListOrder};
use zajil_actors::engine::MessageRecord;
use zajil_contract::batches::GetBatchReport;
use zajil_contract::json::JsonValue;
use zajil_contract::route::File;
use zajil_model::column::are_same;
use zajil_model::lifecycle::Status;
use zajil_model::problem;
use zajil_model::zone::Zone;

use super::csv_text::{CsvText, broken};
use super::downloads::{MessageStream, STEP};
use super::find_record;
use super::list_columns::ListColumns;
use crate::auth::Authorized;
use crate::envelope::{HandlerResult, Reply};
use crate::error::ApiError;
use crate::messages;
use crate::request::{PathParam, RequestUrl};
use crate::response::{StreamError, streamed};
use crate::state::ApiState;
use outcomes::{OutcomeColumns, REPORT_HEADER};

mod outcomes;

pub(super) async fn get_batch_report(
    State(api): State<ApiState>,
    caller: Authorized<GetBatchReport>,
    PathParam(id): PathParam,
    url: RequestUrl,
) -> HandlerResult<File> {
    let csv = CsvText::from_query(url.uri())?;
    let query = ReportQuery::read(url.uri())?;
    let batch = find_record(&api, &caller, &id).await?;
    let report = Report::open(&api, &batch, query, csv).await?;
    caller.changed(batch.id, Some("report.csv".to_owned()));
    let stream = stream::try_unfold(report, |mut report| async move {
        let text = report.step().await?;
        Ok((!text.is_empty()).then_some((text, report)))
    });
    let file_name = format!("batch-{}-report.csv", batch.id);
    Ok(Reply::unchecked(streamed(
        "text/csv; charset=utf-8",
        Some(&file_name),
        stream,
    )))
}

#[derive(Clone, Copy)]
struct ReportQuery {
    status: Option<Status>,
    has_list_order: bool,
    has_list_columns: bool,
    zone: Option<Zone>,
}

struct Report {
    messages: Messages,
    outcomes: OutcomeColumns,
    cells: Option<CellReader>,
    columns: ListColumns,
    csv: CsvText,
    has_header: bool,
}

enum Messages {
    NewestFirst(MessageStream),
    AsListed(ListOrder, Option<Status>),
}

impl ReportQuery {
    /// Unlike other queries, that of a report may have unknown parameters.
    fn read(uri: &Uri) -> Result<Self, ApiError> {
        let Query(pairs) = Query::<Vec<(String, String)>>::try_from_uri(uri)
            .map_err(|_| problem::query_malformed())?;
        let word = |name: &str| {
            let mut given = pairs.iter().filter(|(given, _)| given == name);
            match (given.next(), given.next()) {
                (first, None) => Ok(first
                    .map(|(_, word)| word.as_str())
                    .filter(|word| !word.is_empty())),
                _ => Err(ApiError::field(name, problem::given_twice())),
            }
        };
        let is_list = |name: &str| match word(name)? {
            None => Ok(false),
            Some("list") => Ok(true),
            Some(_) => Err(ApiError::field(name, problem::not_list_order())),
        };
        let status = word("status")?.map(|word| messages::status(JsonValue::Text(word.into())));
        let zone = |name| {
            Zone::named(name).ok_or_else(|| ApiError::field("time_zone", problem::unknown_zone()))
        };
        Ok(Self {
            status: status
                .transpose()
                .map_err(|error| ApiError::field("status", error))?,
            has_list_order: is_list("order")? || is_list("columns")?,
            has_list_columns: is_list("columns")?,
            zone: word("time_zone")?.map(zone).transpose()?,
        })
    }
}

impl Report {
    async fn open(
        api: &ApiState,
        batch: &BatchRecord,
        query: ReportQuery,
        csv: CsvText,
    ) -> Result<Self, ApiError> {
        let (batches, mut cells) = (api.engine.batches(), None);
        if query.has_list_columns {
            if let Some(first) = batches.in_list_order(batch).next().await?
                && batches
                    .cells(batch)
                    .await?
                    .take(first.message())
                    .await?
                    .is_none()
            {
                return Err(problem::list_order_only().at("columns").into());
            }
            cells = Some(batches.cells(batch).await?);
        }
        let messages = if query.has_list_order {
            Messages::AsListed(batches.in_list_order(batch), query.status)
        } else {
            Messages::NewestFirst(MessageStream::new(api, batch, query.status, None))
        };
        // Programs read the times of `format=excel` alone, so these stay as they are.
        let zone = query
            .zone
            .or((csv.is_excel() && query.has_list_order).then(Zone::utc));
        Ok(Self {
            messages,
            outcomes: OutcomeColumns::new(batch, zone),
            cells,
            columns: ListColumns::default(),
            csv,
            has_header: false,
        })
    }

    /// Returns the next lines, or none at the end.
    async fn step(&mut self) -> Result<Bytes, StreamError> {
        if !std::mem::replace(&mut self.has_header, true) {
            self.write_header().await?;
        }
        for record in self.messages.next().await? {
            let cells = match &mut self.cells {
                Some(reader) => reader.take(record.message()).await.map_err(broken)?,
                None => None,
            };
            let cells = self.columns.arrange(cells.unwrap_or_default());
            self.csv
                .write(self.outcomes.of(&record).into_iter().chain(cells))?;
        }
        self.csv.take()
    }

    async fn write_header(&mut self) -> Result<(), StreamError> {
        if let Some(reader) = &mut self.cells {
            let add = |header: &[String]| self.columns.add(header.iter());
            reader.visit_headers(add).await.map_err(broken)?;
        }
        let of_list = self.columns.names.iter().map(|name| {
            let is_taken = REPORT_HEADER.iter().any(|own| are_same(name, own));
            format!("{}{name}", if is_taken { "list_" } else { "" })
        });
        self.csv
            .write(REPORT_HEADER.map(str::to_owned).into_iter().chain(of_list))
    }
}

impl Messages {
    /// Returns none only at the end.
    async fn next(&mut self) -> Result<Vec<MessageRecord>, StreamError> {
        match self {
            Self::NewestFirst(stream) => stream.next_step().await,
            Self::AsListed(order, status) => {
                let mut records = Vec::new();
                while records.len() < STEP
                    && let Some(record) = order.next().await.map_err(broken)?
                {
                    if status.is_none_or(|status| status == record.state.status) {
                        records.push(record);
                    }
                }
                Ok(records)
            }
        }
    }
}
