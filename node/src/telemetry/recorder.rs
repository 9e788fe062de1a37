//! Metrics recorder of a process.
//!
//! Counters and gauges are those of `metrics-exporter-prometheus`. Its histograms keep every value
//! until a periodic task sorts the values into buckets. With three values for each message, that
//! takes 50 MB for a million messages. So histograms are [`BucketCounts`].

use std::collections::BTreeMap;
use std::sync::Arc;

use metrics::{Counter, Gauge, Histogram, Key, KeyName, Metadata, Recorder, SharedString, Unit};
use metrics_exporter_prometheus::formatting::{write_help_line, write_type_line};
use metrics_exporter_prometheus::{LabelSet, PrometheusBuilder, PrometheusRecorder};
use parking_lot::Mutex;

use super::histogram::BucketCounts;
use super::process;

#[derive(Debug)]
pub struct MetricsRecorder {
    exporter: PrometheusRecorder,
    histograms: Mutex<BTreeMap<KeyName, HistogramFamily>>,
}

/// Histograms with the same name.
#[derive(Clone, Debug, Default)]
struct HistogramFamily {
    help: Option<SharedString>,
    members: Vec<(Key, Arc<BucketCounts>)>,
}

impl Default for MetricsRecorder {
    fn default() -> Self {
        Self {
            exporter: PrometheusBuilder::new().build_recorder(),
            histograms: Mutex::default(),
        }
    }
}

impl MetricsRecorder {
    /// Returns all metrics in the text format of Prometheus.
    pub(crate) fn render(&self) -> String {
        let mut page = self.exporter.handle().render();
        process::refine_cpu_time(&mut page, process::cpu_time());
        // Some callers look up their histogram for each value. They must not wait for the page.
        let histograms = self.histograms.lock().clone();
        for (name, family) in histograms {
            if family.members.is_empty() {
                continue;
            }
            if let Some(help) = &family.help {
                write_help_line(&mut page, name.as_str(), None, None, help);
            }
            write_type_line(&mut page, name.as_str(), None, None, "histogram");
            for (key, counts) in family.members {
                let labels = LabelSet::from_key_and_global(&key, &Default::default());
                counts.render(&mut page, name.as_str(), &labels);
            }
            page.push('\n');
        }
        page
    }
}

impl Recorder for MetricsRecorder {
    fn describe_counter(&self, name: KeyName, unit: Option<Unit>, help: SharedString) {
        self.exporter.describe_counter(name, unit, help);
    }

    fn describe_gauge(&self, name: KeyName, unit: Option<Unit>, help: SharedString) {
        self.exporter.describe_gauge(name, unit, help);
    }

    fn describe_histogram(&self, name: KeyName, _: Option<Unit>, help: SharedString) {
        let mut histograms = self.histograms.lock();
        histograms.entry(name).or_default().help.get_or_insert(help);
    }

    fn register_counter(&self, key: &Key, metadata: &Metadata<'_>) -> Counter {
        self.exporter.register_counter(key, metadata)
    }

    fn register_gauge(&self, key: &Key, metadata: &Metadata<'_>) -> Gauge {
        self.exporter.register_gauge(key, metadata)
    }

    fn register_histogram(&self, key: &Key, _: &Metadata<'_>) -> Histogram {
        let mut histograms = self.histograms.lock();
        let members = &mut histograms.entry(key.name_shared()).or_default().members;
        if let Some((_, counts)) = members.iter().find(|(other, _)| other == key) {
            return Histogram::from_arc(counts.clone());
        }
        let counts = Arc::new(BucketCounts::new(key.name()));
        members.push((key.clone(), Arc::clone(&counts)));
        Histogram::from_arc(counts)
    }
}

#[cfg(test)]
mod tests {
    use metrics::{counter, describe_histogram, histogram, with_local_recorder};

    use super::*;

    fn page_after(record: impl FnOnce()) -> String {
        let recorder = MetricsRecorder::default();
        with_local_recorder(&recorder, record);
        recorder.render()
    }

    #[test]
    fn page_is_that_of_the_exporter() {
        const NAME: &str = "zajil_http_request_duration_seconds";
        let record = || {
            counter!("zajil_requests_total").increment(2);
            describe_histogram!("zajil_unused_seconds", "has no series");
            describe_histogram!(NAME, Unit::Seconds, "two\nlines");
            for value in [0.0, 0.25, 0.5, 5.0, 64.0] {
                histogram!(NAME, "route" => "/a\"b").record(value);
            }
        };
        let builder = PrometheusBuilder::new().set_buckets(&[0.01, 0.05, 0.25, 1.0, 5.0]);
        let exporter = builder.unwrap().build_recorder();
        with_local_recorder(&exporter, record);

        assert_eq!(page_after(record), exporter.handle().render());
    }

    #[test]
    fn name_selects_the_buckets_and_labels_the_series() {
        let page = page_after(|| {
            histogram!("zajil_stage_seconds", "stage" => "a").record(0.004);
            histogram!("zajil_stage_seconds", "stage" => "b").record(0.006);
            histogram!("zajil_body_bytes").record(900.0);
            histogram!("zajil_group_messages").record(7.0);
        });

        for line in [
            r#"zajil_stage_seconds_bucket{stage="a",le="0.005"} 1"#,
            r#"zajil_stage_seconds_bucket{stage="b",le="0.005"} 0"#,
            r#"zajil_body_bytes_bucket{le="1024"} 1"#,
            r#"zajil_group_messages_bucket{le="10"} 1"#,
        ] {
            assert!(page.lines().any(|other| other == line), "{line}\n{page}");
        }
    }
}
