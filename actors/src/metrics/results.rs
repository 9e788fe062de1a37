//! Counters of what messages have cost, and of how people responded to batches.

use metrics::counter;
use zajil_model::results::{MessageResult, PriceCategory};

zajil_model::metric_names! {
    counter BILLABLE = "zajil_billable_messages_total",
        "delivered messages that the channel charges for, by category and country";
    counter RESPONSES = "zajil_batch_responses_total",
        "rows of batches whose recipient replied, tapped a button or opted out";
}

const UNKNOWN_COUNTRY: &str = "unknown";

pub(super) fn register() {
    describe_metrics();
    let category = PriceCategory::Marketing.label();
    counter!(BILLABLE, "category" => category, "country" => UNKNOWN_COUNTRY).increment(0);
    for kind in ["reply", "button_tap", "opt_out"] {
        counter!(RESPONSES, "kind" => kind).increment(0);
    }
}

pub(super) fn count(result: MessageResult) {
    let counter = match result {
        MessageResult::Replied => counter!(RESPONSES, "kind" => "reply"),
        MessageResult::Tapped(_) => counter!(RESPONSES, "kind" => "button_tap"),
        // The row is counted already, with its first tap.
        MessageResult::LastTap { .. } => return,
        MessageResult::OptedOut => counter!(RESPONSES, "kind" => "opt_out"),
        MessageResult::Billed(charge) => {
            let country = charge.country().unwrap_or(UNKNOWN_COUNTRY).to_owned();
            counter!(BILLABLE, "category" => charge.category.label(), "country" => country)
        }
    };
    counter.increment(1);
}
