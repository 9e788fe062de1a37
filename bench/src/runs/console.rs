//! Benchmark `console`: time and size of pages in a large account, and what open tabs cost.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use http::Method;
use serde_json::json;
use tokio::time::sleep;
use zajil_actors::directory::Role;
use zajil_model::id::BatchId;
use zajil_model::people::phone::Phone;
use zajil_tasks::try_join_all;
use zajil_tests::http::{Http, RequestOptions, Response};

use crate::measure::{self, Measurement};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};
use crate::test_node::{Speed, TestNode, TestTransport};

const BENCH: &str = "console";
const TABS: u32 = 20;

/// As in `live.js`.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Instances that send beside the tabs: enough to keep every core busy.
const SENDERS: usize = 100;

/// The fewest requests of which the 95th percentile is not the slowest.
const REQUESTS: usize = 20;

/// Measurements of the sending rate, half of them with tabs. Enough to even out compactions.
const MEASUREMENTS: u32 = 16;

struct Browser {
    http: Http,
    url: String,
    cookie: String,
}

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let (folder, instances, each) = (run.folder()?, run.count(10_000, 300), run.count(1_000, 100));
    let data = folder.path().join("data");
    let mut node =
        TestNode::open_with_http(&data, TestTransport::Instant, SENDERS, Speed::Unlimited).await?;
    node.populate(instances - SENDERS, Speed::Unlimited).await?;
    let browser = Browser::sign_in(&node).await?;
    send(&node, instances, each / 10).await?;
    let batch = browser.start_campaign(&node).await?;
    let (campaign, draft) = (
        format!("/campaigns/{batch}"),
        browser.draft_follow_up(&node, batch).await?,
    );
    let number = format!("/numbers/{}", node.instances[0].id);
    let pages = [
        "/",
        "/campaigns",
        &campaign,
        "/campaigns/new",
        "/messages",
        "/messages?status=failed",
        "/messages/received",
        "/people/966501110000",
        "/numbers",
        "/numbers?attention=true",
        &number,
        &format!("{campaign}/people?status=not_read"),
        &format!("{campaign}/retry"),
        &format!("{draft}?step=recipients"),
        &format!("{draft}?step=schedule"),
        &format!("{draft}?step=review"),
        "/reports",
        "/replies",
        "/replies/opt-outs",
        "/contacts/columns",
        "/contacts/groups",
        "/contacts/import",
        "/settings/account",
        "/settings/consent",
        "/settings/prices",
    ];

    let (few, threads_with_few) = browser.measure(&pages).await?;
    send(&node, instances, each - each / 10).await?;
    let (many, threads) = browser.measure(&pages).await?;
    for ((page, (millis, bytes)), (millis_with_few, _)) in pages.iter().zip(&many).zip(&few) {
        let details = json!({
            "page": page, "instances": instances, "messages": instances * each,
            "p95_ms_with_a_tenth": millis_with_few,
        });
        print_result(
            &BenchResult::new(BENCH, "page_p95", *millis, "ms", details.clone())
                .with_goal(Goal::AtMost(200.0)),
        );
        print_result(
            &BenchResult::new(BENCH, "page_size", *bytes, "bytes", details)
                .with_goal(Goal::AtMost(50_000.0)),
        );
    }
    let [few, many] = [few, many].map(|pages| pages.iter().map(|page| page.0).sum());
    let details = json!({ "cpu_us_by_thread": threads, "with_a_tenth": threads_with_few });
    print_result(
        &BenchResult::new(BENCH, "all_pages", many, "ms", details)
            .with_baseline("with a tenth of the messages", few)
            .with_goal(Goal::AtMost(2.0)),
    );

    let (mut alone, mut watched, each) = (Vec::new(), Vec::new(), run.count(20_000, 500));
    for n in 0..MEASUREMENTS {
        // The Thue-Morse order has no period, and cancels a drift of the store.
        if n.count_ones() % 2 == 0 {
            alone.push(send(&node, SENDERS, each).await?);
            continue;
        }
        let tabs =
            (0..TABS).map(|tab| browser.poll(pages[tab as usize % 3], POLL_INTERVAL * tab / TABS));
        tokio::select! {
            rate = send(&node, SENDERS, each) => watched.push(rate?),
            Err(error) = try_join_all(tabs) => return Err(error),
        }
    }
    let details = json!({ "tabs": TABS, "alone": alone, "watched": watched });
    print_result(
        &BenchResult::new(
            BENCH,
            "rate_with_tabs",
            measure::median(&watched),
            "messages/s",
            details,
        )
        .with_baseline("without tabs", measure::median(&alone))
        .with_goal(Goal::AtLeast(0.95)),
    );
    node.close().await
}

/// Accepts and sends messages through the first instances. Returns how many in a second.
async fn send(node: &TestNode, instances: usize, each: usize) -> Result<f64> {
    let (measurement, count) = (Measurement::begin()?, (instances * each) as u64);
    let end = node.submit_log.count() + count;
    node.fill(&node.instances[..instances], each).await?;
    while node.submit_log.count() < end {
        sleep(Duration::from_millis(10)).await;
    }
    Ok(count as f64 / measurement.elapsed().as_secs_f64())
}

impl Browser {
    async fn sign_in(node: &TestNode) -> Result<Self> {
        node.engine
            .directory()
            .create_user(node.account, "a@bench", "a", "long-enough", Role::Admin)
            .await?;
        let browser = Self {
            http: Http::new(),
            url: format!("http://{}/console", node.address()?),
            cookie: String::new(),
        };
        let login = browser
            .post("/login", "email=a@bench&password=long-enough".to_owned())
            .await?;
        let cookie = login
            .header("set-cookie")
            .and_then(|it| it.split(';').next())
            .context("no session")?;
        Ok(Self {
            cookie: cookie.to_owned(),
            ..browser
        })
    }

    /// Returns a campaign that is slow enough to run until the end.
    async fn start_campaign(&self, node: &TestNode) -> Result<BatchId> {
        let people = (0..1_000).filter_map(|row| Phone::from_number(966_501_110_000 + row));
        let id = node.upload(&node.instances[..1], people).await?;
        let rate = "name=bench&rate=10&per=minute".to_owned();
        self.post(&format!("/campaigns/{id}/change"), rate).await?;
        self.post(&format!("/campaigns/{id}/start"), String::new())
            .await?;
        Ok(id)
    }

    /// Returns the page of the draft.
    async fn draft_follow_up(&self, node: &TestNode, batch: BatchId) -> Result<String> {
        let form = format!(
            "name=again&content=Hi&next=on&origin=batch_id%3D{batch}%26outcome%3Dall&instance={}",
            node.instances[0].name
        );
        let created = self.post("/campaigns/new", form).await?;
        let target = created
            .header("location")
            .and_then(|target| target.split_once('?'));
        Ok(target.context("no draft")?.0.replace("/console", ""))
    }

    /// Returns the 95th percentile in milliseconds and the bytes of each page, and the CPU time of
    /// each thread for one visit to all pages.
    async fn measure(&self, pages: &[&str]) -> Result<(Vec<(f64, f64)>, BTreeMap<String, f64>)> {
        let (mut figures, measurement) = (Vec::new(), Measurement::begin()?);
        for page in pages {
            let (mut times, mut bytes) = (measure::micros(), 0);
            for _ in 0..REQUESTS {
                let begun = measure::now();
                bytes = self
                    .call(Method::GET, page, RequestOptions::empty())
                    .await?
                    .body
                    .len();
                times.saturating_record(begun.elapsed().as_micros() as u64);
            }
            figures.push((times.value_at_quantile(0.95) as f64 / 1e3, bytes as f64));
        }
        Ok((figures, measurement.by_thread(REQUESTS as u64)))
    }

    async fn poll(&self, page: &str, delay: Duration) -> Result<()> {
        sleep(delay).await;
        loop {
            self.call(
                Method::GET,
                page,
                RequestOptions::empty().with("x-console", "poll"),
            )
            .await?;
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn post(&self, page: &str, form: String) -> Result<Response> {
        self.call(
            Method::POST,
            page,
            RequestOptions::bytes("text/plain", form).with("sec-fetch-site", "same-origin"),
        )
        .await
    }

    async fn call(&self, method: Method, page: &str, options: RequestOptions) -> Result<Response> {
        let is_post = method == Method::POST;
        let response = self
            .http
            .call(
                method,
                &format!("{}{page}", self.url),
                options.with("cookie", &self.cookie),
            )
            .await?;
        ensure!(
            response.status == 200 || (is_post && response.status == 303),
            "{page}: {}",
            response.text()
        );
        Ok(response)
    }
}
