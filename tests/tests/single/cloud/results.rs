//! The replies to a campaign, and the cost of all messages, equal what the Graph API has reported.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use zajil_tests::cloud_api::{CloudScenario, appointment_template};
use zajil_tests::customer::ids;
use zajil_tests::wait::{seconds, until};

const PEOPLE: [&str; 4] = [
    "+966501234561",
    "+966501234562",
    "+201001234567",
    "+5511987654321",
];

#[tokio::test(flavor = "multi_thread")]
async fn replies_and_cost_are_shown_and_survive_a_restart() -> Result<()> {
    let mut scenario = CloudScenario::start_default().await?;
    std::fs::write(
        scenario.folder.path().join("list.csv"),
        format!("phone\n{}", PEOPLE.join("\n")),
    )?;
    for command in [
        "price set marketing:SA=0.0455 --currency usd",
        "price set marketing:eg=0.1",
        "account set --hours sun-sat00:00-24:00 --rate 20/s",
        "contact group create Regulars",
        "contact import list.csv --group regulars",
    ] {
        scenario.run_command(command, &[]).await?;
    }
    let send = "batch send --group Regulars --instance cloud-0 --draft --json \
                --template new_catalogue --parameter header=https://shop.example/a.jpg";
    let id =
        serde_json::from_str::<Value>(&scenario.run_command(send, &[]).await?)?["id"].to_string();
    scenario
        .run_command("batch test", &[&id, "+966509999999"])
        .await?;
    scenario.run_command("batch start", &[&id]).await?;
    let reaches = async |at: &str, count: u64| {
        until(at, seconds(60), async || {
            let batch = scenario
                .customer
                .get(&format!("/batches/{id}"))
                .await
                .data();
            (batch.pointer(at)? == count).then_some(())
        })
        .await;
    };
    reaches("/cost/billable", 4).await;
    scenario.cloud_api.receive_text(PEOPLE[0], "STOP").await;
    let tap = json!({ "from": PEOPLE[2], "button": { "text": "Stop offers", "payload": "x" } });
    scenario
        .cloud_api
        .command(Method::POST, "inbound", &tap)
        .await;
    reaches("/replies", 2).await;
    scenario.cloud_api.receive_text(PEOPLE[2], "Thanks").await;
    reaches("/written_replies", 1).await;
    assert_eq!(
        scenario
            .cloud_api
            .frames()
            .iter()
            .filter(|it| it.shown)
            .count(),
        5
    );

    scenario.node.stop(seconds(30)).await?;
    scenario.node.start_again().await?;

    let usage = "account usage --period last_30_days --output -";
    let usage = scenario.run_command(usage, &[]).await?.replace('"', "");
    let rows = Vec::from_iter(usage.lines());
    let mut cells = rows[0].split(',').zip(rows[rows.len() - 1].split(','));
    // The test message is billed, too.
    assert!(
        cells.any(|cell| cell == ("billable_marketing", "5")),
        "{usage}"
    );
    let shown = scenario.run_command("batch show", &[&id]).await?;
    for words in [
        "2 replied",
        "1 wrote a reply",
        "1 tapped \"Stop offers\"",
        "Estimated cost: 0.19 USD",
        "Without a price: 1",
    ] {
        assert!(shown.contains(words), "{shown}");
    }
    let report = scenario.run_command("batch report", &[&id]).await?;
    for cells in [
        "Z,,true,marketing,SA",
        "Z,Stop offers,",
        "America/Sao_Paulo,,,,marketing,BR",
    ] {
        assert!(report.contains(cells), "{report}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn reported_amounts_and_single_messages_count_in_the_totals() -> Result<()> {
    let mut scenario = CloudScenario::start_default().await?;
    let prices = "price set marketing=0.25 utility=0.04 --currency sar";
    scenario.run_command(prices, &[]).await?;
    let listed = deliver_single(&scenario).await;
    let script = json!({
        "cost": { "amount": 0.02, "currency": "USD" },
        "faults": [
            { "fault": "statuses_doubled", "probability": 1.0 },
            { "fault": "statuses_reversed", "every": 2 },
        ],
    });
    scenario
        .cloud_api
        .command(Method::PUT, "script", &script)
        .await;
    let reported = deliver_single(&scenario).await;
    let list = format!("phone\n{}", PEOPLE.join("\n"));
    std::fs::write(scenario.folder.path().join("list.csv"), list)?;
    let send = "batch send list.csv --instance cloud-0 --draft --json \
                --template new_catalogue --parameter header=https://shop.example/a.jpg";
    let batch: Value = serde_json::from_str(&scenario.run_command(send, &[]).await?)?;
    let batch = batch["id"].to_string();
    scenario.run_command("batch start", &[&batch]).await?;
    until("all messages are read", seconds(60), async || {
        let stats = scenario.customer.must_get("/stats").await;
        (stats["by_status"]["read"] == 6).then_some(())
    })
    .await;

    scenario.node.stop(seconds(30)).await?;
    scenario.node.start_again().await?;

    for (command, id, words) in [
        ("batch show", &batch, "Estimated cost: 0.08 USD"),
        ("message show", &listed, "0.04 SAR, by your prices"),
        ("message show", &reported, "0.02 USD, as reported by Meta"),
    ] {
        let shown = scenario.run_command(command, &[id]).await?;
        assert!(shown.contains(words), "{shown}");
    }
    let path = format!("/messages/{reported}");
    assert_eq!(
        scenario.customer.must_get(&path).await["cost"],
        json!({
            "category": "utility", "country": "SA",
            "amount": "0.02", "currency": "USD", "is_reported": true,
        })
    );
    let totals = scenario.customer.must_get("/stats").await;
    let fields = [
        "billable",
        "reported",
        "estimate",
        "currency",
        "other_currencies",
    ];
    assert_eq!(
        json!(fields.map(|field| &totals["cost"][field])),
        json!([6, 5, "0.04", "SAR", [{ "estimate": "0.10", "currency": "USD" }]])
    );
    Ok(())
}

/// Sends a utility template, waits until it is read, and returns its id.
async fn deliver_single(scenario: &CloudScenario) -> String {
    let template = appointment_template();
    let id = ids(&scenario.send_template(PEOPLE[0], &template).await)[0];
    scenario.customer.await_read(id, seconds(30)).await;
    id.to_string()
}
