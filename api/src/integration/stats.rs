//! Route that counts messages by status, in total and for each instance.

use std::collections::BTreeMap;

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::engine::{StatusCounts, TotalsFilter};
use zajil_model::id::InstanceId;
use zajil_model::lifecycle::Status;

use super::instances::InstanceName;
use super::message_views::{self, InstanceNames};
use super::messages::days;
use crate::auth::{Authorized, ReadGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate::{self, field};

pub(crate) type Counts = BTreeMap<&'static str, u64>;

/// Numbers of messages by status.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Stats {
    /// Number of all messages.
    total: u64,
    /// Number of messages with each status.
    #[schema(value_type = BTreeMap<String, u64>)]
    by_status: Counts,
    /// Messages of batches that have not started. They count as `pending`.
    draft: u64,
    /// The same numbers for each instance that has messages.
    instances: Vec<InstanceStats>,
}

/// Numbers of messages of one instance.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct InstanceStats {
    /// The instance.
    instance: InstanceName,
    /// Number of all messages.
    total: u64,
    /// Number of messages with each status.
    #[schema(value_type = BTreeMap<String, u64>)]
    by_status: Counts,
    /// Messages of batches that have not started. They count as `pending`.
    draft: u64,
}

impl InstanceStats {
    pub(crate) fn new(instance: InstanceName, by_status: &StatusCounts, draft: u64) -> Self {
        Self {
            instance,
            total: by_status.iter().sum(),
            by_status: counts(by_status),
            draft,
        }
    }
}

pub(crate) fn counts(by_status: &StatusCounts) -> Counts {
    Status::ALL
        .into_iter()
        .map(|status| (status.label(), by_status[status as usize]))
        .collect()
}

/// Counts messages by status, for one instance or all.
#[utoipa::path(
    get, path = "/stats", operation_id = "get_stats", tag = "General",
    params(
        ("instance" = Option<String>, Query, description = "Id or name of an instance. Default: all instances"),
        ("from" = Option<String>, Query, format = Date, description = "Created on this UTC day or later"),
        ("to" = Option<String>, Query, format = Date, description = "Created before this UTC day"),
    ),
    responses((status = 200, body = Data<Stats>, description = "The exact numbers."))
)]
pub(crate) async fn get_stats(
    State(api): State<ApiState>,
    caller: Authorized<ReadGrant>,
    url: RequestUrl,
) -> HandlerResult {
    let (named, (from, to)) = validate::query(url.uri(), |form| {
        (form.optional("instance", field::instance), days(form))
    })?;
    let instances = message_views::selected_instances(&api, &caller, named.as_deref()).await?;
    let filter = TotalsFilter {
        instances: instances.iter().map(|instance| instance.id).collect(),
        batch: None,
        from,
        to,
    };
    let batches = api.engine.batches();
    let drafts = batches.draft_messages(caller.account, &filter).await?;
    let totals = api.engine.queries().totals(filter).await?;
    let names = InstanceNames::of(&instances);
    let of_instance = |(id, counts): &(InstanceId, StatusCounts)| {
        let draft = drafts.get(id).copied().unwrap_or_default();
        InstanceStats::new(names.name(*id), counts, draft)
    };
    envelope::data(Stats {
        total: totals.sum(),
        by_status: counts(&totals.all),
        draft: drafts.values().sum(),
        instances: totals.by_instance.iter().map(of_instance).collect(),
    })
    .answer()
}
