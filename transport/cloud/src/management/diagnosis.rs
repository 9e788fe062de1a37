//! Diagnosis of an instance's connection to Meta: access token, permissions, phone number and
//! callbacks. The texts are for the owner of the business, who is not a developer.

use bytes::Bytes;
use http::Method;
use serde::Deserialize;
use zajil_model::instance::TransportSettings;
use zajil_model::time::Timestamp;
use zajil_transport::{Check, ManagementError, Secrets};

use super::{get, number};
use crate::errors::INVALID_TOKEN;
use crate::fields::{self, ACCESS_TOKEN, APP_ID, APP_SECRET, Access, VERIFY_TOKEN};
use crate::graph::{Graph, MAX_ANSWER, bearer, request};
use crate::json::{Items, Lenient, Scalar};
use crate::outcome::PROOF;
use crate::shared::Shared;
use crate::token::{self, Token};

/// Permissions that Zajil needs: the first for sending, the second for everything else.
const PERMISSIONS: [&str; 2] = [
    "whatsapp_business_messaging",
    "whatsapp_business_management",
];

const NEW_TOKEN: &str = "Create a new token in Meta Business Settings under System users, and save \
                         it as access_token of this instance.";

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Subscriptions<'a> {
    #[serde(borrow)]
    data: Items<Subscription<'a>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Subscription<'a> {
    #[serde(borrow)]
    whatsapp_business_api_data: Lenient<App<'a>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct App<'a> {
    #[serde(borrow)]
    id: Scalar<'a>,
}

/// Runs all checks. Skips those that depend on a failed one.
pub(super) async fn run(
    shared: &Shared,
    settings: &TransportSettings,
    secrets: &Secrets,
) -> Vec<Check> {
    let Ok(access) = Access::of(settings, secrets) else {
        return settings_faults(settings, secrets);
    };
    let paths = [
        format!("{}?fields={}", access.number, number::FIELDS),
        token::path(secrets.get(ACCESS_TOKEN).unwrap_or_default()),
        format!("{}/subscribed_apps", access.account),
    ];
    let [number, token, subscribed] = paths
        .each_ref()
        .map(|path| get(&shared.graph, &access, path, MAX_ANSWER));
    let app_secret = app_secret(&shared.graph, settings, secrets);
    let (number, token, subscribed, app_secret) =
        tokio::join!(number, token, subscribed, app_secret);
    let number = match number {
        Ok(body) => body,
        Err(error) => return vec![no_access(&error)],
    };
    let (now, token) = (shared.clock.now(), token.unwrap_or_default());
    let token = Token::parse(&token).unwrap_or_default();
    let mut checks = vec![access_token(&token, now)];
    checks.extend(permissions(&token));
    checks.extend(number::checks(&number));
    checks.push(callback(settings, secrets, subscribed));
    checks.extend(app_secret);
    checks.extend(api_version(shared, now));
    checks
}

fn settings_faults(settings: &TransportSettings, secrets: &Secrets) -> Vec<Check> {
    let faults = fields::check(settings, secrets).into_iter();
    let check = |fault: zajil_transport::FieldFault| {
        let about = fields::FIELDS
            .iter()
            .find(|field| field.name == fault.field);
        let message = format!("The {} field {}", fault.field, fault.message);
        bad(fault.field, message, about.map_or("", |field| field.about))
    };
    faults.map(check).collect()
}

/// Returns the check that explains why the phone number cannot be read.
fn no_access(error: &ManagementError) -> Check {
    match error {
        ManagementError::Unreachable(reason) => bad(
            "connection",
            format!("Meta's servers do not respond: {reason}."),
            "Check that this server can open HTTPS connections to graph.facebook.com.",
        ),
        ManagementError::Refused {
            code: 0 | INVALID_TOKEN,
            message,
        } => bad(
            "access_token",
            format!("Meta does not accept the access token: {message}"),
            NEW_TOKEN,
        ),
        ManagementError::Refused { message, .. } if message.contains(PROOF) => bad(
            "access_token",
            format!("The Meta app refuses the access token: {message}"),
            "Switch off \"Require App Secret\" in the Meta app under App settings > Advanced.",
        ),
        ManagementError::Refused {
            code: 100 | 33,
            message,
        } => bad(
            "phone_number",
            format!("The access token gives no access to a number with this ID: {message}"),
            "Compare phone_number_id with the Meta app under WhatsApp > API Setup, and assign the \
             business account to the system user.",
        ),
        ManagementError::Refused { message, .. } => bad(
            "permissions",
            format!("Meta refuses access to the number: {message}"),
            NEW_TOKEN,
        ),
    }
}

/// Checks when the token ends. Meta has already accepted it.
fn access_token(token: &Token<'_>, now: Timestamp) -> Check {
    match token.ends(now) {
        Some(ends) => bad(
            "access_token",
            format!("The access token ends {ends}. Then no message is sent."),
            NEW_TOKEN,
        ),
        None => good("access_token", "Meta accepts the access token."),
    }
}

/// Checks the permissions. `None` if Meta does not list them for this token.
fn permissions(token: &Token<'_>) -> Option<Check> {
    let given: Vec<_> = token.permissions().collect();
    let missing: Vec<_> = PERMISSIONS
        .into_iter()
        .filter(|name| !given.contains(name))
        .collect();
    Some(if given.is_empty() {
        return None;
    } else if missing.is_empty() {
        good("permissions", "The access token has all permissions.")
    } else {
        let message = format!("The access token lacks: {}.", missing.join(", "));
        bad("permissions", message, NEW_TOKEN)
    })
}

/// Checks the secret that verifies callbacks. `None` if it is missing, or Meta does not respond.
async fn app_secret(
    graph: &Graph,
    settings: &TransportSettings,
    secrets: &Secrets,
) -> Option<Check> {
    let (app, secret) = (settings.get(APP_ID)?, secrets.get(APP_SECRET)?);
    // Meta accepts app id and secret together as an access token for the app itself.
    let authorization = bearer(&format!("{app}|{secret}"))?;
    let uri = graph.uri(&format!("{app}?fields=id"))?;
    let request = request(Method::GET, uri, authorization, Vec::new());
    match graph.fetch(request, MAX_ANSWER).await {
        Ok(_) => Some(good("app_secret", "Meta accepts the app secret.")),
        Err(ManagementError::Refused {
            code: INVALID_TOKEN,
            message,
        }) => Some(bad(
            "app_secret",
            format!("Receipts and replies are refused, because the app secret is wrong: {message}"),
            "Copy the app secret from the Meta app under App settings > Basic, and save it as \
             app_secret of this instance.",
        )),
        Err(_) => None,
    }
}

/// Reports a version of the Graph API that ends soon.
fn api_version(shared: &Shared, now: Timestamp) -> Option<Check> {
    let end = shared.version_end.filter(|end| end.is_near(now))?;
    let message = format!(
        "Meta ends the version of its API that this server uses on {}.",
        end.date
    );
    let remedy = "Update Zajil, or set cloud.api_version to a newer version.";
    Some(bad("api_version", message, remedy))
}

/// Checks whether receipts and replies can arrive.
fn callback(
    settings: &TransportSettings,
    secrets: &Secrets,
    subscribed: Result<Bytes, ManagementError>,
) -> Check {
    let name = "webhook";
    let app = settings.get(APP_ID);
    if app.is_none() || secrets.get(APP_SECRET).is_none() || secrets.get(VERIFY_TOKEN).is_none() {
        let message = "Receipts and replies cannot arrive: the webhook is not set up.".to_owned();
        return bad(
            name,
            message,
            "Set app_id, app_secret and verify_token of this instance.",
        );
    }
    let body = match subscribed {
        Ok(body) => body,
        Err(error) => {
            let message = format!("Cannot read the business account: {error}");
            let remedy = "Compare waba_id with the Meta app under WhatsApp > API Setup.";
            return bad(name, message, remedy);
        }
    };
    let list: Subscriptions<'_> = serde_json::from_slice(&body).unwrap_or_default();
    let mut apps = list
        .data
        .items()
        .filter_map(|item| item.whatsapp_business_api_data.0.as_ref());
    if apps.any(|subscribed| subscribed.id.get() == app) {
        return good(name, "The business account sends its events to the app.");
    }
    let message = "Receipts and replies do not arrive: the business account does not send its \
                   events to the app.";
    let remedy = "Subscribe the app to the business account: in the Meta app under WhatsApp > \
                  Configuration, save the webhook and subscribe to `messages`.";
    bad(name, message.to_owned(), remedy)
}

pub(super) fn good(name: &str, message: &str) -> Check {
    Check {
        name: name.into(),
        ok: true,
        message: message.to_owned(),
        remedy: None,
    }
}

pub(super) fn bad(name: &str, message: String, remedy: &str) -> Check {
    Check {
        name: name.into(),
        ok: false,
        message,
        remedy: (!remedy.is_empty()).then(|| remedy.to_owned()),
    }
}
