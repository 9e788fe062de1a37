//! Counters of what messages have cost, and of how people responded to batches.

use metrics::{Unit, counter, describe_counter};
use zajil_model::results::{MessageResult, PriceCategory};

const BILLABLE: &str = "zajil_billable_messages_total";
const RESPONSES: &str = "zajil_batch_responses_total";

const UNKNOWN_COUNTRY: &str = "unknown";

pub(super) fn register() {
    describe_counter!(
        BILLABLE,
        Unit::Count,
        "delivered messages that the channel charges for, by category and country"
    );
    describe_counter!(
        RESPONSES,
        Unit::Count,
        "rows of batches whose recipient replied, tapped a button or opted out"
    );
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
        MessageResult::OptedOut => counter!(RESPONSES, "kind" => "opt_out"),
        MessageResult::Billed(charge) => {
            let country = charge.country().unwrap_or(UNKNOWN_COUNTRY).to_owned();
            counter!(BILLABLE, "category" => charge.category.label(), "country" => country)
        }
    };
    counter.increment(1);
}
