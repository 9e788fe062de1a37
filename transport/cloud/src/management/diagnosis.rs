//! Diagnosis of an instance's connection to Meta: access token, permissions, phone number and
//! callbacks. The texts are for the owner of the business, who is not a developer.

use std::time::Duration;

use bytes::Bytes;
use zajil_model::instance::TransportSettings;
use zajil_model::time::Timestamp;
use zajil_transport::{Check, ManagementError, Secrets};

use super::subscription::{self, Setup};
use super::{get, number};
use crate::errors::{CALL_LIMITS, INVALID_TOKEN};
use crate::fields::{self, APP_ID, APP_SECRET, Access, VERIFY_TOKEN};
use crate::graph::MAX_ANSWER;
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

const NEW_APP_SECRET: &str = "Copy the app secret from the Meta app under App settings > Basic, and \
                              save it as app_secret of this instance.";

/// A callback within this time shows that the callback URL leads to this server.
const RECEIVING_WITHIN: Duration = Duration::from_secs(86_400);

/// Runs all checks. Skips those that depend on a failed one.
pub(super) async fn run(
    shared: &Shared,
    settings: &TransportSettings,
    secrets: &Secrets,
    last_callback: Option<Timestamp>,
) -> Vec<Check> {
    let Ok(access) = Access::of(settings, secrets) else {
        return settings_faults(settings, secrets);
    };
    let (graph, app) = (&shared.graph, settings.get(APP_ID));
    let number = format!("{}?fields={}", access.number, number::FIELDS);
    let numbers = format!("{}/phone_numbers?fields=id&limit=100", access.account);
    let paths = [number, numbers, token::path(access.token())];
    let [number, numbers, token] = paths
        .each_ref()
        .map(|path| get(graph, &access, path, MAX_ANSWER));
    let subscribed = subscription::subscribed_apps(graph, &access);
    let of_app = async { Some(subscription::of_app(graph, app?, secrets.get(APP_SECRET)?).await) };
    let (number, numbers, token, subscribed, of_app) =
        tokio::join!(number, numbers, token, subscribed, of_app);
    let number = match number {
        Ok(body) => body,
        Err(error) => return vec![no_access(shared, &access, &error).await],
    };
    let (now, token) = (shared.clock.now(), token.unwrap_or_default());
    let token = Token::parse(&token).unwrap_or_default();
    let mut checks = vec![access_token(&token, now)];
    checks.extend(permissions(&token));
    checks.extend(number::checks(&number));
    checks.extend(number::check_account(
        &access.number,
        &numbers.unwrap_or_default(),
    ));
    let app = app.filter(|_| of_app.is_some() && secrets.get(VERIFY_TOKEN).is_some());
    checks.push(match (app, subscribed) {
        (None, _) => no_callbacks(),
        (_, Err(error)) => call_limit(&error).unwrap_or_else(|| no_business_account(&error)),
        (Some(app), Ok(subscribed)) => Setup {
            app,
            number: &number,
            subscribed_apps: &subscribed,
            subscriptions: of_app.as_ref().and_then(|read| read.as_deref().ok()),
            is_receiving: last_callback.is_some_and(|at| now.since(at) < RECEIVING_WITHIN),
        }
        .check(),
    });
    checks.extend(of_app.as_ref().and_then(app_secret));
    checks.extend(app.map(|_| arrival(last_callback, now)));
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
async fn no_access(shared: &Shared, access: &Access, error: &ManagementError) -> Check {
    if let Some(check) = call_limit(error) {
        return check;
    }
    match error {
        ManagementError::Unreachable(reason) => {
            let cause = shared.graph.connection_error().await;
            bad(
                "connection",
                format!(
                    "Meta's servers do not respond: {}.",
                    cause.as_ref().unwrap_or(reason)
                ),
                "Check that this server can open HTTPS connections to graph.facebook.com. Behind a \
                 proxy, set cloud.proxy; if it has certificates of its own, also cloud.tls_ca.",
            )
        }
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
            match access.proof {
                Some(_) => NEW_APP_SECRET,
                None => {
                    "The app has \"Require App Secret\": set the option appsecret_proof of this \
                     instance to true."
                }
            },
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

/// Checks the secret that verifies callbacks, by the result of a request with it. `None` if Meta
/// does not tell.
fn app_secret(read: &Result<Bytes, ManagementError>) -> Option<Check> {
    match read {
        Ok(_) => Some(good("app_secret", "Meta accepts the app secret.")),
        Err(ManagementError::Refused {
            code: INVALID_TOKEN,
            message,
        }) => Some(bad(
            "app_secret",
            format!("Receipts and replies are refused, because the app secret is wrong: {message}"),
            NEW_APP_SECRET,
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

fn no_callbacks() -> Check {
    let message = "Receipts and replies cannot arrive: the webhook is not set up.".to_owned();
    let remedy = "Set app_id, app_secret and verify_token of this instance.";
    bad(subscription::CHECK, message, remedy)
}

fn call_limit(error: &ManagementError) -> Option<Check> {
    let is_reached =
        matches!(error, ManagementError::Refused { code, .. } if CALL_LIMITS.contains(code));
    let message = format!("The check is incomplete, because Meta limits requests: {error}");
    let remedy = "Check again within an hour, and change no setting. If it recurs, look for other \
                  programs that use the app or the business account.";
    is_reached.then(|| bad("connection", message, remedy))
}

fn no_business_account(error: &ManagementError) -> Check {
    let message = format!("Cannot read the business account: {error}");
    let remedy = "Compare waba_id with the Meta app under WhatsApp > API Setup.";
    bad(subscription::CHECK, message, remedy)
}

/// Says when the last callback arrived. A number that is not in use gets none, so this never fails.
fn arrival(last_callback: Option<Timestamp>, now: Timestamp) -> Check {
    let message = match last_callback.map(|at| now.since(at).as_secs() / 60) {
        None => "None has arrived yet. Write to the number to cause one.".to_owned(),
        Some(..10) => "One arrived within the last ten minutes.".to_owned(),
        Some(minutes @ ..120) => format!("The last one arrived about {minutes} minutes ago."),
        Some(minutes @ ..2_880) => format!("The last one arrived {} hours ago.", minutes / 60),
        Some(minutes) => format!("The last one arrived {} days ago.", minutes / 1_440),
    };
    good("last_webhook", &message)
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
