//! The conversation with one person and the form for an answer. Their own page shows it, and so does
//! the list of replies.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use askama::Template;
use zajil_contract::causes::code;
use zajil_contract::inbound::GetInbound;
use zajil_contract::instances::InstanceName;
use zajil_contract::people::{GetPerson, PersonDetail, PersonMessage};
use zajil_contract::replies::{ListReplies, RecentReply};
use zajil_contract::route::encoded;
use zajil_contract::time::ApiTime;
use zajil_contract::words::{Direction, FileStatus, MessageType, OptOutScope};

use crate::failure::Failure;
use crate::pages::messages::Previews;
use crate::pages::numbers::{LINKED_PHONE, SIMULATOR, label_of, transport_used};
use crate::pages::replies::is_waiting;
use crate::view::field::Field;
use crate::view::paging::ROWS;
use crate::view::preview::{AttachedFile, Preview};
use crate::view::{OrEmpty, flow_answers};
use crate::visit::Visit;

/// Types of messages whose content may follow under the same key.
const PLACEHOLDERS: [&str; 4] = ["unavailable", "undecryptable", "unsupported", "unknown"];

/// Numbers that are offered for an answer. Few people write to more than two.
const MAX_NUMBERS: usize = 5;

#[derive(Template)]
#[template(path = "replies/conversation.html")]
pub(crate) struct Conversation<'a> {
    visit: &'a Visit,
    person: PersonDetail,
    channels: Channels,
    /// The one to which the person wrote last comes first.
    open_windows: Vec<OpenWindow>,
    reply: Option<RecentReply>,
    bubbles: Vec<Bubble>,
    /// The newest message of this page, which an answer names. Empty if there is none.
    last_seen_id: String,
    has_edited_template: bool,
    /// Whether simulated messages were left out of this page.
    hides_simulated: bool,
    /// The page that follows "Mark as done". Empty to stay on this one.
    pub(crate) after_done: String,
}

struct Bubble {
    line: PersonMessage,
    preview: Preview,
}

/// A number through which the person can get a free text.
struct OpenWindow {
    instance: InstanceName,
    /// `None` on a channel without a limit for answers.
    until: Option<ApiTime>,
}

/// The channels of the numbers in a conversation.
struct Channels {
    by_number: BTreeMap<u64, String>,
    /// Whether any of them is simulated although the account has a real number.
    has_real_beside_simulated: bool,
}

impl askama::filters::HtmlSafe for Conversation<'_> {}

impl<'a> Conversation<'a> {
    pub(crate) async fn read(
        visit: &'a Visit,
        address: &str,
        cursor: Option<&str>,
    ) -> Result<Self, Failure> {
        let call = GetPerson::call(address).cursor(cursor);
        let mut person = visit.get(call.by_sending(true).per_page(ROWS)).await?;
        let channels = Channels::read(visit, &person).await?;
        let mut reply = None;
        let has_deleted = |line: &PersonMessage| line.instance.deleted.is_some();
        if !person.written_to.is_empty() || person.messages.iter().any(has_deleted) {
            let call = ListReplies::call()
                .address(person.addresses.first())
                .before(visit.form.optional("before"));
            reply = visit.list_replies(call.per_page(1)).await?.data.pop();
        }
        let newest = person.messages.iter().max_by_key(|line| line.arrival());
        let last_seen_id = newest.map_or_default(|line| line.id.to_string());
        let (mut open_windows, all) = (OpenWindow::all(&person, &channels), person.messages.len());
        // The answer belongs to the number that got the question, even after a tap on another one.
        let is_question = |line: &&PersonMessage| reply.as_ref().is_some_and(|it| it.id == line.id);
        if let Some(question) = person.messages.iter().find(is_question) {
            open_windows.sort_by_key(|window| window.instance.id != question.instance.id);
        }
        if !visit.form.has("simulated") {
            person
                .messages
                .retain(|line| !channels.is_unreal(&line.instance));
        }
        let hides_simulated = person.messages.len() < all;
        let replaced = replaced_placeholders(visit, &person.messages).await?;
        person.messages.retain(|line| !replaced.contains(&line.id));
        let (mut bubbles, mut previews) = (Vec::new(), Previews::default());
        // The API has the newest message first, and a chat has it last.
        while let Some(line) = person.messages.pop() {
            bubbles.push(Bubble::read(visit, line, &mut previews).await?);
        }
        Ok(Self {
            visit,
            person,
            channels,
            open_windows,
            reply,
            bubbles,
            last_seen_id,
            has_edited_template: previews.has_edited_template,
            hides_simulated,
            after_done: String::new(),
        })
    }

    pub(crate) fn address(&self) -> &str {
        self.person.addresses.first().map_or("", String::as_str)
    }

    pub(crate) fn name(&self) -> &str {
        self.person.name.as_deref().unwrap_or(self.address())
    }

    pub(crate) const fn has_name(&self) -> bool {
        self.person.name.is_some()
    }

    pub(super) fn group_ids(&self) -> &[i64] {
        &self.person.group_ids
    }

    /// The page of the person.
    pub(crate) fn path(&self) -> String {
        format!("/console/people/{}", encoded(self.address()))
    }

    /// The page that is open, to which a sent message leads back.
    fn back(&self) -> String {
        let query = self.visit.form.encoded_without(&["done"]);
        format!("{}?{query}", self.visit.path())
    }

    /// The form that sends a template, through the real number that the conversation had last.
    fn template_link(&self) -> String {
        let used = self
            .bubbles
            .iter()
            .rev()
            .map(|bubble| &bubble.line.instance);
        let mut numbers = self.person.written_to.iter().chain(used);
        let number = numbers.find(|number| self.channels.can_answer(number));
        format!(
            "/console/messages/new?recipient={}&instance={}&back={}&last_seen_id={}",
            encoded(self.address()),
            encoded(number.map_or("", |number| &number.name)),
            encoded(&self.back()),
            self.last_seen_id
        )
    }

    fn is_blocked(&self) -> bool {
        let mut entries = self.person.opt_outs.iter();
        entries.any(|entry| entry.scope == OptOutScope::All)
    }

    pub(super) fn is_marked(&self) -> bool {
        let mut reasons = self.person.no_marketing.iter();
        reasons.any(|reason| reason.code == code::STOPPED_BY_MARK)
    }

    /// Whether a message of the person needs to say which number has received it.
    fn names_receiver(&self, number: &InstanceName) -> bool {
        self.channels.by_number.len() > 1
            || self.channels.of(number) == SIMULATOR
            || number.deleted.is_some()
    }

    fn number_label(&self, number: &InstanceName) -> String {
        label_of(self.visit, number, self.channels.of(number) == SIMULATOR)
    }

    fn numbers(&self) -> Field {
        let field = Field::new("instance", self.visit.translate("Reply from"));
        self.open_windows.iter().fold(field, |field, window| {
            field.option(window.instance.id, self.number_label(&window.instance))
        })
    }
}

impl Channels {
    async fn read(visit: &Visit, person: &PersonDetail) -> Result<Self, Failure> {
        let used = person.messages.iter().map(|line| &line.instance);
        let mut by_number = BTreeMap::new();
        for number in person.written_to.iter().take(MAX_NUMBERS).chain(used) {
            if let Entry::Vacant(unknown) = by_number.entry(number.id) {
                unknown.insert(transport_used(visit, number).await?);
            }
        }
        let has_simulated = by_number.values().any(|transport| transport == SIMULATOR);
        Ok(Self {
            has_real_beside_simulated: has_simulated
                && visit.real_overview().await?.has_real_instance,
            by_number,
        })
    }

    fn of(&self, number: &InstanceName) -> &str {
        self.by_number.get(&number.id).map_or("", String::as_str)
    }

    /// Whether a number must be kept out of the conversation: a message through it looks delivered,
    /// but the person has never seen it.
    fn is_unreal(&self, number: &InstanceName) -> bool {
        self.has_real_beside_simulated && self.of(number) == SIMULATOR
    }

    fn can_answer(&self, number: &InstanceName) -> bool {
        number.deleted.is_none() && !self.is_unreal(number)
    }
}

impl OpenWindow {
    /// Somebody who never wrote is answered through the number that last wrote to them.
    fn all(person: &PersonDetail, channels: &Channels) -> Vec<Self> {
        let can_answer = |number: &&InstanceName| channels.can_answer(number);
        let written_to = person.written_to.iter().take(MAX_NUMBERS);
        let mut numbers = Vec::from_iter(written_to.filter(can_answer));
        if numbers.is_empty() {
            numbers.extend(
                person
                    .messages
                    .iter()
                    .map(|line| &line.instance)
                    .find(can_answer),
            );
        }
        let open = |number: &InstanceName| {
            let mut windows = person.windows.iter();
            let window = windows.find(|window| window.instance.id == number.id);
            let until = window.map(|window| window.open_until);
            let has_no_limit = matches!(channels.of(number), SIMULATOR | LINKED_PHONE);
            (until.is_some() || has_no_limit).then(|| Self {
                instance: number.clone(),
                until,
            })
        };
        numbers.into_iter().filter_map(open).collect()
    }
}

impl Bubble {
    /// The list has only the text of a message, so other types are read one by one.
    async fn read(
        visit: &Visit,
        line: PersonMessage,
        previews: &mut Previews,
    ) -> Result<Self, Failure> {
        let text = flow_answers::readable(&line.message_type, line.content.or_empty());
        let mut preview = Preview::of_kind(&line.message_type, &text);
        let is_text = MessageType::from(&*line.message_type) == MessageType::Text;
        if line.direction == Direction::Outbound && !line.echo && !is_text {
            preview = previews.of(visit, line.id).await?;
        } else if !preview.media.is_empty() {
            let media = visit.get(GetInbound::call(line.id)).await?.media;
            preview.file = media.map(|media| AttachedFile {
                id: media.id.filter(|_| media.status == FileStatus::Available),
                name: media.filename.or_empty().to_owned(),
                mime_type: media.mime_type.into(),
            });
        }
        Ok(Self { line, preview })
    }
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
            let key = visit.get(GetInbound::call(line.id)).await?.message_key.id;
            replaced.extend(open.remove(&key));
            open.extend(is_placeholder.then_some((key, line.id)));
        }
    }
    Ok(replaced)
}
