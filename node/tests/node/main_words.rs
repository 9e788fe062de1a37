//! The obvious command does the obvious thing, and its output shows only what matters.

use std::io::Write;
use std::net::TcpStream;

use axum::routing::get;
use clap::Parser;
use http::StatusCode;
use serde_json::json;
use zajil_node::cli::Cli;

use super::names::Shop;
use super::process::{create_key, run, stderr, stdout, url};

/// What a reader of the tutorial has typed.
const GUESSES: &str = "key list,key revoke web,message cancel 1,opt-out delete +1,\
    contact import a.csv,person erase +1,user create a@b.c,number update a --rate 1/s,webhook list,\
    media upload a.png,campaign show a,template list --number a,template sync,group list,\
    number update a --secret b=@c,webhook replay 1 --since 2027-03-12T09:00:00Z,opt-out export,\
    backup verify a,report --month 2026-12,prices list,price show,price add marketing=0.05,\
    price update utility:SA=0.01,price rm utility:SA,account update --account a --country SA";

fn parses(line: &str) -> bool {
    Cli::try_parse_from(format!("zajil {line}").split(' ')).is_ok()
}

#[test]
fn guesses_of_a_new_user_are_commands() {
    for guess in GUESSES.split(',') {
        assert!(parses(guess), "{guess}");
    }
}

#[test]
fn prices_are_set_listed_and_ended_in_the_named_account() {
    let shop = Shop::start();
    shop.json("account create bakery");
    let price = |line: &str| shop.json(&format!("price {line} --account bakery"))["prices"].take();

    price("set marketing:sa=0.05 utility=0.01 --currency usd");
    price("delete utility");

    let rates = json!([{ "category": "marketing", "country": "SA", "price": "0.05" }]);
    assert_eq!(price("list"), json!({ "currency": "USD", "rates": rates }));
    let shown = shop.json("account show --account bakery");
    assert_eq!(shown["prices"]["rates"], rates);
    assert!(shop.json("price list --account default")["prices"].is_null());
    let absent = "price delete marketing:EG --account bakery";
    shop.assert_fails(absent, 2, "no price for marketing in EG");
}

#[test]
fn ambiguous_verbs_are_refused() {
    assert!(parses("contacts rm a"));
    assert!(!parses("contact group rm a") && !parses("campaign stop a"));
    assert!(!parses("contact erase a") && !parses("number revoke a"));
}

#[test]
fn name_means_the_campaign_with_its_retries() {
    let shop = Shop::start();
    shop.json("number pause my-instance");
    let first = shop.draft("--content Hi")["id"].take();
    shop.json("campaign start guests");
    shop.json("campaign cancel guests");
    let retry = shop.json("campaign retry guests --reason cancelled")["id"].take();

    assert_eq!(shop.json("campaign start guests")["id"], retry);
    assert_eq!(shop.json("campaign show guests")["by_status"]["pending"], 1);
    let by_id = format!("campaign show {first}");
    assert_eq!(shop.json(&by_id)["by_status"]["cancelled"], 1);
    let screen = shop.text(&by_id);
    assert!(
        screen.contains("pending 1") && screen.contains("(running)"),
        "{screen}"
    );
    assert!(shop.text("campaign report guests").contains(",pending,"));
    assert!(
        !shop
            .text("campaign show guests")
            .contains("--with-attempts")
    );
    let messages = shop.json("message list --campaign guests");
    assert_eq!(messages.as_array().map(Vec::len), Some(2));
    for verb in ["pause", "resume", "cancel"] {
        assert_eq!(shop.json(&format!("campaign {verb} guests"))["id"], retry);
    }
    let again = shop.json("campaign retry guests --reason cancelled");
    assert_eq!(again["taken"], 1);
}

#[test]
fn options_and_keys_take_names() {
    let shop = Shop::start();
    let id = shop.draft("--content Hi")["id"].take();
    let key = shop.json("key create web")["id"].take();
    shop.json("user create a@example.com --role viewer");
    shop.json("campaign cancel guests");

    let rest = shop.json(
        "campaign send --number my-instance --content Hi --draft --from-campaign guests:cancelled",
    );

    assert_eq!(rest["audience"]["batches"][0]["batch_id"], id);
    assert_eq!(shop.json("user show a@example.com")["role"], "viewer");
    assert_eq!(shop.json("key show web")["id"], key);
    shop.json("key revoke web");
    shop.assert_fails("key show web", 3, "found no key");
    assert!(shop.text(&format!("key show {key}")).contains("\nrevoked "));
    shop.assert_fails(
        "campaign send guests.csv --resume other",
        3,
        "found no campaign",
    );
}

#[test]
fn error_names_the_option_instead_of_the_field() {
    let shop = Shop::start();

    let send = "campaign send guests.csv --number other --content Hi --draft";

    shop.assert_fails(send, 4, ": --number is not");
    for send in ["message send +966501234567", "campaign send guests.csv"] {
        let send = format!("{send} --number my-instance --template nope");
        shop.assert_fails(&send, 4, ": --template is not");
    }
    let send = "campaign send guests.csv --number my-instance";
    for (options, words) in [
        (
            " --template 123",
            ": --template is not the id of one of your saved texts",
        ),
        (" --template Order-Update", "try order_update."),
        (
            " --template order_update",
            ": --template cannot be filled in",
        ),
        ("", "when --template is not present"),
    ] {
        shop.assert_fails(&format!("{send}{options}"), 4, words);
    }
    shop.assert_fails("template show Order-Update", 3, "try order_update");
    shop.assert_fails("number create my-instance", 4, "The name has already");
}

#[test]
fn template_commands_reach_metas_templates() {
    let shop = Shop::start();
    let saved = shop.json("template create welcome Hi")["id"].take();

    let of_new_node = shop.json("template list --meta");
    let synced = shop.json("template sync");

    assert_eq!(of_new_node, synced);
    assert_eq!(shop.json("template list --meta"), synced);
    assert_eq!(
        shop.json("template show order_update")["status"],
        "approved"
    );
    assert_eq!(shop.json("template show welcome")["id"], saved);
    assert!(stderr(&run(shop.path(), &["template", "list", "--json"])).contains("--meta"));
    shop.assert_fails("template create a Hi --footer b", 2, "cannot be used");
    shop.assert_fails("template create a --body Hi", 2, "--number");
    let typed = "template create Winter-Sale --number my-instance --language en --category utility";
    let created = shop.json(&format!("{typed} --body Hi"));
    assert_eq!(created["name"], "winter_sale");
    shop.assert_fails("template delete welcome", 2, "saved text");
    shop.json("number create second");
    shop.json("template sync");
    shop.assert_fails("template delete order_update", 2, "my-instance, second");
}

#[test]
fn update_changes_rate_and_options_together() {
    let shop = Shop::start();

    let number = shop.json("number update my-instance --rate 3/s --option script={}");

    assert_eq!(number["pacing"]["rate"]["count"], 3.0);
    assert_eq!(number["transport_settings"]["script"], "{}");
}

#[test]
fn reused_name_lists_its_campaigns_with_their_states() {
    let shop = Shop::start();
    let old = shop.draft("--content Hi")["id"].take();
    shop.json("campaign cancel guests");
    let new = shop.draft("--content Hello")["id"].take();

    for line in [format!("{old}  cancelled"), format!("{new}  draft")] {
        shop.assert_fails("campaign pause guests", 2, &line);
    }
}

#[test]
fn error_as_json_has_its_causes() {
    let shop = Shop::start();

    let line = "message send --number my-instance +12 Hi --json";

    shop.assert_fails(line, 4, r#""code":"phone_length""#);
}

#[test]
fn report_has_semicolons_on_request() {
    let shop = Shop::start();
    shop.draft("--content Hi");

    let [commas, semicolons] =
        ["excel", "semicolons"].map(|flag| shop.text(&format!("campaign report guests --{flag}")));

    assert_ne!(commas, semicolons);
    assert_eq!(commas.replace("\",\"", "\";\""), semicolons);
}

#[test]
fn text_leaves_out_what_does_not_matter() {
    let shop = Shop::start();
    shop.draft("--content Hi");

    for (command, word) in [
        ("status", "retention_sweep"),
        ("campaign show guests", "sealed"),
        ("campaign list", "sealed"),
    ] {
        assert!(shop.json(command).to_string().contains(word), "{command}");
        assert!(!shop.text(command).contains(word), "{command}");
    }
    assert!(shop.text("status").lines().count() <= 12);
    assert!(shop.text("status --all").contains("retention_sweep"));
}

#[test]
fn status_shows_health_while_storage_fails() {
    let health = json!({
        "ready": false, "durability": "", "duties": [],
        "checks": { "store": { "ok": false, "detail": "timeout" } },
    });
    let output = with_node(
        axum::Router::new().route(
            "/readyz",
            get(json!({ "success": true, "data": health }).to_string()),
        ),
        "status",
    );

    assert!(
        stdout(&output).contains("Problems:\n  store: timeout\n"),
        "{output:?}"
    );
    assert_eq!(output.status.code(), Some(5));
}

#[test]
fn name_is_found_beyond_the_newest_campaigns() {
    let shop = Shop::start();
    let old = shop.draft("--content Hi");
    let (key, api) = (create_key(shop.path()), url(shop.path(), "api"));
    let body = r#"{"name": "newer", "instance": "my-instance", "content": "Hi"}"#;
    let request = format!(
        "POST /integration/v1/batches HTTP/1.0\r\nHost: localhost\r\nX-API-Key: {key}\r\n\
         Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    for _ in 0..200 {
        let mut node = TcpStream::connect(api.trim_start_matches("http://")).unwrap();
        node.write_all(request.as_bytes()).unwrap();
        let response = std::io::read_to_string(node).unwrap();
        assert!(response.contains(" 201 "), "{response}");
    }

    assert_eq!(shop.json("campaign show guests")["id"], old["id"]);
}

/// Runs a command against a node on which all other routes are unavailable.
fn with_node(routes: axum::Router, line: &str) -> std::process::Output {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a runtime");
    let listener = runtime
        .block_on(tokio::net::TcpListener::bind("127.0.0.1:0"))
        .expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("it is bound"));
    let routes = routes.fallback(StatusCode::SERVICE_UNAVAILABLE);
    std::thread::spawn(move || runtime.block_on(axum::serve(listener, routes).into_future()));
    let line = format!("{line} --url {url} --operations-url {url} --token a");
    let folder = tempfile::tempdir().expect("a temporary folder");
    run(folder.path(), &Vec::from_iter(line.split(' ')))
}
