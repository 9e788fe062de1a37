//! Shows what a batch has achieved and cost.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use zajil_actors::batch::{BatchRecord, BatchText, BatchView, Campaign, Retried};
use zajil_actors::engine::StatusCounts;
use zajil_contract::batches::{BatchDetail, ButtonTaps, Cost, LanguageResults};
use zajil_model::channel_templates::ChannelTemplate;
use zajil_model::message::lifecycle::Status;
use zajil_model::problem::{self, Problem};
use zajil_model::reports::results::{ButtonKey, Charge, MessageResult, ResultCounts};

use super::downloads::sender_names;
use super::may_use;
use super::view::show_batch_detail;
use crate::auth::Caller;
use crate::call::Context;
use crate::cost::cost_of;
use crate::edge::error::{Answer, ApiError};
use crate::state::ApiState;
use crate::stats::{counts, show_instance_stats};

/// The buttons of the template of a batch.
#[derive(Debug, Default)]
pub(crate) struct ButtonLabels {
    labels: BTreeMap<ButtonKey, String>,
    /// For each button of a translation: the button in the same position of the fallback.
    originals: BTreeMap<ButtonKey, ButtonKey>,
}

/// Shows a batch in whose figures each row counts once, with the best outcome of all its attempts.
pub(super) async fn show_with_attempts(call: &Context, mut view: BatchView) -> Answer<BatchDetail> {
    let campaign = find_campaign(call, &view.record).await?;
    let (batches, mut sent) = (call.batches(), 0_u64);
    // This comes first, so that rows which leave meanwhile cause no warning.
    if campaign.members.len() > 1 && campaign.members[0].id == view.record.id {
        for member in &campaign.members {
            sent += count_sent(&batches.counts(member).await?);
        }
    }
    batches.include_attempts(&mut view, &campaign).await?;
    let further = sent.saturating_sub(count_sent(&view.counts));
    call.warn((further > 0).then(|| problem::attempts_sent_more(further)));
    Ok(show_merged(call, &view, &campaign.members).await)
}

/// Shows a view that has the figures of several batches.
pub(crate) async fn show_merged(
    caller: &Caller,
    view: &BatchView,
    members: &[BatchRecord],
) -> BatchDetail {
    let mut detail = show_batch_detail(caller, view, Vec::new()).await;
    // An attempt can have other instances and buttons than the batch.
    let (names, by_instance) = (sender_names(members), view.by_instance.iter());
    detail.per_instance = by_instance
        .map(|(id, counts)| {
            let skipped = view.skipped.get(id).copied().unwrap_or_default();
            show_instance_stats(names.name(*id), counts, skipped, 0)
        })
        .collect();
    let labels = ButtonLabels::of_all(members);
    detail.button_taps = labels.taps(view);
    detail.last_button_taps = labels.last_taps(view);
    detail.languages = show_language_results(view, &labels);
    detail
}

pub(super) fn show_language_results(
    view: &BatchView,
    labels: &ButtonLabels,
) -> Vec<LanguageResults> {
    let mut shown = Vec::from_iter(view.languages.iter().filter_map(|(index, totals)| {
        Some(LanguageResults {
            language: view.record.text.template_in(*index)?.language.to_string(),
            rows: totals.counts.iter().sum(),
            by_status: counts(&totals.counts),
            skipped: totals.skipped,
            replies: totals.results.of(MessageResult::Replied),
            button_taps: labels.labelled(totals.results.taps()),
            last_button_taps: labels.labelled(totals.results.last_taps()),
            opt_outs: totals.results.of(MessageResult::OptedOut),
            conversions: (&totals.results).into(),
        })
    }));
    shown.sort_by_key(|language| Reverse(language.rows));
    shown
}

/// Returns `NotFound` if an attempt has an instance that the caller may not use.
pub(super) async fn find_campaign(caller: &Caller, record: &BatchRecord) -> Answer<Campaign> {
    let campaign = Box::pin(caller.batches().campaign(record, &[])).await?;
    let is_allowed = campaign.members.iter().all(|batch| may_use(caller, batch));
    is_allowed.then_some(campaign).ok_or(ApiError::NOT_FOUND)
}

/// Returns `None` if the first batch or a retry has an instance that the caller may not use.
pub(crate) async fn find_retried(caller: &Caller, record: &BatchRecord) -> Answer<Option<Retried>> {
    let retried = caller.batches().retried(record).await?;
    let is_usable = |batch| may_use(caller, batch);
    let is_allowed = is_usable(&retried.first) && retried.retries.iter().all(is_usable);
    Ok(is_allowed.then_some(retried))
}

/// Returns what so many messages of each kind would cost on the day of a batch's start.
pub(crate) async fn estimate_cost(
    api: &ApiState,
    record: &BatchRecord,
    charges: Vec<(Charge, u64)>,
) -> Cost {
    let mut expected = ResultCounts::default();
    for (charge, count) in charges {
        expected.add(MessageResult::Billed(charge), count);
    }
    let start = record.sends_from(api.now());
    cost_of(api, record.account, &[(start.day(), &expected)]).await
}

impl ButtonLabels {
    pub(crate) fn of(text: &BatchText) -> Self {
        let mut buttons = Self::default();
        buttons.add(text);
        buttons
    }

    pub(super) fn of_all(batches: &[BatchRecord]) -> Self {
        let mut buttons = Self::default();
        batches.iter().for_each(|batch| buttons.add(&batch.text));
        buttons
    }

    pub(crate) fn label(&self, key: ButtonKey) -> String {
        self.labels
            .get(&key)
            .map_or("other", String::as_str)
            .to_owned()
    }

    /// Whether a button has this label, in its own language or in that of the fallback.
    pub(crate) fn counts_under(&self, key: ButtonKey, label: &str) -> bool {
        let mut keys = [key, self.original(key)].into_iter();
        keys.any(|key| self.label(key).trim() == label.trim())
    }

    /// Returns a label as the template writes it. The error ends a sentence about its field.
    pub(super) fn find(&self, typed: &str) -> Result<String, Problem> {
        let labels: Vec<_> = self.labels.values().map(|label| label.trim()).collect();
        let (typed, lower) = (typed.trim(), typed.trim().to_lowercase());
        let exact = labels.iter().find(|label| **label == typed);
        match exact.or_else(|| labels.iter().find(|label| label.to_lowercase() == lower)) {
            Some(label) => Ok((*label).to_owned()),
            None if labels.is_empty() => Err(problem::no_buttons()),
            None => Err(problem::not_a_choice(labels.join(", "))),
        }
    }

    /// Returns the same button in the other languages.
    pub(super) fn translations_of(&self, label: &str) -> Vec<ButtonKey> {
        let (own, all) = (ButtonKey::of(label), self.labels.keys().copied());
        all.filter(|key| *key != own && self.original(*key) == self.original(own))
            .collect()
    }

    /// Counts rows by their first tap. All languages count under the labels of the fallback.
    pub(super) fn taps(&self, view: &BatchView) -> Vec<ButtonTaps> {
        let taps = results_with_taps(view).flat_map(ResultCounts::taps);
        self.labelled(taps.map(|(key, count)| (self.original(key), count)))
    }

    pub(super) fn last_taps(&self, view: &BatchView) -> Vec<ButtonTaps> {
        let taps = results_with_taps(view).flat_map(ResultCounts::last_taps);
        self.labelled(taps.map(|(key, count)| (self.original(key), count)))
    }

    fn add(&mut self, text: &BatchText) {
        let languages = Vec::from_iter(text.templates().map(labels_of));
        for labels in &languages {
            // An edit may have added or removed a button, so that the positions say nothing.
            let originals = Some(&languages[0]).filter(|first| first.len() == labels.len());
            for (label, original) in labels.iter().zip(originals.unwrap_or(labels)) {
                let (key, original) =
                    (ButtonKey::of(label), self.original(ButtonKey::of(original)));
                self.labels.insert(key, label.clone());
                self.originals.entry(key).or_insert(original);
            }
        }
    }

    fn original(&self, key: ButtonKey) -> ButtonKey {
        self.originals.get(&key).copied().unwrap_or(key)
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

const fn count_sent(counts: &StatusCounts) -> u64 {
    counts[Status::Sent as usize]
        + counts[Status::Delivered as usize]
        + counts[Status::Read as usize]
}

fn labels_of(template: &ChannelTemplate) -> Vec<String> {
    let components = template.components();
    let labels = components.buttons().map(|button| button.text().to_owned());
    labels.filter(|label| !label.is_empty()).collect()
}

/// The results of a whole batch have room for the buttons of only a few languages.
fn results_with_taps(view: &BatchView) -> impl Iterator<Item = &ResultCounts> {
    let by_language = view.languages.values().map(|totals| &totals.results);
    by_language.chain(view.languages.is_empty().then_some(&view.results))
}
