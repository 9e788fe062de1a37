//! Histograms that count each value in its bucket at once.

use std::sync::atomic::{AtomicU64, Ordering};

use metrics::{GaugeFn, HistogramFn};
use metrics_exporter_prometheus::LabelSet;
use metrics_exporter_prometheus::formatting::write_metric_line;

/// Buckets of all `_seconds` histograms: from 1 ms, for fast steps, to one day, for messages that
/// wait long. They include the service level objectives (10 ms, 100 ms, 1 s, 60 s).
const SECONDS: [f64; 20] = [
    0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0,
    300.0, 900.0, 3_600.0, 14_400.0, 86_400.0,
];

/// Histogram with separate series for each route.
const REQUESTS: &str = "zajil_http_request_duration_seconds";

/// Buckets of requests. Few, because each route has its own series, and a node should have at most
/// 2,000 series in total. They include the objective for send requests (250 ms).
const REQUEST_SECONDS: [f64; 5] = [0.01, 0.05, 0.25, 1.0, 5.0];

/// Buckets of all `_bytes` histograms.
const BYTES: [f64; 8] = [
    256.0,
    1_024.0,
    4_096.0,
    16_384.0,
    65_536.0,
    262_144.0,
    1_048_576.0,
    8_388_608.0,
];

/// Buckets of all other histograms, which count things.
const COUNTS: [f64; 11] = [
    1.0, 2.0, 5.0, 10.0, 20.0, 50.0, 100.0, 200.0, 500.0, 1_000.0, 10_000.0,
];

#[derive(Debug)]
pub(super) struct BucketCounts {
    /// Highest value of each bucket.
    bounds: &'static [f64],
    /// Values in each bucket and in no lower one. The last count is of values above all bounds.
    counts: Box<[AtomicU64]>,
    /// Bits of an `f64`.
    sum: AtomicU64,
}

impl BucketCounts {
    /// The name of the metric selects the buckets.
    pub(super) fn new(name: &str) -> Self {
        let bounds: &[f64] = match name {
            REQUESTS => &REQUEST_SECONDS,
            _ if name.ends_with("_seconds") => &SECONDS,
            _ if name.ends_with("_bytes") => &BYTES,
            _ => &COUNTS,
        };
        Self {
            bounds,
            counts: (0..=bounds.len()).map(|_| AtomicU64::new(0)).collect(),
            sum: AtomicU64::new(0.0_f64.to_bits()),
        }
    }

    /// Adds the series of this histogram to a page in the text format of Prometheus.
    pub(super) fn render(&self, page: &mut String, name: &str, labels: &LabelSet) {
        let bounds = self.bounds.iter().map(f64::to_string);
        let mut total = 0;
        for (bound, count) in bounds.chain(["+Inf".to_owned()]).zip(&self.counts) {
            total += count.load(Ordering::Relaxed);
            let bound = Some(("le", bound));
            write_metric_line(page, name, Some("bucket"), labels, bound, total, None);
        }
        let sum = f64::from_bits(self.sum.load(Ordering::Relaxed));
        write_metric_line::<&str, _>(page, name, Some("sum"), labels, None, sum, None);
        write_metric_line::<&str, _>(page, name, Some("count"), labels, None, total, None);
    }
}

impl HistogramFn for BucketCounts {
    fn record(&self, value: f64) {
        // Most values are in the first buckets, so a binary search would be slower.
        let bucket = self.bounds.iter().position(|bound| value <= *bound);
        self.counts[bucket.unwrap_or(self.bounds.len())].fetch_add(1, Ordering::Relaxed);
        GaugeFn::increment(&self.sum, value);
    }
}
