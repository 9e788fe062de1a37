//! Request body for a new batch, and its validation.

use utoipa::ToSchema;
use zajil_lists::Language;
use zajil_model::batch::{DEFAULT_ROW_TTL_SECONDS, Duplicates, MAX_INSTANCES};
use zajil_model::id::TemplateId;
use zajil_model::message::{OnAmbiguous, Purpose, limits};
use zajil_model::phone::Country;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;

use super::audience::means_exclude;
use super::{Audience, AutoPauseRules, SendingHours, SendingHoursFields};
use crate::channel_templates::BatchTemplate;
use crate::instances::{Rate, RateFields};
use crate::json::{self, JsonValue};
use crate::media::MediaChoice;
use crate::sends::{Parameters, Ttl};
use crate::validate::ValidationReport;
use crate::validate::typed::{
    FromMember, FromObject, FromValue, Setting, from_parts, read_values, request_body,
};
use crate::validate::values::{IdOrName, Text};
use crate::validate::{self, InvalidRequest, ObjectReader, field};
use crate::words;

pub(crate) const MAX_NAME: usize = 255;

request_body! {
    /// A batch: messages for all rows of the lists that are uploaded to it.
    #[derive(ToSchema)]
    #[schema(example = json!({
        "name": "Summer offer",
        "instance": "my-instance",
        "content": "Hello {{name}}, our summer offer begins today.",
    }))]
    pub struct NewBatch {
        /// Time to live of each message in seconds, counted from the start of the batch. 60 to
        /// 604,800 (default).
        #[schema(value_type = Option<u32>)]
        ttl: Option<Ttl>,
        /// Time at which the batch starts automatically (RFC 3339), at most 30 days ahead.
        #[schema(value_type = Option<String>, format = DateTime)]
        start_at: Option<Timestamp>,
        /// Name for your reference.
        #[schema(value_type = String)]
        name: Text<1, MAX_NAME>,
        /// Id or name of the instance that sends the messages. For several, use `instances`.
        #[schema(value_type = Option<String>, format = "InstanceIdOrName")]
        instance: Option<IdOrName>,
        /// Ids or names of 1 to 100 instances that share the recipients.
        #[schema(value_type = Option<Vec<String>>, format = "InstanceIdOrName", max_items = 100)]
        instances: Option<InstanceList>,
        /// A template that WhatsApp approved, in place of `content`. Every instance must have it.
        channel_template: Option<BatchTemplate>,
        /// Id of a template, in place of `content`.
        #[schema(value_type = Option<u64>)]
        template_id: Option<TemplateId>,
        /// Default text for rows that have no `content` of their own.
        content: Option<String>,
        /// A file for all messages. The text becomes its caption, and may be left out. With
        /// `channel_template`, the file fills its header.
        media: Option<MediaChoice>,
        /// Default values for the template variables. A row can override them.
        #[schema(value_type = Option<std::collections::BTreeMap<String, String>>)]
        template_variables: Option<Parameters>,
        /// Target completion time. If the estimate is later, the response contains a warning;
        /// sending continues.
        #[schema(value_type = Option<String>, format = DateTime)]
        deadline: Option<Timestamp>,
        /// What to do with rows whose recipient has an earlier row: `skip` (default) or `keep`.
        #[schema(value_type = Option<String>, format = "Duplicates")]
        duplicates: Option<Duplicates>,
        /// What to do when the outcome of a send is unknown: `unknown` stops, `resend` sends again
        /// and may duplicate. Default: the account's setting.
        #[schema(value_type = Option<String>, format = "OnAmbiguous", example = "unknown")]
        on_ambiguous: Option<OnAmbiguous>,
        /// Country (ISO 3166) of recipients without a country code. Default: the account's country.
        #[schema(value_type = Option<String>, example = "SA")]
        country: Option<Country>,
        /// Column of the uploaded lists that contains the phone numbers. Default: `recipient`,
        /// `phone`, or the only column with a usual name.
        #[schema(value_type = Option<String>, example = "Mobile")]
        recipient_column: Option<Text<1, MAX_NAME>>,
        /// Language of amounts and dates in workbooks whose formats name none.
        /// Default: the account's, or else English.
        #[schema(value_type = Option<String>, example = "pt-BR")]
        list_language: Option<Language>,
        /// What the messages are for: `marketing` (default) or `service`. For a `channel_template`,
        /// its category decides.
        #[schema(value_type = Option<String>, format = "Purpose", example = "marketing")]
        purpose: Option<Purpose>,
        /// Your own rules for pausing the batch.
        #[schema(value_type = Option<AutoPauseRules>)]
        auto_pause: Setting<AutoPauseRules>,
        /// Local times at which rows are sent.
        #[schema(value_type = Option<SendingHours>)]
        sending_hours: Setting<SendingHoursFields>,
        /// Time at which unsent rows expire, even during a pause.
        #[schema(value_type = Option<String>, format = DateTime)]
        end_at: Option<Timestamp>,
        /// Highest rate of all its instances together.
        #[schema(value_type = Option<Rate>)]
        rate: Setting<RateFields>,
        /// Whether rules that are left out come from the account. Default: true.
        account_rules: Option<bool>,
        /// People whose rows are skipped, in all lists and audiences of the batch. Groups need the
        /// permission `manage_contacts`.
        #[schema(value_type = Option<Audience>)]
        exclude: Setting<Audience>,
    }
}

/// 1 to 100 instances.
#[derive(Debug, Default)]
pub struct InstanceList(pub Vec<IdOrName>);

impl FromMember for Option<InstanceList> {
    fn from_member(value: Option<JsonValue<'_>>) -> Result<Self, Problem> {
        from_parts(value)
    }

    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        let items = read_values(form, name)?;
        if !(1..=MAX_INSTANCES).contains(&items.len()) {
            form.error(name, problem::wrong_count(MAX_INSTANCES));
        }
        let items = items.into_iter().take(MAX_INSTANCES).flatten();
        Some(InstanceList(items.collect()))
    }
}

impl FromValue for Duplicates {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::choice(words::Duplicates::CHOICES)(value)
    }
}

/// Reads the body, and makes all checks that need no stored data.
pub fn read_new_batch(
    bytes: &[u8],
    now: Timestamp,
) -> Result<(NewBatch, ValidationReport), InvalidRequest> {
    let (mut body, mut report) = match json::read::<NewBatch>(bytes) {
        Ok(body) if !body.is_ambiguous() => (body, ValidationReport::default()),
        _ => validate::body(bytes, read_with_errors)?,
    };
    check_new_batch(&mut body, &mut report, now);
    Ok((body, report))
}

pub(super) fn check_new_batch(body: &mut NewBatch, report: &mut ValidationReport, now: Timestamp) {
    let ttl = body.ttl.map_or(DEFAULT_ROW_TTL_SECONDS, |ttl| ttl.0);
    if let Some(at) = body.start_at {
        report.add_all(limits::check_due("start_at", at, ttl, now).err());
    }
    // A file can be sent without a text.
    let needs_text = body.media.is_none();
    let content = body.content.as_deref();
    let content = content.filter(|text| needs_text || !text.is_empty());
    let checked = content.map(limits::check_template);
    if let Some(Err(problem)) = checked {
        report.add(problem);
        body.content = None;
    }
}

/// Reads an invalid or ambiguous body, and reports all errors.
pub(super) fn read_with_errors(form: &mut ObjectReader<'_, '_>) -> NewBatch {
    refuse_ambiguity(form);
    let body = NewBatch::read(form);
    form.reject_unsupported();
    form.refuse_other_times("start_at");
    form.refuse_similar(super::meant_by);
    form.refuse_similar(means_exclude);
    body
}

fn refuse_ambiguity(form: &mut ObjectReader<'_, '_>) {
    let (one, several) = (form.has("instance"), form.has("instances"));
    if one == several {
        let error = if one {
            problem::beside("instance")
        } else {
            problem::required()
        };
        form.error("instances", error);
    }
    let (content, template) = (form.has("content"), form.has("template_id"));
    let media = form.has("media");
    if form.has("channel_template") {
        if content || template {
            form.error(
                "channel_template",
                problem::beside("content or template id"),
            );
        }
        // With `channel_template`, the client must leave out `content` and `template_id`. Remove
        // them, so that errors in their values are not reported.
        form.take("content");
        form.take("template_id");
    } else if content == template && (content || !media) {
        let error = if content {
            problem::beside("template id")
        } else {
            problem::required_without("template id")
        };
        form.error("content", error);
    }
}

impl NewBatch {
    /// Whether the fields for instances or for the text are missing or contradict each other.
    pub fn is_ambiguous(&self) -> bool {
        let texts = [
            self.content.is_some(),
            self.template_id.is_some(),
            self.channel_template.is_some(),
        ];
        let texts = texts.into_iter().filter(|is_present| *is_present).count();
        let is_clear = match &self.media {
            Some(_) => texts <= 1,
            None => texts == 1,
        };
        self.instance.is_some() == self.instances.is_some() || !is_clear
    }
}
