//! Shows what has become of the template of a batch, and the route that accepts an edit.

use zajil_actors::batch::{BatchRecord, BatchUpdate};
use zajil_contract::batches::{AcceptBatchTemplate, BatchDetail, TemplateChange};
use zajil_model::batch::BatchState;
use zajil_model::channel_template::TemplateCategory::{Marketing, Utility};
use zajil_model::channel_template::TemplateStatus;
use zajil_model::problem::{self, Problem};
use zajil_tasks::try_join_all;

use super::find_record;
use super::view::show_batch_detail;
use crate::call::{Call, Reply};
use crate::error::{Answer, ApiError};
use crate::state::ApiState;

pub(super) async fn accept_batch_template(
    call: &Call<AcceptBatchTemplate>,
) -> Answer<Reply<BatchDetail>> {
    call.run_once(Box::pin(async {
        let record = find_record(call, call.id).await?;
        let version = call.body()?.version.0.parse();
        let version = version.map_err(|rule| ApiError::field("version", rule))?;
        let accepted = call.batches().review_template(&record, Some(version)).await;
        let BatchUpdate { view, barrier } = accepted.map_err(|error| call.doubting(error))?;
        if record.life.state == BatchState::Draft && view.record.life.state != BatchState::Draft {
            call.warn(Box::pin(super::warnings::at_start(call, &view)).await);
        }
        call.confirmed_by(&barrier);
        Ok(show_batch_detail(call, &view, barrier.missing).await)
    }))
    .await
}

pub(super) fn show_template_change(record: &BatchRecord) -> Option<TemplateChange> {
    let own = &record.text.channel_template.as_ref()?.template;
    let edited = record.edited_template()?;
    Some(TemplateChange {
        before: own.text(),
        after: edited.text(),
        version: edited.version().to_string(),
        fits: edited.takes_values_of(own),
        continues: record.is_paused_by_edit() || record.is_refused_by_edit(),
        cause: (&record.why_template_stops()?).into(),
    })
}

/// Warns of the present price and status of the template. A failed read gives no warning: it must
/// not fail the request.
pub(super) async fn warnings(api: &ApiState, record: &BatchRecord) -> Vec<Problem> {
    let Some(own) = record.text.channel_template.as_ref().map(|it| &it.template) else {
        return Vec::new();
    };
    let senders = record.senders.iter();
    let reads = senders.map(|sender| api.directory().channel_template(sender.instance, own));
    let stored = try_join_all(reads).await.unwrap_or_default();
    let all = || stored.iter().flatten();
    let rises = own.category == Utility
        && all().any(|now| now.details.next_category.unwrap_or(now.category) == Marketing);
    let max_price = all().filter_map(|now| now.details.max_price).max();
    let mut of_senders = record.senders.iter().zip(&stored);
    let unsendable = of_senders.find_map(|(sender, now)| match now.as_ref().map(|it| it.status) {
        // A pause ends by itself, and the batch shows it as a wait.
        Some(TemplateStatus::Approved | TemplateStatus::Paused) => None,
        Some(status) => Some(problem::template_not_sendable(&sender.name, status.label())),
        None => Some(problem::template_gone(&sender.name)),
    });
    let rises = rises.then(problem::price_rises);
    [rises, max_price.map(problem::max_price), unsendable]
        .into_iter()
        .flatten()
        .collect()
}
