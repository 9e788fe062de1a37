//! The way of callbacks from Meta to Zajil: the business account sends its events to an app, and the
//! app posts some of them to a URL, which the account or the number can override.

use bytes::Bytes;
use http::Method;
use serde::Deserialize;
use zajil_model::problem::{self, Problem};
use zajil_transport::{Check, ManagementError};

use super::diagnosis::{bad, good};
use super::{get, post, refused};
use crate::fields::Access;
use crate::graph::{Graph, MAX_ANSWER, bearer, request};
use crate::json::{Items, Lenient, Scalar, meta_objects};
use crate::token::{self, Token};

pub(super) const CHECK: &str = "webhook";

/// Fields of callbacks that Zajil reads besides `messages`. It works without them, but learns later.
/// Not listed: `standby` and `calls`, which few numbers need.
const OTHER_FIELDS: [&str; 10] = [
    "user_preferences",
    "message_template_status_update",
    "message_template_components_update",
    "template_category_update",
    "account_update",
    "phone_number_quality_update",
    "business_capability_update",
    "account_alerts",
    "security",
    "message_template_quality_update",
];

/// Has what staff write in the WhatsApp Business app, so only numbers that are in that app need it.
const ECHOES: &str = "smb_message_echoes";

/// What Meta shows about the callbacks of a number.
pub(super) struct Setup<'a> {
    pub(super) app: &'a str,
    /// The number, with its fields `webhook_configuration` and `is_on_biz_app`.
    pub(super) number: &'a [u8],
    pub(super) subscribed_apps: &'a [u8],
    /// `None` if Meta does not show them.
    pub(super) subscriptions: Option<&'a [u8]>,
    /// Whether a callback arrived lately. Then a URL with another path leads here, through a proxy.
    pub(super) is_receiving: bool,
}

#[derive(Debug, Deserialize)]
struct List<T> {
    #[serde(default = "Lenient::default")]
    data: Items<T>,
}

meta_objects! {
    struct SubscribedApp<'a> {
        whatsapp_business_api_data: Lenient<Named<'a>>,
    }

    /// An app or a field.
    struct Named<'a> {
        id: Scalar<'a>,
        name: Scalar<'a>,
    }

    struct Subscription<'a> {
        object: Scalar<'a>,
        callback_url: Scalar<'a>,
        active: Lenient<bool>,
        fields: Vec<Field<'a>>,
    }
}

/// Meta documents names, and returns objects.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum Field<'a> {
    Name(String),
    Object(#[serde(borrow)] Named<'a>),
}

meta_objects! {
    struct Number<'a> {
        webhook_configuration: Lenient<Overrides<'a>>,
        is_on_biz_app: Lenient<bool>,
    }

    struct Overrides<'a> {
        phone_number: Scalar<'a>,
        whatsapp_business_account: Scalar<'a>,
    }
}

/// Subscribes the app of the token to the business account, unless it is subscribed. To Meta, a
/// repeated subscription is the request to delete the account's own callback URL, which may be that
/// of another system. `app` is used if Meta does not name the app of the token.
pub(super) async fn subscribe(
    graph: &Graph,
    access: &Access,
    app: Option<&str>,
) -> Result<(), ManagementError> {
    let token_path = token::path(access.token());
    let token = get(graph, access, &token_path, MAX_ANSWER);
    let (subscribed, token) = tokio::join!(subscribed_apps(graph, access), token);
    let (subscribed, token) = (subscribed?, token.unwrap_or_default());
    let token = Token::parse(&token).unwrap_or_default();
    if has_app(&subscribed, token.app_id.get().or(app)) {
        return Ok(());
    }
    post(graph, access, &subscribed_apps_path(access), None).await
}

pub(super) async fn subscribed_apps(
    graph: &Graph,
    access: &Access,
) -> Result<Bytes, ManagementError> {
    get(graph, access, &subscribed_apps_path(access), MAX_ANSWER).await
}

/// Reads the callback URL and the fields of an app. This needs the app secret, and so checks it.
pub(crate) async fn of_app(
    graph: &Graph,
    app: &str,
    secret: &str,
) -> Result<Bytes, ManagementError> {
    // Meta accepts app id and secret together as an access token for the app itself.
    let authorization = bearer(&format!("{app}|{secret}"));
    let target = graph
        .uri(&format!("{app}/subscriptions"))
        .zip(authorization);
    let (uri, authorization) = target.ok_or_else(|| refused("invalid settings".to_owned()))?;
    let request = request(Method::GET, uri, authorization, Vec::new());
    graph.fetch(request, MAX_ANSWER).await
}

impl Setup<'_> {
    /// Checks whether receipts and replies can arrive.
    pub(super) fn check(&self) -> Check {
        if !has_app(self.subscribed_apps, Some(self.app)) {
            return broken(
                "the business account does not send its events to the app",
                problem::save_token_of_app(),
            );
        }
        let number: Number<'_> = serde_json::from_slice(self.number).unwrap_or_default();
        let own = number.webhook_configuration.0.unwrap_or_default();
        let overridden = own
            .phone_number
            .get()
            .or(own.whatsapp_business_account.get());
        if let Some(url) = overridden.filter(|url| !url.contains(&self.path())) {
            return broken(
                &format!("Meta sends them to {url}"),
                problem::callback_overridden(),
            );
        }
        let list = self.subscriptions.and_then(items::<Subscription<'_>>);
        let Some(list) = list else {
            return good(CHECK, problem::subscribed());
        };
        let mut subscriptions = list.items();
        let subscription = subscriptions
            .find(|subscription| subscription.object.text() == "whatsapp_business_account");
        self.check_app(
            subscription,
            overridden,
            number.is_on_biz_app.0 == Some(true),
        )
    }

    fn check_app(
        &self,
        subscription: Option<&Subscription<'_>>,
        overridden: Option<&str>,
        is_in_business_app: bool,
    ) -> Check {
        let path = self.path();
        let enter = problem::enter_callback(&path);
        let Some(subscription) =
            subscription.filter(|subscription| subscription.active.0 != Some(false))
        else {
            return broken("the app has no active callback URL", enter);
        };
        let url = overridden.unwrap_or(subscription.callback_url.text());
        if !url.contains(&path) && !self.is_receiving {
            return broken(&format!("Meta sends them to {url}"), enter);
        }
        if !subscription.has("messages") {
            return broken(
                "the app has not subscribed to them",
                problem::subscribe("`messages`"),
            );
        }
        let mut missing = OTHER_FIELDS.to_vec();
        missing.extend(is_in_business_app.then_some(ECHOES));
        missing.retain(|field| !subscription.has(field));
        let advice = problem::also_subscribe(missing.join(", "));
        Check {
            remedy: (!missing.is_empty()).then_some(advice),
            ..good(CHECK, problem::callbacks_go_to(url))
        }
    }

    fn path(&self) -> String {
        format!("/webhooks/cloud/{}", self.app)
    }
}

impl Subscription<'_> {
    fn has(&self, wanted: &str) -> bool {
        self.fields.iter().any(|field| match field {
            Field::Name(name) => name == wanted,
            Field::Object(field) => field.name.text() == wanted,
        })
    }
}

fn subscribed_apps_path(access: &Access) -> String {
    format!("{}/subscribed_apps", access.account)
}

fn items<'a, T: Deserialize<'a>>(body: &'a [u8]) -> Option<Items<T>> {
    Some(serde_json::from_slice::<List<T>>(body).ok()?.data)
}

/// Whether the list has this app. If the app is unknown, it may be any in the list.
fn has_app(subscribed_apps: &[u8], app: Option<&str>) -> bool {
    let list = items::<SubscribedApp<'_>>(subscribed_apps).unwrap_or_default();
    let mut apps = list
        .items()
        .filter_map(|app| app.whatsapp_business_api_data.0.as_ref());
    apps.any(|subscribed| app.is_none_or(|app| subscribed.id.text() == app))
}

fn broken(reason: &str, remedy: Problem) -> Check {
    bad(CHECK, problem::callbacks_broken(reason), remedy)
}
