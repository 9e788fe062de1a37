//! Measures how long login codes and single changes of a contact take, at rest and during an import.
//!
//! These requests (probes) leave at planned times, whether or not earlier ones have a response.

use std::collections::BTreeMap;
use std::ops::Range;
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures_util::stream::FuturesUnordered;
use futures_util::{StreamExt as _, TryStreamExt as _};
use http::Method;
use serde::Serialize;
use serde_json::json;
use tokio::time::{interval, sleep};
use zajil_graph_simulator::read_ledger;
use zajil_tests::Customer;
use zajil_tests::clock::wall_micros;
use zajil_tests::http::RequestOptions;
use zajil_tests::load::phone_number;
use zajil_tests::wait::until;

use super::{BENCH, SETUP_TIMEOUT, Shop, group_of, import_in_parts};
use crate::cloud_node::send_code;
use crate::graph::LEDGER;
use crate::measure::micros;
use crate::progress::step;
use crate::result::{BenchResult, Goal};
use crate::runs::contacts::post_all;
use crate::runs::latency::probes::{ARRIVAL_TIMEOUT, FIRST_PERSON, GAP};
use crate::runs::{BenchOptions, WARM_UP, print_result};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// A login code through the number that shares its log with the contacts.
    Code,
    /// A login code through another log. It shows how much of a wait is due to the busy machine.
    OtherCode,
    Change,
}

const KINDS: [Kind; 3] = [Kind::Code, Kind::OtherCode, Kind::Change];

/// The times are Unix times in microseconds.
struct Probe {
    kind: Kind,
    phone: String,
    left_at: i64,
    answered_at: i64,
}

#[derive(Serialize)]
struct Waits {
    probes: u64,
    median_ms: f64,
    p99_ms: f64,
    longest_ms: f64,
}

struct Prober<'a> {
    shop: &'a Shop<'a>,
    customer: Customer,
    other_number: u64,
    contact_path: String,
    /// Number of probes so far.
    count: u32,
}

pub(super) async fn measure(run: &BenchOptions, shop: &Shop<'_>, rows: Range<u32>) -> Result<()> {
    let (mut prober, count) = (Prober::new(shop).await?, rows.len() as u32);
    let rest = async |seconds| {
        sleep(Duration::from_secs_f64(seconds)).await;
        Ok(())
    };
    prober.measure_during(rest(WARM_UP)).await?;
    let at_rest = prober.measure_during(rest(run.seconds(15.0, 2.0))).await?;
    let (customer, requests) = (shop.customer(), import_in_parts(rows, 0));
    let importing = post_all(&customer, requests, "/added", count);
    let importing = step("import beside other requests", SETUP_TIMEOUT, importing);
    let [code, other_code, change] = prober.measure_during(importing).await?;
    let [usual_code, _, usual_change] = at_rest;

    let details = json!({ "at_rest": usual_code, "importing": code, "other_log": other_code });
    // An import keeps a small machine busy, which delays the codes of every log.
    let added = code.p99_ms - other_code.p99_ms;
    let result = BenchResult::new(BENCH, "added_wait_of_code", added, "ms", details);
    print_result(&result.with_goal(Goal::AtMost(100.0)));
    let details = json!({ "at_rest": usual_change, "importing": change });
    let result = BenchResult::new(BENCH, "longest_change", change.longest_ms, "ms", details);
    print_result(&result.with_goal(Goal::AtMost(1_000.0)));
    Ok(())
}

impl<'a> Prober<'a> {
    async fn new(shop: &'a Shop<'a>) -> Result<Self> {
        let mut numbers = shop.sender.cluster.nodes.instances.iter();
        let other_number = numbers.find(|id| group_of(**id) != shop.group);
        let customer = shop.customer();
        let page = customer.get("/contacts?per_page=1").await;
        Ok(Self {
            shop,
            other_number: *other_number.context("all numbers share one log: raise --numbers")?,
            contact_path: format!("/contacts/{}", page.data()["data"][0]["id"]),
            customer,
            count: 0,
        })
    }

    /// Sends probes until the work is done. Returns the waits in the order of [`KINDS`].
    async fn measure_during(
        &mut self,
        work: impl Future<Output = Result<()>>,
    ) -> Result<[Waits; 3]> {
        let (mut work, mut ticks, mut count) = (pin!(work), interval(GAP), self.count);
        let (mut open, mut probes) = (FuturesUnordered::new(), Vec::new());
        loop {
            tokio::select! {
                done = &mut work => break done?,
                Some(probe) = open.next() => probes.push(probe?),
                _ = ticks.tick() => {
                    open.push(self.send(count));
                    count += 1;
                }
            }
        }
        probes.extend(open.try_collect::<Vec<_>>().await?);
        self.count = count;
        until("all codes arrive", ARRIVAL_TIMEOUT, async || {
            self.waits(&probes).transpose()
        })
        .await
    }

    async fn send(&self, n: u32) -> Result<Probe> {
        let (kind, phone) = (
            KINDS[n as usize % KINDS.len()],
            phone_number(FIRST_PERSON + n),
        );
        let (sender, left_at) = (&self.shop.sender.cluster.nodes.customer, wall_micros());
        let response = match kind {
            Kind::Code => send_code(sender, self.shop.neighbour, &phone).await?,
            Kind::OtherCode => send_code(sender, self.other_number, &phone).await?,
            Kind::Change => {
                let change = RequestOptions::json(&json!({ "name": format!("Guest {n}") }));
                let changing = self
                    .customer
                    .call(Method::PATCH, &self.contact_path, change);
                changing.await?
            }
        };
        ensure!(response.is_success(), "{kind:?}: {}", response.text());
        Ok(Probe {
            kind,
            phone,
            left_at,
            answered_at: wall_micros(),
        })
    }

    /// A change ends with its response, and a code when Meta has it. Returns `None` until Meta has
    /// all codes.
    fn waits(&self, probes: &[Probe]) -> Result<Option<[Waits; 3]>> {
        let mut arrivals = BTreeMap::new();
        for line in read_ledger(&self.shop.sender.folder.path().join(LEDGER))? {
            let line = line?;
            arrivals.insert(line.recipient, line.received_at.as_micros());
        }
        let mut waits = KINDS.map(|_| micros());
        for probe in probes {
            let ended_at = match (probe.kind, arrivals.get(&probe.phone)) {
                (Kind::Change, _) => probe.answered_at,
                (_, Some(arrived_at)) => *arrived_at,
                (_, None) => return Ok(None),
            };
            waits[probe.kind as usize].saturating_record(ended_at.abs_diff(probe.left_at));
        }
        let has_all_kinds = waits.iter().all(|waits| !waits.is_empty());
        ensure!(
            has_all_kinds,
            "too short to measure: raise --rows or --seconds"
        );
        Ok(Some(waits.map(|waits| Waits {
            probes: waits.len(),
            median_ms: waits.value_at_quantile(0.5) as f64 / 1e3,
            p99_ms: waits.value_at_quantile(0.99) as f64 / 1e3,
            longest_ms: waits.max() as f64 / 1e3,
        })))
    }
}
