//! The rules and times of a draft. They are stored as the API takes them, so that they mean the same
//! in every time zone.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use zajil_contract::batches::drafts::Draft;
use zajil_contract::batches::{AutoPauseRules, BatchSummary, NewBatch, SendingHours};
use zajil_contract::instances::Rate;
use zajil_contract::route::Fields;
use zajil_contract::time::ApiTime;

use super::{Step, saved_text};
use crate::pages::rules::{self, Rules};
use crate::visit::Visit;

/// Its typed fields lack what is not valid. The API gets all, and so refuses that.
pub(super) struct Schedule {
    pub(super) sending_hours: Option<SendingHours>,
    pub(super) rate: Option<Rate>,
    auto_pause: Option<AutoPauseRules>,
    pub(super) start_at: Option<ApiTime>,
    pub(super) end_at: Option<ApiTime>,
    pub(super) retry_declined: bool,
    entered: Entered,
}

#[derive(Default, Serialize, Deserialize)]
struct Entered {
    sending_hours: Value,
    rate: Value,
    auto_pause: Value,
    start_at: Value,
    end_at: Value,
    #[serde(default)]
    retry_declined: bool,
}

pub(super) fn entered(visit: &Visit) -> (String, String) {
    entry(&Entered {
        sending_hours: json!(rules::entered_hours(&visit.form)),
        rate: json!(rules::entered_rate(&visit.form)),
        auto_pause: json!(rules::entered_pause(&visit.form)),
        start_at: json!(visit.entered_time("start_at")),
        end_at: json!(visit.entered_time("end_at")),
        retry_declined: visit.form.has("retry_declined"),
    })
}

/// Has no times, because those of an earlier campaign have passed.
pub(super) fn copied(rules: &Rules<'_>, retry_declined: bool) -> (String, String) {
    entry(&Entered {
        retry_declined,
        ..Entered::of(rules)
    })
}

pub(super) fn of_batch(batch: &BatchSummary) -> (String, String) {
    entry(&Entered {
        start_at: json!(batch.start_at),
        end_at: json!(batch.end_at),
        retry_declined: batch.retry_declined,
        ..Entered::of(&Rules::of_batch(batch))
    })
}

impl Entered {
    fn of(rules: &Rules<'_>) -> Self {
        Self {
            sending_hours: json!(rules.sending_hours),
            rate: json!(rules.rate),
            auto_pause: json!(rules.auto_pause),
            ..Self::default()
        }
    }
}

impl Schedule {
    pub(super) fn of(draft: &Draft) -> Self {
        let json = saved_text(draft, Step::Schedule.word());
        let entered: Entered = serde_json::from_str(json).unwrap_or_default();
        Self {
            sending_hours: valid(&entered.sending_hours),
            rate: valid(&entered.rate),
            auto_pause: valid(&entered.auto_pause),
            start_at: valid(&entered.start_at),
            end_at: valid(&entered.end_at),
            retry_declined: entered.retry_declined,
            entered,
        }
    }

    pub(super) const fn rules(&self) -> Rules<'_> {
        Rules {
            sending_hours: self.sending_hours.as_ref(),
            rate: self.rate.as_ref(),
            auto_pause: self.auto_pause.as_ref(),
            has_rows: false,
        }
    }

    pub(super) fn apply(&self, batch: Fields<NewBatch>) -> Fields<NewBatch> {
        batch
            .sending_hours(&self.entered.sending_hours)
            .rate(&self.entered.rate)
            .auto_pause(&self.entered.auto_pause)
            .start_at(&self.entered.start_at)
            .end_at(&self.entered.end_at)
            .retry_declined(self.retry_declined)
    }
}

fn entry(entered: &Entered) -> (String, String) {
    (Step::Schedule.word().to_owned(), json!(entered).to_string())
}

fn valid<T: DeserializeOwned>(value: &Value) -> Option<T> {
    T::deserialize(value).ok()
}
