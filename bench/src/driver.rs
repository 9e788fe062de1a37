//! HTTP load generator (the driver). It runs in its own process, so that its CPU time is not
//! counted for the server.
//!
//! The load is *closed*: each connection sends its next request as soon as it has the response to
//! the previous one. This measures the throughput of the server.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};

use crate::measure::{self, micros};
use crate::worker::{ChildProcess, ChildTask};

mod closed;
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
    /// Length of the measurement.
    pub(crate) seconds: f64,
    /// Seconds before the measurement starts.
    pub(crate) warm_up: f64,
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
    /// CPU time of the driver, in microseconds.
    pub(crate) cpu_us: u64,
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

/// Results of all connections.
#[derive(Debug)]
struct Counts {
    began: Instant,
    /// Response time of each accepted request, in microseconds.
    accepted: Vec<u32>,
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

    fn note(&mut self, outcome: RequestOutcome, took: Duration) {
        match outcome {
            RequestOutcome::Broke => self.broken += 1,
            RequestOutcome::Answered(200 | 201) => {
                let micros = u32::try_from(took.as_micros()).unwrap_or(u32::MAX);
                self.accepted.push(micros);
            }
            RequestOutcome::Answered(status) => *self.refused.entry(status).or_default() += 1,
        }
    }

    fn driven(self, plan: &LoadPlan, ended_at: Instant, cpu: Duration) -> LoadResult {
        let each = plan.messages as u64;
        let seconds = (ended_at - self.began).as_secs_f64();
        let mut all = micros();
        for took in &self.accepted {
            all.saturating_record(u64::from(*took));
        }
        LoadResult {
            seconds,
            messages: self.accepted.len() as u64 * each,
            refused: self.refused,
            broken: self.broken,
            p50_us: all.value_at_quantile(0.5),
            p99_us: all.value_at_quantile(0.99),
            max_us: all.max(),
            cpu_us: cpu.as_micros() as u64,
        }
    }
}

/// Runs a plan in the driver process. Prints a line when the measurement starts.
pub(crate) async fn drive(plan: LoadPlan) -> Result<LoadResult> {
    let requests = Requests::prepare(&plan);
    let began = measure::now() + Duration::from_secs_f64(plan.warm_up);
    let announcing = std::thread::spawn(move || {
        std::thread::sleep(began - measure::now().min(began));
        println!("{BEGUN}");
        measure::cpu()
    });
    let counts = closed::run(&plan, requests, began).await;
    let ended_at = measure::now();
    let before = announcing
        .join()
        .expect("the announcing thread does not panic")?;
    // Read the CPU time before the results are evaluated, because this evaluation is not part of
    // the load.
    let cpu = measure::cpu()?.saturating_sub(before);
    Ok(counts.driven(&plan, ended_at, cpu))
}
