//! Sent and received messages, one message with its timeline, and the form that sends one.

use std::collections::BTreeMap;

use askama::Template;
use zajil_client::{Client, Reply};
use zajil_contract::channel_templates::ListedChannelTemplate;
use zajil_contract::inbound::{Inbound, ListInbound};
use zajil_contract::instances::InstanceName;
use zajil_contract::messages::{CancelMessage, GetMessage, MessageDetail, MessageSummary};
use zajil_contract::overview::ListSentMessages;
use zajil_contract::sends::{
    MediaRequest, SendMedia, SendMessage, SendTemplate, TemplateRequest, TextRequest,
};
use zajil_contract::words::{MessagePriority, MessageType, Status};

use super::composer::{Composer, parameter};
use super::numbers::{NumberChoice, SIMULATOR, transport_used};
use super::people::{addressee, ask_again};
use super::templates;
use crate::failure::{Failure, Outcome};
use crate::security::own_page;
use crate::view::OrEmpty;
use crate::view::counts::filter_of;
use crate::view::notice::Notice;
use crate::view::paging::{Page, ROWS};
use crate::view::preview::Preview;
use crate::view::trouble::AsTrouble;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "messages/sent.html")]
struct SentPage<'a> {
    visit: &'a Visit,
    page: Page<MessageSummary>,
    numbers: NumberChoice,
}

#[derive(Template)]
#[template(path = "messages/received.html")]
struct ReceivedPage<'a> {
    visit: &'a Visit,
    page: Page<Inbound>,
    numbers: NumberChoice,
}

#[derive(Template)]
#[template(path = "messages/show.html")]
struct MessagePage<'a> {
    visit: &'a Visit,
    message: MessageDetail,
    preview: Preview,
    is_simulated: bool,
}

#[derive(Template)]
#[template(path = "messages/new.html")]
struct NewPage<'a> {
    visit: &'a Visit,
    composer: Composer,
}

pub(crate) async fn sent(visit: &Visit) -> Outcome {
    let numbers = NumberChoice::read(visit).await?;
    // Simulated messages are listed only if they are asked for, or if there are no others.
    let is_narrowed = ["instance", "batch_id", "client_ref"]
        .iter()
        .any(|name| visit.form.has(name));
    let (status, skipped) = filter_of(visit.form.optional("status"));
    let call = ListSentMessages::call()
        .real_only(numbers.has_real() && !is_narrowed)
        .status(status)
        .skipped(skipped)
        .instance(visit.form.optional("instance"))
        .from(visit.form.optional("from"))
        .to(visit.form.optional("to"))
        .batch_id(visit.form.optional("batch_id"))
        .client_ref(visit.form.optional("client_ref"))
        .cursor(visit.form.optional("cursor"));
    let mut list = visit.get(call.per_page(ROWS)).await?;
    for row in &mut list.data {
        // The list has the name of a template, and people know it by its text.
        if let Some(sent) = list.templates.iter().find(|it| it.message_id == row.id) {
            let parts = sent.components.as_ref();
            row.content = Preview::of_message(row.message_type.as_str(), &sent.payload, parts).body;
        }
    }
    let page = Page {
        rows: list.data,
        next_cursor: list.next_cursor,
    };
    visit.render(&SentPage {
        visit,
        page,
        numbers,
    })
}

pub(crate) async fn received(visit: &Visit) -> Outcome {
    let call = ListInbound::call()
        .instance(visit.form.optional("instance"))
        .from(visit.form.optional("from"))
        .to(visit.form.optional("to"));
    let page = visit.list(call).await?;
    let numbers = NumberChoice::read(visit).await?;
    visit.render(&ReceivedPage {
        visit,
        page,
        numbers,
    })
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let message = visit.get(GetMessage::call(&visit.id)).await?;
    let mut page = MessagePage {
        visit,
        message,
        preview: Preview::default(),
        is_simulated: false,
    };
    if !visit.is_poll() {
        let number = &page.message.instance;
        page.preview = preview(&page.message, &templates_used(visit, number).await?);
        page.is_simulated = transport_used(visit, number).await? == SIMULATOR;
    }
    visit.render(&page)
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let composer = Composer::read(visit, None).await?;
    visit.render(&NewPage { visit, composer })
}

pub(crate) async fn send(visit: &Visit) -> Outcome {
    ask_again(visit, Box::pin(send_composed(visit)).await).await
}

pub(crate) async fn cancel(visit: &Visit) -> Outcome {
    let next = format!("/console/messages/{}", visit.id);
    let call = CancelMessage::call(&visit.id);
    visit.submit(call, "cancel", &next).await
}

/// Fills in the messages of a page. It reads the templates of each number once.
#[derive(Default)]
pub(super) struct Previews {
    templates: BTreeMap<u64, Vec<ListedChannelTemplate>>,
    /// Whether a template was edited after its message, so that the preview has other words.
    pub(super) has_edited_template: bool,
}

impl Previews {
    pub(super) async fn of(&mut self, visit: &Visit, id: u64) -> Result<Preview, Failure> {
        let message = visit.get(GetMessage::call(id)).await?;
        let known = self.templates.entry(message.instance.id).or_default();
        if known.is_empty() {
            *known = templates_used(visit, &message.instance).await?;
        }
        let edited_at = template_of(&message, known).and_then(|template| template.edited_at);
        self.has_edited_template |= edited_at > Some(message.created_at);
        Ok(preview(&message, known))
    }
}

/// Returns none for a deleted number. Those of a new number with its name may have other words.
async fn templates_used(
    visit: &Visit,
    number: &InstanceName,
) -> Result<Vec<ListedChannelTemplate>, Failure> {
    if number.deleted.is_some() {
        return Ok(Vec::new());
    }
    templates::of(visit, &number.name).await
}

async fn send_composed(visit: &Visit) -> Outcome {
    let composer = Composer::submitted(visit).await?;
    let (api, form) = (visit.api(), &visit.form);
    let instance = form.text("instance");
    let (recipient, contact) = addressee(visit, composer.template.is_some()).await?;
    let file = composer.file.as_ref().map(|file| file.id);
    if let Some(template) = &composer.template {
        let names = composer.variables().into_iter();
        let values = names.filter_map(|name| Some((name, parameter(visit, name)?)));
        let values = BTreeMap::from_iter(values.chain(file.map(|id| ("header", id.to_string()))));
        let message = TemplateRequest::fields()
            .instance(instance)
            .recipient(recipient)
            .contact_id(contact)
            .last_seen_id(form.number("last_seen_id"))
            .name(&template.name)
            .language(&template.language)
            .parameters(values);
        let reply = api.call(SendTemplate::call(message)).await?;
        lead_to_message(visit, &reply, reply.data.message_id)
    } else if let Some(id) = file {
        let message = MediaRequest::fields()
            .instance(instance)
            .recipient(recipient)
            .contact_id(contact)
            .last_seen_id(form.number("last_seen_id"))
            .media_id(id)
            .caption(form.optional("content"));
        let reply = api.call(SendMedia::call(message)).await?;
        lead_to_message(visit, &reply, reply.data.message_id)
    } else {
        let message = TextRequest::fields()
            .instance(instance)
            .recipient(recipient)
            .contact_id(contact)
            .last_seen_id(form.number("last_seen_id"))
            .content(form.optional("content"));
        let reply = api.call(SendMessage::call(message)).await?;
        lead_to_message(visit, &reply, reply.data.message_id)
    }
}

/// A template that has been deleted is shown by its name.
fn preview(message: &MessageDetail, templates: &[ListedChannelTemplate]) -> Preview {
    let payload = &message.payload;
    let components = template_of(message, templates).map(|template| &template.components);
    Preview::of_message(message.message_type.as_str(), payload, components).with_file_of(message)
}

fn template_of<'a>(
    message: &MessageDetail,
    templates: &'a [ListedChannelTemplate],
) -> Option<&'a ListedChannelTemplate> {
    let payload = &message.payload;
    templates.iter().find(|template| {
        payload["name"] == *template.name && payload["language"] == *template.language
    })
}

/// A message that was begun in a conversation leads back to it.
fn lead_to_message<T>(visit: &Visit, reply: &Reply<T>, id: u64) -> Outcome {
    let message = format!("/console/messages/{id}");
    let next = visit.form.optional("back").map_or(&*message, own_page);
    Notice::new(visit, reply, "send", next).answer()
}
