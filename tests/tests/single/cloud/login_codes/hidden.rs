//! No user can read a login code, however it was sent.

use zajil_graph_simulator::credentials::APP_SECRET;
use zajil_model::message::lifecycle::Status;
use zajil_model::message::login_codes::HIDDEN_CODE;
use zajil_tests::browser::Browser;
use zajil_tests::cloud_api::{appointment_template, post_signed_webhook};
use zajil_tests::http::Response;
use zajil_tests::node::NodeOptions;
use zajil_tests::operator::Operator;
use zajil_tests::webhook_receiver::WebhookReceiver;

use super::*;

/// No id, hash or time contains this by chance.
const SECRET: &str = "Zq7Xw93Kp";

/// An account with an admin, and with a campaign of login codes that an API key has made.
struct Shop {
    scenario: CloudScenario,
    browser: Browser,
    /// Has the admin's session in place of the operator token.
    admin: Operator,
    batch: u64,
}

impl Shop {
    async fn start() -> Result<Self> {
        let never = json!({ "min_ms": 3_600_000, "max_ms": 3_600_000 });
        let scenario = CloudScenarioBuilder::new()
            .script(json!({ "limits": { "window": false }, "statuses": { "delivered": never } }))
            .node_options(
                NodeOptions::new()
                    .with("log.level", "debug")
                    .with("webhooks.allow_networks", "127.0.0.0/8"),
            );
        let scenario = scenario.start().await?;
        let (operator, account) = (&scenario.operator, scenario.account.id);
        let browser = Browser::at_node(&scenario.node);
        let browser = browser.sign_in(operator, account, "admin").await;
        let login =
            json!({ "email": format!("admin@{account}.example"), "password": "long-enough" });
        let session = operator.dashboard(account, Method::POST, "/auth/login", Some(login));
        let token = session.await.data()["token"].take();
        let admin = Operator::new(
            scenario.node.addresses().clone(),
            token.as_str().expect("a token"),
        );
        let new = json!({ "name": "Codes", "instance": scenario.instance,
            "channel_template": { "name": "login_code", "parameters": { "1": "{{code}}" } } });
        let path = scenario.customer.create_batch(&new).await;
        let [taken, refused] = [1, 2].map(phone_number);
        let list =
            format!("phone,code\n{taken},{SECRET}\n{refused},{SECRET} is too long\n{SECRET},1\n");
        scenario.customer.upload(&path, list).await;
        Ok(Self {
            batch: path.trim_start_matches("/batches/").parse()?,
            scenario,
            browser,
            admin,
        })
    }

    async fn get(&self, path: &str) -> Response {
        let account = self.scenario.account.id;
        self.admin.dashboard(account, Method::GET, path, None).await
    }

    async fn post(&self, path: &str, body: Value) -> Response {
        let (admin, account) = (&self.admin, self.scenario.account.id);
        admin
            .dashboard(account, Method::POST, path, Some(body))
            .await
    }

    /// Returns the ids of the messages.
    async fn send_in_every_way(&self) -> Vec<u64> {
        let (scenario, batch) = (&self.scenario, self.batch);
        let (customer, instance) = (&scenario.customer, scenario.instance);
        let mut with_unknown_field = graph_code();
        with_unknown_field["template"]["note"] = json!(SECRET);
        for body in [graph_code(), with_unknown_field, direct_code()] {
            customer
                .must_send_graph(instance, &phone_number(1), secret(&body))
                .await;
        }
        let (to, template) = (phone_number(2), secret(&code()));
        scenario
            .send_template(&to, &template)
            .await
            .expect_status(201);
        let bulk = json!({ "instance": instance, "channel_template": template,
            "messages": [{ "recipient": to }] });
        customer
            .post("/messages/send-bulk", &bulk)
            .await
            .expect_status(200);
        let test = json!({ "recipients": [to] });
        assert!(
            customer
                .post(&format!("/batches/{batch}/test"), &test)
                .await
                .is_success()
        );
        customer.must_post(&format!("/batches/{batch}/start")).await;
        eventually(seconds(60), 7, async || customer.count(Status::Sent).await).await;
        let listed = customer.must_get("/messages").await;
        let listed = listed["data"].as_array().expect("a page").iter();
        Vec::from_iter(listed.filter_map(|message| message["id"].as_u64()))
    }

    /// Lets Meta fail every message with an error that quotes this code.
    async fn fail_all(&self, quoted: &str) {
        let (scenario, sent) = (&self.scenario, self.scenario.cloud_api.ledger());
        for message in &sent {
            let details = format!("Value '{quoted}' at index 0 is wrong");
            let status = json!({
                "id": message.wamid, "status": "failed", "biz_opaque_callback_data": message.id,
                "recipient_id": message.recipient.trim_start_matches('+'),
                "errors": [{ "code": 132_012, "error_data": { "details": details } }],
            });
            let value = json!({ "messaging_product": "whatsapp", "statuses": [status],
                "metadata": { "phone_number_id": message.phone_number_id } });
            let change = json!({ "field": "messages", "value": value });
            let post = json!({ "entry": [{ "id": WABA_ID, "changes": [change] }] });
            post_signed_webhook(&scenario.node, APP_SECRET, &post.to_string()).await;
        }
        let failed = async || scenario.customer.count(Status::Failed).await;
        eventually(seconds(60), sent.len() as u64, failed).await;
    }

    /// Returns the routes of the Dashboard API and the pages that show the code.
    async fn leaks(&self, messages: &[u64], batches: &[u64], webhook: &Value) -> Vec<String> {
        let paths_of = |route: &str| {
            let Some((before, rest)) = route.split_once("/{") else {
                return vec![route.to_owned()];
            };
            let ids = match before.rsplit('/').next().expect("a segment") {
                "messages" => messages.iter().map(u64::to_string).collect(),
                "batches" | "campaigns" => batches.iter().map(u64::to_string).collect(),
                "people" => vec![phone_number(1), phone_number(2)],
                "webhooks" => vec![webhook.to_string()],
                _ => vec![self.scenario.instance.to_string()],
            };
            let after = rest
                .split_once('}')
                .expect("a parameter")
                .1
                .replace(['{', '}'], "");
            Vec::from_iter(ids.iter().map(|id| format!("{before}/{id}{after}")))
        };
        let document = self.browser.get("/openapi/dashboard.json").await.json();
        let routes = document["paths"].as_object().expect("routes").iter();
        let routes = routes
            .filter(|(_, methods)| methods["get"].is_object())
            .map(|(path, _)| path.as_str())
            .chain(["/batches/{id}/report.csv?columns=list"]);
        let mut shown = Vec::new();
        for path in routes.flat_map(paths_of) {
            shown.push((self.get(&path).await.text(), path));
        }
        let pages = zajil_console::routes().filter(|route| route.0 == "GET");
        for path in pages.flat_map(|(_, route)| paths_of(route)) {
            shown.push((self.browser.get(&path).await.text(), path));
        }
        // The search must have reached the messages, and not only errors.
        for prefix in ["/messages/", "/people/", "/console/messages/"] {
            let mut own = shown.iter().filter(|(_, path)| path.starts_with(prefix));
            assert!(
                own.any(|(text, _)| text.contains(HIDDEN_CODE) || text.contains(SECRET)),
                "{prefix}"
            );
        }
        shown.push((self.scenario.node.log(), "the log".to_owned()));
        shown.retain(|(text, _)| text.contains(SECRET));
        Vec::from_iter(shown.into_iter().map(|(_, path)| path))
    }
}

fn secret(body: &Value) -> Value {
    serde_json::from_str(&body.to_string().replace("4711", SECRET)).expect("JSON")
}

#[tokio::test(flavor = "multi_thread")]
async fn only_api_keys_read_a_code() -> Result<()> {
    let (shop, receiver) = (Shop::start().await?, WebhookReceiver::start().await?);
    let (scenario, customer) = (&shop.scenario, &shop.scenario.customer);
    let webhook = json!({ "url": receiver.webhook()["url"], "format": "meta" });
    let webhook = customer
        .post("/webhooks", &webhook)
        .await
        .expect_status(201)
        .data();
    let fixed = json!({ "name": "Same for all", "instance": scenario.instance,
        "channel_template": secret(&code()) });
    let fixed = customer.post("/batches", &fixed).await.data();
    let batches = [shop.batch, fixed["id"].as_u64().unwrap()];
    let messages = shop.send_in_every_way().await;
    shop.fail_all(SECRET).await;
    let reminder = scenario
        .send_template(&phone_number(3), &appointment_template())
        .await;

    assert_eq!(
        shop.leaks(&messages, &batches, &webhook["id"]).await,
        [""; 0]
    );
    for id in &messages {
        let path = format!("/messages/{id}");
        let whole = customer.must_get(&path).await;
        assert!(whole["payload"].to_string().contains(SECRET), "{whole}");
        let detail = shop.get(&path).await.data()["error"]["detail"].take();
        assert_eq!(detail, format!("Value '{HIDDEN_CODE}' at index 0 is wrong"));
    }
    for rest in ["", "/report.csv?columns=list", "/refused.csv"] {
        let whole = customer
            .get(&format!("/batches/{}{rest}", shop.batch))
            .await
            .text();
        assert!(whole.contains(SECRET), "{whole}");
    }

    for named in ["login_code --language en_US", "appointment --language ar"] {
        let delete = format!("template delete {named} --instance cloud-0");
        scenario.run_command(&delete, &[]).await?;
    }
    let number = format!("/instances/{}", scenario.instance);
    let deleted = shop
        .admin
        .dashboard(scenario.account.id, Method::DELETE, &number, None);
    assert!(deleted.await.is_success());
    assert_eq!(
        shop.leaks(&messages, &batches, &webhook["id"]).await,
        [""; 0]
    );
    let reminder = shop.get(&format!("/messages/{}", ids(&reminder)[0])).await;
    assert!(reminder.text().contains("Noura"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn quoted_code_without_a_digit_is_hidden() -> Result<()> {
    let (shop, letters) = (Shop::start().await?, "J$FpnYnP");
    let (scenario, to) = (&shop.scenario, phone_number(3));
    shop.send_in_every_way().await;
    let template = json!({ "name": "login_code", "parameters": { "1": letters } });
    let id = ids(&scenario.send_template(&to, &template).await)[0];
    let sent = async || scenario.customer.count(Status::Sent).await;
    eventually(seconds(60), 8, sent).await;

    shop.fail_all(letters).await;

    let message = shop.get(&format!("/messages/{id}")).await.data();
    assert_eq!(
        message["error"]["detail"],
        format!("Value '{HIDDEN_CODE}' at index 0 is wrong")
    );
    let batch = shop.get(&format!("/batches/{}", shop.batch)).await.text();
    assert!(!batch.contains(letters), "{batch}");
    assert!(!scenario.node.log().contains(letters));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn user_cannot_copy_rows_with_codes() -> Result<()> {
    let shop = Shop::start().await?;
    let (batch, instance) = (shop.batch, shop.scenario.instance);
    let text = json!({ "name": "Copy", "instance": instance, "content": "{{code}}" });
    let rows = json!({ "batches": [{ "batch_id": batch, "outcome": "all" }] });
    let other = shop.scenario.customer.create_batch(&text).await;
    let draft = shop.post("/drafts", json!({})).await.data()["id"].take();
    let preview = json!({ "batch": text, "audience": rows });
    let edit = json!({ "batch": text, "replaces": batch, "same_people": true });

    for (path, body) in [
        (
            format!("/batches/{batch}/test"),
            json!({ "recipients": [phone_number(9)] }),
        ),
        (
            format!("/batches/{batch}/replace"),
            json!({ "content": "{{code}}" }),
        ),
        (format!("{other}/audience"), rows.clone()),
        ("/batches/audience/preview".to_owned(), preview),
        (format!("/drafts/{draft}/preview"), edit),
    ] {
        let refused = shop.post(&path, body).await.expect_status(403).json();
        assert_eq!(
            refused["causes"][0]["code"],
            problem::code::LOGIN_CODES_NOT_COPIED
        );
    }

    let excluding =
        json!({ "name": "Rest", "instance": instance, "content": "Hi", "exclude": rows });
    shop.post("/batches", excluding).await.expect_status(201);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn preview_of_a_copy_hides_codes_from_the_operator() -> Result<()> {
    let shop = Shop::start().await?;
    let (path, scenario) = ("/batches/audience/preview", &shop.scenario);
    let rows = json!({ "batches": [{ "batch_id": shop.batch, "outcome": "all" }] });
    let as_code = json!({ "name": "login_code", "parameters": { "1": "{{code}}" } });

    for (field, message) in [
        ("channel_template", as_code),
        ("content", json!("Order {{code}}")),
    ] {
        let batch = json!({ "name": "Again", "instance": scenario.instance, field: message });
        let body = json!({ "batch": batch, "audience": rows });
        let whole = scenario.customer.post(path, &body).await.text();
        let shown =
            scenario
                .operator
                .dashboard(scenario.account.id, Method::POST, path, Some(body));
        let shown = shown.await.text();

        assert!(whole.contains(SECRET), "{whole}");
        assert!(
            shown.contains(HIDDEN_CODE) && !shown.contains(SECRET),
            "{shown}"
        );
    }
    Ok(())
}
