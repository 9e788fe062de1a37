//! Settings, groups, imports, stop buttons, retries and holds, all without a terminal.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use tempfile::TempDir;
use zajil_tasks::join_all;
use zajil_tests::cloud_api::{CloudApi, ENDLESS_VERSION};
use zajil_tests::eventually;
use zajil_tests::http::{RequestOptions, Response};
use zajil_tests::node::NodeOptions;
use zajil_tests::operator::Pace;
use zajil_tests::scenario::{Scenario, ScenarioBuilder};
use zajil_tests::wait::seconds;

use super::browser::{Browser, PERSON, api};

/// An admin with a number of the Cloud API.
pub(super) struct Shop {
    pub(super) scenario: Scenario,
    pub(super) meta: CloudApi,
    pub(super) admin: Browser,
    pub(super) number: u64,
    _folder: TempDir,
}

impl Shop {
    pub(super) async fn open() -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let mut meta = CloudApi::start(folder.path(), &json!({})).await?;
        let options = NodeOptions::new()
            .with("cloud.api_version", ENDLESS_VERSION)
            .with("cloud.base_url", meta.base_url());
        let scenario = ScenarioBuilder::new().node_options(options).start().await?;
        meta.send_webhooks_to(scenario.node.addresses());
        let (account, pace) = (scenario.account.id, Pace::new(70.0, 10));
        let number = meta
            .create_instance(&scenario.operator, account, pace)
            .await;
        let admin = Browser::signed_in(&scenario, account, "admin").await;
        Ok(Self {
            scenario,
            meta,
            admin,
            number,
            _folder: folder,
        })
    }

    pub(super) async fn page(&self, path: &str) -> String {
        let page = self.admin.get(&format!("/console{path}")).await;
        page.expect_status(200).text()
    }

    async fn post(&self, path: &str, form: &str) -> Response {
        self.admin.post(&format!("/console{path}"), form).await
    }

    pub(super) async fn save(&self, path: &str, form: &str) {
        let saved = self.post(path, form).await;
        assert!(
            matches!(saved.status, 200 | 303),
            "{path}: {}",
            saved.text()
        );
    }

    async fn upload(&self, path: &str, form: &str, file: &[u8]) -> String {
        let body = [form.as_bytes(), b"\n", file].concat();
        let options = RequestOptions::bytes("text/plain", body).with("origin", &self.admin.origin);
        let path = format!("/console{path}");
        self.admin
            .call("POST", &path, options)
            .await
            .expect_status(200)
            .text()
    }

    pub(super) async fn read(&self, route: &str) -> Value {
        api(&self.scenario, "GET", route, json!({})).await
    }

    pub(super) async fn await_value(&self, route: &str, field: &str, value: Value) {
        eventually(seconds(20), Some(value), async || {
            self.read(route).await.pointer(field).cloned()
        })
        .await;
    }

    /// Returns the id of a draft for three people, whose numbers end with 1, 2 and 3.
    pub(super) async fn draft(&self) -> Value {
        let list = "new_group=All\nphone\n+966501110001\n+966501110002\n+966501110003";
        self.save("/contacts/import", list).await;
        let template = json!({ "name": "autumn_offer", "parameters": { "1": "Sara", "2": "20%" } });
        let batch =
            json!({ "name": "Autumn", "instance": self.number, "channel_template": template });
        let id = api(&self.scenario, "POST", "/batches", batch).await["id"].take();
        let group = json!({ "group_id": self.read("/contact-groups").await[0]["id"] });
        for (step, body) in [("audience", group), ("seal", json!({}))] {
            api(
                &self.scenario,
                "POST",
                &format!("/batches/{id}/{step}"),
                body,
            )
            .await;
        }
        id
    }
}

#[track_caller]
pub(super) fn assert_has(page: &str, text: &str) {
    assert!(page.contains(text), "no {text} in {page}");
}

/// The first value after the name of a control.
pub(super) fn value_of<'p>(page: &'p str, name: &str) -> &'p str {
    let control = page.split_once(&format!("name=\"{name}\"")).expect(name).1;
    let value = control.split_once("value=\"").expect("a value").1;
    value.split('"').next().unwrap_or_default()
}

#[tokio::test(flavor = "multi_thread")]
async fn own_stop_word_opts_out_and_local_search_finds_it() -> Result<()> {
    let shop = Shop::open().await?;
    let form = "stop_words=Genug%0D%0AHalt&has_cap=on&messages=3&days=9";
    shop.save("/settings/consent", form).await;
    assert_eq!(value_of(&shop.page("/settings/consent").await, "days"), "9");
    shop.meta.receive_text(PERSON, "genug").await;
    shop.await_value(
        &format!("/people/{PERSON}"),
        "/opt_outs/0/scope",
        json!("all"),
    )
    .await;

    let search = "/opt-outs?search=0501234567";
    assert_has(&shop.page(search).await, "no search was run");
    assert_has(&shop.page(&format!("{search}&country=SA")).await, PERSON);
    shop.save("/settings/account", "country=SA").await;
    assert_has(&shop.page(search).await, PERSON);
    check_removal(&shop).await;
    check_mark_and_answers(&shop).await;

    shop.save("/settings/consent", "messages=3&days=9").await;
    let account = shop.read("/account").await;
    let left = ["stop_words", "marketing_cap", "country"].map(|name| &account[name]);
    assert_eq!(json!(left), json!([[], null, "SA"]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn price_changes_leave_the_other_prices() -> Result<()> {
    let shop = Shop::open().await?;
    for (form, left) in [
        ("currency=usd&price=0.06", json!(["0.06"])),
        (
            "country=SA&currency=USD&price=0.05",
            json!(["0.06", "0.05"]),
        ),
        (
            "country=SA&currency=USD&price=٠٫٠٤",
            json!(["0.06", "0.04"]),
        ),
        ("country=", json!(["0.04"])),
        ("country=SA", json!([])),
    ] {
        shop.save("/settings/prices", &format!("category=marketing&{form}"))
            .await;
        let account = shop.read("/account").await;
        let rates = account["prices"]["rates"].as_array().into_iter().flatten();
        assert_eq!(
            Value::from_iter(rates.map(|rate| rate["price"].clone())),
            left
        );
    }

    let forms = ["SA", "AE", "EG", "KW", "QA", "OM"]
        .map(|country| format!("category=marketing&currency=USD&price=1&country={country}"));
    join_all(forms.iter().map(|form| shop.save("/settings/prices", form))).await;
    let empty = forms[0].replace("price=1", "price=");
    shop.post("/settings/prices", &empty)
        .await
        .expect_status(422);
    let rates = shop.read("/account").await["prices"]["rates"].take();
    assert_eq!(rates.as_array().map(Vec::len), Some(forms.len()));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn replaced_price_stays_on_the_page() -> Result<()> {
    let shop = Shop::open().await?;
    for form in ["price=0.0625", "price=0.07&prices_from=2026-01-01"] {
        let form = format!("category=marketing&currency=USD&{form}");
        shop.save("/settings/prices", &form).await;
    }

    assert_has(&shop.page("/settings/prices").await, "0.0625 USD");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn contacts_join_and_leave_groups_one_by_one() -> Result<()> {
    let shop = Shop::open().await?;
    for name in ["All", "Gold", "VIP"] {
        shop.save(
            "/contacts/import",
            &format!("new_group={name}\nphone\n{PERSON}"),
        )
        .await;
    }
    let groups = shop.read("/contact-groups").await;
    let [all, gold, vip] = [0, 1, 2].map(|at| &groups[at]["id"]);
    assert_eq!(groups[2]["size"], 1);
    let found = shop.read("/contacts?search=0501234567").await;
    let contact = format!("/contacts/{}", found["data"][0]["id"]);

    shop.save(
        &contact,
        &format!("key=1&shown={all}&shown={gold}&kept={all}"),
    )
    .await;
    assert_eq!(shop.read(&contact).await["group_ids"], json!([all, vip]));
    shop.save("/contacts/groups/delete", &format!("key=2&group_id={all}"))
        .await;
    shop.save(&contact, &format!("key=3&group_id={gold}")).await;
    assert_eq!(shop.read(&contact).await["group_ids"], json!([vip, gold]));
    shop.save(
        "/contacts/groups/rename",
        &format!("group_id={vip}&name=Best"),
    )
    .await;
    assert_has(&shop.page("/contacts/groups").await, "<bdi>Best</bdi>");
    Ok(())
}

/// "Remove" announces that the person's own opt-out stays, and then reports no error.
async fn check_removal(shop: &Shop) {
    let person = PERSON.replace('+', "%2B");
    shop.save("/opt-outs", &format!("phone_number={person}"))
        .await;
    let list = shop.page("/opt-outs").await;
    assert_eq!(list.matches("/console/people/").count(), 1);
    assert_has(&list, "in total: \u{2068}1\u{2069}");
    assert_has(&list, "opted out of all messages themselves");

    let removed = shop.post(&format!("/opt-outs/{person}/delete"), "").await;

    removed.expect_status(303);
    assert!(!shop.page("/opt-outs").await.contains("Remove opt-out"));
}

/// A template from a person's page obeys the contact's no to SMS, also after its mark has ended.
async fn check_mark_and_answers(shop: &Shop) {
    let (list, page) = (
        "phone,Status,SMS opt-in\n+966501110001,Blocked,no",
        "/people/%2B966501110001",
    );
    shop.save("/contacts/import", &format!("new_group=All\n{list}"))
        .await;
    let before = shop.page(page).await;
    for text in ["End mark", "\u{2068}Status\u{2069}", "has a no to SMS"] {
        assert_has(&before, text);
    }

    shop.save(&format!("{page}/unmark"), "").await;

    assert!(!shop.page(page).await.contains("End mark"));
    let offer = "template=autumn_offer+(en_US)&parameters.1=Sara&parameters.2=5";
    let form = format!("instance=cloud-0&recipient=%2B966501110001&{offer}");
    let refused = shop.post("/messages/new", &form).await.expect_status(403);
    assert_has(&refused.text(), "has not agreed to these messages");
}

#[tokio::test(flavor = "multi_thread")]
async fn preview_offers_worksheets_and_stores_nothing() -> Result<()> {
    let (shop, mut book) = (Shop::open().await?, rust_xlsxwriter::Workbook::new());
    for (name, last) in [("Riyadh", "0501110001"), ("Jeddah, old", "0501110002")] {
        let sheet = book.add_worksheet().set_name(name)?;
        sheet.write_column(0, 0, ["phone", "0501110001", "0501110001", last])?;
    }
    let file = book.save_to_buffer()?;
    let form = |chosen_for| {
        format!("filename=a.xlsx&country=SA&worksheet=Jeddah,+old&chosen_for={chosen_for}")
    };

    for (page, route) in [("/contacts", "/contacts"), ("/opt-outs", "/suppressions")] {
        let preview = async |chosen_for| {
            shop.upload(&format!("{page}/import/preview"), &form(chosen_for), &file)
                .await
        };
        assert_has(
            &preview("other.xlsx").await,
            r#"<option value="Jeddah, old""#,
        );
        assert_has(&preview("a.xlsx").await, "New</dt><dd><bdi>2<");
        assert_eq!(shop.read(route).await["total"], 0);
        shop.upload(&format!("{page}/import"), &form("a.xlsx"), &file)
            .await;
        assert_eq!(shop.read(route).await["total"], 2);
        assert_has(&preview("a.xlsx").await, "New</dt><dd><bdi>0<");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn stop_button_in_own_words_opts_out() -> Result<()> {
    let shop = Shop::open().await?;
    let named = format!("instance={}&template=fair+(en)", shop.number);
    let form = format!(
        "{named}&name=fair&language=en&category=marketing&body=The+fair+opens.\
        &label.0=Enough&kind.0=opt_out&label.1=Later&label.2=Unsubscribe"
    );
    let preview = shop.post("/templates/preview", &form).await.text();
    assert_has(&preview, "does not opt the person out");
    assert_has(&preview, "its text is a stop word");
    shop.save("/templates/editor", &form).await;
    assert_has(
        &shop.page(&format!("/templates/editor?{named}")).await,
        r#""opt_out" selected"#,
    );

    let tap = json!({ "from": PERSON, "button": { "payload": "Enough", "text": "Enough" } });
    shop.meta.command(Method::POST, "inbound", &tap).await;
    shop.await_value("/suppressions", "/data/0/scope", json!("marketing"))
        .await;

    shop.save(
        "/templates/stop-buttons",
        &format!("{named}&scope.Enough=none&scope.Later=all"),
    )
    .await;
    let declared = shop.read("/channel-templates/stop-buttons").await;
    assert_eq!(
        declared,
        json!([{ "name": "fair", "label": "Later", "scope": "all" }])
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rejected_picture_template_is_edited_with_errors_at_fields() -> Result<()> {
    let shop = Shop::open().await?;
    let parts = shop
        .upload(
            "/templates/preview",
            "filename=a.png",
            crate::cloud::templates::PNG,
        )
        .await;
    let file = format!("media_id={}", value_of(&parts, "media_id"));
    let named = format!(
        "instance={}&name=fair&language=en&category=marketing",
        shop.number
    );
    shop.save(
        "/templates/editor",
        &format!("{named}&{file}&body=Buy+now."),
    )
    .await;
    let verdict = json!({ "name": "fair", "language": "en", "status": "REJECTED" });
    shop.meta.command(Method::POST, "template", &verdict).await;
    let list = format!("/templates?{named}&search=fair");
    eventually(seconds(20), true, async || {
        shop.page(&list).await.contains("Rejected")
    })
    .await;
    assert_has(&shop.page(&list).await, ">Edit</a>");

    let edit = format!("{named}&exists=true&needs_file=on");
    for (form, field) in [
        ("body=Welcome.".to_owned(), "file"),
        (format!("{file}&body=Hi+{{{{الاسم}}}}!"), "body"),
        (
            format!("{file}&body=Hi&label.1=Open&kind.1=link&target.1=shop"),
            "target.1",
        ),
    ] {
        let refused = shop
            .post("/templates/editor", &format!("{edit}&{form}"))
            .await;
        assert_has(
            &refused.expect_status(422).text(),
            &format!("data-field=\"{field}\""),
        );
    }
    shop.save("/templates/editor", &format!("{edit}&{file}&body=Welcome."))
        .await;
    assert_has(&shop.page(&list).await, "Welcome.");

    let editor = format!("/templates/editor?{named}&template=fair+(en)&translate=on");
    let translation = shop.page(&editor).await;
    assert_has(&translation, "Welcome.</textarea>");
    assert_eq!(value_of(&translation, "name"), "fair");
    assert!(!translation.contains(r#"name="exists""#));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn retry_takes_only_the_chosen_failures() -> Result<()> {
    let shop = Shop::open().await?;
    let faults = [(131_000, "1"), (131_049, "2"), (131_049, "3")]
        .map(|(code, end)| json!({ "fault": { "failed": { "code": code } }, "recipients": [end] }));
    shop.meta.set_faults(json!(faults)).await;
    let id = shop.draft().await;
    let (batch, retry) = (format!("/batches/{id}"), format!("/campaigns/{id}/retry"));
    shop.save(&format!("/campaigns/{id}/start"), "").await;
    shop.await_value(&batch, "/by_status/failed", json!(3))
        .await;
    shop.await_value(&batch, "/state", json!("finished")).await;

    let choice = shop.page(&retry).await;
    assert_has(&choice, r#"value="131000" checked"#);
    assert_has(&choice, r#"value="131049">"#);
    assert_has(&choice, "retry them separately");
    shop.post(&retry, "").await.expect_status(422);
    for (at, (code, rows, waits)) in [(131_049, 2, true), (131_000, 1, false)]
        .into_iter()
        .enumerate()
    {
        shop.save(&retry, &format!("reasons={code}")).await;
        let draft = format!("/batches/{}", shop.read(&batch).await["retries"][at]);
        let draft = shop.read(&draft).await;
        assert_eq!(draft["taken"], rows);
        assert_eq!(draft["not_before"].is_string(), waits);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn automatic_retry_is_chosen_shown_and_cancelled() -> Result<()> {
    let shop = Shop::open().await?;
    let id = shop.draft().await;
    let (batch, campaign) = (format!("/batches/{id}"), format!("/campaigns/{id}"));
    shop.save(&format!("{campaign}/change"), "name=Eid&retry_declined=on")
        .await;
    shop.save(&format!("{campaign}/start"), "").await;
    shop.await_value(&batch, "/state", json!("finished")).await;
    assert_has(&shop.page(&campaign).await, "Cancel automatic retry");

    shop.save(&format!("{campaign}/cancel"), "").await;

    let page = shop.page(&campaign).await;
    assert_has(&page, "The automatic retry was cancelled.");
    assert!(!page.contains("Cancel automatic retry"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn running_campaign_gets_hours_and_cancelled_rows_return() -> Result<()> {
    let shop = Shop::open().await?;
    shop.save(&format!("/numbers/{}/pause", shop.number), "")
        .await;
    let campaign = format!("/campaigns/{}", shop.draft().await);
    shop.save(&format!("{campaign}/start"), "").await;
    let page = shop.page(&campaign).await;
    let hours =
        "name=Autumn&sending_hours=on&windows.0.days=sun&windows.0.from=09:00&windows.0.to=21:00";
    let form = format!("{hours}&time_zone={}", value_of(&page, "time_zone"));
    shop.save(&format!("{campaign}/change"), &form).await;

    shop.save(&format!("{campaign}/cancel"), "").await;
    let (batch, retry) = (
        campaign.replace("campaigns", "batches"),
        format!("{campaign}/retry"),
    );
    shop.await_value(&batch, "/by_status/cancelled", json!(3))
        .await;
    let form = format!("reasons={}", value_of(&shop.page(&retry).await, "reasons"));
    shop.save(&retry, &form).await;
    let draft = format!("/batches/{}", shop.read(&batch).await["retries"][0]);
    assert_eq!(shop.read(&draft).await["taken"], 3);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn hold_ends_from_the_page_of_its_number() -> Result<()> {
    let shop = Shop::open().await?;
    let unpaid = json!([{ "fault": { "error": { "code": 131_042, "status": 400 } }, "every": 1 }]);
    shop.meta.set_faults(unpaid).await;
    let (id, page) = (shop.draft().await, format!("/numbers/{}", shop.number));
    shop.save(&format!("/campaigns/{id}/start"), "").await;
    let number = format!("/instances/{}", shop.number);
    shop.await_value(&number, "/holds/0/reason", json!("payment_required"))
        .await;
    shop.await_value(&number, "/in_flight", json!(0)).await;
    assert_has(&shop.page(&page).await, "Try again now");

    shop.meta.set_faults(json!([])).await;
    shop.save(&format!("{page}/reconnect"), "key=1").await;
    shop.await_value(&format!("/batches/{id}"), "/state", json!("finished"))
        .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn new_role_is_the_only_audit_entry() -> Result<()> {
    let shop = Shop::open().await?;
    let user = json!({ "name": "Nadia", "email": "nadia@bakery", "password": "long-enough" });
    let id = api(&shop.scenario, "POST", "/users", user).await["id"].take();
    for _ in 0..2 {
        shop.save(&format!("/settings/users/{id}"), "name=Nadia&role=sender")
            .await;
    }
    let log = shop.read("/audit").await;
    assert_eq!(log["lines"][0]["detail"], "role sender");
    assert_eq!(log["lines"][1]["action"], "user.created");
    Ok(())
}
