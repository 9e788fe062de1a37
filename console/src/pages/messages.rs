//! Sent and received messages, one message with its timeline, and the form that sends one.

use std::collections::BTreeMap;

use askama::Template;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Value, json};

use super::composer::{Composer, parameter};
use super::numbers::NumberChoice;
use super::templates;
use crate::api::Named;
use crate::failure::{Failure, Outcome};
use crate::view::paging::Page;
use crate::view::preview::Preview;
use crate::view::trouble::Trouble;
use crate::visit::Visit;

#[derive(Deserialize)]
pub(crate) struct MessageRow {
    pub(crate) id: u64,
    pub(crate) recipient_number: String,
    pub(crate) content: String,
    pub(crate) message_type: String,
    pub(crate) status: String,
    pub(crate) instance: Named,
    pub(crate) error: Option<Trouble>,
    pub(crate) created_at: Timestamp,
}

#[derive(Deserialize)]
pub(crate) struct Message {
    pub(crate) id: u64,
    pub(crate) recipient_number: String,
    pub(crate) message_type: String,
    pub(crate) status: String,
    pub(crate) instance: Named,
    pub(crate) batch_id: Option<u64>,
    pub(crate) priority: String,
    #[serde(default)]
    pub(crate) client_ref: String,
    #[serde(default)]
    pub(crate) channel_message_id: String,
    pub(crate) payload: Value,
    pub(crate) attempts: u8,
    pub(crate) history: Vec<Step>,
    pub(crate) error: Option<Trouble>,
    #[serde(default)]
    pub(crate) held_back: bool,
    pub(crate) waiting_for: Option<String>,
    #[serde(default)]
    pub(crate) waiting_detail: String,
    pub(crate) next_attempt_at: Option<Timestamp>,
}

#[derive(Deserialize)]
pub(crate) struct Step {
    pub(crate) status: String,
    pub(crate) at: Timestamp,
}

#[derive(Deserialize)]
struct Inbound {
    sender: Sender,
    #[serde(default)]
    content: String,
    message_type: String,
    instance: Named,
    received_at: Timestamp,
}

#[derive(Deserialize)]
struct Sender {
    #[serde(default)]
    name: String,
    phone_number: Option<String>,
    #[serde(default)]
    user_id: String,
}

#[derive(Template)]
#[template(path = "messages/sent.html")]
struct SentPage<'a> {
    v: &'a Visit,
    page: Page<MessageRow>,
    numbers: NumberChoice,
}

#[derive(Template)]
#[template(path = "messages/received.html")]
struct ReceivedPage<'a> {
    v: &'a Visit,
    page: Page<Inbound>,
    numbers: NumberChoice,
}

#[derive(Template)]
#[template(path = "messages/show.html")]
struct MessagePage<'a> {
    v: &'a Visit,
    message: Message,
    preview: Preview,
    is_simulated: bool,
}

#[derive(Template)]
#[template(path = "messages/new.html")]
struct NewPage<'a> {
    v: &'a Visit,
    composer: Composer,
}

pub(crate) async fn sent(v: &Visit) -> Outcome {
    let mut page: Page<MessageRow> = v
        .list(
            "/messages",
            &["status", "instance", "from", "to", "batch_id", "client_ref"],
        )
        .await?;
    let mut previews = Previews::default();
    for row in page
        .data
        .iter_mut()
        .filter(|row| row.message_type == "template")
    {
        row.content = previews.of(v, row.id).await?.body;
    }
    let numbers = NumberChoice::read(v).await?;
    v.render(&SentPage { v, page, numbers })
}

pub(crate) async fn received(v: &Visit) -> Outcome {
    let page = v
        .list("/messages/inbound", &["instance", "from", "to"])
        .await?;
    let numbers = NumberChoice::read(v).await?;
    v.render(&ReceivedPage { v, page, numbers })
}

pub(crate) async fn show(v: &Visit) -> Outcome {
    let message: Message = v.get(&format!("/messages/{}", v.id)).await?;
    let mut page = MessagePage {
        v,
        message,
        preview: Preview::default(),
        is_simulated: false,
    };
    if !v.is_poll() {
        let number = &page.message.instance.name;
        page.preview = page.message.preview(&templates::of(v, number).await?);
        page.is_simulated = NumberChoice::transport_of(v, number).await? == "simulator";
    }
    v.render(&page)
}

pub(crate) async fn form(v: &Visit) -> Outcome {
    let composer = Composer::read(v, None).await?;
    v.render(&NewPage { v, composer })
}

pub(crate) async fn send(v: &Visit) -> Outcome {
    let composer = Composer::submitted(v).await?;
    let (text, file) = (
        v.form.optional("content"),
        composer.file.as_ref().map(|file| file.id),
    );
    let (route, mut body) = match (&composer.template, file) {
        (Some(it), _) => {
            let values = composer
                .variables()
                .into_iter()
                .filter_map(|name| Some((name, parameter(v, name)?)));
            let values = Value::from_iter(values.chain(file.map(|id| ("header", id.to_string()))));
            (
                "send-template",
                json!({ "name": it.name, "language": it.language, "parameters": values }),
            )
        }
        (None, Some(id)) => ("send-media", json!({ "media_id": id, "caption": text })),
        (None, None) => ("send", json!({ "content": text })),
    };
    for name in ["instance", "recipient"] {
        body[name] = v.form.text(name).into();
    }
    let reply = v.post(&format!("/messages/{route}"), body).await?;
    v.done(
        &reply,
        "send",
        &format!("/console/messages/{}", reply.data["message_id"]),
    )
}

pub(crate) async fn cancel(v: &Visit) -> Outcome {
    let reply = v
        .post(&format!("/messages/{}/cancel", v.id), json!({}))
        .await?;
    v.done(&reply, "cancel", &format!("/console/messages/{}", v.id))
}

/// Fills in the messages of a page. It reads the templates of each number once.
#[derive(Default)]
pub(super) struct Previews(BTreeMap<u64, Vec<templates::ChannelTemplate>>);

impl Previews {
    pub(super) async fn of(&mut self, v: &Visit, id: u64) -> Result<Preview, Failure> {
        let message: Message = v.get(&format!("/messages/{id}")).await?;
        let known = self.0.entry(message.instance.id).or_default();
        if known.is_empty() {
            *known = templates::of(v, &message.instance.name).await?;
        }
        Ok(message.preview(known))
    }
}

impl Message {
    /// A template that has been deleted is shown by its name.
    pub(crate) fn preview(&self, templates: &[templates::ChannelTemplate]) -> Preview {
        let template = templates
            .iter()
            .find(|it| self.payload["name"] == it.name && self.payload["language"] == it.language);
        Preview::of_message(
            &self.message_type,
            &self.payload,
            template.map_or(&Value::Null, |it| &it.components),
        )
    }
}

impl Sender {
    fn address(&self) -> &str {
        self.phone_number.as_ref().unwrap_or(&self.user_id)
    }
}
