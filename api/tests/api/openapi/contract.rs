//! Tests that handlers read and write what their routes declare.

use serde_json::{Value, json};
use zajil_contract::ROUTES;
use zajil_contract::accounts::AccountSettings;
use zajil_contract::instances::Pacing;
use zajil_contract::route::{Access, RouteClass};
use zajil_model::problem;

use crate::support::TestServer;

#[tokio::test(flavor = "multi_thread")]
async fn handlers_know_every_declared_filter() {
    let server = TestServer::new().await;
    let mut tried = 0;

    for route in ROUTES.concat() {
        // The Dashboard API has no such route.
        if matches!(route.access, Access::Operator | Access::Probe) {
            continue;
        }
        let filters = route.description.iter().flat_map(|about| about.query);
        for filter in filters {
            let segments = route.path.split('/');
            let segments = segments.map(|part| if part.starts_with('{') { "1" } else { part });
            let path = format!("{}?{}=1", Vec::from_iter(segments).join("/"), filter.name);

            let response = server
                .dashboard(route.method.as_str(), &path, Value::Null)
                .await;

            assert!(
                !response
                    .text
                    .contains(&problem::unknown_filter().to_string()),
                "{path}"
            );
            tried += 1;
        }
    }
    assert!(tried > 50);
}

#[test]
fn routes_that_send_are_refused_first_under_overload() {
    let accepts =
        |route: &&zajil_contract::route::RouteInfo| route.class == RouteClass::AcceptsMessages;

    let others = ROUTES.concat().into_iter().filter(accepts);
    let others = others.filter(|route| !route.path.starts_with("/messages/"));

    assert!(zajil_contract::sends::ROUTES.iter().all(accepts));
    assert_eq!(
        Vec::from_iter(others.map(|route| route.name)),
        ["test_batch", "test_draft"]
    );
}

#[test]
fn only_reading_is_open_to_viewers_and_probes() {
    let is_open = |access: Access| {
        access == Access::Probe || access.role() == Some(zajil_model::access::Role::Viewer)
    };

    let routes = ROUTES.concat().into_iter();
    let changing = routes.filter(|route| route.method != "GET" && is_open(route.access));

    let mut names = Vec::from_iter(changing.map(|route| route.name));
    names.sort_unstable();
    assert_eq!(names, ["change_password", "logout"]);
}

/// These responses have types of their own, but the schemas of their requests.
#[tokio::test(flavor = "multi_thread")]
async fn shown_settings_can_be_sent_back() {
    let server = TestServer::new().await;
    let window = json!({ "days": ["sun", "mon"], "from": "09:05", "to": "24:00" });
    let settings = json!({
        "sending_hours": {
            "time_zone": "recipient", "fallback_time_zone": "Asia/Riyadh",
            "windows": [window], "except_dates": ["2027-03-10"],
        },
        "rate": { "count": 600.0, "per": "minute" },
        "auto_pause": null,
        "name": "Oud House",
        "list_language": "pt-BR",
        "country": "SA",
        "stop_words": ["Genug"],
        "ambiguous_words_stop": "marketing",
        "possible_opt_outs_stop_marketing": false,
        "opt_out_confirmation": "Goodbye",
        "marketing_cap": { "messages": 2, "days": 7 },
        "prices": {
            "currency": "USD",
            "rates": [{ "category": "marketing", "country": "SA", "price": "0.05" }],
        },
    });
    let path = "/instances/my-instance/pacing";

    let account = server
        .dashboard("PATCH", "/account", settings.clone())
        .await;
    let pacing = server.dashboard("GET", path, Value::Null).await.data();
    let again = server
        .dashboard(
            "PATCH",
            "/instances/my-instance",
            json!({ "pacing": pacing }),
        )
        .await;

    let account: AccountSettings = serde_json::from_value(account.data()).unwrap();
    assert_eq!(json!(account), settings);
    assert_eq!(again.json()["warnings"], Value::Null);
    let again: Pacing = serde_json::from_value(again.data()["pacing"].take()).unwrap();
    assert_eq!(json!(again), pacing);
}
