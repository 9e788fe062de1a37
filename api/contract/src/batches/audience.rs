//! Audiences in requests and responses: contacts, and rows of earlier batches.

use serde::{Deserialize, Serialize};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};
use zajil_model::batch::audience::{self, AudienceMode, MAX_SOURCES, RowOutcome};
use zajil_model::problem::{self, Problem};

use super::new_batch::read_new_batch;
use super::{MAX_NAME, NewBatch};
use crate::json::JsonValue;
use crate::validate::typed::{FromValue, Items, read_strictly};
use crate::validate::values::{Text, Whole, choice};
use crate::validate::{ObjectReader, field, request_body};
use crate::words;

/// The largest number of people that a start expects. The highest value is far above any campaign.
pub type MaxPeople = Whole<u64, 0, 1_000_000_000>;

request_body! {
    /// Everybody who is in at least one of these groups and campaigns.
    #[schema(example = json!({ "group_id": 5 }))]
    pub struct Audience {
        /// Id of a group of contacts. For several, use `group_ids`.
        group_id: Option<i64>,
        /// Ids of up to 20 groups.
        #[schema(max_items = 20)]
        group_ids: Option<AudienceGroups>,
        /// Set this to true, in place of groups, for every contact of the account. It is not
        /// possible in `exclude`. Default: false.
        all_contacts: Option<bool>,
        /// Rows of up to 20 earlier campaigns.
        #[schema(max_items = 20)]
        batches: Items<EarlierRows, MAX_SOURCES, 0>,
    }
}

request_body! {
    /// Rows of an earlier campaign.
    pub struct EarlierRows {
        /// Id of the campaign.
        batch_id: i64,
        /// `all`, `delivered`, `read`, `not_read`, `replied`, `tapped`, `last_tapped`, `clicked`,
        /// `converted`, `cancelled`, `failed` or `expired`. With one of the last three, the new
        /// campaign is another attempt of the earlier one.
        outcome: RowOutcome,
        /// With `tapped`: the label of the button that was tapped first. With `last_tapped`: of the
        /// one that was tapped last. Default: any button.
        button: Option<Text<1, MAX_NAME>>,
        /// Whether each row has the best outcome among all attempts of the campaign. Default: true,
        /// unless `again` is set, the campaign is itself a later attempt, or the outcome is `all`,
        /// `cancelled`, `failed` or `expired`.
        with_attempts: Option<bool>,
        /// Whether unsent rows are taken even if another attempt has sent them, or is going to.
        /// In a reminder: whether people get the message even if another reminder of the campaign
        /// has sent it to them in the last 24 hours.
        /// In an exclusion: whether everybody who is not excluded gets the same message again.
        /// Some people then get both messages. Default: false.
        again: Option<bool>,
    }
}

request_body! {
    /// A campaign, and the audience that it would take.
    #[schema(example = json!({
        "batch": { "name": "Summer offer", "instance": "my-instance", "content": "Hello {{name}}" },
        "audience": { "group_id": 5 },
    }))]
    pub struct AudiencePreviewRequest {
        /// As in `POST /batches`.
        #[schema(required)]
        batch: Option<NewBatch>,
        /// As in `POST /batches/{id}/audience`.
        #[schema(required)]
        audience: Option<Audience>,
    }
}

#[derive(Debug, Default)]
pub struct AudienceGroups(pub Vec<i64>);

/// The people whom a campaign takes, skips, or has not wholly copied.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Exclusion {
    /// Ids of groups of contacts.
    pub group_ids: Vec<i64>,
    /// Whether the audience has every contact of the account.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all_contacts: bool,
    /// Rows of earlier campaigns.
    pub batches: Vec<ExcludedRows>,
}

/// Rows of an earlier campaign in such an audience.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ExcludedRows {
    /// Id of the campaign.
    pub batch_id: u64,
    /// Which of its rows.
    pub outcome: words::RowOutcome,
    /// With `tapped` or `last_tapped`: the label of the button.
    pub button: Option<String>,
    /// Whether each row has the best outcome among all attempts of the campaign.
    #[serde(default)]
    pub with_attempts: bool,
    /// Whether people get the message even if another attempt or reminder sends it to them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub again: bool,
}

/// A check of who still belongs to the audience of a campaign.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct AudienceCheck {
    /// Rows of the campaign, of its sources and of its exclusions that were read or changed so far.
    pub rows_processed: u64,
    /// Why the last attempt has failed. The check is repeated until it succeeds.
    pub error: Option<String>,
}

/// Reads the request for a preview. An ignored field could change who is in the audience.
pub(super) fn read_audience_preview(form: &mut ObjectReader<'_, '_>) -> AudiencePreviewRequest {
    for name in ["batch", "audience"]
        .into_iter()
        .filter(|name| !form.has(name))
    {
        form.error(name, problem::required());
    }
    let body = AudiencePreviewRequest {
        batch: form.nested("batch", read_new_batch),
        audience: form.nested("audience", read_strictly),
    };
    form.refuse_others(&problem::unknown_in_preview());
    body
}

/// Reads the audience that is added to a campaign. What a campaign excludes is set when it is
/// created.
pub(super) fn read_added_audience(form: &mut ObjectReader<'_, '_>) -> Audience {
    if form.take("exclude").is_some() {
        form.error("exclude", problem::exclude_belongs_to_batch());
    }
    read_strictly(form)
}

/// Returns the field that an unknown one of a new campaign probably means. If that were ignored,
/// the campaign would go to people who should not get it.
pub(super) fn means_exclude(field: &str) -> Option<&'static str> {
    let field = field.to_lowercase();
    let is_meant = field.starts_with("exclu")
        || ["except", "without"].contains(&field.as_str())
        || (field.len() < MAX_NAME && strsim::osa_distance(&field, "exclude") == 1);
    is_meant.then_some("exclude")
}

impl Exclusion {
    pub fn of(excluded: &audience::Audience) -> Option<Self> {
        let batches = excluded.batches.iter().map(|rows| ExcludedRows {
            batch_id: rows.batch.get(),
            outcome: rows.outcome.into(),
            button: rows.button.clone(),
            with_attempts: rows.with_attempts,
            again: rows.again,
        });
        (!excluded.is_empty()).then(|| Self {
            group_ids: excluded.groups.clone(),
            all_contacts: excluded.all_contacts,
            batches: batches.collect(),
        })
    }
}

impl FromValue for AudienceGroups {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let items = field::list(value)?;
        if items.len() > MAX_SOURCES {
            return Err(problem::too_many(MAX_SOURCES));
        }
        let ids = items.into_iter().map(i64::from_value);
        ids.collect::<Result<_, _>>()
            .map(Self)
            .map_err(|_| problem::not_group_ids())
    }

    fn value_schema() -> RefOr<Schema> {
        Vec::<i64>::schema()
    }
}

choice!(AudienceMode, "AudienceMode", words::AudienceMode::CHOICES);
choice!(RowOutcome, "RowOutcome", words::RowOutcome::CHOICES);
