//! The conversation with one person: an answer, their files, and their export and erasure.

use std::collections::BTreeMap;

use askama::Template;
use http::HeaderValue;
use zajil_client::Client;
use zajil_contract::inbound::GetInbound;
use zajil_contract::instances::InstanceName;
use zajil_contract::media::GetMediaContent;
use zajil_contract::overview::GetOverview;
use zajil_contract::people::{ErasePerson, ExportPerson, GetPerson, PersonDetail, PersonMessage};
use zajil_contract::replies::{ListReplies, RecentReply};
use zajil_contract::route::encoded;
use zajil_contract::sends::{SendMessage, TextRequest};
use zajil_contract::time::ApiTime;
use zajil_contract::words::{Direction, FileStatus, MessageType, OptOutScope};

use super::messages::Previews;
use super::numbers::{LINKED_PHONE, SIMULATOR, transport_of};
use crate::failure::{Failure, Outcome};
use crate::view::OrEmpty;
use crate::view::field::Field;
use crate::view::notice::Notice;
use crate::view::paging::ROWS;
use crate::view::preview::{Preview, is_picture};
use crate::visit::Visit;

/// Types of messages whose content may follow under the same key.
const PLACEHOLDERS: [&str; 2] = ["unavailable", "undecryptable"];

/// Numbers that are offered for an answer. Few people write to more than two.
const MAX_NUMBERS: usize = 5;

struct Bubble {
    line: PersonMessage,
    preview: Preview,
    /// The id of a received file that can be downloaded.
    file: Option<u64>,
}

/// A number through which the person can get a free text.
struct OpenWindow {
    instance: InstanceName,
    /// `None` on a channel without a limit for answers.
    until: Option<ApiTime>,
}

#[derive(Template)]
#[template(path = "messages/person.html")]
struct PersonPage<'a> {
    visit: &'a Visit,
    person: PersonDetail,
    /// The one to which the person wrote last comes first.
    open_windows: Vec<OpenWindow>,
    reply: Option<RecentReply>,
    bubbles: Vec<Bubble>,
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let call = GetPerson::call(&visit.id).cursor(visit.form.optional("cursor"));
    let mut person = visit
        .api()
        .get(call.by_sending(true).per_page(ROWS))
        .await?;
    let open_windows = OpenWindow::all(visit, &person).await?;
    let mut reply = None;
    if !person.written_to.is_empty() {
        let call = ListReplies::call().address(person.addresses.first());
        reply = visit.list_replies(call.per_page(1)).await?.data.pop();
    }
    let replaced = replaced_placeholders(visit, &person.messages).await?;
    person.messages.retain(|line| !replaced.contains(&line.id));
    let (mut bubbles, mut previews) = (Vec::new(), Previews::default());
    // The API has the newest message first, and a chat has it last.
    while let Some(line) = person.messages.pop() {
        bubbles.push(Bubble::read(visit, line, &mut previews).await?);
    }
    visit.render(&PersonPage {
        visit,
        person,
        open_windows,
        reply,
        bubbles,
    })
}

pub(crate) async fn answer(visit: &Visit) -> Outcome {
    let message = TextRequest::fields()
        .instance(visit.form.optional("instance"))
        .recipient(visit.form.optional("recipient"))
        .content(visit.form.optional("content"));
    let next = format!("/console/people/{}", encoded(&visit.id));
    visit
        .submit(SendMessage::call(message), "send", &next)
        .await
}

/// A POST, because it writes to the audit log.
pub(crate) async fn export(visit: &Visit) -> Outcome {
    let mut response = visit.api().download(ExportPerson::call(&visit.id)).await?;
    response.headers_mut().insert(
        "content-disposition",
        HeaderValue::from_static("attachment; filename=person.json"),
    );
    Ok(response)
}

pub(crate) async fn erase(visit: &Visit) -> Outcome {
    let reply = visit.api().call(ErasePerson::call(&visit.id)).await?;
    let notice = Notice::new(visit, &reply, "erase", "/console/messages");
    notice.unconfirmed(&reply.data.missing).answer()
}

/// The API marks every file as a download in a sandbox. An `img` shows a picture nevertheless.
pub(crate) async fn file(visit: &Visit) -> Outcome {
    visit.api().download(GetMediaContent::call(&visit.id)).await
}

/// Returns the ids of those whose content has followed. Reads nothing if there is no placeholder.
async fn replaced_placeholders(
    visit: &Visit,
    lines: &[PersonMessage],
) -> Result<Vec<u64>, Failure> {
    let (mut open, mut replaced) = (BTreeMap::<String, u64>::new(), Vec::new());
    for line in lines.iter().rev() {
        let is_placeholder = PLACEHOLDERS.contains(&&*line.message_type);
        if line.direction == Direction::Inbound && (is_placeholder || !open.is_empty()) {
            let key = visit
                .api()
                .get(GetInbound::call(line.id))
                .await?
                .message_key
                .id;
            replaced.extend(open.remove(&key));
            open.extend(is_placeholder.then_some((key, line.id)));
        }
    }
    Ok(replaced)
}

impl OpenWindow {
    /// Somebody who never wrote is answered through the number that last wrote to them. Once the
    /// account has a real number, that is never a simulated one: the answer would look delivered.
    async fn all(visit: &Visit, person: &PersonDetail) -> Result<Vec<Self>, Failure> {
        let mut numbers = Vec::from_iter(person.written_to.iter().take(MAX_NUMBERS));
        if numbers.is_empty() {
            for number in person.messages.iter().map(|line| &line.instance) {
                if numbers.len() < MAX_NUMBERS && numbers.iter().all(|seen| seen.id != number.id) {
                    numbers.push(number);
                }
            }
        }
        let mut open = Vec::new();
        for number in numbers {
            let window = person
                .windows
                .iter()
                .find(|window| window.instance.id == number.id);
            let until = window.map(|window| window.open_until);
            let transport = transport_of(visit, &number.name).await?;
            let is_simulated = transport == SIMULATOR;
            if is_simulated
                && visit
                    .api()
                    .get(GetOverview::call())
                    .await?
                    .has_real_instance
            {
                continue;
            }
            if until.is_some() || is_simulated || transport == LINKED_PHONE {
                open.push(Self {
                    instance: number.clone(),
                    until,
                });
            }
            if person.written_to.is_empty() {
                break;
            }
        }
        Ok(open)
    }
}

impl Bubble {
    /// The list has only the text of a message, so other types are read one by one.
    async fn read(
        visit: &Visit,
        line: PersonMessage,
        previews: &mut Previews,
    ) -> Result<Self, Failure> {
        let mut preview = Preview::of_kind(&line.message_type, line.content.or_empty());
        let is_text = MessageType::from(&*line.message_type) == MessageType::Text;
        let mut file = None;
        if line.direction == Direction::Outbound && !line.echo && !is_text {
            preview = previews.of(visit, line.id).await?;
        } else if !preview.media.is_empty()
            && let Some(media) = visit.api().get(GetInbound::call(line.id)).await?.media
        {
            file = media.id.filter(|_| media.status == FileStatus::Available);
            preview.picture = file.filter(|_| is_picture(&media.mime_type));
        }
        Ok(Self {
            line,
            preview,
            file,
        })
    }
}

impl PersonPage<'_> {
    fn address(&self) -> &str {
        self.person.addresses.first().unwrap_or(&self.visit.id)
    }

    fn name(&self) -> &str {
        self.person.name.as_deref().unwrap_or(self.address())
    }

    /// The widest one, if the person and the account both have an entry.
    fn opt_out(&self) -> Option<&OptOutScope> {
        let scopes = self.person.opt_outs.iter().map(|entry| &entry.scope);
        scopes.max_by_key(|scope| **scope == OptOutScope::All)
    }

    fn may_answer(&self) -> bool {
        self.visit.may_send() && self.opt_out() != Some(&OptOutScope::All)
    }

    fn numbers(&self) -> Field {
        let visit = self.visit;
        let field = Field::new("instance", visit.translate("Answer through"));
        self.open_windows.iter().fold(field, |field, window| {
            field.option(window.instance.id, &window.instance.name)
        })
    }
}
