//! HTTP load generator (the driver). It runs in its own process, so that its CPU time is not
//! counted for the server.
//!
//! With *closed* load, each connection sends its next request as soon as it has the response to the
//! previous one. This measures the throughput of the server. With *open* load, requests are sent at
//! a fixed rate. This measures response times.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};

use crate::measure::{self, micros};
use crate::worker::{ChildProcess, ChildTask};

mod closed;
mod open;
mod requests;

pub(crate) use requests::{Requests, http_message};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct LoadPlan {
    pub(crate) address: SocketAddr,
    pub(crate) key: String,
    /// Number of connections. All stay open.
    pub(crate) connections: usize,
    /// Messages per request.
    pub(crate) messages: usize,
    /// Names of the instances (WhatsApp numbers) that send the messages, used in turn.
    pub(crate) instances: Vec<String>,
    pub(crate) pace: LoadPace,
    pub(crate) until: LoadEnd,
    /// Seconds before the measurement starts.
    pub(crate) warm_up: f64,
    /// JSON file with a list of complete HTTP requests to send instead of generated messages.
    pub(crate) prepared: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum LoadPace {
    /// Each connection sends as soon as it gets a response.
    Closed,
    /// Requests per second of all connections.
    Open(f64),
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum LoadEnd {
    Seconds(f64),
    /// Ends when this many requests were accepted, or when one request failed. A node that was
    /// killed accepts no more requests, so the load must not wait for them.
    Accepted(u64),
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct LoadResult {
    /// Measured duration.
    pub(crate) seconds: f64,
    /// Accepted messages.
    pub(crate) messages: u64,
    /// Rejected requests, by status.
    pub(crate) refused: BTreeMap<u16, u64>,
    /// Requests that failed with a connection error.
    pub(crate) broken: u64,
    /// Median response time of accepted requests, in microseconds.
    pub(crate) p50_us: u64,
    pub(crate) p99_us: u64,
    pub(crate) max_us: u64,
    /// Results of each whole second.
    pub(crate) by_second: Vec<Second>,
    /// CPU time of the driver, in microseconds.
    pub(crate) cpu_us: u64,
}

/// Results of one second.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Second {
    pub(crate) messages: u64,
    /// 99th percentile of the response time, in microseconds.
    pub(crate) p99_us: u64,
}

impl LoadResult {
    /// Accepted messages per second.
    pub(crate) fn rate(&self) -> f64 {
        self.messages as f64 / self.seconds.max(1e-9)
    }

    /// CPU time of the driver per message, in microseconds.
    pub(crate) fn cpu_each(&self) -> f64 {
        self.cpu_us as f64 / self.messages.max(1) as f64
    }

    /// Returns an error unless all requests were accepted. Rejected requests cost the server less
    /// than accepted ones, so the result would not describe the intended load.
    pub(crate) fn all_accepted(self) -> Result<Self> {
        if self.refused.is_empty() && self.broken == 0 && self.messages > 0 {
            return Ok(self);
        }
        bail!(
            "requests were rejected: {:?}, and {} failed with a connection error",
            self.refused,
            self.broken
        )
    }
}

#[derive(Debug)]
pub(crate) struct RunningLoad(ChildProcess);

impl RunningLoad {
    /// Starts the load and returns after the warm-up.
    pub(crate) async fn start(plan: LoadPlan) -> Result<Self> {
        let mut process = ChildProcess::start(&ChildTask::Drive(plan)).await?;
        let line = process.read_line().await?;
        if line != BEGUN {
            bail!("unexpected driver output: {line}");
        }
        Ok(Self(process))
    }

    pub(crate) async fn end(mut self) -> Result<LoadResult> {
        self.0.read().await
    }
}

/// Line that the driver prints after the warm-up.
const BEGUN: &str = "begun";

/// Results of a driver thread.
#[derive(Debug)]
struct Counts {
    began: Instant,
    /// For each accepted request, the second of the measurement in which it was answered, and its
    /// response time in microseconds. These pairs are converted to histograms at the end, because a
    /// histogram for each second and thread would take megabytes.
    accepted: Vec<(u32, u32)>,
    refused: BTreeMap<u16, u64>,
    broken: u64,
}

#[derive(Clone, Copy, Debug)]
enum RequestOutcome {
    Answered(u16),
    Broke,
}

impl Counts {
    fn new(began: Instant) -> Self {
        Self {
            began,
            accepted: Vec::new(),
            refused: BTreeMap::new(),
            broken: 0,
        }
    }

    /// Reserves memory for `requests` results and touches it in advance. Otherwise all threads
    /// would request pages from the system at the same moments and distort the measured times.
    fn with_room(began: Instant, requests: usize) -> Self {
        let mut counts = Self::new(began);
        counts.accepted.resize(requests, (u32::MAX, u32::MAX));
        counts.accepted.clear();
        counts
    }

    fn note(&mut self, outcome: RequestOutcome, took: Duration, at: Instant) {
        match outcome {
            RequestOutcome::Broke => self.broken += 1,
            RequestOutcome::Answered(200 | 201) => {
                let Some(since) = at.checked_duration_since(self.began) else {
                    return;
                };
                let micros = u32::try_from(took.as_micros()).unwrap_or(u32::MAX);
                self.accepted.push((since.as_secs() as u32, micros));
            }
            RequestOutcome::Answered(status) => *self.refused.entry(status).or_default() += 1,
        }
    }

    fn merge(&mut self, other: Self) {
        self.accepted.extend(other.accepted);
        for (status, count) in other.refused {
            *self.refused.entry(status).or_default() += count;
        }
        self.broken += other.broken;
    }

    fn driven(mut self, plan: &LoadPlan, ended_at: Instant, cpu: Duration) -> LoadResult {
        let each = plan.messages as u64;
        let seconds = (ended_at - self.began).as_secs_f64();
        self.accepted.sort_unstable();
        let mut all = micros();
        let mut by_second = Vec::new();
        for second in self.accepted.chunk_by(|one, next| one.0 == next.0) {
            let mut times = micros();
            for (_, took) in second {
                times.saturating_record(u64::from(*took));
            }
            all.add(&times).expect("both have the same bounds");
            // Include seconds without accepted requests.
            by_second.resize(second[0].0 as usize, Second::default());
            by_second.push(Second {
                messages: second.len() as u64 * each,
                p99_us: times.value_at_quantile(0.99),
            });
        }
        // Drop the last second if it is incomplete.
        by_second.resize(seconds as usize, Second::default());
        LoadResult {
            seconds,
            messages: self.accepted.len() as u64 * each,
            refused: self.refused,
            broken: self.broken,
            p50_us: all.value_at_quantile(0.5),
            p99_us: all.value_at_quantile(0.99),
            max_us: all.max(),
            by_second,
            cpu_us: cpu.as_micros() as u64,
        }
    }
}

/// Runs a plan in the driver process. Prints a line when the measurement starts.
pub(crate) async fn drive(plan: LoadPlan) -> Result<LoadResult> {
    let requests = Requests::prepare(&plan)?;
    let zero = measure::now();
    let began = zero + Duration::from_secs_f64(plan.warm_up);
    let announcing = std::thread::spawn(move || {
        std::thread::sleep(began - measure::now().min(began));
        println!("{BEGUN}");
        measure::cpu()
    });
    let counts = match plan.pace {
        LoadPace::Closed => closed::run(&plan, requests, began).await,
        LoadPace::Open(rate) => open::run(&plan, &requests, rate, zero, began),
    };
    let ended_at = measure::now();
    let before = announcing
        .join()
        .expect("the announcing thread does not panic")?;
    // Read the CPU time before the results are evaluated, because this evaluation is not part of
    // the load.
    let cpu = measure::cpu()?.saturating_sub(before);
    Ok(counts.driven(&plan, ended_at, cpu))
}
