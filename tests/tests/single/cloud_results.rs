//! A campaign from the command line: its replies and its cost equal what the Graph API has done.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use zajil_tests::cloud_api::CloudScenario;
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
        "account set --currency usd --price marketing:SA=0.0455",
        "account set --price marketing:eg=0.1 --hours sun-sat00:00-24:00 --rate 20/s",
        "contact group create Regulars",
        "contact import list.csv --group regulars",
    ] {
        scenario.run_command(command, &[]).await?;
    }
    let send = "batch send --group Regulars --instance cloud-0 --draft --json \
                --channel-template new_catalogue --parameter header=https://shop.example/a.jpg";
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

    let shown = scenario.run_command("batch show", &[&id]).await?;
    for words in [
        "2 replied",
        "1 tapped \"Stop offers\"",
        "Estimated cost: 0.191 USD",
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
