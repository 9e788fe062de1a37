//! The result of a campaign with its retries, one answer at a terminal and in a pipe, and
//! a start time that has passed.

use std::time::Duration;

use zajil_model::time::Clock;
use zajil_node_host::clock::SystemClock;

use super::names::Shop;
use super::process::create_key;

const SEND: &str = "campaign send --number my-instance --content Hi";

/// Returns the line of an output that contains a word.
fn line<'t>(text: &'t str, word: &str) -> &'t str {
    let found = text.lines().find(|line| line.contains(word));
    found.unwrap_or_else(|| panic!("no {word} in {text}"))
}

/// Returns the ids of the campaign `sale`, of which all three rows were cancelled, and of its retry,
/// which has sent two of them. A follow-up has sent the third.
fn mended(shop: &Shop) -> [String; 2] {
    let list = "phone,seat\n+966501234561,1\n+966501234562,2\n+966501234563,3\n";
    std::fs::write(shop.path().join("sale.csv"), list).expect("it is writable");
    let first = shop.json(&format!("{SEND} sale.csv --draft"))["id"].to_string();
    shop.json("campaign cancel sale");
    shop.json(&format!(
        "{SEND} --name rest --from-campaign sale:cancelled --only seat=3"
    ));
    let retry = shop.json("campaign retry sale --reason cancelled")["id"].to_string();
    let waiting = shop.text(&format!("campaign show {first}"));
    assert!(
        waiting.contains(&format!("campaign start {retry}")),
        "{waiting}"
    );
    shop.json("campaign start sale");
    shop.json("campaign show sale --follow");
    [first, retry]
}

/// Waits for the last receipts, after which no figure changes.
fn await_read(shop: &Shop, messages: usize) {
    let clock = SystemClock::new();
    let began = clock.now();
    while shop
        .json("message list --status read")
        .as_array()
        .map(Vec::len)
        != Some(messages)
    {
        assert!(
            clock.now().since(began) < Duration::from_mins(1),
            "a message is not read"
        );
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// Returns the words of an output without those that change with the clock, such as `(3 s ago)`.
fn timeless(text: &str) -> Vec<&str> {
    let mut parts = text.split(" UTC (");
    let first = parts.next();
    let others = parts.map(|part| part.split_once(')').map_or(part, |(_, rest)| rest));
    let kept = first.into_iter().chain(others);
    kept.flat_map(str::split_whitespace).collect()
}

#[test]
fn result_has_retries_but_no_follow_ups() {
    let shop = Shop::start();
    let [first, retry] = mended(&shop);

    for access in [String::new(), format!(" --key {}", create_key(shop.path()))] {
        let text = |command: String| shop.text(&format!("campaign {command}{access}"));
        for named in ["sale", &first, &retry] {
            for option in ["", " --follow"] {
                let shown = text(format!("show {named}{option}"));
                assert!(shown.contains("cancelled 1"), "{shown}");
                assert!(shown.contains("Follow-ups have their own"), "{shown}");
            }
            let shown = text(format!("show {named}"));
            let (_, follow_ups) = shown.split_once("Reminders and follow-ups:").expect(&shown);
            assert!(line(follow_ups, "rest").contains("finished"), "{shown}");
            let report = text(format!("report {named}"));
            assert_eq!(report.matches(",cancelled,").count(), 1, "{report}");
        }
        let listed = text("list".to_owned());
        assert!(line(&listed, &first).contains("cancelled 1"), "{listed}");
        assert!(!listed.contains(&retry), "{listed}");
    }
}

#[test]
fn option_selects_one_attempt_or_all() {
    let shop = Shop::start();
    let [first, retry] = mended(&shop);

    for (named, rows, cancelled) in [
        (format!("{first} --with-attempts=false"), 3, 3),
        ("sale --with-attempts=false".to_owned(), 3, 3),
        (format!("{retry} --with-attempts=false"), 2, 0),
        (format!("{first} --with-attempts"), 3, 0),
    ] {
        let shown = shop.text(&format!("campaign show {named}"));
        let json = shop.json(&format!("campaign show {named}"));
        let report = shop.text(&format!("campaign report {named}"));

        let counts = line(&shown, "messages  ");
        assert_eq!(counts.contains("cancelled"), cancelled > 0, "{shown}");
        assert_eq!(json["by_status"]["cancelled"], cancelled);
        assert_eq!(report.matches(",cancelled,").count(), cancelled);
        assert_eq!(report.lines().count(), 1 + rows, "{report}");
    }
    let followed = shop.text("campaign show sale --follow --with-attempts=false");
    assert!(followed.contains("cancelled 3"), "{followed}");
    shop.assert_fails("campaign show sale --follow --with-attempts", 2, "--follow");
}

#[test]
fn json_takes_an_id_for_one_attempt() {
    let shop = Shop::start();
    let [first, retry] = mended(&shop);

    for (named, cancelled) in [(first.as_str(), 3), ("sale", 0)] {
        let shown = shop.json(&format!("campaign show {named}"));

        assert_eq!(shown["by_status"]["cancelled"], cancelled);
    }
    assert_eq!(shop.json("campaign list")[0]["id"].to_string(), retry);
}

#[test]
fn terminal_and_pipe_get_the_same_answer() {
    let shop = Shop::start();
    let [first, retry] = mended(&shop);
    shop.json("contact create +966501234561 --name Sara");
    shop.json("template create welcome Hi");
    await_read(&shop, 3);
    let message = shop.json("message list")[0]["id"].take();

    for command in [
        "status",
        "campaign list",
        "campaign list --search sale",
        "campaign show sale",
        &format!("campaign show {first}"),
        &format!("campaign show {retry}"),
        &format!("campaign report {first}"),
        "number list",
        "number show my-instance",
        "message list",
        &format!("message show {message}"),
        "contact list",
        "template list",
    ] {
        let (piped, screen) = (shop.text(command), shop.screen(command));

        assert_eq!(timeless(&piped), timeless(&screen), "{piped}\n{screen}");
    }
    assert!(shop.text("number list").contains("  phone number  "));
    assert!(shop.text("template list").contains("Meta's templates"));
}

#[test]
fn start_fails_if_the_campaign_stays_paused() {
    let shop = Shop::start();
    shop.json("contact create +966501234561 --column Due=900 --group 7");
    let send = "campaign send --number my-instance --group 7 --content {{Due}} --draft";
    let id = shop.json(send)["id"].take();
    shop.json("contact update +966501234561 --column Due=");

    shop.assert_fails(
        &format!("campaign start {id}"),
        1,
        "is paused, and sends nothing",
    );

    assert_eq!(shop.json(&format!("campaign show {id}"))["state"], "paused");
}

#[test]
fn list_searches_names_and_report_adds_flow_columns() {
    let shop = Shop::start();
    shop.draft("--content Hi");

    let found = shop.json("campaign list --search GUEST");
    let report = shop.text("campaign report guests --flow-answers");

    assert_eq!(found[0]["name"], "guests");
    assert_eq!(
        shop.json("campaign list --search sale"),
        serde_json::json!([])
    );
    assert!(report.contains(",last_button,flow_message_id,"), "{report}");
}

#[test]
fn report_of_a_period_is_text_json_or_file() {
    let shop = Shop::start();
    shop.draft("--content Hi");
    shop.json("campaign start guests");
    shop.json("campaign show guests --follow");
    let report = "report --period last_30_days";

    let text = shop.text(&format!("{report} --key {}", create_key(shop.path())));
    let json = shop.json(report);
    let file = shop.text(&format!("{report} --output - --semicolons"));

    assert!(line(&text, "guests").starts_with("guests "), "{text}");
    assert_eq!(json["batches"][0]["name"], "guests");
    assert!(file.contains("\"campaigns\";\"guests\";"), "{file}");
}

#[test]
fn command_with_a_key_refuses_an_hour_ago() {
    let shop = Shop::start();
    shop.draft("--content Hi");
    let at = jiff::Timestamp::now() - jiff::SignedDuration::from_hours(1);
    let late = format!("--start-at {at} --key {}", create_key(shop.path()));

    shop.assert_fails(&format!("campaign update guests {late}"), 4, "in the past");
    shop.assert_fails(&format!("{SEND} guests.csv {late}"), 4, "in the past");
}
