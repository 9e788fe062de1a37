//! Benchmark `paced_1k`: precision of rate limiting (pacing) with 1,000 WhatsApp numbers
//! (instances). Measures whether each instance reaches its rate, and how evenly it sends.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use hdrhistogram::Histogram;
use serde_json::{Value, json};
use tempfile::TempDir;
use zajil_model::instance::Instance;

use crate::instant_transport::SubmitRecord;
use crate::jitter::{self, gap_error};
use crate::measure::{Measurement, each, micros};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, WARM_UP, print_result};
use crate::test_node::{Speed, StoreKind, TestNode, TestTransport};

mod changes;

/// Duration of each measurement of the baseline, plain tokio loops, in seconds.
const BARE: f64 = 5.0;

/// Node with paused instances whose queues are full.
struct PreparedNode {
    node: Arc<TestNode>,
    /// Messages per second of each instance.
    rate: f64,
    /// Deletes the data folder when dropped.
    _folder: TempDir,
}

impl PreparedNode {
    async fn new(run: &BenchOptions, instances: usize, rate: f64, seconds: f64) -> Result<Self> {
        let folder = run.folder()?;
        let data = StoreKind::Folder(folder.path().join("data"));
        let mut node = TestNode::open(&data, TestTransport::Instant).await?;
        node.populate(instances, Speed::PerSecond(rate), true)
            .await?;
        // Queue twice as many messages as the instances can send during the benchmark, so that no
        // queue runs empty.
        let backlog = rate * (seconds + WARM_UP + 10.0) * 2.0;
        node.fill(&node.instances, backlog.ceil() as usize).await?;
        Ok(Self {
            node: Arc::new(node),
            rate,
            _folder: folder,
        })
    }

    async fn close(self) -> Result<()> {
        match Arc::into_inner(self.node) {
            Some(node) => node.close().await,
            None => Ok(()),
        }
    }
}

/// A period in which submissions are counted, in microseconds like [`SubmitRecord`].
#[derive(Clone, Copy, Debug)]
struct TimeSpan {
    from: u64,
    to: u64,
}

impl TimeSpan {
    fn seconds(self) -> f64 {
        (self.to - self.from) as f64 / 1e6
    }

    fn holds(self, at: u64) -> bool {
        (self.from..self.to).contains(&at)
    }
}

/// Results of some instances in a period.
struct PacingResult {
    /// Lowest share of its rate that any instance reached.
    least_share: f64,
    /// Share of the rate that all instances together reached.
    share: f64,
    /// Differences between actual and planned gaps between messages, in microseconds.
    gaps: Histogram<u64>,
    /// Highest result of [`max_above`] for any of the instances.
    excess: f64,
    sends: u64,
}

impl PacingResult {
    fn of(node: &TestNode, instances: &[Arc<Instance>], rate: f64, span: TimeSpan) -> Self {
        let allowed = rate * span.seconds();
        let gap = Duration::from_secs_f64(1.0 / rate);
        let (mut least_share, mut sends) = (f64::INFINITY, 0);
        let (mut gaps, mut excess) = (micros(), 0.0_f64);
        for instance in instances {
            let all = node.submit_log.of(instance.id);
            excess = excess.max(max_above(rate, &all));
            let within: Vec<_> = all.iter().filter(|one| span.holds(one.at)).collect();
            least_share = least_share.min(within.len() as f64 / allowed);
            sends += within.len() as u64;
            for pair in within.windows(2) {
                let between = Duration::from_micros(pair[1].at - pair[0].at);
                gaps.saturating_record(gap_error(between, gap));
            }
        }
        let share = sends as f64 / (allowed * instances.len() as f64);
        Self {
            least_share,
            share,
            gaps,
            excess,
            sends,
        }
    }
}

/// Returns how many messages an instance sent above its rate, in its worst time window. With
/// correct pacing, this is at most the burst plus one.
pub(super) fn max_above(rate: f64, submissions: &[SubmitRecord]) -> f64 {
    let (mut most, mut lowest) = (0.0_f64, f64::INFINITY);
    for (n, one) in submissions.iter().enumerate() {
        let ahead = n as f64 - rate * one.at as f64 / 1e6;
        lowest = lowest.min(ahead);
        most = most.max(ahead - lowest + 1.0);
    }
    most
}

/// Limit for [`max_above`] with a burst of 1.
pub(super) const MAX_ABOVE: f64 = 2.0;

fn figures(
    bench: &'static str,
    paced: &PacingResult,
    cpu: f64,
    bare: &Histogram<u64>,
    details: &Value,
) {
    print_result(
        &BenchResult::new(
            bench,
            "least_share",
            paced.least_share,
            "of the rate",
            details.clone(),
        )
        .with_goal(Goal::AtLeast(0.99))
        .with_cpu(cpu),
    );
    print_result(
        &BenchResult::new(
            bench,
            "most_above_rate",
            paced.excess,
            "hand-overs",
            details.clone(),
        )
        .with_goal(Goal::AtMost(MAX_ABOVE)),
    );
    print_result(
        &BenchResult::new(
            bench,
            "gap_error_p99",
            paced.gaps.value_at_quantile(0.99) as f64,
            "us",
            details.clone(),
        )
        .with_baseline("bare tokio loops", bare.value_at_quantile(0.99) as f64)
        .with_goal(Goal::AtMost(2.0)),
    );
    print_result(
        &BenchResult::new(bench, "cpu", cpu, "us/send", details.clone())
            .with_goal(Goal::AtMost(20.0)),
    );
}

pub(super) async fn thousand(run: BenchOptions) -> Result<()> {
    let (instances, rate) = (run.count(1_000, 200), 10.0);
    let seconds = run.seconds(60.0, 4.0);
    let every = Duration::from_secs_f64(1.0 / rate);
    let before = jitter::of_bare_loops(instances, every, BARE.min(seconds)).await;
    let ready = PreparedNode::new(&run, instances, rate, seconds).await?;
    let node = ready.node.clone();
    node.set_paused(&node.instances, false).await?;
    tokio::time::sleep(Duration::from_secs_f64(WARM_UP)).await;
    let (measurement, from) = (Measurement::begin()?, node.submit_log.now());
    tokio::time::sleep(Duration::from_secs_f64(seconds)).await;
    let span = TimeSpan {
        from,
        to: node.submit_log.now(),
    };
    let (cpu, other_cpu_share) = (
        measurement.cpu()?,
        measurement.other_cpu_share(Duration::ZERO)?,
    );
    let paced = PacingResult::of(&node, &node.instances, ready.rate, span);
    let threads = measurement.by_thread(paced.sends);
    drop(node);
    ready.close().await?;
    let after = jitter::of_bare_loops(instances, every, BARE.min(seconds)).await;
    let p99s = [&before, &after].map(|bare| bare.value_at_quantile(0.99));
    let mut bare = before;
    bare.add(after)?;
    let details = json!({
        "seconds": span.seconds(), "instances": instances, "per_second": rate,
        "sends": paced.sends, "share_of_all": paced.share,
        "gap_error_p50_us": paced.gaps.value_at_quantile(0.5),
        "gap_error_max_us": paced.gaps.max(),
        "bare_gap_error_p50_us": bare.value_at_quantile(0.5), "cpu_us_by_thread": threads,
        "foreign_cpu": other_cpu_share, "bare_gap_error_p99_us_before_and_after": p99s,
    });
    figures("paced_1k", &paced, each(cpu, paced.sends), &bare, &details);
    Ok(())
}

pub(super) async fn ten_thousand(run: BenchOptions) -> Result<()> {
    changes::run(run).await
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(times: &[u64]) -> Vec<SubmitRecord> {
        times
            .iter()
            .map(|at| SubmitRecord { at: *at, wait: 0 })
            .collect()
    }

    #[test]
    fn even_pacing_is_one_message_above_the_rate() {
        assert_eq!(max_above(10.0, &at(&[0, 100_000, 200_000, 300_000])), 1.0);
    }

    #[test]
    fn burst_at_any_time_is_detected() {
        let times = [0, 100_000, 300_000, 300_000, 300_000, 400_000];

        assert!((max_above(10.0, &at(&times)) - 3.0).abs() < 1e-9);
    }
}
