//! What the forms of the console do, and the words that it has for the codes of the API.

use anyhow::Result;
use serde_json::{Value, json};
use zajil_tests::scenario::Scenario;

use super::browser::{Browser, api};
use super::drafts::{batch, prepare, start, target};

#[tokio::test(flavor = "multi_thread")]
async fn repeated_forms_send_once() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    let form = "key=1&name=Autumn&instance=number-0&content=Hi&recipient=00966501234567";

    for _ in 0..2 {
        user.post("/console/messages/new", form)
            .await
            .expect_status(303);
        user.post("/console/campaigns/sample", form)
            .await
            .expect_status(303);
    }

    let stats = api(&scenario, "GET", "/stats", json!({})).await;
    assert_eq!([&stats["total"], &stats["draft"]], [101, 100]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_started_sample_offers_the_next_step() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    let admin = Browser::signed_in(&scenario, scenario.account.id, "admin").await;
    let sample = async |key: u8| {
        let form = format!("key={key}&instance=number-0");
        let page = target(user.post("/console/campaigns/sample", &form).await);
        batch(&scenario, &page).await
    };
    let contact = json!({ "phone_number": "+966501110001" });
    api(&scenario, "POST", "/contacts", contact).await;
    let own = json!({
        "name": "Autumn", "instance": "number-0", "audience": { "all_contacts": true },
        "channel_template": {
            "name": "sample_offer", "language": "en_US", "use_samples": true,
            "parameters": { "1": "Sara", "2": "20%" },
        },
    });

    for (campaign, command, is_offered) in [
        (sample(1).await, "start", true),
        (sample(2).await, "cancel", false),
        (
            api(&scenario, "POST", "/batches", own).await,
            "start",
            false,
        ),
    ] {
        let id = &campaign["id"];
        let route = format!("/batches/{id}/{command}");
        api(&scenario, "POST", &route, json!({})).await;
        let page = user.get(&format!("/console/campaigns/{id}")).await;

        let page = page.expect_status(200).text();
        assert_eq!(page.contains("id=\"next-step\""), is_offered, "{page}");
        assert!(!page.contains("connect your own"), "only admins can");
        let page = admin.get(&format!("/console/campaigns/{id}")).await;
        let page = page.expect_status(200).text();
        assert_eq!(page.contains("connect your own"), is_offered, "{page}");
    }
    Ok(())
}

#[cfg(not(feature = "full"))]
#[tokio::test(flavor = "multi_thread")]
async fn quick_build_says_how_to_link_a_phone() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let admin = Browser::signed_in(&scenario, scenario.account.id, "admin").await;

    let refused = admin
        .post("/console/numbers/new", "transport=web&instance_name=shop")
        .await;

    let page = refused.expect_status(422).text();
    assert!(
        page.contains("use the full build, `cargo run --`"),
        "{page}"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn forms_change_what_they_name() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let admin = Browser::signed_in(&scenario, scenario.account.id, "admin").await;
    let number = format!("/numbers/{}", scenario.instance());
    let hours = "sending_hours=on&windows.0.days=sun&windows.0.from=09:00&windows.0.to=00:00";
    let person = "phone_number=00966501234567";

    for (page, form, route, field, value) in [
        (
            &*format!("{number}/change"),
            "instance_name=shop&rate=5&per=minute&daily_cap=70",
            "/instances/shop",
            "/pacing/daily_cap",
            json!(70),
        ),
        (
            &format!("{number}/pause"),
            "",
            "/instances/shop",
            "/paused",
            json!(true),
        ),
        (
            "/settings/rules",
            hours,
            "/account",
            "/sending_hours/windows/0/to",
            json!("24:00"),
        ),
        (
            "/settings/rules",
            "",
            "/account",
            "/sending_hours",
            Value::Null,
        ),
        (
            "/settings/users",
            "email=a@b&password=long-enough&role=sender",
            "/users",
            "/1/role",
            json!("sender"),
        ),
        ("/opt-outs", person, "/suppressions", "/total", json!(1)),
        (
            "/opt-outs/%2B966501234567/delete",
            "",
            "/suppressions",
            "/total",
            json!(0),
        ),
        ("/contacts", person, "/contacts", "/total", json!(1)),
        (
            "/people/%2B966501234567/erase",
            "",
            "/contacts",
            "/total",
            json!(0),
        ),
        (&format!("{number}/delete"), "", "/instances", "", json!([])),
    ] {
        admin
            .post(&format!("/console{page}"), form)
            .await
            .expect_status(303);
        assert_eq!(
            api(&scenario, "GET", route, json!({})).await.pointer(field),
            Some(&value),
            "{page}"
        );
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn uploaded_file_goes_with_a_message() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;

    let parts = user
        .post("/console/compose", "filename=menu.txt\nSoup")
        .await
        .expect_status(200)
        .text();
    let id = parts
        .split(r#"name="media_id" value=""#)
        .nth(1)
        .unwrap()
        .split('"')
        .next()
        .unwrap();
    let sent = user
        .post(
            "/console/messages/new",
            &format!("instance=number-0&recipient=00966501234567&media_id={id}"),
        )
        .await
        .expect_status(303);

    assert!(
        user.get(sent.header("location").unwrap())
            .await
            .text()
            .contains("menu.txt")
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn every_state_and_reason_has_words() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let document = Browser::at(&scenario)
        .get("/openapi/dashboard.json")
        .await
        .json();
    let words: Value = serde_json::from_str(include_str!("../../../../console/texts/words.json"))?;

    for (schema, list) in [
        ("BatchState", "campaign"),
        ("CloseReason", "cause"),
        ("ConnectionStatus", "number"),
        ("DeliveryResult", "delivery"),
        ("FailureReason", "cause"),
        ("FirstSyncState", "sync"),
        ("MediaKind", "media"),
        ("OptOutSource", "source"),
        ("Permission", "permission"),
        ("PriceCategory", "category"),
        ("Status", "status"),
        ("TemplateStatus", "template"),
        ("WaitReason", "cause"),
        ("WarningKind", "cause"),
    ] {
        for code in document["components"]["schemas"][schema]["enum"]
            .as_array()
            .unwrap()
        {
            assert!(
                words[list][code.as_str().unwrap()].is_object(),
                "{list} lacks {code}"
            );
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn every_form_refuses_an_easy_password() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let admin = Browser::signed_in(&scenario, scenario.account.id, "admin").await;
    let user = json!({ "email": "nadia@bakery", "password": "long-enough" });
    let user = format!(
        "users/{}",
        api(&scenario, "POST", "/users", user).await["id"]
    );

    for (page, form) in [
        ("users", "email=a@b&password=12345678"),
        (&user, "password=nadia@bakery"),
        (&user, "password=++++++++"),
        ("password", "current_password=long-enough&password=password"),
    ] {
        let refused = admin.post(&format!("/console/settings/{page}"), form).await;
        assert!(refused.expect_status(422).text().contains("easy to guess"));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn downloads_have_no_live_formulas() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    let draft = prepare(&user, "step=recipients\nphone\n+966501110000\n=1+1\n").await;
    let campaign = start(&user, &draft, 2).await;

    for (file, cell) in [("report", "'+966501110000"), ("refused", "'=1+1")] {
        let rows = user.get(&format!("{campaign}/{file}.csv")).await.text();
        assert!(
            rows.starts_with("\u{feff}\"") && rows.contains(cell),
            "{rows}"
        );
    }
    Ok(())
}
