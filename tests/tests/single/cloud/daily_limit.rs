//! One of five numbers uses the whole daily limit, as the preview has forecast.

use anyhow::Result;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::phone_number_id;
use zajil_tests::cloud_api::{CloudScenarioBuilder, appointment_template, instance_request};
use zajil_tests::load::phone_number;
use zajil_tests::operator::Pace;
use zajil_tests::wait::{eventually, seconds};

#[tokio::test(flavor = "multi_thread")]
async fn batch_gets_the_daily_limit_that_its_preview_forecasts() -> Result<()> {
    let script = json!({ "limits": { "people_a_day": 50 } });
    let mut scenario = CloudScenarioBuilder::new().script(script).start().await?;
    for _ in 0..4 {
        let (account, pace) = (scenario.account.id, Pace::new(80.0, 1));
        scenario
            .cloud_api
            .create_instance(&scenario.operator, account, pace)
            .await;
    }
    let (customer, path) = (
        &scenario.customer,
        format!("/instances/{}", scenario.instance),
    );
    let limit = async || customer.get(&path).await.data()["first_contacts"]["limit"].take();
    eventually(seconds(20), json!(50), limit).await;
    let list: String = (0..400).map(|n| phone_number(n) + "\n").collect();
    let list = format!("phone\n{list}");
    std::fs::write(scenario.folder.path().join("list.csv"), &list)?;

    let dry_run = "batch send list.csv --instance cloud-0 --dry-run --json \
                   --template appointment --parameter 1=Noura --parameter 2=Monday";
    let preview: Value = serde_json::from_str(&scenario.run_command(dry_run, &[]).await?)?;
    let new = json!({ "name": "autumn", "instance": scenario.instance,
        "channel_template": appointment_template() });
    let batch = customer.create_batch(&new).await;
    customer.upload(&batch, list).await;
    let started = customer
        .post(&format!("{batch}/start"), &json!({}))
        .await
        .json();

    assert_eq!(preview["expiring"], 50, "{preview}");
    assert!(
        started["causes"]
            .to_string()
            .contains(r#""code":"rows_expire""#),
        "{started}"
    );
    let waiting = async || customer.get(&batch).await.data()["waiting"][0]["rows"].clone();
    eventually(seconds(20), json!(350), waiting).await;
    assert_eq!(
        scenario
            .cloud_api
            .frames()
            .iter()
            .filter(|frame| frame.shown)
            .count(),
        50
    );

    let sending = async || customer.get(&batch).await.data()["by_status"]["read"].take();
    eventually(seconds(20), json!(50), sending).await;
    let second = customer.create_batch(&new).await;
    customer
        .upload(&second, format!("phone\n{}\n", phone_number(400)))
        .await;
    let later = customer.post(&format!("{second}/start"), &json!({})).await;
    assert!(
        later.text().contains(r#""code":"queue_shared""#),
        "{}",
        later.text()
    );
    assert!(!started.to_string().contains(r#""code":"queue_shared""#));
    assert!(later.text().contains(r#""code":"daily_limit_used""#));
    assert!(!started.to_string().contains("daily_limit_used"));

    let mut new = instance_request("other-waba", &phone_number_id(5));
    let settings = &mut new["transport_settings"];
    settings["limit_waba_id"] = std::mem::replace(&mut settings["waba_id"], json!("77"));
    let made = scenario
        .operator
        .create_instance(scenario.account.id, &new)
        .await;
    let path = format!("/instances/{}", made.expect_status(201).data()["id"]);
    let used = async || customer.get(&path).await.data()["first_contacts"]["used"].clone();
    eventually(seconds(20), json!(50), used).await;
    Ok(())
}
