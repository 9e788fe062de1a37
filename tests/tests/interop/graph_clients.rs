//! Unchanged client libraries of Meta's Cloud API work through Zajil. `./test interop` installs them.
//!
//! Each bot of a shop answers a text with an offer of five messages: a text, a marketing template, a
//! picture, buttons and a product. It reacts to a tap. For a picture, it shows typing and sends the
//! file back in a quote.

use std::time::Duration;

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::WABA_ID;
use zajil_tests::cloud_api::{CloudApi, CloudScenario, CloudScenarioBuilder};
use zajil_tests::node::NodeOptions;
use zajil_tests::test_run::temp_folder;

use bot::{Bot, Library};
use transcript::Transcript;

mod bot;
mod every_type;
mod login_codes;
mod transcript;

/// Not the picture that the bots upload.
const PICTURE: &str = "iVBORw0KGgoB";

const OPTED_OUT: u64 = 131_050;

#[derive(Clone, Copy, PartialEq)]
enum Person {
    WithNumber,
    WithUsername,
}

impl Person {
    /// Returns Meta's id of the message.
    async fn write(self, meta: &CloudApi, mut message: Value) -> Value {
        message["from"] = json!("+966501234567");
        message["without_number"] = json!(self == Self::WithUsername);
        meta.command(Method::POST, "inbound", &message).await.json()["id"].take()
    }
}

fn script() -> Value {
    let soon = json!({ "min_ms": 20, "max_ms": 20 });
    json!({ "record_bodies": true, "statuses": { "sent": soon, "delivered": soon, "read": soon } })
}

/// pywa reads only the first event of a post, and Zajil leaves out a status that was overtaken.
async fn post_serially(meta: &CloudApi) {
    let setup = json!({ "posts_serially": true });
    meta.command(Method::PUT, "setup", &setup).await;
}

async fn start(library: Library) -> Result<(CloudScenario, Bot)> {
    let options = NodeOptions::new().with("webhooks.allow_networks", "127.0.0.1");
    let builder = CloudScenarioBuilder::new().node_options(options);
    let scenario = builder.script(script()).start().await?;
    post_serially(&scenario.cloud_api).await;
    let bot = Bot::behind_zajil(library, &scenario).await?;
    Ok((scenario, bot))
}

fn tap(buttons: Option<&str>) -> Value {
    json!({ "button_reply": { "id": "yes", "title": "Yes" }, "reply_to": buttons })
}

fn picture() -> Value {
    json!({ "media": { "type": "image", "mime_type": "image/png", "content": PICTURE } })
}

/// Returns the error code of each event, or 0.
fn codes(events: &[Value]) -> Vec<u64> {
    let code = |event: &Value| event["code"].as_u64().unwrap_or(0);
    events.iter().map(code).collect()
}

async fn ask_for_offer(meta: &CloudApi, bot: &Bot, person: Person) {
    person.write(meta, json!({ "text": "مرحبا 🌴" })).await;
    assert_eq!(codes(&bot.events("request", 5).await), [0; 5]);
}

async fn answer_offer(meta: &CloudApi, bot: &Bot, person: Person) -> Transcript {
    bot.events("status", 5 * 3).await;
    let buttons = meta.ledger().remove(3).wamid;
    let tapped = person.write(meta, tap(buttons.as_deref())).await;
    // A reaction has only the status `sent`.
    bot.events("status", 5 * 3 + 1).await;
    let pictured = person.write(meta, picture()).await;
    let requests = bot.events("request", 8).await;
    let messages = bot.events("message", 3).await;
    assert_eq!(codes(&requests), [0; 8]);
    assert_eq!(messages[1]["quoted"], requests[3]["id"]);
    assert_eq!(messages[2]["content"], PICTURE);
    let statuses = bot.events("status", 6 * 3 + 1).await;
    let events = [requests, messages, statuses].concat();
    Transcript::new(meta, &[tapped, pictured], events).await
}

async fn converse_directly(library: Library, person: Person) -> Result<Transcript> {
    let folder = temp_folder()?;
    let meta = CloudApi::start(folder.path(), &script()).await?;
    post_serially(&meta).await;
    let bot = Bot::direct(library, &meta, folder.path()).await?;
    ask_for_offer(&meta, &bot, person).await;
    Ok(answer_offer(&meta, &bot, person).await)
}

/// The node is killed when the bot has the ids of its offer, and Meta has none of it.
async fn check_conversation(library: Library, person: Person) -> Result<()> {
    let direct = converse_directly(library, person).await?;
    let (mut scenario, bot) = start(library).await?;
    let meta = &scenario.cloud_api;

    scenario.customer.pause(scenario.instance).await;
    ask_for_offer(meta, &bot, person).await;
    scenario.node.kill().await;
    assert_eq!(meta.request_count(), 0);
    scenario.node.start_again().await?;
    // After a restart, the other messages would overtake the marketing template.
    let (operator, path) = (
        scenario.node.operator(),
        format!("/instances/{}/skip-wait", scenario.instance),
    );
    operator
        .dashboard(scenario.account.id, Method::POST, &path, None)
        .await
        .expect_status(200);
    scenario.customer.resume(scenario.instance).await;
    let transcript = answer_offer(meta, &bot, person).await;

    transcript.assert_same(&direct.with_documented_differences());
    check_templates(meta, &bot, person).await;
    Ok(())
}

async fn check_templates(meta: &CloudApi, bot: &Bot, person: Person) {
    person.write(meta, json!({ "text": "Templates" })).await;
    let path = format!("{WABA_ID}/message_templates");
    let list = meta.call(Method::GET, &path, &json!({})).await;
    let templates = list["data"].as_array().expect("it is a list").iter();
    let mut names: Vec<_> = templates
        .map(|template| template["name"].as_str())
        .collect();
    names.sort_unstable();
    assert_eq!(bot.events("templates", 1).await[0]["names"], json!(names));
}

#[tokio::test(flavor = "multi_thread")]
async fn pywa_converses_as_with_meta_across_a_kill() -> Result<()> {
    check_conversation(Library::Pywa, Person::WithNumber).await
}

#[tokio::test(flavor = "multi_thread")]
async fn pywa_converses_with_a_person_without_a_number() -> Result<()> {
    check_conversation(Library::Pywa, Person::WithUsername).await
}

#[tokio::test(flavor = "multi_thread")]
async fn kapso_converses_as_with_meta_across_a_kill() -> Result<()> {
    check_conversation(Library::Kapso, Person::WithNumber).await
}

#[tokio::test(flavor = "multi_thread")]
async fn bot_that_ignores_opt_outs_cannot_break_them() -> Result<()> {
    let (scenario, bot) = start(Library::Pywa).await?;
    let meta = &scenario.cloud_api;
    let text = |text: &str| json!({ "text": text });
    let mut seen = 0;
    let mut check = async |person: Person, message: Value, expected: &[u64]| {
        person.write(meta, message).await;
        let requests = bot.events("request", seen + expected.len()).await;
        assert_eq!(codes(&requests[seen..]), expected);
        seen = requests.len();
    };

    scenario.customer.pause(scenario.instance).await;
    check(
        Person::WithNumber,
        text("Stop offers"),
        &[0, OPTED_OUT, 0, 0, 0],
    )
    .await;
    check(Person::WithNumber, text("STOP"), &[OPTED_OUT; 5]).await;
    scenario.customer.resume(scenario.instance).await;
    check(Person::WithUsername, text("Hello"), &[OPTED_OUT; 5]).await;
    check(Person::WithNumber, tap(None), &[OPTED_OUT]).await;
    check(Person::WithNumber, picture(), &[OPTED_OUT; 2]).await;

    // The four messages that were accepted before the STOP.
    assert_eq!(codes(&bot.events("status", 4).await), [OPTED_OUT; 4]);
    assert_eq!(meta.request_count(), 0);

    // Meta's times are whole seconds, and of two requests with the same time, STOP counts.
    tokio::time::sleep(Duration::from_secs(1)).await;
    check(Person::WithNumber, text("START"), &[0; 5]).await;
    bot.events("status", 4 + 5 * 3).await;
    assert_eq!(meta.request_count(), 5);
    Ok(())
}
