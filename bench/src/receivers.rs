//! HTTP receivers for webhooks. They run in their own process, so that their CPU time is not
//! counted for the node.

use std::net::SocketAddr;

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};
use zajil_tests::wait::await_with_progress;

use crate::progress::LOAD_MARGIN;
use crate::worker::{ChildProcess, ChildTask};

mod arrivals;
mod server;

pub(crate) use server::run;

/// Maximum share of a processor that the receivers may use. All receivers share one thread. If this
/// thread were busier, webhooks would wait for it, and the measured delays would be too long.
const MAX_CPU_SHARE: f64 = 0.5;

/// Webhooks that arrived in a period.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct PostReport {
    pub(crate) posts: u64,
    /// Median time from an event to the arrival of its webhook, in microseconds.
    pub(crate) p50_us: u64,
    pub(crate) p99_us: u64,
    pub(crate) max_us: u64,
    /// Share of a processor that the receivers used.
    pub(crate) cpu_share: f64,
    /// First request to each receiver.
    pub(crate) requests: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize)]
enum Command {
    Measure { seconds: f64 },
    CountReadEvents,
}

/// Running receivers. Dropping this value stops them.
#[derive(Debug)]
pub(crate) struct Receivers {
    process: ChildProcess,
    pub(crate) addresses: Vec<SocketAddr>,
}

impl Receivers {
    pub(crate) async fn start(count: usize) -> Result<Self> {
        let mut process = ChildProcess::start(&ChildTask::Receive(count)).await?;
        let addresses = process.read().await?;
        Ok(Self { process, addresses })
    }

    /// Waits for this many events `message.read` since the start or the last measurement.
    pub(crate) async fn await_read(&mut self, messages: u32) -> Result<()> {
        await_with_progress("all events arrive", LOAD_MARGIN, async || {
            match self.process.call::<u64>(&Command::CountReadEvents).await {
                Ok(events) if events < u64::from(messages) => Err(events),
                events => Ok(events.map(drop)),
            }
        })
        .await
    }

    /// Waits for some seconds. Returns a report on the webhooks that arrived meanwhile.
    pub(crate) async fn measure(&mut self, seconds: f64) -> Result<PostReport> {
        let report: PostReport = self.process.call(&Command::Measure { seconds }).await?;
        ensure!(
            report.cpu_share <= MAX_CPU_SHARE,
            "the receivers are too slow for this load: they used {:.2} of a processor",
            report.cpu_share
        );
        Ok(report)
    }
}
