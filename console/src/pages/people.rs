//! The page of one person: the conversation, an answer, their mark, their export and erasure.

mod conversation;
mod unseen;

use askama::Template;
use zajil_client::Client;
use zajil_contract::batches::PersonInBatch;
use zajil_contract::contacts::ListContactGroups;
use zajil_contract::media::{GetMediaContent, UploadMedia};
use zajil_contract::people::{ErasePerson, ExportPerson, GetPerson, UnmarkPerson};
use zajil_contract::route::encoded;
use zajil_contract::sends::{MediaRequest, SendMedia, SendMessage, TextRequest};

use super::contacts::group_name;
use crate::failure::{Failure, Outcome};
use crate::security::own_page;
use crate::view::notice::Notice;
use crate::visit::Visit;
pub(super) use conversation::Conversation;
pub(super) use unseen::ask_again;

#[derive(Template)]
#[template(path = "messages/person.html")]
struct PersonPage<'a> {
    visit: &'a Visit,
    conversation: Conversation<'a>,
    /// Ids and names.
    groups: Vec<(i64, String)>,
    campaign: Option<PersonInBatch>,
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let read = Conversation::read(visit, &visit.id, visit.form.optional("cursor"));
    let conversation = Box::pin(read).await?;
    let (ids, mut groups) = (conversation.group_ids(), Vec::new());
    if !ids.is_empty() && !visit.is_poll() {
        let all = visit.get(ListContactGroups::call()).await?;
        groups.extend(ids.iter().map(|id| (*id, group_name(id, &all))));
    }
    let mut campaign = None;
    if let Some(id) = visit.form.optional("batch_id").filter(|_| !visit.is_poll()) {
        let call = GetPerson::call(&visit.id).batch_id(id);
        campaign = visit.get(call.per_page(1)).await?.batch;
    }
    visit.render(&PersonPage {
        visit,
        conversation,
        groups,
        campaign,
    })
}

pub(crate) async fn answer(visit: &Visit) -> Outcome {
    ask_again(visit, Box::pin(send_answer(visit)).await).await
}

/// Returns the `recipient` or the `contact_id` for the message of a form.
///
/// A contact is addressed by its id, so that the API obeys its answers, and refuses a phone number
/// that it has left. Only a template can be marketing. So other messages keep their address unless
/// the person has moved, because a reply belongs into the chat in which the person wrote.
pub(super) async fn addressee(
    visit: &Visit,
    is_template: bool,
) -> Result<(Option<&str>, Option<u64>), Failure> {
    let Some(recipient) = visit.form.optional("recipient") else {
        return Ok((None, None));
    };
    let call = GetPerson::call(recipient.trim()).per_page(1);
    let person = visit.api().find(call).await?;
    let person = person.filter(|person| is_template || person.moved_to.is_some());
    let contact = person.and_then(|person| person.contact_id);
    Ok((contact.is_none().then_some(recipient), contact))
}

pub(crate) async fn unmark(visit: &Visit) -> Outcome {
    let next = format!("/console/people/{}", encoded(&visit.id));
    let call = UnmarkPerson::call(&visit.id);
    visit.submit(call, "mark_ended", &next).await
}

/// A POST, because it writes to the audit log.
pub(crate) async fn export(visit: &Visit) -> Outcome {
    visit.api().download(ExportPerson::call(&visit.id)).await
}

pub(crate) async fn erase(visit: &Visit) -> Outcome {
    let reply = visit.api().call(ErasePerson::call(&visit.id)).await?;
    let notice = Notice::new(visit, &reply, "erase", "/console/messages");
    notice.unconfirmed(&reply.data.missing).answer()
}

/// The API marks every file as a download in a sandbox. The elements for pictures, audio and video
/// show it nevertheless.
pub(crate) async fn file(visit: &Visit) -> Outcome {
    visit.api().download(GetMediaContent::call(&visit.id)).await
}

/// Sends a text, or a file with the text as its caption.
async fn send_answer(visit: &Visit) -> Outcome {
    let (form, own) = (
        &visit.form,
        format!("/console/people/{}", encoded(&visit.id)),
    );
    let next = form.optional("back").map_or(&*own, own_page);
    let (instance, (recipient, contact)) =
        (form.optional("instance"), addressee(visit, false).await?);
    if let Some(id) = Box::pin(store_attachment(visit)).await? {
        let message = MediaRequest::fields()
            .instance(instance)
            .recipient(recipient)
            .contact_id(contact)
            .last_seen_id(form.number("last_seen_id"))
            .media_id(id)
            .caption(form.optional("content"));
        let sent = visit.submit(SendMedia::call(message), "send", next).await;
        return sent.map_err(|failure| {
            failure
                .at("caption", "content")
                .at("media_id", "attachment")
        });
    }
    if !form.has("content") {
        let why = visit.translate("Write a message or attach a file.");
        return Err(Failure::field("content", why));
    }
    let message = TextRequest::fields()
        .instance(instance)
        .recipient(recipient)
        .contact_id(contact)
        .last_seen_id(form.number("last_seen_id"))
        .content(form.optional("content"));
    visit.submit(SendMessage::call(message), "send", next).await
}

/// Returns the id of the file that came with the form, if any.
async fn store_attachment(visit: &Visit) -> Result<Option<u64>, Failure> {
    let Some(file) = visit.form.take_file() else {
        return Ok(None);
    };
    let api = visit.api();
    let call = UploadMedia::call().filename(visit.form.optional("filename"));
    let stored = api.upload(call, "application/octet-stream", file).await;
    Ok(Some(
        stored
            .map_err(|failure| failure.at("file", "attachment"))?
            .data
            .id,
    ))
}
