//! Route that previews a batch: shows what it would send to a list, and stores nothing.

use std::ops::{ControlFlow, Deref};

use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;
use zajil_actors::batch::{
    BatchError, BatchPreview, NewBatch, Progress, ShownColumns, zone_warnings,
};
use zajil_actors::reading::RowBlock;
use zajil_actors::reading::{ListOrigin, RowReader, list_problem};
use zajil_contract::batches::{Cost, CreateBatch, Preview, PreviewBatch, PreviewCounts};
use zajil_contract::channel_templates::StopButton;
use zajil_contract::route::BodyRoute;
use zajil_contract::time::ApiTime;
use zajil_contract::words::ListFormat;
use zajil_lists::{Language, ListOptions, Row, Summary};
use zajil_model::batch::Forecast;
use zajil_model::message::Message;
use zajil_model::problem::{self, Problem, code};
use zajil_model::time::Timestamp;

use super::create::complete_batch;
use super::results::estimate_cost;
use super::retry::warning_of_rule;
use super::view::show_time_zone_rows;
use super::warnings::{
    beyond_estimates, closed_windows, of_forecast, united_states, used_daily_limit,
};
use crate::auth::Caller;
use crate::call::{Call, Context};
use crate::channel_templates::shared::Approval;
use crate::edge::error::{Answer, ApiError};
use crate::edge::limits::reads::ReadPermit;
use crate::lists::{show_answer_columns, show_refusals, show_refused_row};
use crate::messages::login_codes::LoginCodes;
use crate::opt_outs::stop_buttons;
use form::PreviewForm;
use sample::{hide_codes, show_languages, show_sample};

mod form;
mod sample;

/// Rows that a quick preview reads in search of a message. A page of the console waits for it.
const QUICK_ROWS: u64 = 5_000;

/// Rows that were converted to messages, and not stored.
pub(super) struct Trial {
    pub(super) list: PreviewedList,
    pub(super) reader: RowReader,
    pub(super) preview: BatchPreview,
    pub(super) warnings: Vec<Problem>,
    pub(super) is_partial: bool,
    /// Whether rows come from a batch whose login codes the caller must not see.
    pub(super) copies_hidden_codes: bool,
    pub(super) shown: ShownColumns,
    /// Columns for which the sender is about to choose a filter, which counts as using them.
    pub(super) filter_columns: Vec<String>,
    /// Waiting rows of the draft that this one would replace. They would not delay it.
    pub(super) replaced_rows: u64,
}

/// How a trial reads its list.
pub(super) struct Reading {
    /// The batch decides their column and language.
    pub(super) options: ListOptions,
    pub(super) extent: Extent,
    pub(super) origin: Option<ListOrigin>,
}

/// How many rows a trial reads.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Extent {
    All,
    /// Up to the first block that has a message.
    Samples,
    /// The same, but at most [`QUICK_ROWS`].
    Quick,
}

impl Extent {
    pub(super) fn is_reached(self, preview: &BatchPreview) -> bool {
        (self != Self::All && !preview.samples.is_empty())
            || (self == Self::Quick && preview.progress.rows_received >= QUICK_ROWS)
    }
}

/// What a preview says about the origin of its rows. The fields are those of [`Preview`].
pub(super) struct PreviewedList {
    pub(super) format: ListFormat,
    pub(super) encoding: Option<String>,
    pub(super) delimiter: Option<char>,
    pub(super) worksheet: Option<String>,
    pub(super) columns: Vec<String>,
    pub(super) recipient_column: String,
    pub(super) recipient_column_reason: String,
    pub(super) hidden: u64,
}

impl From<Summary> for PreviewedList {
    fn from(list: Summary) -> Self {
        Self {
            format: list.format.name().into(),
            encoding: list.encoding.map(str::to_owned),
            delimiter: list.delimiter,
            worksheet: list.worksheet,
            columns: list.columns,
            recipient_column_reason: list.recipient.reason.to_string(),
            recipient_column: list.recipient.name,
            hidden: list.hidden.left_out(),
        }
    }
}

fn show_preview(
    list: PreviewedList,
    reader: RowReader,
    preview: BatchPreview,
    cost: Cost,
    stop_buttons: Option<Vec<StopButton>>,
    forecast: Forecast,
    now: Timestamp,
) -> Preview {
    let answer_columns = show_answer_columns(&reader);
    let RowReader { tally, only, .. } = reader;
    let Progress {
        rows_received,
        accepted,
        excluded,
        duplicates,
        suppressed,
        not_in_filter,
        refused,
        ..
    } = preview.progress;
    let text = &preview.record().text;
    let sample = |(row, message): &(u64, Message)| show_sample(*row, message, text);
    let counted = tally.survey.counts.columns(only.date_order());
    Preview {
        languages: show_languages(&preview),
        time_zones: preview.zones(now).iter().map(show_time_zone_rows).collect(),
        eta: forecast.ends_at.map(ApiTime),
        expires_at: preview.record().rows_expire_at(now).map(ApiTime),
        expiring: Some(forecast.expiring).filter(|rows| *rows > 0 || forecast.ends_at.is_some()),
        cost: Some(cost),
        stop_buttons,
        format: list.format,
        encoding: list.encoding,
        delimiter: list.delimiter,
        worksheet: list.worksheet,
        columns: list.columns,
        recipient_column_reason: list.recipient_column_reason,
        recipient_column: list.recipient_column,
        rows: rows_received,
        hidden: list.hidden,
        left_out: tally.left_out + preview.progress.overruled,
        capped: preview.capped,
        answer_columns,
        column_values: Vec::from_iter(counted.into_iter().map(Into::into)),
        uncompared: only.uncompared().map(Into::into).collect(),
        consent_columns: tally.read_columns(&only),
        counts: PreviewCounts {
            taken: accepted,
            excluded,
            duplicates,
            suppressed,
            not_in_filter,
            no_consent: preview.progress.no_consent(),
            refused,
        },
        samples: preview.samples.iter().map(sample).collect(),
        refused: preview.refused.into_iter().map(show_refused_row).collect(),
        refusals: show_refusals(preview.refusals),
    }
}

pub(super) async fn preview_batch(call: &Call<PreviewBatch>) -> Answer<Preview> {
    let form = PreviewForm::read(call, call.upload()).await?;
    let (body, report) = CreateBatch::read_body(&form.batch)?;
    let (new, warnings) = complete_batch(call, body, report, None, Approval::Needed).await?;
    let options = ListOptions {
        worksheet: form.worksheet.clone(),
        includes_hidden_rows: form.includes_hidden_rows,
        ..ListOptions::default()
    };
    let reading = Reading {
        options,
        extent: Extent::All,
        origin: None,
    };
    let trial = try_list(call, new, warnings, form, reading);
    Box::pin(Box::pin(trial).await?.show(call)).await
}

pub(super) async fn try_list(
    caller: &Caller,
    new: NewBatch,
    mut warnings: Vec<Problem>,
    file: impl Deref<Target = [u8]> + Send + 'static,
    mut reading: Reading,
) -> Answer<Trial> {
    let options = &mut reading.options;
    options.recipient_column.clone_from(&new.recipient_column);
    options.language = Language::stored(new.text.list_language.as_deref());
    let permit = caller.list_reads.acquire().await?;
    let (batches, caps) = (caller.batches(), caller.marketing_caps());
    let preview = batches.preview(caller.account, new, caps).await?;
    let mut trial = try_out(permit, preview, file, reading).await?;
    warnings.append(&mut trial.warnings);
    Ok(Trial { warnings, ..trial })
}

impl Trial {
    /// Returns the preview, and adds its warnings to the response.
    pub(super) async fn show(self, call: &Context) -> Answer<Preview> {
        let (mut preview, mut warnings) = (self.preview, self.warnings);
        let of_all_rows = [code::CONDITION_UNMET, code::CONDITION_WITHOUT_EFFECT];
        warnings.retain(|warning| !self.is_partial || !of_all_rows.contains(&warning.code()));
        let (people, rows) = (&preview.people, preview.progress.accepted);
        warnings.extend(closed_windows(call, preview.record(), people, rows).await);
        warnings.extend(preview.notes().warnings());
        warnings.extend((preview.progress.overruled > 0).then(problem::rows_overruled));
        warnings.extend(used_daily_limit(call, preview.record(), Some(rows)).await);
        let zones = preview.zones(call.now());
        warnings.extend(zone_warnings(preview.record(), &zones, people, call.now()));
        warnings.extend((preview.capped > 0).then(|| problem::rows_capped(preview.capped, rows)));
        let forecast = preview.forecast(call.now()).await?;
        warnings.extend(of_forecast(preview.record(), forecast, call.now()));
        let eta = forecast.ends_at;
        if eta.is_some() {
            // The earlier warning about the automatic retry knew only the start.
            let of_rule = [code::AUTO_RETRY_COSTS, code::RETRY_AFTER_END];
            warnings.retain(|warning| !of_rule.contains(&warning.code()));
            warnings.extend(warning_of_rule(&preview.record().rules, eta, call.now()));
        }
        let beyond = beyond_estimates(call, preview.record(), eta, self.replaced_rows);
        warnings.extend(Box::pin(beyond).await);
        let charges = preview.record().charges(&preview.countries);
        warnings.extend(united_states(&charges));
        let cost = estimate_cost(call, preview.record(), charges).await;
        let used = preview.progress.languages;
        warnings.extend(preview.record().text.untranslated_words(used));
        let buttons = stop_buttons::of_batch(call, preview.record(), used, &mut warnings).await?;
        call.warn(warnings);
        let (list, reader) = (self.list, self.reader);
        let hides_codes =
            self.copies_hidden_codes || LoginCodes::of(call).hides_rows_of(preview.record());
        if hides_codes {
            hide_codes(&mut preview);
        }
        let mut result = show_preview(list, reader, preview, cost, buttons, forecast, call.now());
        if !self.shown.has_all() {
            hide_values(&mut result, &self.shown, &self.filter_columns);
        }
        if hides_codes {
            result.column_values.clear();
        }
        Ok(result)
    }
}

/// The names of all columns stay, so that the sender can choose among them.
fn hide_values(preview: &mut Preview, shown: &ShownColumns, filter_columns: &[String]) {
    let names = Vec::from_iter(preview.column_values.iter().map(|own| own.column.as_str()));
    let visible = [&shown.among(&names)[..], filter_columns].concat();
    preview
        .column_values
        .retain(|own| visible.contains(&own.column));
    for answers in &mut preview.answer_columns {
        if !visible.contains(&answers.column) {
            answers.values.clear();
        }
    }
}

/// Reads the rows outside the event loop. Ends early if the client disconnects.
async fn try_out(
    permit: ReadPermit,
    mut preview: BatchPreview,
    file: impl Deref<Target = [u8]> + Send + 'static,
    mut reading: Reading,
) -> Answer<Trial> {
    let client = CancellationToken::new();
    let disconnected = client.clone();
    let _present = client.drop_guard();
    let converting = zajil_tasks::spawn_blocking(move || {
        loop {
            let (mut block, batch) = (RowBlock::default(), preview.record());
            let mut reader = RowReader::for_batch(batch.country, &batch.text);
            reader.origin = reading.origin.take();
            reader.tally.survey.counts_all = true;
            let mut add = |rows: Vec<Row>| {
                let rows = rows.into_iter().map(|row| reader.read(row)).collect();
                reader.check_only().map_err(BatchError::from)?;
                let added = Handle::current().block_on(preview.add_rows(rows));
                added.map(|()| reading.extent.is_reached(&preview))
            };
            let mut has_enough = Ok(false);
            let list = permit.read_list(&file, &reading.options, |row| {
                if let Some(rows) = block.push(row) {
                    has_enough = add(rows);
                }
                if !matches!(has_enough, Ok(false)) || disconnected.is_cancelled() {
                    ControlFlow::Break(())
                } else {
                    ControlFlow::Continue(())
                }
            });
            let list = list.map_err(|error| ApiError::from(list_problem(&error)))?;
            let is_partial = has_enough?;
            block.finish().map_or(Ok(false), add)?;
            if preview.begins_again() {
                reading.origin = reader.origin;
                continue;
            }
            let (mut warnings, batch) = (Vec::from_iter(list.warnings()), preview.record());
            warnings.extend(reader.warnings());
            warnings
                .extend(list.language_warning(batch.text.list_language.as_deref(), batch.country));
            return Ok(Trial {
                list: list.into(),
                reader,
                preview,
                warnings,
                is_partial,
                copies_hidden_codes: false,
                shown: ShownColumns::default(),
                filter_columns: Vec::new(),
                replaced_rows: 0,
            });
        }
    });
    converting.await.map_err(|error| {
        tracing::error!(%error, "a list could not be read");
        ApiError::INTERNAL
    })?
}
