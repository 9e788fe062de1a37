//! Routes that send a text with buttons, a location, or contacts.

use zajil_contract::sends::meta_content::MAX_REPLIES;
use zajil_contract::sends::{
    ButtonsRequest, ContactBody, SendButtons, SendContact, SendLocation, SentShort,
};
use zajil_contract::validate::ValidationReport;
use zajil_model::message::{Button, Buttons, ContactCard, LinkButton, Location, Payload};
use zajil_model::problem;

use super::typed::TypedSend;
use crate::call::{Call, Reply};
use crate::edge::error::Answer;

pub(super) async fn send_buttons(call: &Call<SendButtons>) -> Answer<Reply<SentShort>> {
    let (body, mut message) = TypedSend::read(call).await?;
    let payload = buttons(body, &mut message.report);
    message.send(payload).await
}

pub(super) async fn send_location(call: &Call<SendLocation>) -> Answer<Reply<SentShort>> {
    let (body, mut message) = TypedSend::read(call).await?;
    let report = &mut message.report;
    let location = Location {
        latitude_e7: degrees("latitude", body.latitude, 90.0, report),
        longitude_e7: degrees("longitude", body.longitude, 180.0, report),
        name: body.name,
        address: body.address,
    };
    message.send(Payload::Location(Box::new(location))).await
}

pub(super) async fn send_contact(call: &Call<SendContact>) -> Answer<Reply<SentShort>> {
    let (body, mut message) = TypedSend::read(call).await?;
    if body.contacts.is_empty() && message.report.is_clean() {
        message.report.add_error("contacts", problem::no_item());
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

fn buttons(body: ButtonsRequest, report: &mut ValidationReport) -> Payload {
    let ButtonsRequest {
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
        report.add_error("buttons", problem::link_button_not_alone());
    }
    if !(1..=MAX_REPLIES).contains(&buttons.len()) && !report.has("buttons") {
        report.add_error("buttons", problem::wrong_count(MAX_REPLIES));
    }
    let mut read = Vec::with_capacity(buttons.len());
    for (index, button) in buttons.into_iter().enumerate() {
        let id = button.id.unwrap_or_else(|| button.title.clone());
        if read.iter().any(|other: &Button| other.id == id) {
            report.add_error(format_args!("buttons.{index}.id"), problem::duplicate());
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
        report.add_error(name, problem::out_of_range(-most, most));
    }
    (value * 1e7).round() as i32
}
