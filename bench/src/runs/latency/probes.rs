//! Measures how long single requests (probes) take through Zajil and through a bare relay.
//!
//! The load is *open*: probes leave at planned times, whether or not earlier ones have a response.
//! So a stall counts for every probe that it would delay.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write as _;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use futures_util::TryStreamExt as _;
use futures_util::stream::FuturesUnordered;
use hdrhistogram::Histogram;
use http::Method;
use serde_json::{Value, json};
use zajil_tasks::{Tasks, spawn_blocking};
use zajil_tests::clock::wall_micros;
use zajil_tests::load::phone_number;
use zajil_tests::wait::until;

use crate::bare::{Client, Server};
use crate::measure::micros;
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, WARM_UP, print_result};

/// Time between two probes. It is no round number, so that probes meet every phase of a timer.
pub(in crate::runs) const GAP: Duration = Duration::from_micros(48_611);

/// Each probe has a person of its own, whom no campaign reaches.
pub(in crate::runs) const FIRST_PERSON: u32 = 90_000_000;

/// Time after the last probe at which a missing one counts as lost.
pub(in crate::runs) const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(60);

/// Unix time in microseconds at which each probe arrived, by the phone number of its person.
pub(super) type Arrivals = BTreeMap<String, i64>;

#[derive(Clone, Copy, Debug)]
pub(super) enum Route {
    Zajil,
    Relay,
}

/// Delays in microseconds, by [`Route`].
#[derive(Debug)]
pub(in crate::runs) struct Delays([Histogram<u64>; 2]);

pub(super) fn seconds(run: &BenchOptions) -> f64 {
    run.seconds(20.0, 2.0)
}

/// Sends probes over both routes in turn, and waits until all have arrived.
pub(super) async fn measure(
    run: &BenchOptions,
    send: impl AsyncFn(Route, String) -> Result<()>,
    arrivals: impl Fn() -> Result<Arrivals>,
) -> Result<Delays> {
    let count = |seconds: f64| (seconds / GAP.as_secs_f64()) as u32;
    let probe = async |n: u32| {
        let route = [Route::Zajil, Route::Relay][n as usize % 2];
        let phone = phone_number(FIRST_PERSON + n);
        tokio::time::sleep(GAP * n).await;
        let left_at = wall_micros();
        send(route, phone.clone()).await?;
        anyhow::Ok((n >= count(WARM_UP)).then_some((route, phone, left_at)))
    };
    let probes: FuturesUnordered<_> = (0..count(WARM_UP + seconds(run))).map(&probe).collect();
    let sent: Vec<_> = probes.try_collect().await?;
    let delays = |arrived: Arrivals| {
        let mut delays = [micros(), micros()];
        for (route, phone, left_at) in sent.iter().flatten() {
            delays[*route as usize].saturating_record(arrived.get(phone)?.abs_diff(*left_at));
        }
        Some(Delays(delays))
    };
    until("all probes arrive", ARRIVAL_TIMEOUT, async || {
        arrivals().map(delays).transpose()
    })
    .await
}

/// Starts the floor: a server that syncs each body to the disk, and then posts it to `target`.
pub(super) async fn relay(run: &BenchOptions, target: Client) -> Result<Server> {
    // The open file outlives its folder.
    let file = Arc::new(File::create(run.folder()?.path().join("relay"))?);
    let (target, tasks) = (Arc::new(target), Tasks::new());
    Server::answering(move |head, body| {
        let (file, target) = (Arc::clone(&file), Arc::clone(&target));
        let (uri, body) = (head.uri.clone(), Bytes::copy_from_slice(body));
        // After an error, the probe never arrives, which fails the run.
        tasks.spawn(async move {
            let store = move || {
                (&*file).write_all(&body)?;
                file.sync_data().map(|()| body)
            };
            let body = spawn_blocking(store).await??;
            target.call(Method::POST, uri.path(), body).await
        });
        Bytes::new()
    })
    .await
}

impl Delays {
    /// Prints the median and the p99 with their goals in milliseconds. These are not ratios, so the
    /// relay's time is among the details.
    pub(in crate::runs) fn print(
        &self,
        bench: &'static str,
        median: f64,
        p99: Option<f64>,
        details: &Value,
    ) {
        for (figure, quantile, goal) in [("p50", 0.5, Some(median)), ("p99", 0.99, p99)] {
            let ms = |route: Route| self.0[route as usize].value_at_quantile(quantile) as f64 / 1e3;
            let mut details = details.clone();
            details["relay_ms"] = json!(ms(Route::Relay));
            details["probes"] = json!(self.0[Route::Zajil as usize].len());
            let result = BenchResult::new(bench, figure, ms(Route::Zajil), "ms", details);
            print_result(&match goal {
                Some(most) => result.with_goal(Goal::AtMost(most)),
                None => result,
            });
        }
    }
}
