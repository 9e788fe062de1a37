//! The report of a period: what was sent, what it cost, and what it earned.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::access::Role::Viewer;
use zajil_model::problem::{self, Problem};
use zajil_model::reports::period::NamedPeriod;
use zajil_model::time::Day;

use crate::batches::ForExcel;
use crate::instances::InstanceName;
use crate::json::JsonValue;
use crate::route::Access::KeyOrUser;
use crate::route::{Content, File, Grant, about, routes};
use crate::stats::Counts;
use crate::time::ApiDay;
use crate::validate::field;
use crate::validate::typed::FromValue;
use crate::words::PriceCategory;

mod presentation;

pub use presentation::{TableRow, days};

/// Maximum number of days in a report. A year is enough, and keeps the response small.
pub const MAX_REPORT_DAYS: i32 = 366;

/// The values of the parameter `period`.
pub const NAMED_PERIODS: [(&str, NamedPeriod); 5] = [
    ("this_month", NamedPeriod::ThisMonth),
    ("last_month", NamedPeriod::LastMonth),
    ("last_30_days", NamedPeriod::Last30Days),
    ("this_year", NamedPeriod::ThisYear),
    ("last_year", NamedPeriod::LastYear),
];

pub(crate) const PERIOD: &str = "A month such as `2026-12`, a year, `this_month`, `last_month`, \
    `last_30_days`, `this_year` or `last_year`. It replaces the defaults of `from` and `to`";
pub(crate) const FROM: &str =
    "First UTC day. Default: the first of the month in which the period ends";
pub(crate) const TO: &str = "The UTC day after the last one. Default: the first day of next month";
pub(crate) const FORMAT: &str = "`excel_semicolon` for semicolons and decimal commas, or \
    `excel_local` to choose by your account's `list_language`. Default: `excel`, which has commas \
    and decimal points";

routes! {
    /// Reports the messages, cost and revenue of a period.
    ///
    /// This is the preferred route for totals.
    /// A message counts on the UTC day on which it left, or ended without leaving, and so do its
    /// replies, clicks and conversions. Its cost counts on the day on which Zajil learned of the
    /// delivery, so the billed messages of a past day never change. The figures include deleted
    /// numbers, and are kept for three years longer than the messages. A period has at most 366 days.
    GetPeriodReport {
        get_period_report: GET "/stats/report",
        access: KeyOrUser(Grant::READ, Viewer),
        query: [
            period: NamedPeriod = (PERIOD),
            from: Day = (FROM),
            to: Day = (TO),
            real_only: bool = (about::REAL_ONLY),
        ],
        query_rule: |query, form| form.check_period(query.from, query.to),
        returns: PeriodReport,
        reference: "General" [200 = "The report."],
    }

    /// Downloads the report of a period as CSV for spreadsheets.
    ///
    /// The file has the figures of `GET /stats/report`, and its column `table` says to which table
    /// a row belongs. The totals are followed by the campaigns, numbers, categories, countries and
    /// days, each with a row of sums. Every currency has its own columns. The last columns name
    /// the account, and the first and the last day.
    DownloadPeriodReport {
        download_period_report: GET "/stats/report.csv",
        access: KeyOrUser(Grant::READ, Viewer),
        query: [
            period: NamedPeriod = (PERIOD),
            from: Day = (FROM),
            to: Day = (TO),
            real_only: bool = (about::REAL_ONLY),
            format: ForExcel = (FORMAT),
        ],
        query_rule: |query, form| form.check_period(query.from, query.to),
        returns: File,
        reference: "General" [200 as (Content::file("text/csv")) = "The report."],
    }
}

impl FromValue for NamedPeriod {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        parse_period(&field::any_text(value)?)
    }
}

/// Reads a value of the parameter `period`.
///
/// # Errors
/// The text names no period.
pub fn parse_period(text: &str) -> Result<NamedPeriod, Problem> {
    let named = NAMED_PERIODS.into_iter().find(|(word, _)| *word == text);
    let period = named
        .map(|(_, period)| period)
        .or_else(|| NamedPeriod::of_calendar(text));
    period.ok_or_else(|| problem::not_a_period(NAMED_PERIODS.map(|(word, _)| word).join(", ")))
}

/// The figures of a period. Each of `days`, `batches` and `instances` adds up to `totals`, and
/// `categories` adds up to the cost in `totals`.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PeriodReport {
    /// Name of the account.
    #[serde(default)]
    pub account: String,
    /// First UTC day.
    #[schema(value_type = String, example = "2026-12-01")]
    pub from: ApiDay,
    /// The UTC day after the last one.
    #[schema(value_type = String, example = "2027-01-01")]
    pub to: ApiDay,
    /// The figures of the whole period.
    pub totals: ReportFigures,
    /// Messages that have not left yet. They belong to no period.
    #[serde(default)]
    pub waiting: u64,
    /// How many of the `waiting` messages belong to campaigns that have not started.
    pub draft: u64,
    /// First day of the period before, which ends at `from`. It has as many days, or as many
    /// calendar months if the period consists of whole months.
    #[schema(value_type = String, example = "2026-11-01")]
    pub previous_from: ApiDay,
    /// The figures of the period before.
    pub previous: ReportFigures,
    /// The part of the period before with which `totals` can be compared. It is missing if that is
    /// the whole period before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_so_far: Option<ReportComparison>,
    /// Every day of the period, in order.
    pub days: Vec<ReportDay>,
    /// The campaigns that have messages, newest first and at most 1,000. If there are any, the
    /// other campaigns and the single messages follow, with one row each.
    pub batches: Vec<ReportBatch>,
    /// All numbers that have messages, in the order of their ids.
    pub instances: Vec<ReportInstance>,
    /// The billed messages by category.
    pub categories: Vec<ReportCategory>,
}

/// While a period runs: as many days from the start of the period before as it has had itself.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ReportComparison {
    /// The UTC day after the last one.
    #[schema(value_type = String, example = "2026-11-03")]
    pub to: ApiDay,
    /// The figures from `previous_from` until that day.
    pub figures: ReportFigures,
}

/// What became of some messages. A message counts at most once in each figure.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReportFigures {
    /// Count of all messages. A retry of a campaign makes new messages, which also count.
    pub total: u64,
    /// Count of the messages with each status.
    #[schema(value_type = std::collections::BTreeMap<String, u64>)]
    pub by_status: Counts,
    /// How many of the `failed` messages were left out on purpose. Subtract them to get the real
    /// failures.
    pub skipped: u64,
    /// People whose message has failed, has expired or is unknown, less those whom a retry in the
    /// period has taken over. It is `null` for a number and for the period before.
    #[serde(default)]
    pub not_reached: Option<u64>,
    /// Messages of campaigns whose recipient replied in any way.
    #[serde(default)]
    pub replies: u64,
    /// Messages of campaigns that got a written reply. Taps and opt-outs do not count.
    pub written_replies: u64,
    /// Messages of campaigns on which a button was tapped.
    pub taps: u64,
    /// Messages of campaigns whose recipient replied with an opt-out.
    pub opt_outs: u64,
    /// Messages whose link was clicked, as your site has reported.
    pub clicks: u64,
    /// Messages that led to a conversion, as your site has reported.
    pub conversions: u64,
    /// What Meta charges for the messages.
    pub cost: ReportCost,
    /// The value of the conversions, with one sum for each currency.
    pub revenue: Vec<ReportAmount>,
}

/// Billable messages and their cost. A message counts with the amount that Meta has reported for
/// it, or else with your price for the day on which it was billed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReportCost {
    /// Messages that cost something.
    pub billable: u64,
    /// Those for which Meta has reported an amount.
    pub reported: u64,
    /// Those that have neither a reported amount nor a price. `amounts` leaves them out.
    pub unpriced: u64,
    /// One sum for each currency. The list is empty if no message has an amount.
    pub amounts: Vec<ReportAmount>,
}

/// A sum of money.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReportAmount {
    /// An exact decimal number.
    pub amount: String,
    /// The three letters of ISO 4217.
    pub currency: String,
}

/// The figures of one day.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ReportDay {
    /// The UTC day.
    #[schema(value_type = String, example = "2026-12-24")]
    pub day: ApiDay,
    /// The figures of that day.
    pub figures: ReportFigures,
}

/// A campaign together with its retries, or the messages that have no row of a campaign.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ReportBatch {
    /// Id of the campaign. It is `null` for the single messages, and for the other campaigns: those
    /// beyond the newest 1,000 and, if a key may use only some numbers, all messages that
    /// retention has deleted, and campaigns that also use other numbers.
    pub id: Option<u64>,
    /// Name of the campaign, if it has one.
    pub name: Option<String>,
    /// Whether this is the row of the single messages, which includes bulk requests.
    pub is_single_messages: bool,
    /// The first UTC day of the period on which the row has messages. It is `null` if it has only
    /// costs of messages that left earlier.
    #[serde(default)]
    #[schema(value_type = Option<String>, example = "2026-12-24")]
    pub first_day: Option<ApiDay>,
    /// The figures of its messages in the period.
    pub figures: ReportFigures,
}

/// The figures of one number.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ReportInstance {
    /// The number. It is `null` in a last row with results and costs that are known only
    /// for a whole campaign of several numbers.
    pub instance: Option<InstanceName>,
    /// Whether the number was deleted. Its name is then empty if it was not kept.
    pub is_deleted: bool,
    /// The figures of its messages in the period.
    pub figures: ReportFigures,
}

/// The billed messages of one category.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ReportCategory {
    /// Category as Meta reports it.
    pub category: PriceCategory,
    /// The cost in all countries.
    pub cost: ReportCost,
    /// The same for each country.
    pub countries: Vec<ReportCountry>,
}

/// The billed messages of one category and country.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ReportCountry {
    /// Country (ISO 3166) of the recipients, if it is known.
    pub country: Option<String>,
    /// The cost of the messages.
    pub cost: ReportCost,
}
