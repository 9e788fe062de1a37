//! Request body for a new batch, and its validation.

use zajil_lists::Language;
use zajil_model::batch::audience::AudienceMode;
use zajil_model::batch::{DEFAULT_ROW_TTL_SECONDS, Duplicates, MAX_INSTANCES};
use zajil_model::id::TemplateId;
use zajil_model::message::{OnAmbiguous, Purpose, limits};
use zajil_model::people::phone::Country;
use zajil_model::problem;
use zajil_model::time::Timestamp;

use super::audience::means_exclude;
use super::{Audience, AutoPauseRules, MaxPeople, SendingHoursFields};
use crate::channel_templates::BatchTemplate;
use crate::instances::RateFields;
use crate::lists::{Conditions, DateOrder};
use crate::media::MediaChoice;
use crate::sends::{Parameters, Ttl};
use crate::validate::ObjectReader;
use crate::validate::typed::{FromMember, Setting, read_values};
use crate::validate::values::{IdOrName, Text, choice};
use crate::validate::{FieldSchema, ValidationReport, request_body};
use crate::words;

pub(crate) const MAX_NAME: usize = 255;

request_body! {
    /// A campaign: messages for all rows of the lists that are uploaded to it.
    #[schema(example = json!({
        "name": "Summer offer",
        "instance": "my-instance",
        "content": "Hello {{name}}, our summer offer begins today.",
    }))]
    pub struct NewBatch {
        /// Time to live of each message in seconds, counted from the start of the campaign. 60 to
        /// 604,800 (default).
        ttl: Option<Ttl>,
        /// Time at which the campaign starts automatically (RFC 3339), at most 30 days ahead. A
        /// past time starts it at once. It may be a day ago with an API key, and otherwise 15
        /// minutes.
        start_at: Option<Timestamp>,
        /// The campaign does not start if it would send to more people than this. After the start,
        /// an upload that would exceed the limit gets 422.
        max_people: Option<MaxPeople>,
        /// `checked` (default) sends the current values of contacts, and skips people who have left
        /// the audience or are excluded when their turn comes. `growing` also adds those who join
        /// its groups before the start. `fixed` sends the rows as they were copied.
        audience_mode: Option<AudienceMode>,
        /// Name for your reference.
        name: Text<1, MAX_NAME>,
        /// Id or name of the number that sends the messages. For several, use `instances`.
        instance: Option<IdOrName>,
        /// Ids or names of 1 to 100 numbers that share the recipients. They are divided in
        /// proportion to the numbers' rate limits. With the same numbers and rate limits, a person
        /// gets every campaign from the same number.
        instances: Option<InstanceList>,
        /// A template that WhatsApp approved, in place of `content`. Every number must have it.
        channel_template: Option<BatchTemplate>,
        /// Id of a saved text, in place of `content`. For Meta's templates, use `channel_template`.
        template_id: Option<TemplateId>,
        /// Default text for rows that have no `content` of their own.
        content: Option<String>,
        /// A file for all messages. The text becomes its caption, and may be left out. With
        /// `channel_template`, the file fills its header.
        media: Option<MediaChoice>,
        /// Default values for the variables. A row can override them.
        template_variables: Option<Parameters>,
        /// Target completion time. If the estimate is later, the response contains a warning;
        /// sending continues.
        deadline: Option<Timestamp>,
        /// What to do with rows whose recipient has an earlier row: `skip` (default) or `keep`.
        duplicates: Option<Duplicates>,
        /// With `duplicates` set to `keep`: whether a row is skipped if its recipient has an earlier
        /// row with exactly the same message. Default: false.
        skip_identical: Option<bool>,
        /// What to do when the outcome of a send is unknown: `unknown` stops, `resend` sends again
        /// and may duplicate. Default: the account's setting.
        #[schema(example = "unknown")]
        on_ambiguous: Option<OnAmbiguous>,
        /// Country (ISO 3166) of recipients without a country code. Default: the account's country.
        country: Option<Country>,
        /// Column of the uploaded lists that contains the phone numbers. Default: `recipient`,
        /// `phone`, or the only column with a usual name.
        #[schema(example = "Mobile")]
        recipient_column: Option<Text<1, MAX_NAME>>,
        /// Takes only the rows that meet these conditions, in all lists and audiences of the
        /// campaign: `City=Jeddah`, `City!=Riyadh`, `City=` (is empty), or `<`, `<=`, `>` and `>=`
        /// with a date or a number. In one column, the conditions with `=` are alternatives.
        /// `COLUMN=*` takes every row, whatever the column says about consent.
        /// `Total=50` also matches `50,00`, and `Visit=2027-04-03` matches every time on that day.
        /// A value in quotes, as in `Version="1.10"`, is not read as a number or date.
        only: Option<Conditions>,
        /// How `only` reads a date such as 03/04/2027. Without it, rows with such a date are
        /// answered with the error `date_order_needed`.
        date_order: Option<DateOrder>,
        /// Language of amounts and dates in workbooks whose formats name none.
        /// Default: the account's, or else English.
        list_language: Option<Language>,
        /// What the messages are for: `marketing` (default) or `service`. For a `channel_template`,
        /// its category decides.
        #[schema(example = "marketing")]
        purpose: Option<Purpose>,
        /// Your own rules for pausing the campaign.
        auto_pause: Setting<AutoPauseRules>,
        /// Local times at which rows are sent.
        sending_hours: Setting<SendingHoursFields>,
        /// Time at which unsent rows expire, even during a pause.
        end_at: Option<Timestamp>,
        /// Highest rate of all its numbers together.
        rate: Setting<RateFields>,
        /// Whether Zajil retries the rows that Meta declines with 131049 or 131066, 24 hours after
        /// the campaign has finished and at most twice. This may cost more. Default: false.
        retry_declined: Option<bool>,
        /// Whether rules that are left out come from the account. Default: true.
        account_rules: Option<bool>,
        /// People whose rows are skipped, in all lists and audiences of the campaign. Groups need
        /// the permission `manage_contacts`.
        exclude: Setting<Audience>,
        /// All recipients of the campaign. Zajil copies them in the background, and then seals the
        /// campaign. It needs the permission `manage_contacts`.
        audience: Setting<Audience>,
        /// With `audience`: whether the campaign starts as soon as its recipients are copied.
        /// Default: false.
        start_now: Option<bool>,
    }
}

/// 1 to 100 numbers.
#[derive(Debug, Default)]
pub struct InstanceList(pub Vec<IdOrName>);

impl FromMember for Option<InstanceList> {
    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        let items = read_values(form, name)?;
        if !(1..=MAX_INSTANCES).contains(&items.len()) {
            form.error(name, problem::wrong_count(MAX_INSTANCES));
        }
        let items = items.into_iter().take(MAX_INSTANCES).flatten();
        Some(InstanceList(items.collect()))
    }

    fn describe() -> FieldSchema {
        Option::<IdOrName>::describe()
            .list()
            .max_items(MAX_INSTANCES)
    }
}

choice!(Duplicates, "Duplicates", words::Duplicates::CHOICES);

/// Checks the start and the text of a campaign whose fields are read.
pub fn check_new_batch(body: &mut NewBatch, report: &mut ValidationReport, now: Timestamp) {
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

/// Reads a new campaign, and refuses the fields that would be ignored with a wrong result.
pub(super) fn read_new_batch(form: &mut ObjectReader<'_, '_>) -> NewBatch {
    refuse_ambiguity(form);
    let (has_audience, has_time) = (form.has("audience"), form.has("start_at"));
    let body = NewBatch::read(form);
    if body.start_now == Some(true) && has_time {
        form.error("start_now", problem::beside("start_at"));
    }
    if body.start_now == Some(true) && !has_audience {
        form.error("audience", problem::required_with_start());
    }
    form.reject_unsupported();
    form.refuse_timing();
    // `auto_pause` is the only rule of a campaign that is not about timing.
    form.refuse_similar(|field| super::meant_by(field).filter(|rule| *rule == "auto_pause"));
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
            problem::required_without("channel_template or template_id")
        };
        form.error("content", error);
    } else if form.has_name_in("template_id") {
        form.error("template_id", problem::unknown_stored_template());
    }
}
