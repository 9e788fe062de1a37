//! Route that lists instances in pages, with their state and their figures.

use std::sync::Arc;

use axum::extract::State;
use futures_util::future::join_all;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_model::id::AccountId;
use zajil_model::instance::Instance;

use super::AccountTotals;
use crate::auth::{AnyKeyGrant, Authorized};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::instances::view::InstanceSummary;
use crate::integration::stats::{Counts, counts};
use crate::page::per_page;
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate::{self, field};

/// Instances that are read, or whose owners are asked, at a time.
const STEP: usize = 250;

/// No name is longer.
const MAX_SEARCH: usize = 255;

/// An instance with the numbers of its messages.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct CountedInstance {
    /// The instance itself.
    #[serde(flatten)]
    instance: InstanceSummary,
    /// Channel of the instance, such as `cloud`.
    transport: String,
    /// Quality rating of the number, in the channel's own words.
    quality: Option<Box<str>>,
    /// Messages that were created on this UTC day, by status.
    #[schema(value_type = std::collections::BTreeMap<String, u64>)]
    today: Counts,
    /// Messages without a final status, except those of drafts.
    waiting: u64,
}

/// A page of instances with their figures.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct CountedInstances {
    /// The instances, oldest first.
    data: Vec<CountedInstance>,
    /// Pass this as `cursor` to get the next page.
    next_cursor: Option<String>,
}

pub(super) struct InstanceState {
    pub(super) instance: Arc<Instance>,
    pub(super) summary: InstanceSummary,
    quality: Option<Box<str>>,
}

/// Lists instances with their state and figures, oldest first.
#[utoipa::path(
    get, path = "/overview/instances", operation_id = "list_instance_states", tag = "Instances",
    params(
        ("search" = Option<String>, Query, description = "A part of the name or of the phone number"),
        ("attention" = Option<bool>, Query, description = "Only instances with a problem or a warning"),
        ("per_page" = Option<u64>, Query, description = "Entries on a page: 50 by default, at most 200"),
        ("cursor" = Option<String>, Query, description = "The next_cursor of the previous page"),
    ),
    responses((status = 200, body = Data<CountedInstances>, description = "A page of instances."))
)]
pub(crate) async fn list_instance_states(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
    url: RequestUrl,
) -> HandlerResult {
    let (search, attention, mut after, limit) = validate::query(url.uri(), |form| {
        let search = form
            .optional("search", field::text(1, MAX_SEARCH))
            .unwrap_or_default();
        (
            search.to_lowercase(),
            form.optional("attention", field::boolean) == Some(true),
            form.optional("cursor", field::id),
            per_page(form),
        )
    })?;
    let step = if attention || !search.is_empty() {
        STEP
    } else {
        limit + 1
    };
    let mut found = Vec::new();
    loop {
        let mut read = api
            .engine
            .directory()
            .instances(caller.account, after, step)
            .await?;
        after = read.get(step - 1).map(|last| last.id);
        read.retain(|instance| matches(instance, &search));
        let read = states(&api, caller.account, &read).await?;
        found.extend(
            read.into_iter()
                .filter(|it| !attention || it.summary.trouble().is_some()),
        );
        if after.is_none() || found.len() > limit {
            break;
        }
    }
    let next_cursor = (found.len() > limit).then(|| found[limit - 1].instance.id.to_string());
    found.truncate(limit);
    let totals = AccountTotals::read(&api, caller.account, &found).await?;
    let counted = |it: InstanceState| {
        let (today, waiting) = totals.of(it.instance.id);
        CountedInstance {
            instance: it.summary,
            transport: it.instance.transport.to_string(),
            quality: it.quality,
            today: counts(&today),
            waiting,
        }
    };
    envelope::data(CountedInstances {
        data: found.into_iter().map(counted).collect(),
        next_cursor,
    })
    .answer()
}

pub(super) async fn states(
    api: &ApiState,
    account: AccountId,
    instances: &[Arc<Instance>],
) -> Result<Vec<InstanceState>, ApiError> {
    let warned = api.engine.directory().warned_instances(account).await?;
    let mut states = Vec::with_capacity(instances.len());
    for step in instances.chunks(STEP) {
        let statuses = join_all(
            step.iter()
                .map(|it| api.engine.instances().session_status(it)),
        )
        .await;
        for (instance, status) in step.iter().zip(statuses) {
            let warnings = warned.get(&instance.id).map_or(&[][..], Vec::as_slice);
            states.push(InstanceState {
                instance: Arc::clone(instance),
                summary: InstanceSummary::new(instance, &status, warnings),
                quality: status.quality.rating,
            });
        }
    }
    Ok(states)
}

fn matches(instance: &Instance, search: &str) -> bool {
    instance.name.to_lowercase().contains(search)
        || instance
            .phone
            .is_some_and(|phone| phone.to_string().contains(&search.replace(' ', "")))
}
