//! Audiences in requests and responses: groups of contacts, and rows of earlier batches.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::batch::audience::{self, MAX_SOURCES, RowOutcome};
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;

use super::new_batch::{check_new_batch, read_with_errors};
use super::{MAX_NAME, NewBatch};
use crate::json::JsonValue;
use crate::validate::typed::{FromValue, Items, read_strictly, request_body};
use crate::validate::values::Text;
use crate::validate::{self, InvalidRequest, ValidationReport, field};
use crate::words;

request_body! {
    /// Everybody who is in at least one of these groups and batches.
    #[derive(ToSchema)]
    #[schema(example = json!({ "group_id": 5 }))]
    pub struct Audience {
        /// Id of a group of contacts. For several, use `group_ids`.
        group_id: Option<i64>,
        /// Ids of up to 20 groups.
        #[schema(value_type = Option<Vec<i64>>, max_items = 20)]
        group_ids: Option<AudienceGroups>,
        /// Rows of 1 to 20 earlier batches.
        #[schema(value_type = Option<Vec<EarlierRows>>, max_items = 20)]
        batches: Items<EarlierRows, MAX_SOURCES>,
    }
}

request_body! {
    /// Rows of an earlier batch.
    #[derive(ToSchema)]
    pub struct EarlierRows {
        /// Id of the batch.
        batch_id: i64,
        /// `all`, `delivered`, `read`, `not_read`, `replied`, `tapped` or `cancelled`.
        #[schema(value_type = String, format = "RowOutcome")]
        outcome: RowOutcome,
        /// With `tapped`: the label of the button. Default: any button.
        #[schema(value_type = Option<String>)]
        button: Option<Text<1, MAX_NAME>>,
    }
}

request_body! {
    /// A batch, and the audience that it would take.
    #[derive(ToSchema)]
    #[schema(example = json!({
        "batch": { "name": "Summer offer", "instance": "my-instance", "content": "Hello {{name}}" },
        "audience": { "group_id": 5 },
    }))]
    pub struct AudiencePreviewRequest {
        /// As in `POST /batches`.
        #[schema(value_type = NewBatch)]
        batch: Option<NewBatch>,
        /// As in `POST /batches/{id}/audience`.
        #[schema(value_type = Audience)]
        audience: Option<Audience>,
    }
}

#[derive(Debug, Default)]
pub struct AudienceGroups(pub Vec<i64>);

/// The people whom a batch skips, or has not wholly copied.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Exclusion {
    /// Ids of groups of contacts.
    pub group_ids: Vec<i64>,
    /// Rows of earlier batches.
    pub batches: Vec<ExcludedRows>,
}

/// Rows of an earlier batch in such an audience.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ExcludedRows {
    /// Id of the batch.
    pub batch_id: u64,
    /// Which of its rows.
    pub outcome: words::RowOutcome,
    /// With `tapped`: the label of the button.
    pub button: Option<String>,
}

/// Reads the body, and makes all checks that need no stored data.
pub fn read_audience_preview(
    bytes: &[u8],
    now: Timestamp,
) -> Result<(AudiencePreviewRequest, ValidationReport), InvalidRequest> {
    let (mut body, mut report) = validate::body(bytes, |form| {
        for name in ["batch", "audience"]
            .into_iter()
            .filter(|name| !form.has(name))
        {
            form.error(name, problem::required());
        }
        let body = AudiencePreviewRequest {
            batch: form.nested("batch", read_with_errors),
            audience: form.nested("audience", read_strictly),
        };
        form.refuse_others(&problem::unknown_in_preview());
        body
    })?;
    if let Some(batch) = &mut body.batch {
        check_new_batch(batch, &mut report, now);
    }
    Ok((body, report))
}

/// Returns the field that an unknown one of a new batch probably means. If that were ignored, the
/// batch would go to people who should not get it.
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
        });
        (!excluded.is_empty()).then(|| Self {
            group_ids: excluded.groups.clone(),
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
}

impl FromValue for RowOutcome {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::choice(words::RowOutcome::CHOICES)(value)
    }
}
