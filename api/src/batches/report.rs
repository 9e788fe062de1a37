//! Route that downloads the report of a batch as CSV, in steps.

use bytes::Bytes;
use futures_util::stream;
use zajil_actors::batch::{BatchRecord, CellReader, ListOrder};
use zajil_actors::engine::MessageRecord;
use zajil_contract::batches::GetBatchReport;
use zajil_contract::route::File;
use zajil_model::column::are_same;
use zajil_model::lifecycle::Status;
use zajil_model::problem;
use zajil_model::zone::Zone;

use super::csv_text::{CsvText, broken};
use super::downloads::{MessageStream, STEP};
use super::find_record;
use super::list_columns::ListColumns;
use crate::call::{Call, Reply};
use crate::error::Answer;
use crate::response::{StreamError, streamed};
use outcomes::{OutcomeColumns, REPORT_HEADER};

mod outcomes;

pub(super) async fn get_batch_report(call: &Call<GetBatchReport>) -> Answer<Reply<File>> {
    let batch = find_record(call, call.id).await?;
    let report = Report::open(call, &batch).await?;
    call.changed(batch.id, Some("report.csv".to_owned()));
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

impl Report {
    async fn open(call: &Call<GetBatchReport>, batch: &BatchRecord) -> Answer<Self> {
        let (query, csv) = (&call.query, CsvText::new(call.query.format));
        let has_list_order = query.order.or(query.columns).is_some();
        let (batches, mut cells) = (call.batches(), None);
        if query.columns.is_some() {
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
        let messages = if has_list_order {
            Messages::AsListed(batches.in_list_order(batch), query.status)
        } else {
            Messages::NewestFirst(MessageStream::new(call, batch, query.status, None))
        };
        // Programs read the times of `format=excel` alone, so these stay as they are.
        let zone = query
            .time_zone
            .or((csv.is_excel() && has_list_order).then(Zone::utc));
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
