//! One number, live: its connection, its limits, and the code that links a phone.

use std::collections::BTreeMap;

use askama::Template;
use serde::Deserialize;

use crate::failure::Outcome;
use crate::pages::rules::Rate;
use crate::view::counts::Count;
use crate::view::trouble::Trouble;
use crate::visit::Visit;

#[derive(Deserialize)]
struct Number {
    instance_name: String,
    #[serde(default)]
    phone_number: String,
    transport: String,
    transport_settings: BTreeMap<String, String>,
    connection_status: String,
    reason: Option<String>,
    #[serde(default)]
    session_detail: String,
    paused: bool,
    held: bool,
    depth: BTreeMap<String, u64>,
    pacing: Pacing,
    quality: Option<String>,
    first_contacts: Option<FirstContacts>,
    holds: Vec<Trouble>,
    #[serde(default)]
    channel_warnings: Vec<Trouble>,
    webhook_url: Option<String>,
}

#[derive(Deserialize)]
struct Pacing {
    rate: Rate,
    daily_cap: Option<u64>,
}

#[derive(Deserialize)]
struct FirstContacts {
    used: Count,
    limit: Option<Count>,
}

#[derive(Deserialize)]
struct Pairing {
    status: String,
    #[serde(default)]
    qr_svg: String,
    #[serde(default)]
    remedy: String,
}

#[derive(Template)]
#[template(path = "numbers/show.html")]
struct NumberPage<'a> {
    v: &'a Visit,
    number: Number,
    pairing: Option<Pairing>,
}

pub(crate) async fn show(v: &Visit) -> Outcome {
    let number: Number = v.get(&format!("/instances/{}", v.id)).await?;
    let mut pairing = None;
    if number.needs_pairing() && v.is_admin() {
        pairing = v.find(&format!("/instances/{}/pairing", v.id)).await?;
    }
    v.render(&NumberPage { v, number, pairing })
}

impl Number {
    fn is_phone(&self) -> bool {
        self.transport == "web" || self.transport_settings.contains_key("pairing")
    }

    fn needs_pairing(&self) -> bool {
        self.is_phone()
            && (self.phone_number.is_empty()
                || matches!(self.reason.as_deref(), Some("unpaired" | "logged_out")))
    }

    /// A code of the list `number`.
    fn state(&self) -> &str {
        match (self.paused || self.held, self.holds.is_empty()) {
            (true, _) => "paused",
            (false, false) => "restricted",
            (false, true) => &self.connection_status,
        }
    }

    fn waiting(&self) -> Count {
        Count(self.depth.values().sum())
    }

    fn daily_cap(&self) -> String {
        self.pacing
            .daily_cap
            .map(|cap| cap.to_string())
            .unwrap_or_default()
    }

    /// Without `api.public_url`, the API knows only the path.
    fn callback_url(&self, v: &Visit) -> Option<String> {
        let url = self.webhook_url.as_ref()?;
        Some(if url.starts_with('/') {
            v.origin() + url
        } else {
            url.clone()
        })
    }
}

impl Pairing {
    /// The API draws it from squares alone, so it has no text of anybody.
    fn picture(&self) -> &str {
        self.qr_svg
            .find("<svg")
            .map_or("", |start| &self.qr_svg[start..])
    }
}
