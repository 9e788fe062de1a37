//! Benchmark `report`: the report of a year in a large account, and what keeping its totals costs.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use http::Method;
use serde::Serialize;
use serde_json::json;
use zajil_model::time::Day;
use zajil_tests::http::{Http, RequestOptions};

use crate::counting_store::StoreCalls;
use crate::measure::{self, Measurement, each};
use crate::progress::step;
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};

mod year;

use year::{DAYS, Year, YearCost};

const BENCH: &str = "report";

/// The fewest requests of which the 95th percentile is not the slowest.
const REQUESTS: u32 = 20;

/// Enough for the full size in an unoptimised build.
const TIME_LIMIT: Duration = Duration::from_secs(4 * 3_600);

/// What one request for the report takes.
#[derive(Clone, Copy, Debug, Serialize)]
struct Loaded {
    p95_ms: f64,
    cpu_ms: f64,
    calls: StoreCalls,
    bytes: usize,
    billed: u64,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct Account {
    numbers: u32,
    /// Before the first message.
    empty: Loaded,
    year: YearCost,
    full: Loaded,
}

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let numbers = run.numbers.unwrap_or(run.count(1_000, 10));
    let messages = run.rows.unwrap_or(run.count(10_000_000, 36_500));
    let sized = |messages: u32| {
        let name = format!("a year with {messages} messages");
        step(name, TIME_LIMIT, measure_account(&run, numbers, messages))
    };
    let few = sized(messages / 10).await?;
    let many = sized(messages).await?;

    let details = json!({ "account": many, "tenth": few });
    let figure = |name, value, unit| BenchResult::new(BENCH, name, value, unit, details.clone());
    let (full, year, tenth) = (many.full, many.year, "with a tenth of the messages");
    let calls = |loaded: Loaded| f64::from(loaded.calls.sum());
    let calls_to_keep = f64::from(year.calls_to_keep) / year.messages.max(1) as f64;
    for result in [
        figure("p95", full.p95_ms, "ms").with_goal(Goal::AtMost(500.0)),
        figure("p95_of_floor", full.p95_ms, "ms")
            .with_baseline("without messages", many.empty.p95_ms),
        figure("p95_of_tenth", full.p95_ms, "ms").with_baseline(tenth, few.full.p95_ms),
        figure("cpu", full.cpu_ms, "ms")
            .with_baseline(tenth, few.full.cpu_ms)
            .with_goal(Goal::AtMost(1.3)),
        figure("reads", calls(full), "calls")
            .with_baseline(tenth, calls(few.full))
            .with_goal(Goal::AtMost(1.05)),
        figure("keeping_cpu", year.keeping_cpu_us, "us/message")
            .with_baseline("the message itself", year.message_cpu_us),
        // The totals are kept for each number and day, so more messages must not cost more.
        figure("keeping_cpu_of_tenth", year.keeping_cpu_s, "s")
            .with_baseline(tenth, few.year.keeping_cpu_s)
            .with_goal(Goal::AtMost(1.3)),
        figure("keeping_calls", calls_to_keep, "1/message"),
        figure(
            "keeping_calls_of_tenth",
            f64::from(year.calls_to_keep),
            "calls",
        )
        .with_baseline(tenth, f64::from(few.year.calls_to_keep))
        .with_goal(Goal::AtMost(1.05)),
    ] {
        print_result(&result);
    }
    Ok(())
}

async fn measure_account(run: &BenchOptions, numbers: u32, messages: u32) -> Result<Account> {
    let folder = run.folder()?;
    let mut year = Box::pin(Year::open(&folder.path().join("data"), numbers)).await?;
    let (address, key) = (
        SocketAddr::from((Ipv4Addr::LOCALHOST, 0)),
        year.node.new_key().await?,
    );
    year.node.listen(address, key).await?;
    let empty = Box::pin(load(&year, 0)).await?;
    let cost = Box::pin(year.send(messages)).await?;
    let full = Box::pin(load(&year, cost.messages)).await?;
    Box::pin(year.node.close()).await?;
    Ok(Account {
        numbers,
        empty,
        year: cost,
        full,
    })
}

/// Requests the report of the year, which must count exactly `messages`.
async fn load(year: &Year, messages: u64) -> Result<Loaded> {
    let (from, to) = (date(year.first)?, date(Day(year.first.0 + DAYS))?);
    let (address, key, http) = (year.node.address()?, year.node.key()?, Http::new());
    let url = format!("http://{address}/integration/v1/stats/report?from={from}&to={to}");
    let options = RequestOptions::empty().with("x-api-key", key);
    let first = http.call(Method::GET, &url, options.clone()).await?;
    let totals = first.data()["totals"].take();
    ensure!(first.status == 200, "{}", first.text());
    ensure!(
        totals["total"] == messages,
        "{messages} were sent: {totals}"
    );

    let (mut times, mut counted) = (measure::micros(), Vec::new());
    let measurement = Measurement::begin()?;
    for _ in 0..REQUESTS {
        year.store.take_calls();
        let begun = measure::now();
        let response = http.call(Method::GET, &url, options.clone()).await?;
        times.saturating_record(begun.elapsed().as_micros() as u64);
        counted.push(year.store.take_calls());
        ensure!(response.status == 200, "{}", response.text());
    }
    // Periodic work of the node adds calls to some of the requests.
    let calls = counted.into_iter().min_by_key(|calls| calls.sum());
    Ok(Loaded {
        p95_ms: times.value_at_quantile(0.95) as f64 / 1e3,
        cpu_ms: each(measurement.cpu()?, u64::from(REQUESTS)) / 1e3,
        calls: calls.unwrap_or_default(),
        bytes: first.body.len(),
        billed: totals["cost"]["billable"].as_u64().context("no cost")?,
    })
}

fn date(day: Day) -> Result<jiff::civil::Date> {
    let start = jiff::Timestamp::from_second(day.start().as_seconds())?;
    Ok(jiff::tz::Offset::UTC.to_datetime(start).date())
}
