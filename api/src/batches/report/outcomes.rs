//! The columns that every report has.

use zajil_actors::batch::BatchRecord;
use zajil_actors::engine::MessageRecord;
use zajil_contract::conversions::MessageConversions;
use zajil_contract::time::ApiTime;
use zajil_lists::CsvCell;
use zajil_model::message::{ListPosition, Payload};
use zajil_model::people::zone::Zone;
use zajil_model::reports::results::Charge;
use zajil_model::time::Timestamp;

use crate::batches::downloads::sender_names;
use crate::batches::results::ButtonLabels;
use crate::instances::lookup::InstanceNames;

pub(super) const REPORT_HEADER: [&str; 19] = [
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

/// These come behind the columns of the list, so that those keep their positions.
/// Only a batch with a language column has the second one.
const LAST_COLUMNS: [&str; 2] = ["last_button", "template_language"];

const REVENUE: &str = "revenue";

/// These follow only on request, because they take their names from columns of the list.
const CONVERSION_COLUMNS: [&str; 5] = [
    "clicked",
    "converted",
    "attributed_by",
    REVENUE,
    "revenue_currency",
];

pub(super) struct OutcomeColumns {
    pub(super) last_header: Vec<&'static str>,
    has_languages: bool,
    has_conversions: bool,
    names: InstanceNames,
    buttons: ButtonLabels,
    write_time: Box<dyn Fn(Timestamp) -> String + Send + Sync>,
}

impl OutcomeColumns {
    /// With a zone, times are written for spreadsheets.
    pub(super) fn new(batches: &[BatchRecord], zone: Option<Zone>, has_conversions: bool) -> Self {
        let has_languages = batches
            .iter()
            .any(|batch| batch.text.language_column().is_some());
        let mut last_header = LAST_COLUMNS[..=usize::from(has_languages)].to_vec();
        if has_conversions {
            last_header.extend(CONVERSION_COLUMNS);
        }
        Self {
            last_header,
            has_languages,
            has_conversions,
            names: sender_names(batches),
            buttons: ButtonLabels::of_all(batches),
            write_time: match zone {
                Some(zone) => Box::new(zone.time_writer()),
                None => Box::new(|time| ApiTime(time).to_string()),
            },
        }
    }

    pub(super) fn last_of(&self, record: &MessageRecord) -> impl Iterator<Item = CsvCell> {
        let button = record.state.results.last_button();
        let button = button.map(|key| self.buttons.label(key));
        let language = match &record.message().payload {
            Payload::Template(template) => template.language.to_string(),
            _ => String::new(),
        };
        let mut cells = vec![button.unwrap_or_default()];
        cells.extend(self.has_languages.then_some(language));
        if self.has_conversions {
            let reported = MessageConversions::of(record.state.results);
            cells.extend(reported.map(conversion_cells).unwrap_or_default());
        }
        let named = self.last_header.iter().zip(cells);
        named.map(|(name, cell)| match *name {
            REVENUE => CsvCell::Number(cell),
            _ => CsvCell::Text(cell),
        })
    }

    /// `listed` is the row of the batch, and `record` the message that counts for it.
    pub(super) fn of(
        &self,
        listed: &MessageRecord,
        record: &MessageRecord,
    ) -> [String; REPORT_HEADER.len()] {
        let time = |time: Option<_>| time.map(&self.write_time).unwrap_or_default();
        let (message, state, results) = (record.message(), &record.state, record.state.results);
        let code = state
            .failure
            .map(|failure| failure.code)
            .filter(|code| *code != 0);
        let (row, line) = listed
            .message()
            .list_position
            .map_or((None, None), |ListPosition(row, line)| (Some(row), line));
        [
            record.id().to_string(),
            message.recipient.to_string(),
            self.names.name(record.chunk.instance).name,
            state.status.label().to_owned(),
            message.client_ref.as_deref().unwrap_or_default().to_owned(),
            time(Some(record.chunk.created_at)),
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
                .map(|key| self.buttons.label(key))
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
        ]
    }
}

fn conversion_cells(reported: MessageConversions) -> [String; CONVERSION_COLUMNS.len()] {
    let flag = |is_set: bool| if is_set { "true" } else { "" }.to_owned();
    let by = reported.attributed_by.map(|by| by.to_string());
    let revenue = reported.revenue.map(|sum| (sum.amount, sum.currency));
    let (amount, currency) = revenue.unwrap_or_default();
    [
        flag(reported.clicked),
        flag(reported.converted),
        by.unwrap_or_default(),
        amount,
        currency,
    ]
}
