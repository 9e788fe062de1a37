//! Routes that send a text with buttons, a location, or contacts.

use axum::extract::{Request, State};
use zajil_model::message::{Button, Buttons, ContactCard, LinkButton, Location, Payload, Purpose};

use super::SentShort;
use super::request::send_request;
use super::typed::TypedSend;
use crate::auth::{Authorized, SendGrant};
use crate::envelope::{Data, HandlerResult};
use crate::state::ApiState;
use crate::validate::ValidationReport;
use crate::validate::typed::request_body;

/// Maximum number of reply buttons.
const MAX_REPLIES: usize = 3;

send_request! {
    /// A text message with buttons.
    #[schema(example = json!({
        "instance": "my-instance",
        "recipient": "+966501234567",
        "body": "Did your order arrive?",
        "buttons": [{ "title": "Yes" }, { "title": "No" }],
    }))]
    pub(crate) struct SendButtons {
        /// Text of the message.
        #[schema(max_length = 1024)]
        body: String,
        /// Up to three reply buttons, or one button that opens a web page.
        #[schema(min_items = 1, max_items = 3)]
        buttons: Vec<ButtonBody>,
        /// Text above the message.
        #[schema(max_length = 60)]
        header: Option<String>,
        /// Text below the message.
        #[schema(max_length = 60)]
        footer: Option<String>,
        /// What the message is for: `service` (default) or `marketing`, which recipients can opt
        /// out of.
        #[schema(value_type = Option<String>, format = "Purpose", example = "service")]
        purpose: Option<Purpose>,
    }
}

request_body! {
    /// A button: with an `id` for replies, or with a `url` that it opens.
    #[derive(utoipa::ToSchema)]
    pub(crate) struct ButtonBody {
        /// Label of the button.
        #[schema(max_length = 20)]
        title: String,
        /// Returned with the reply. Unique in the message. Default: the `title`.
        #[schema(max_length = 256)]
        id: Option<String>,
        /// URL that the button opens.
        url: Option<String>,
    }
}

send_request! {
    /// A location on the map.
    #[schema(example = json!({
        "instance": "my-instance",
        "recipient": "+966501234567",
        "latitude": 24.7136,
        "longitude": 46.6753,
        "name": "Our shop",
    }))]
    pub(crate) struct SendLocation {
        /// Degrees north, -90 to 90.
        #[schema(example = 24.7136)]
        latitude: f64,
        /// Degrees east, -180 to 180.
        #[schema(example = 46.6753)]
        longitude: f64,
        /// Name of the place.
        name: Option<String>,
        /// Postal address.
        address: Option<String>,
    }
}

send_request! {
    /// One or more contacts.
    #[schema(example = json!({
        "instance": "my-instance",
        "recipient": "+966501234567",
        "contacts": [{ "name": "Sara", "phone_number": "+966509876543" }],
    }))]
    pub(crate) struct SendContact {
        /// Contacts that the recipient can save.
        #[schema(min_items = 1)]
        contacts: Vec<ContactBody>,
    }
}

request_body! {
    /// A contact that the recipient can save.
    #[derive(utoipa::ToSchema)]
    pub(crate) struct ContactBody {
        /// Name of the person.
        name: String,
        /// Phone number in E.164 format.
        #[schema(example = "+966501234567")]
        phone_number: String,
        /// Email address.
        email: Option<String>,
        /// Company.
        organization: Option<String>,
    }
}

/// Sends a text message with buttons.
///
/// A 201 response means the message is stored durably.
#[utoipa::path(
    post, path = "/send-buttons", operation_id = "send_buttons", tag = "Messages",
    request_body = SendButtons,
    responses((status = 201, body = Data<SentShort>, description = "The message is stored durably."))
)]
pub(crate) async fn send_buttons(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    request: Request,
) -> HandlerResult {
    let (body, mut message) = TypedSend::read::<SendButtons>(&api, &caller, request).await?;
    message.purpose = body.purpose;
    let payload = buttons(body, &mut message.report);
    message.send(payload).await
}

/// Sends a location.
///
/// A 201 response means the message is stored durably.
#[utoipa::path(
    post, path = "/send-location", operation_id = "send_location", tag = "Messages",
    request_body = SendLocation,
    responses((status = 201, body = Data<SentShort>, description = "The message is stored durably."))
)]
pub(crate) async fn send_location(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    request: Request,
) -> HandlerResult {
    let (body, mut message) = TypedSend::read::<SendLocation>(&api, &caller, request).await?;
    let report = &mut message.report;
    let location = Location {
        latitude_e7: degrees("latitude", body.latitude, 90.0, report),
        longitude_e7: degrees("longitude", body.longitude, 180.0, report),
        name: body.name,
        address: body.address,
    };
    message.send(Payload::Location(Box::new(location))).await
}

/// Sends contacts that the recipient can save.
///
/// A 201 response means the message is stored durably.
#[utoipa::path(
    post, path = "/send-contact", operation_id = "send_contact", tag = "Messages",
    request_body = SendContact,
    responses((status = 201, body = Data<SentShort>, description = "The message is stored durably."))
)]
pub(crate) async fn send_contact(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    request: Request,
) -> HandlerResult {
    let (body, mut message) = TypedSend::read::<SendContact>(&api, &caller, request).await?;
    if body.contacts.is_empty() && message.report.is_clean() {
        let error = "must have at least 1 item.";
        message.report.add_error("contacts", error);
    }
    let card = |contact: ContactBody| ContactCard {
        name: contact.name,
        phone_numbers: vec![contact.phone_number],
        email: contact.email,
        organization: contact.organization,
    };
    let cards = body.contacts.into_iter().map(card).collect();
    message.send(Payload::Contacts(cards)).await
}

fn buttons(body: SendButtons, report: &mut ValidationReport) -> Payload {
    let SendButtons {
        header,
        body,
        footer,
        mut buttons,
        ..
    } = body;
    let links = buttons.iter().filter(|button| button.url.is_some()).count();
    if links == 1 && buttons.len() == 1 {
        let button = buttons.remove(0);
        return Payload::Link(Box::new(LinkButton {
            header,
            body,
            footer,
            label: button.title,
            url: button.url.unwrap_or_default(),
        }));
    }
    if links > 0 {
        report.add_error(
            "buttons",
            "must have a single button if it opens a web page.",
        );
    }
    if !(1..=MAX_REPLIES).contains(&buttons.len()) && !report.has("buttons") {
        report.add_error("buttons", format!("must have 1 to {MAX_REPLIES} items."));
    }
    let mut read = Vec::with_capacity(buttons.len());
    for (index, button) in buttons.into_iter().enumerate() {
        let id = button.id.unwrap_or_else(|| button.title.clone());
        if read.iter().any(|other: &Button| other.id == id) {
            report.add_error(format_args!("buttons.{index}.id"), "has a duplicate value.");
        }
        read.push(Button {
            id,
            title: button.title,
        });
    }
    Payload::Buttons(Box::new(Buttons {
        header,
        body,
        footer,
        buttons: read,
    }))
}

/// Converts degrees to units of 1e-7.
fn degrees(name: &str, value: f64, most: f64, report: &mut ValidationReport) -> i32 {
    if !(-most..=most).contains(&value) {
        report.add_error(name, format!("must be between -{most} and {most}."));
    }
    (value * 1e7).round() as i32
}
