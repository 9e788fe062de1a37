//! Shows what a batch has achieved and cost.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use zajil_actors::batch::{BatchRecord, BatchText, BatchView, Campaign};
use zajil_contract::batches::{BatchDetail, ButtonTaps, Cost};
use zajil_model::channel_template::{Button, TemplateComponents};
use zajil_model::id::AccountId;
use zajil_model::problem::{self, Problem};
use zajil_model::results::{ButtonKey, Charge, MessageResult, ResultCounts};

use super::downloads::sender_names;
use super::may_use;
use super::view::show_batch_detail;
use crate::auth::Caller;
use crate::cost::cost_of;
use crate::error::{Answer, ApiError};
use crate::state::ApiState;
use crate::stats::show_instance_stats;

/// The buttons of the template of a batch.
#[derive(Debug, Default)]
pub(crate) struct ButtonLabels(BTreeMap<ButtonKey, String>);

/// Shows a batch in whose figures each row counts once, with the best outcome of all its attempts.
pub(super) async fn show_with_attempts(
    caller: &Caller,
    mut view: BatchView,
) -> Answer<BatchDetail> {
    let campaign = find_campaign(caller, &view.record).await?;
    let batches = caller.batches();
    batches.include_attempts(&mut view, &campaign).await?;
    Ok(show_merged(caller, &view, &campaign.members).await)
}

/// Shows a view that has the figures of several batches.
pub(crate) async fn show_merged(
    api: &ApiState,
    view: &BatchView,
    members: &[BatchRecord],
) -> BatchDetail {
    let mut detail = show_batch_detail(api, view, Vec::new()).await;
    // An attempt can have other instances and buttons than the batch.
    let (names, by_instance) = (sender_names(members), view.by_instance.iter());
    detail.per_instance = by_instance
        .map(|(id, counts)| {
            let skipped = view.skipped.get(id).copied().unwrap_or_default();
            show_instance_stats(names.name(*id), counts, skipped, 0)
        })
        .collect();
    let labels = ButtonLabels::of_all(members);
    detail.button_taps = labels.taps(&view.results);
    detail.last_button_taps = labels.last_taps(&view.results);
    detail
}

/// Returns `NotFound` if an attempt has an instance that the caller may not use.
pub(super) async fn find_campaign(caller: &Caller, record: &BatchRecord) -> Answer<Campaign> {
    let campaign = Box::pin(caller.batches().campaign(record, &[])).await?;
    let is_allowed = campaign.members.iter().all(|batch| may_use(caller, batch));
    is_allowed.then_some(campaign).ok_or(ApiError::NOT_FOUND)
}

/// Returns what so many messages of each kind would cost by the prices of the account.
pub(crate) async fn estimate_cost(
    api: &ApiState,
    account: AccountId,
    charges: Vec<(Charge, u64)>,
) -> Cost {
    let mut expected = ResultCounts::default();
    for (charge, count) in charges {
        expected.add(MessageResult::Billed(charge), count);
    }
    cost_of(api, account, &expected).await
}

impl ButtonLabels {
    pub(crate) fn of(text: &BatchText) -> Self {
        let chosen = text.channel_template.as_ref();
        let components = chosen.map(|chosen| chosen.template.components());
        let buttons = components.iter().flat_map(TemplateComponents::buttons);
        let labels = buttons.map(Button::text).filter(|label| !label.is_empty());
        Self(
            labels
                .map(|label| (ButtonKey::of(label), label.to_owned()))
                .collect(),
        )
    }

    pub(super) fn of_all(batches: &[BatchRecord]) -> Self {
        let labels = batches.iter().flat_map(|batch| Self::of(&batch.text).0);
        Self(labels.collect())
    }

    pub(crate) fn label(&self, key: ButtonKey) -> String {
        self.0.get(&key).map_or("other", String::as_str).to_owned()
    }

    /// Returns a label as the template writes it. The error ends a sentence about its field.
    pub(super) fn find(&self, typed: &str) -> Result<String, Problem> {
        let labels: Vec<_> = self.0.values().map(|label| label.trim()).collect();
        let (typed, lower) = (typed.trim(), typed.trim().to_lowercase());
        let exact = labels.iter().find(|label| **label == typed);
        match exact.or_else(|| labels.iter().find(|label| label.to_lowercase() == lower)) {
            Some(label) => Ok((*label).to_owned()),
            None if labels.is_empty() => Err(problem::no_buttons()),
            None => Err(problem::not_a_choice(labels.join(", "))),
        }
    }

    /// Counts rows by their first tap.
    pub(super) fn taps(&self, results: &ResultCounts) -> Vec<ButtonTaps> {
        self.labelled(results.taps())
    }

    pub(super) fn last_taps(&self, results: &ResultCounts) -> Vec<ButtonTaps> {
        self.labelled(results.last_taps())
    }

    /// Returns the most frequent first.
    fn labelled(&self, taps: impl Iterator<Item = (ButtonKey, u64)>) -> Vec<ButtonTaps> {
        let mut counts = BTreeMap::new();
        for (key, count) in taps {
            *counts.entry(self.label(key)).or_default() += count;
        }
        let mut taps: Vec<_> = counts
            .into_iter()
            .map(|(button, count)| ButtonTaps { button, count })
            .collect();
        taps.sort_by_key(|taps| Reverse(taps.count));
        taps
    }
}
