//! The conversation of a proof: the first message, the user's replies, and each kind of answer.

use serde_json::json;
use zajil_contract::inbound::{GetInbound, Inbound, ReadInbound};
use zajil_contract::media::UploadMedia;
use zajil_contract::messages::GetMessage;
use zajil_contract::people::GetPerson;
use zajil_contract::sends::{
    ButtonsRequest, ListRequest, MediaRequest, ReactionRequest, SendButtons, SendList, SendMedia,
    SendMessage, SendReaction, SendTemplate, TemplateRequest, TextRequest,
};
use zajil_contract::words::Status::{Delivered, Failed, Pending, Processing, Read, Sent};
use zajil_contract::words::{Direction, FileStatus, MessageType};
use zajil_transport::proof::{LANGUAGE, SAMPLE_TEMPLATE};
use zajil_transport::wamid::Wamid;

use super::assumptions::Assumption::FirstMessage;
use super::session::{Session, Tried, differs, expect, not_tried};
use crate::client::Client;

/// The shortest time to live, so that no message leaves long after the proof.
pub(super) const TTL: u32 = 60;

const PICTURE: &[u8] = include_bytes!("picture.png");

const SENT: &str = ".statuses[].status = sent";
const DELIVERED: &str = ".statuses[].status = delivered";
const READ: &str = ".statuses[].status = read";

/// Phones need not confirm these.
const CHANGES: [MessageType; 3] = [
    MessageType::Reaction,
    MessageType::Edit,
    MessageType::Delete,
];

macro_rules! addressed {
    ($request:ident, $session:ident) => {
        $request::fields()
            .instance(&$session.args.instance)
            .recipient($session.args.to.to_string())
            .ttl(TTL)
    };
}
pub(super) use addressed;

impl Session<'_> {
    pub(super) async fn send_sample(&mut self) -> Tried {
        let body = addressed!(TemplateRequest, self)
            .name(SAMPLE_TEMPLATE)
            .language(LANGUAGE);
        self.first_message = self.call(SendTemplate::call(body)).await?.message_id;
        self.deliver(self.first_message).await
    }

    pub(super) async fn read_receipts(&mut self) -> Tried {
        const ID: &str = "biz_opaque_callback_data";
        expect(self.delivery_shows(ID), format!("statuses lack {ID}"))?;
        while self.poll().await? {
            let message = self.call(GetMessage::call(self.first_message)).await?;
            if matches!(message.status, Delivered | Read) && self.first_shows(&[SENT, ID]) {
                return Ok(());
            }
        }
        differs("`sent` is missing, or Zajil does not recognise its message")
    }

    pub(super) async fn read_pricing(&mut self) -> Tried {
        while !self.delivery_shows(".pricing.type = ") {
            // `read` may overtake `delivered`, which then has the price.
            let may_come = !self.first_shows(&[DELIVERED]) && self.poll().await?;
            expect(may_come, "its type is missing or new: costs may be wrong")?;
        }
        let is_known = self.delivery_shows(".pricing.category = ");
        expect(is_known, "its category is missing or new")
    }

    pub(super) async fn read_recipient(&mut self) -> Tried {
        let is_named =
            self.delivery_shows(".recipient_id") || self.delivery_shows(".recipient_user_id");
        expect(is_named, "they have neither a number nor a user id")
    }

    pub(super) async fn receive_reply(&mut self) -> Tried {
        self.say("\nOn your phone: hold the message, choose Reply, and send the word hello.\n");
        self.reply = Some(self.receive("text", self.first_message).await?);
        Ok(())
    }

    pub(super) async fn read_quote(&mut self) -> Tried {
        let is_quoted = self.reply()?.reply_to == Some(self.first_message);
        expect(is_quoted, "if you did not choose Reply, repeat the proof")
    }

    /// A message has an id with the person's phone number, and one with their user id. Zajil matches
    /// them by the token inside, which it finds only in ids of the known structure.
    pub(super) async fn read_ids(&mut self) -> Tried {
        let sent = self.call(GetMessage::call(self.first_message)).await?;
        let sent = sent.channel_message_id.unwrap_or_default();
        let by_business = |id: &str| Wamid::parse(id).map(|id| id.is_by_business());
        let sides = [
            by_business(&sent),
            by_business(&self.reply()?.message_key.id),
        ];
        let why = "the structure is new: a quote by the other form will not find its message";
        expect(sides == [Some(true), Some(false)], why)
    }

    pub(super) async fn read_window(&mut self) -> Tried {
        let windows = self.call(GetPerson::call(self.args.to)).await?.windows;
        let instance = self.reply()?.instance.id;
        let is_open = windows.iter().any(|open| open.instance.id == instance);
        expect(is_open, "Zajil has no open window for your number")
    }

    pub(super) async fn receive_photo(&mut self) -> Tried {
        self.say("\nOn your phone: send a photo of anything.\n");
        let id = self.receive("image", self.first_message).await?.id;
        loop {
            let file = self.call(GetInbound::call(id)).await?.media;
            let status = file.map_or(FileStatus::Gone, |file| file.status);
            if status != FileStatus::Pending || !self.poll().await? {
                return expect(status == FileStatus::Available, format!("it is {status}"));
            }
        }
    }

    pub(super) async fn mark_read(&mut self) -> Tried {
        self.call(ReadInbound::call(self.reply()?.id)).await?;
        Ok(())
    }

    pub(super) async fn send_text(&mut self) -> Tried {
        let body = addressed!(TextRequest, self)
            .content("Your reply has arrived.")
            .reply_to(&self.reply()?.message_key.id);
        let sent = self.call(SendMessage::call(body)).await?;
        self.deliver(sent.message_id).await
    }

    pub(super) async fn send_buttons(&mut self) -> Tried {
        let body = addressed!(ButtonsRequest, self)
            .body("You need not tap these buttons.")
            .buttons(json!([{ "title": "Tea" }, { "title": "Coffee" }]));
        let sent = self.call(SendButtons::call(body)).await?;
        self.deliver(sent.message_id).await
    }

    pub(super) async fn send_list(&mut self) -> Tried {
        let body = addressed!(ListRequest, self)
            .title("Menu")
            .description("You need not open this list.")
            .button_text("Open")
            .sections(json!([{ "title": "Drinks", "rows": [{ "title": "Tea", "rowId": "tea" }] }]));
        let sent = self.call(SendList::call(body)).await?;
        self.deliver(sent.message_id).await
    }

    pub(super) async fn send_picture(&mut self) -> Tried {
        let body = addressed!(MediaRequest, self).media_id(self.picture().await?);
        let sent = self.call(SendMedia::call(body)).await?;
        self.deliver(sent.message_id).await
    }

    pub(super) async fn send_reaction(&mut self) -> Tried {
        let body = ReactionRequest::fields().instance(&self.args.instance);
        let body = body.message_key(&self.reply()?.message_key).reaction("👍");
        let sent = self.call(SendReaction::call(body.ttl(TTL))).await?;
        self.deliver(sent.message_id).await
    }

    /// An account stores each content once, so a repeated upload adds no file.
    pub(super) async fn picture(&self) -> Tried<u64> {
        let stored = self
            .client
            .upload(UploadMedia::call(), "image/png", PICTURE.into());
        Ok(stored.await?.data.id)
    }

    pub(super) async fn deliver(&mut self, id: u64) -> Tried {
        match self.outcome(id).await? {
            None => Ok(()),
            Some(131_030) => not_tried("add your phone as a recipient under Step 1. Try it out"),
            Some(130_472 | 131_049 | 131_050 | 131_066) => {
                not_tried("Meta sends this phone no marketing")
            }
            Some(code) => differs(format!("error {code}: see `zajil message show {id}`")),
        }
    }

    /// Waits for the delivery of a message, or for Meta's error code. Statuses are found by Meta's
    /// id, so that this works even if the engine does not understand them.
    pub(super) async fn outcome(&mut self, id: u64) -> Tried<Option<u32>> {
        loop {
            let message = self.call(GetMessage::call(id)).await?;
            if let Some(id) = &message.channel_message_id {
                self.follow(id);
            }
            let (has_time, finding) = (self.poll().await?, self.finding());
            let [sent, delivered, read] =
                [SENT, DELIVERED, READ].map(|line| finding.shows(&[line]));
            let refusal = message.error.and_then(|error| error.channel_code);
            let code = finding
                .failure()
                .or(refusal.filter(|_| message.status == Failed));
            return match message.status {
                _ if finding.shows(&[".code = 131058"]) => {
                    not_tried("Meta sends hello_world only from its test numbers")
                }
                _ if code.is_some() || delivered || read => Ok(code),
                Delivered | Read if self.is_linked_phone => Ok(None),
                Sent if self.is_linked_phone && CHANGES.contains(&message.message_type) => Ok(None),
                _ if sent && message.message_type == MessageType::Reaction => Ok(None),
                Pending | Processing | Sent | Delivered | Read if has_time => continue,
                Sent if message.held_back => not_tried("Meta holds the message back"),
                Sent if sent || self.is_linked_phone => {
                    not_tried("it is only sent: is your phone online?")
                }
                Sent => differs(
                    "no signed callback came: check app_secret and the callback URL, and publish \
                     the Meta app",
                ),
                status => not_tried(format!("it is {status}: see `zajil message show {id}`")),
            };
        }
    }

    /// Waits for a message of the user that follows Zajil's message `after`.
    pub(super) async fn receive(&mut self, kind: &str, after: u64) -> Tried<Inbound> {
        let sent = self.call(GetMessage::call(after)).await?;
        while self.poll().await? {
            let person = self.call(GetPerson::call(self.args.to)).await?;
            let found = person.messages.iter().find(|message| {
                message.instance.id == sent.instance.id
                    && message.created_at > sent.created_at
                    && message.direction == Direction::Inbound
                    && *message.message_type == *kind
            });
            if let Some(found) = found {
                let message = self.call(GetInbound::call(found.id)).await?;
                self.follow(&message.message_key.id);
                return Ok(message);
            }
        }
        not_tried("nothing came from your number in time: --wait gives you longer")
    }

    fn reply(&self) -> Tried<&Inbound> {
        let reply = self.reply.as_ref();
        reply.map_or_else(|| not_tried("it needs your reply"), Ok)
    }

    fn delivery_shows(&mut self, part: &str) -> bool {
        self.first_shows(&[DELIVERED, part]) || self.first_shows(&[READ, part])
    }

    fn first_shows(&mut self, parts: &[&str]) -> bool {
        self.report.finding(FirstMessage).shows(parts)
    }
}
