//! Prometheus metrics of single batches: state, messages by status, sending rate and results.

use zajil_actors::batch::BatchFigures;
use zajil_model::lifecycle::Status;
use zajil_model::results::MessageResult;

use super::exposition::{Exposition, Kind};

const STATE: &str = "zajil_batch_state";

const MESSAGES: &str = "zajil_batch_messages";

const RATE: &str = "zajil_batch_rate";

const RESULTS: &str = "zajil_batch_results";

pub(super) fn exposition(all: &[BatchFigures]) -> String {
    let mut page = Exposition::default();
    let help = "Always 1, with the state of the batch.";
    page.begin(STATE, Kind::Gauge, help);
    for batch in all {
        let (id, name) = (batch.id.to_string(), batch.name.as_str());
        let state = ("state", batch.state.label());
        page.sample(
            STATE,
            batch.account,
            &[("id", id.as_str()), ("name", name), state],
            1.0,
        );
    }
    let help = "Messages of the batch, by status.";
    page.begin(MESSAGES, Kind::Gauge, help);
    for batch in all {
        let (id, name) = (batch.id.to_string(), batch.name.as_str());
        for status in Status::ALL {
            let labels = [
                ("id", id.as_str()),
                ("name", name),
                ("status", status.label()),
            ];
            let count = batch.counts[status as usize];
            page.sample(MESSAGES, batch.account, &labels, count as f64);
        }
    }
    let help = "Messages per second that got a final status during the last minute.";
    page.begin(RATE, Kind::Gauge, help);
    for batch in all {
        let (id, name) = (batch.id.to_string(), batch.name.as_str());
        page.sample(
            RATE,
            batch.account,
            &[("id", id.as_str()), ("name", name)],
            batch.rate,
        );
    }
    let help = "Rows of the batch with a reply, a button tap, an opt-out or a charge.";
    page.begin(RESULTS, Kind::Gauge, help);
    for BatchFigures {
        id,
        account,
        name,
        results,
        ..
    } in all
    {
        let id = id.to_string();
        for (kind, count) in [
            ("reply", results.of(MessageResult::Replied)),
            ("button_tap", results.taps().map(|(_, count)| count).sum()),
            ("opt_out", results.of(MessageResult::OptedOut)),
            ("billable", results.charges().map(|(_, count)| count).sum()),
        ] {
            page.sample(
                RESULTS,
                *account,
                &[("id", id.as_str()), ("name", name), ("kind", kind)],
                count as f64,
            );
        }
    }
    page.into_text()
}
