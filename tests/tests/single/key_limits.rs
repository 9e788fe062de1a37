//! Quotas of API keys: concurrent requests get exactly the quota, and a kill adds nothing to it.
//!
//! The response headers count each request.

use anyhow::Result;
use tokio::task::JoinSet;
use zajil_tests::Scenario;
use zajil_tests::customer::Customer;
use zajil_tests::http::Response;

/// Maximum number of requests that a key loses by a kill, because the node had reserved them in
/// advance. With the quota of this test, the node reserves 50 requests at a time, and another 50
/// when half of them are left.
const RESERVED_AHEAD: u64 = 75;

async fn pings(customer: &Customer, count: usize) -> Vec<Response> {
    let mut responses = JoinSet::new();
    for _ in 0..8 {
        let customer = customer.clone();
        let share = count / 8;
        responses.spawn(async move {
            let mut responses = Vec::new();
            for _ in 0..share {
                responses.push(customer.get("/ping").await);
            }
            responses
        });
    }
    responses.join_all().await.into_iter().flatten().collect()
}

fn passed(responses: &[Response]) -> u64 {
    responses
        .iter()
        .filter(|response| response.status == 200)
        .count() as u64
}

#[tokio::test(flavor = "multi_thread")]
async fn exactly_the_quota_passes_and_the_headers_count_it() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let key = scenario.operator.create_key(scenario.account.id, 60).await;
    let customer = scenario.operator.customer(&key);

    let responses = pings(&customer, 96).await;

    assert_eq!(passed(&responses), 60);
    let header = |response: &Response, name: &str| response.numeric_header(name).unwrap_or(-1);
    let mut left: Vec<_> = responses
        .iter()
        .filter(|response| response.status == 200)
        .map(|response| header(response, "x-ratelimit-remaining"))
        .collect();
    left.sort_unstable();
    assert_eq!(
        left,
        (0..60).collect::<Vec<_>>(),
        "each number was told once"
    );
    let reset = header(&responses[0], "x-ratelimit-reset");
    // The expected time is one hour after the first request, rounded up to a whole second.
    let now = zajil_tests::clock::wall_micros() / 1_000_000;
    assert!(
        (now + 3_500..=now + 3_601).contains(&reset),
        "{reset} at {now}"
    );
    for response in &responses {
        assert_eq!(header(response, "x-ratelimit-limit"), 60);
        assert_eq!(header(response, "x-ratelimit-reset"), reset);
        if response.status != 200 {
            assert_eq!(
                (response.status, response.error_code().as_str()),
                (429, "rate_limited")
            );
            assert_eq!(header(response, "x-ratelimit-remaining"), 0);
            // The key regains one request each minute.
            let wait = header(response, "retry-after");
            assert!((1..=61).contains(&wait), "{wait}");
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn kill_lets_no_more_than_the_quota_through() -> Result<()> {
    let mut scenario = Scenario::start_default().await?;
    let limit = 400;
    let key = scenario
        .operator
        .create_key(scenario.account.id, limit)
        .await;
    let customer = scenario.operator.customer(&key);

    let begin = zajil_tests::clock::wall_micros();
    let mut sum = 0;
    for _ in 0..3 {
        let some = passed(&pings(&customer, 80).await);
        let left = customer
            .get("/ping")
            .await
            .numeric_header("x-ratelimit-remaining");
        println!("{some} of 80 passed before a kill, {left:?} are left");
        sum += some + 1;
        scenario.kill_and_start_again().await?;
    }
    sum += passed(&pings(&customer, 400).await);

    let seconds = (zajil_tests::clock::wall_micros() - begin).unsigned_abs() / 1_000_000;
    let returned = limit * (seconds + 1) / 3_600;
    let possible = limit - 3 * RESERVED_AHEAD..=limit + returned;
    assert!(possible.contains(&sum), "{sum} of {limit} passed");
    Ok(())
}
