//! Route that downloads the report of a batch as CSV, in steps.

use bytes::Bytes;
use futures_util::stream;
use zajil_actors::batch::{
    BatchRecord, Campaign, CellReader, LeftOutRows, ListOrder, ShownColumns,
};
use zajil_contract::batches::GetBatchReport;
use zajil_contract::route::File;
use zajil_lists::{CsvCell, MergedHeader};
use zajil_model::access::Permission;
use zajil_model::contacts::column::is_among;
use zajil_model::message::lifecycle::Status;
use zajil_model::people::zone::Zone;
use zajil_model::problem;

use super::downloads::{MessageStream, csv_name};
use super::results::{find_campaign, find_retried};
use super::{find_record, shown_columns};
use crate::call::{Call, Reply};
use crate::edge::error::Answer;
use crate::edge::response::{StreamError, streamed};
use crate::lists::csv_text::{CsvText, broken};
use crate::messages::login_codes::LoginCodes;
use flows::FlowColumns;
use outcomes::{OutcomeColumns, REPORT_HEADER};
use rows::Rows;

mod flows;
mod left_out;
mod outcomes;
mod rows;

pub(super) async fn get_batch_report(call: &Call<GetBatchReport>) -> Answer<Reply<File>> {
    let (mut detail, mut content) = ("report.csv", "report");
    if call.query.flow_answers == Some(true) {
        call.require(Permission::ReadMessages)?;
        detail = "report.csv with the answers to a Flow";
        content = "report with answers";
    }
    let (mut batch, mut campaign) = (find_record(call, call.id).await?, None);
    if call.query.with_attempts == Some(true) {
        campaign = Some(find_campaign(call, &batch).await?);
    } else if call.query.with_retries == Some(true)
        && let Some(retried) = find_retried(call, &batch).await?
        && retried.merged.is_some()
    {
        campaign = Some(call.batches().read_retries(&retried).await?);
        batch = retried.first;
    }
    let report = Box::pin(Report::open(call, &batch, campaign)).await?;
    call.changed(batch.id, Some(detail.to_owned()));
    let stream = stream::try_unfold(report, |mut report| async move {
        let text = report.step().await?;
        Ok((!text.is_empty()).then_some((text, report)))
    });
    let status = call.query.status.map_or("", |status| status.label());
    let file_name = csv_name(&batch, &format!("{content} {status}"));
    Ok(Reply::unchecked(streamed(
        "text/csv; charset=utf-8",
        Some(&file_name),
        stream,
    )))
}

struct Report {
    rows: Rows,
    has_all_messages: bool,
    left_out: LeftOutRows,
    /// With a campaign, each line has the best message among the attempts of its row.
    campaign: Option<Campaign>,
    status: Option<Status>,
    outcomes: OutcomeColumns,
    cells: Option<CellReader>,
    shown: ShownColumns,
    /// If the columns that are shown depend on the origin of each row: the rows, for the header.
    header_rows: Option<ListOrder>,
    columns: MergedHeader,
    flows: Option<FlowColumns>,
    /// If the report has the answers to a Flow: the rows, for the header.
    flow_rows: Option<Rows>,
    csv: CsvText,
    has_header: bool,
}

impl Report {
    async fn open(
        call: &Call<GetBatchReport>,
        batch: &BatchRecord,
        campaign: Option<Campaign>,
    ) -> Answer<Self> {
        let query = &call.query;
        let language = batch.text.list_language.as_deref();
        let csv = CsvText::open(call, call.account, query.format, language).await?;
        let has_list_order = query.order.or(query.columns).is_some();
        let (batches, mut cells) = (call.batches(), None);
        let mut shown = ShownColumns::default();
        if query.columns.is_some() && !LoginCodes::of(call).hides_rows_of(batch) {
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
            shown = shown_columns(call, batch).await?;
            cells = Some(batches.cells(batch).await?);
        }
        let members = campaign.as_ref().map(|campaign| &campaign.members[..]);
        // An attempt may have given a row another status than it has in the batch.
        let own_status = query.status.filter(|_| campaign.is_none());
        let newest_first = || Rows::NewestFirst(MessageStream::new(call, batch, own_status, None));
        let rows = if has_list_order {
            Rows::AsListed(batches.in_list_order(batch))
        } else {
            newest_first()
        };
        let has_flows = query.flow_answers == Some(true);
        let flow_rows = has_flows.then(newest_first);
        let flows = has_flows.then(|| FlowColumns::new(call, batch.account, !csv.is_excel()));
        // Programs read the times of `format=excel` alone, so these stay as they are.
        let zone = query
            .time_zone
            .or((csv.is_excel() && has_list_order).then(Zone::utc));
        Ok(Self {
            rows,
            has_all_messages: false,
            left_out: if query.left_out == Some(true) {
                batches.left_out_rows(batch, 0).await?
            } else {
                batches.people_who_said_no(batch).await?
            },
            outcomes: OutcomeColumns::new(
                members.unwrap_or(std::slice::from_ref(batch)),
                zone,
                query.conversions == Some(true),
            ),
            campaign,
            status: query.status,
            cells,
            header_rows: (!shown.has_all()).then(|| batches.in_list_order(batch)),
            shown,
            columns: MergedHeader::default(),
            flows,
            flow_rows,
            csv,
            has_header: false,
        })
    }

    /// Returns the next lines, or none at the end.
    async fn step(&mut self) -> Result<Bytes, StreamError> {
        if !std::mem::replace(&mut self.has_header, true) {
            self.write_header().await?;
        }
        let (mut rows, mut best) = (Vec::new(), Vec::new());
        if !self.has_all_messages {
            (rows, best) = self.rows.next(self.campaign.as_ref(), self.status).await?;
            self.has_all_messages = rows.is_empty();
        }
        let answers = match &self.flows {
            Some(flows) => flows.cells(&best).await?,
            None => vec![Vec::new(); best.len()],
        };
        let mut changed = Vec::new().into_iter();
        if let Some(reader) = &self.cells {
            changed = reader.changed(&best).await.map_err(broken)?.into_iter();
        }
        for ((record, best), answers) in rows.into_iter().zip(best).zip(answers) {
            let cells = match (changed.next().flatten(), &mut self.cells) {
                (None, Some(reader)) => reader.take(record.message()).await.map_err(broken)?,
                (changed, _) => changed,
            };
            let cells = self
                .shown
                .of_message(record.message(), cells.unwrap_or_default());
            let cells = self.columns.arrange(cells);
            let line = self.outcomes.of(&record, &best).into_iter().chain(cells);
            let answers = answers.into_iter().map(CsvCell::Text);
            let last = self.outcomes.last_of(&best).chain(answers);
            self.csv.write_cells(line.map(CsvCell::Text).chain(last))?;
        }
        if self.has_all_messages && self.status.is_none_or(|own| own == left_out::STATUS) {
            let flow_width = self.flows.as_ref().map_or(0, FlowColumns::width);
            for line in left_out::next_lines(&mut self.left_out, self.status.is_some()).await? {
                let cells = self.columns.arrange(Vec::new());
                let last = vec![String::new(); self.outcomes.last_header.len() + flow_width];
                self.csv.write(line.into_iter().chain(cells).chain(last))?;
            }
        }
        self.csv.take()
    }

    async fn write_header(&mut self) -> Result<(), StreamError> {
        match (&mut self.cells, self.header_rows.take()) {
            (Some(reader), Some(mut rows)) => {
                while let Some(row) = rows.next().await.map_err(broken)? {
                    let cells = reader.take(row.message()).await.map_err(broken)?;
                    let cells = self
                        .shown
                        .of_message(row.message(), cells.unwrap_or_default());
                    self.columns.add(cells.iter().map(|(name, _)| name));
                }
                reader.rewind();
            }
            (Some(reader), None) => {
                let add = |header: &[String]| self.columns.add(header.iter());
                reader.visit_headers(add).await.map_err(broken)?;
            }
            (None, _) => {}
        }
        let flow_header = self.flow_header().await?;
        let mut last = self.outcomes.last_header.to_vec();
        last.extend(flow_header.iter().map(String::as_str));
        let of_list = self.columns.names.iter().map(|name| {
            let is_taken = is_among(name, &REPORT_HEADER) || is_among(name, &last);
            format!("{}{name}", if is_taken { "list_" } else { "" })
        });
        let header = REPORT_HEADER.map(str::to_owned).into_iter().chain(of_list);
        self.csv
            .write(header.chain(last.iter().copied().map(str::to_owned)))
    }

    /// Only the answers tell which fields a Flow has, so this reads all of them once, and keeps
    /// none.
    async fn flow_header(&mut self) -> Result<Vec<String>, StreamError> {
        let (Some(flows), Some(mut rows)) = (&mut self.flows, self.flow_rows.take()) else {
            return Ok(Vec::new());
        };
        loop {
            let (_, best) = rows.next(self.campaign.as_ref(), self.status).await?;
            if best.is_empty() {
                return Ok(flows.header());
            }
            flows.add_fields(&best).await?;
        }
    }
}
