//! Prometheus metrics of single instances, such as queue length, sent messages and daily cap.

use zajil_actors::instance::InstanceFigures;

use super::exposition::{Exposition, Kind};

/// Name, type, help and value of the gauges that have one sample for each instance.
const GAUGES: [Gauge; 3] = [
    (
        "zajil_instance_rate",
        Kind::Gauge,
        "Messages per second that the WhatsApp number is currently allowed to send.",
        |figures| figures.rate,
    ),
    (
        "zajil_instance_in_flight",
        Kind::Gauge,
        "Messages that the WhatsApp number has submitted and that WhatsApp has not yet \
         acknowledged or refused.",
        |figures| f64::from(figures.in_flight),
    ),
    (
        "zajil_instance_depth",
        Kind::Gauge,
        "Messages of the WhatsApp number that have no final status yet.",
        |figures| figures.depth as f64,
    ),
];

const OLDEST_AGE: &str = "zajil_instance_oldest_age_seconds";

/// Name, type, help, label and samples of the other metrics.
const METRICS: [Metric; 4] = [
    (
        "zajil_instance_state",
        Kind::Gauge,
        "Always 1. The label `state` is the state of the WhatsApp number's connection, or `asleep` \
         while the number is idle.",
        "state",
        |figures| vec![(figures.state(), 1.0)],
    ),
    (
        "zajil_instance_trouble",
        Kind::Gauge,
        "Always 1, for each `cause` that keeps messages of the WhatsApp number back or loses its \
         callbacks, such as `invalid_token`, `paused` or `callbacks_stopped`.",
        "cause",
        |figures| figures.troubles.iter().map(|cause| (*cause, 1.0)).collect(),
    ),
    (
        "zajil_instance_messages_total",
        Kind::Counter,
        "Messages of the WhatsApp number that were sent or failed since the node started, by \
         `outcome`.",
        "outcome",
        |figures| {
            let (sent, failed) = (figures.sent as f64, figures.failed as f64);
            vec![("sent", sent), ("failed", failed)]
        },
    ),
    (
        "zajil_instance_daily_cap_messages",
        Kind::Gauge,
        "How many messages of the WhatsApp number's daily cap are `used` and `left` today. Only \
         numbers with a daily cap are reported.",
        "state",
        |figures| match figures.daily_cap {
            Some(usage) => {
                let left = usage.cap.saturating_sub(usage.used);
                vec![("used", usage.used as f64), ("left", left as f64)]
            }
            None => Vec::new(),
        },
    ),
];

type Gauge = (
    &'static str,
    Kind,
    &'static str,
    fn(&InstanceFigures) -> f64,
);

/// Values of a label with their samples.
type Samples = Vec<(&'static str, f64)>;

type Metric = (
    &'static str,
    Kind,
    &'static str,
    &'static str,
    fn(&InstanceFigures) -> Samples,
);

pub(super) fn exposition(all: &[InstanceFigures]) -> String {
    let mut page = Exposition::default();
    for (metric, kind, help, value) in GAUGES {
        page.begin(metric, kind, help);
        for figures in all {
            let (id, name) = (figures.instance.to_string(), figures.name.as_str());
            let labels = [("id", id.as_str()), ("name", name)];
            page.sample(metric, figures.account, &labels, value(figures));
        }
    }
    for (metric, kind, help, label, samples) in METRICS {
        page.begin(metric, kind, help);
        for figures in all {
            let (id, name) = (figures.instance.to_string(), figures.name.as_str());
            for (key, value) in samples(figures) {
                let labels = [("id", id.as_str()), ("name", name), (label, key)];
                page.sample(metric, figures.account, &labels, value);
            }
        }
    }
    let help = "How long the WhatsApp number's oldest message that is due to be sent has been \
                waiting. Only the numbers with the longest waits are reported.";
    page.begin(OLDEST_AGE, Kind::Gauge, help);
    for figures in all {
        if let Some(age) = figures.oldest_age {
            let id = figures.instance.to_string();
            let labels = [("id", id.as_str()), ("name", figures.name.as_str())];
            page.sample(OLDEST_AGE, figures.account, &labels, age.as_secs_f64());
        }
    }
    page.into_text()
}
