//! Request bodies for batches.

use utoipa::PartialSchema;
use utoipa::openapi::{RefOr, Schema};
use zajil_model::batch::MAX_TEST_ROW;
use zajil_model::batch::audience::AudienceMode;
use zajil_model::batch::retry::Ending;
use zajil_model::id::TemplateId;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;

use super::{Audience, AutoPauseRules, InstanceList, MAX_NAME, MaxPeople, SendingHoursFields};
use crate::channel_templates::BatchTemplate;
use crate::instances::RateFields;
use crate::json::JsonValue;
use crate::lists::{Conditions, DateOrder};
use crate::media::MediaChoice;
use crate::validate::typed::{FromMember, FromValue, Setting, read_strictly, read_values};
use crate::validate::values::{Text, Whole};
use crate::validate::{FieldSchema, ObjectReader, field, request_body};

/// Maximum number of reasons: more than a channel has codes.
const MAX_REASONS: usize = 100;

/// A test goes to colleagues. It ignores the rules of the campaign, so it must not serve as a list.
const MAX_RECIPIENTS: usize = 5;

const MAX_ROW: i64 = MAX_TEST_ROW as i64;

request_body! {
    /// Which rows to send again, and when.
    #[schema(example = json!({ "reasons": ["expired", "cancelled"] }))]
    pub struct NewRetry {
        /// Take only rows that ended in one of these ways: a `reason` or `channel_code` of
        /// `failures`, `expired`, `cancelled` or `unknown`. With `unknown`, people may get the
        /// message twice. Default: expired rows and retryable failures.
        reasons: Option<Endings>,
        /// Time at which the retry starts automatically (RFC 3339).
        start_at: Option<Timestamp>,
        /// Time at which unsent rows expire, or null for no such time. Default: that of the
        /// campaign.
        end_at: Option<Option<Timestamp>>,
        /// Ids or names of 1 to 100 numbers of the same channel. Default: those of the campaign
        /// that still exist.
        instances: Option<InstanceList>,
    }
}

#[derive(Debug, Default)]
pub struct Endings(pub Vec<Ending>);

impl FromMember for Option<Endings> {
    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        let items = read_values(form, name)?;
        if !(1..=MAX_REASONS).contains(&items.len()) {
            form.error(name, problem::wrong_count(MAX_REASONS));
        }
        Some(Endings(items.into_iter().flatten().collect()))
    }

    fn describe() -> FieldSchema {
        Option::<Ending>::describe().list().max_items(MAX_REASONS)
    }
}

impl FromValue for Ending {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        Self::parse(&field::scalar(value)?).ok_or(problem::not_an_ending())
    }
}

request_body! {
    /// Who gets which row.
    #[schema(example = json!({ "recipients": ["+966501234567"] }))]
    pub struct BatchTest {
        /// 1 to 5 phone numbers.
        #[schema(max_items = 5)]
        recipients: Recipients,
        /// Number of the row, from 0 to 9,999. Default: the first that became a message. With a
        /// `language_column`, the first of each language among the first 1,000 messages.
        row: Option<Whole<u32, 0, MAX_ROW>>,
    }
}

#[derive(Debug, Default)]
pub struct Recipients(pub Vec<String>);

impl FromValue for Recipients {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let items = field::list(value)?;
        if !(1..=MAX_RECIPIENTS).contains(&items.len()) {
            return Err(problem::wrong_count(MAX_RECIPIENTS));
        }
        let texts = items
            .into_iter()
            .map(|item| field::number_text(item).map(String::from));
        texts.collect::<Result<_, _>>().map(Self)
    }

    fn value_schema() -> RefOr<Schema> {
        Vec::<String>::schema()
    }
}

request_body! {
    /// Fields of a campaign to change. `null` removes a time or a rule.
    #[schema(example = json!({ "rate": { "count": 600, "per": "minute" } }))]
    pub struct BatchChange {
        /// Name for your reference.
        name: Option<Text<1, MAX_NAME>>,
        /// Time at which a draft starts automatically, at most 30 days after its creation.
        start_at: Option<Option<Timestamp>>,
        /// Target completion time.
        deadline: Option<Option<Timestamp>>,
        /// Time at which unsent rows expire, even during a pause.
        end_at: Option<Option<Timestamp>>,
        /// Local times at which rows are sent. Their zones cannot change once there are rows.
        sending_hours: Setting<SendingHoursFields>,
        /// Highest rate of all its numbers together.
        rate: Setting<RateFields>,
        /// Replaces all your own rules for pausing the campaign.
        auto_pause: Setting<AutoPauseRules>,
        /// As in `POST /batches`. It cannot change once the campaign is both started and sealed.
        max_people: Option<Option<MaxPeople>>,
        /// `checked`, `growing` or `fixed`, as in `POST /batches`.
        audience_mode: Option<AudienceMode>,
        /// As in `POST /batches`. Once the campaign has finished, cancel it to stop its planned
        /// retry.
        retry_declined: Option<bool>,
    }
}

request_body! {
    /// What a start expects.
    #[schema(example = json!({}))]
    pub struct BatchStart {
        /// The start gets 409 if the campaign would send to more people than this. Default: the
        /// `max_people` of the campaign.
        max_people: Option<MaxPeople>,
    }
}

request_body! {
    /// The edit of a template that you have read.
    #[schema(example = json!({ "version": "3f9a01c2" }))]
    pub struct TemplateAcceptance {
        /// The `version` in the campaign's `template_change`.
        version: Text<1, MAX_NAME>,
    }
}

request_body! {
    /// What a draft gets in place of its own. Fields that are left out stay as they are.
    #[schema(example = json!({ "content": "Hello, our summer offer begins tomorrow." }))]
    pub struct BatchReplacement {
        /// Text for the rows that have no `content` of their own.
        content: Option<String>,
        /// Id of a saved text, in place of `content`. For Meta's templates, use `channel_template`.
        template_id: Option<TemplateId>,
        /// A template that WhatsApp approved, with all its parameters, in place of `content`.
        channel_template: Option<BatchTemplate>,
        /// A file for the new text or template. A text that replaces a text keeps its file.
        media: Option<MediaChoice>,
        /// The people to send to, in place of all lists and audiences of the draft.
        audience: Setting<Audience>,
        /// The people to exclude, in place of the present ones. `null` excludes nobody.
        exclude: Setting<Audience>,
        /// The filter, in place of the present one. An empty list removes it. Groups and earlier
        /// campaigns are read again, but an uploaded list can only lose rows.
        only: Option<Conditions>,
        /// How `only` reads a date such as 03/04/2027.
        date_order: Option<DateOrder>,
    }
}

impl BatchReplacement {
    pub const fn has_text(&self) -> bool {
        self.content.is_some() || self.template_id.is_some() || self.channel_template.is_some()
    }
}

pub(super) fn read_replacement(form: &mut ObjectReader<'_, '_>) -> BatchReplacement {
    let texts = ["content", "template_id", "channel_template"];
    let texts = texts.into_iter().filter(|name| form.has(name)).count();
    if texts > 1 {
        form.error("content", problem::one_text_only());
    } else if texts == 0 && form.has("media") {
        form.error("media", problem::file_needs_text());
    }
    read_strictly(form)
}

/// Refuses unknown fields: if one were ignored, other rows would be sent than were meant.
pub(super) fn read_retry(form: &mut ObjectReader<'_, '_>) -> NewRetry {
    let body = NewRetry::read(form);
    form.refuse_others(&problem::unknown_in_retry());
    body
}

/// Refuses the fields that cannot be changed after a campaign is created.
pub(super) fn read_batch_change(form: &mut ObjectReader<'_, '_>) -> BatchChange {
    let body = BatchChange::read(form);
    form.refuse_similar(super::meant_by);
    form.refuse_others(&problem::batch_field_fixed());
    body
}
