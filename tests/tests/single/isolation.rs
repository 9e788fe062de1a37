//! Isolation of accounts: every route treats an id of another account like an unknown id.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use http::Method;
use serde_json::{Value, json};
use zajil_tests::Scenario;
use zajil_tests::customer::{Customer, TextMessage, ids};
use zajil_tests::http::{Http, RequestOptions, Response};
use zajil_tests::load::phone_number;
use zajil_tests::node::NodeOptions;
use zajil_tests::scenario::ScenarioBuilder;
use zajil_tests::webhook_receiver::WebhookReceiver;

const UNKNOWN_ID: &str = "1";

/// Ids of an account's objects, by the path segment before them.
type ObjectIds = BTreeMap<&'static str, String>;

/// Starts a scenario in which webhooks may have a URL on loopback.
async fn start() -> Result<Scenario> {
    let options = NodeOptions::new().with("webhooks.allow_networks", "127.0.0.0/8");
    ScenarioBuilder::new().node_options(options).start().await
}

async fn create(customer: &Customer, path: &str, document: Value) -> Result<Value> {
    Ok(customer
        .post(path, &document)
        .await
        .expect_status(201)
        .data())
}

fn id(document: &Value) -> String {
    document["id"].to_string()
}

/// Creates one object of each kind in the account.
async fn create_objects(scenario: &Scenario) -> Result<ObjectIds> {
    let customer = &scenario.customer;
    let instance = scenario.instance();
    let contact = json!({ "phone_number": phone_number(1), "name": "One" });
    let template = json!({ "name": "t", "message_type": "text", "content": "Hello" });
    let batch = json!({ "name": "b", "instance": instance.to_string(), "content": "Hello" });
    let message = TextMessage::to(&phone_number(2), "theirs");
    let sent = customer.send(instance, &message).await?.expect_status(201);
    let file = RequestOptions::bytes("application/octet-stream", "theirs");
    let file = customer.call(Method::POST, "/media", file).await?;
    let gone = json!({ "phone_number": phone_number(3) });
    create(customer, "/suppressions", gone).await?;
    let mut webhook = WebhookReceiver::start().await?.webhook();
    webhook["enabled"] = json!(false);
    let keys = scenario
        .operator
        .dashboard(scenario.account.id, Method::GET, "/api-keys", None)
        .await;
    let keys = keys.expect_status(200).data();
    let key = keys
        .as_array()
        .and_then(|all| all.first())
        .or_else(|| keys["data"].get(0));
    Ok(BTreeMap::from([
        ("messages", ids(&sent)[0].to_string()),
        ("instances", instance.to_string()),
        ("media", id(&file.expect_status(201).data())),
        (
            "contacts",
            id(&create(customer, "/contacts", contact).await?),
        ),
        (
            "templates",
            id(&create(customer, "/templates", template).await?),
        ),
        ("batches", id(&create(customer, "/batches", batch).await?)),
        (
            "webhooks",
            id(&create(customer, "/webhooks", webhook).await?),
        ),
        ("suppressions", phone_number(3)),
        ("api-keys", id(key.context("the account has a key")?)),
    ]))
}

/// Returns a body that is valid for the route, so that only the id matters.
fn body(method: &Method, path: &str) -> RequestOptions {
    let last = path.rsplit('/').next().unwrap_or_default();
    let document = match (method.as_str(), last) {
        ("GET" | "DELETE", _) => return RequestOptions::empty(),
        (_, "recipients") => return RequestOptions::bytes("text/csv", "phone\n+966500000001\n"),
        (_, "rotate") => json!({ "overlap_s": 0 }),
        (_, "{id}") if path.contains("/contacts/") => {
            json!({ "phone_number": phone_number(4), "name": "changed" })
        }
        _ => json!({}),
    };
    RequestOptions::json(&document)
}

/// Returns method and path of every documented route that takes an id.
async fn routes(scenario: &Scenario) -> Result<Vec<(Method, String)>> {
    let address = scenario.node.addresses().api().context("the node runs")?;
    let mut routes = Vec::new();
    for (api, root) in [
        ("integration", "/integration/v1"),
        ("dashboard", "/api/v1/dashboard"),
    ] {
        let url = format!("http://{address}/openapi/{api}.json");
        let document = Http::new()
            .call(Method::GET, &url, RequestOptions::empty())
            .await?
            .json();
        let paths = document["paths"]
            .as_object()
            .context("the document has paths")?;
        for (path, methods) in paths.iter().filter(|(path, _)| path.contains('{')) {
            for method in methods.as_object().context("a path has methods")?.keys() {
                routes.push((method.to_uppercase().parse()?, format!("{root}{path}")));
            }
        }
    }
    Ok(routes)
}

/// Calls a route as another account, with this id.
async fn call(
    scenario: &Scenario,
    other: &zajil_tests::operator::Account,
    method: &Method,
    path: &str,
    id: &str,
) -> Result<Response> {
    let begin = path.find('{').context("the path takes an id")?;
    let end = path.find('}').context("the path takes an id")?;
    let called = format!("{}{id}{}", &path[..begin], &path[end + 1..]);
    let address = scenario.node.addresses().api().context("the node runs")?;
    let options = body(method, path);
    let options = if called.starts_with("/integration/") {
        options.with("x-api-key", &other.key)
    } else {
        let token = std::fs::read_to_string(scenario.node.folder().join("operator.token"))?;
        options
            .with("authorization", format!("Bearer {}", token.trim()))
            .with("x-account", other.id.to_string())
    };
    Ok(Http::new()
        .call(
            method.clone(),
            &format!("http://{address}{called}"),
            options,
        )
        .await?)
}

#[tokio::test(flavor = "multi_thread")]
async fn id_of_another_account_is_treated_as_unknown() -> Result<()> {
    let scenario = start().await?;
    let theirs = create_objects(&scenario).await?;
    let other = scenario.operator.create_account("other").await;
    let routes = routes(&scenario).await?;
    assert!(routes.len() > 30, "only {} routes take an id", routes.len());

    // An address is no id: every account may ask about it. `api/tests/api/people.rs` checks that it
    // sees only its own data. Each account chooses the ids of its groups. `users.rs` there has users
    // and drafts, and `managers.rs` has the accounts themselves.
    let elsewhere = [
        "/people/",
        "/contact-groups/",
        "/users/",
        "/drafts/",
        "/accounts/",
    ];
    for (method, path) in routes
        .iter()
        .filter(|(_, path)| !elsewhere.iter().any(|it| path.contains(it)))
    {
        let kind = theirs
            .keys()
            .find(|kind| path.contains(&format!("/{kind}/")));
        let kind = kind.with_context(|| format!("what does {path} take?"))?;
        let nothing = if *kind == "suppressions" {
            "+966599999999"
        } else {
            UNKNOWN_ID
        };

        let response = call(&scenario, &other, method, path, &theirs[kind]).await?;
        let unknown = call(&scenario, &other, method, path, nothing).await?;

        assert_eq!(response.status, 404, "{method} {path}: {}", response.text());
        assert_eq!(response.body, unknown.body, "{method} {path}");
        assert_eq!(response.status, unknown.status, "{method} {path}");
    }

    // Assert that these requests changed nothing.
    for (kind, id) in theirs
        .iter()
        .filter(|(kind, _)| !["suppressions", "api-keys"].contains(*kind))
    {
        scenario
            .customer
            .get(&format!("/{kind}/{id}"))
            .await
            .expect_status(200);
    }
    let instance = scenario
        .customer
        .get(&format!("/instances/{}", theirs["instances"]))
        .await
        .data();
    assert_eq!(instance["paused"], false);
    let contact = scenario
        .customer
        .get(&format!("/contacts/{}", theirs["contacts"]))
        .await
        .data();
    assert_eq!(contact["name"], "One");
    let gone = scenario.customer.get("/suppressions").await.data();
    assert_eq!(gone["total"], 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn id_of_another_account_in_a_body_is_invalid() -> Result<()> {
    let scenario = start().await?;
    let theirs = create_objects(&scenario).await?;
    let other = scenario.operator.create_account("other").await;
    let customer = scenario.operator.customer(&other.key);
    let pace = zajil_tests::operator::Pace::new(1.0, 1);
    let mine = scenario
        .operator
        .create_simulator_instance(other.id, "mine", pace, json!({}))
        .await;
    let to = phone_number(1);

    let send = "/messages/send";
    let bodies = [
        (
            send,
            "instance",
            json!({ "instance": theirs["instances"], "recipient": to, "content": "x" }),
        ),
        (
            send,
            "instance",
            json!({ "instance": "number-0", "recipient": to, "content": "x" }),
        ),
        (
            send,
            "contact_id",
            json!({ "instance": mine, "contact_id": theirs["contacts"].parse::<u64>()?, "content": "x" }),
        ),
        (
            send,
            "template_id",
            json!({ "instance": mine, "recipient": to, "template_id": theirs["templates"].parse::<u64>()? }),
        ),
        (
            "/messages/send-media",
            "media_id",
            json!({ "instance": mine, "recipient": to, "media_id": theirs["media"].parse::<u64>()? }),
        ),
        (
            "/batches",
            "instances.0",
            json!({ "name": "b", "instances": [theirs["instances"]], "content": "x" }),
        ),
    ];
    for (path, field, document) in bodies {
        let refused = customer.post(path, &document).await.expect_status(422);
        assert!(
            refused.json()["errors"][field].is_array(),
            "{path} {field}: {}",
            refused.text()
        );
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_contain_nothing_of_another_account() -> Result<()> {
    let scenario = start().await?;
    create_objects(&scenario).await?;
    let other = scenario.operator.create_account("other").await;
    let customer = scenario.operator.customer(&other.key);

    for path in [
        "/messages",
        "/contacts",
        "/suppressions",
        "/templates",
        "/batches",
        "/webhooks",
    ] {
        let page = customer.must_get(path).await;
        assert_eq!(
            (&page["total"], &page["data"]),
            (&json!(0), &json!([])),
            "{path}"
        );
    }
    assert_eq!(customer.must_get("/instances").await, json!([]));
    assert_eq!(customer.must_get("/stats").await["total"], 0);
    assert_eq!(customer.changes().await, []);
    Ok(())
}
