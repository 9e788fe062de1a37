//! What a person can do, or an account can do with them. Together, the activities must fill every
//! table that declares to be exported or erased.

use std::time::Duration;

use serde_json::{Value, json};
use zajil_model::id::MessageId;
use zajil_model::message::lifecycle::Status;
use zajil_model::replies::inbound::InboundMessage;
use zajil_storage::{RowKey, RowStore as _, RowWrite, Table};
use zajil_transport::{Change, ChangeSubject, TransportEvent};

use super::test_node::TestNode;

pub(super) const SARA: Person = Person {
    number: 966_501_234_567,
    user_id: "SA.71830462",
    words: "q8Zk1vXw7Lp3",
};
pub(super) const OMAR: Person = Person {
    number: 966_509_876_543,
    user_id: "SA.29571604",
    words: "Hj5TnB2yRc9M",
};

/// Time in which a node sends a message or downloads a file, and stores the result.
const SETTLE: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug)]
pub(super) struct Person {
    pub(super) number: u64,
    pub(super) user_id: &'static str,
    /// The content of all texts, names and files of the person.
    pub(super) words: &'static str,
}

zajil_model::listed_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(super) enum Activity {
        Writes,
        GetsEcho,
        IsRelayed,
        SendsFile,
        Votes,
        OptsOut,
        GetsMessage,
        GetsMessageWithToken,
        IsRefused,
        IsContact,
        IsContactOfLargeAccount,
        IsInList,
        GetsChangedText,
        TalkedToVersion02,
    }
}

impl Person {
    /// Whether some bytes have an address or the words of the person, in a form that rows use.
    pub(super) fn is_in(self, bytes: &[u8]) -> bool {
        let (digits, binary) = (self.number.to_string(), self.number.to_be_bytes());
        let forms = [
            digits.as_bytes(),
            &binary,
            self.user_id.as_bytes(),
            self.words.as_bytes(),
        ];
        forms
            .iter()
            .any(|form| bytes.windows(form.len()).any(|part| part == *form))
    }

    fn phone(self) -> String {
        format!("+{}", self.number)
    }
}

impl Activity {
    pub(super) async fn run(self, node: &TestNode, person: Person) {
        let text = json!({"kind": "text", "text": person.words});
        match self {
            Self::Writes => node.receive(person, text).await,
            Self::GetsEcho => {
                let echo = json!({"kind": "text", "text": person.words, "origin": "echo"});
                node.receive(person, echo).await;
            }
            Self::IsRelayed => relay(node, person).await,
            Self::SendsFile => {
                let words = person.words;
                let file = json!({"id": words, "mime_type": "text/plain", "file_name": words});
                node.receive(person, json!({"kind": "document", "media": file}))
                    .await;
            }
            Self::Votes => {
                send(node, person).await;
                let poll = super::channel::id_of_message_to(person);
                node.receive(
                    person,
                    json!({"kind": InboundMessage::POLL_VOTE, "reply_to": poll}),
                )
                .await;
            }
            Self::OptsOut => {
                node.receive(person, json!({"kind": "text", "text": "STOP"}))
                    .await
            }
            Self::GetsMessage | Self::IsRefused => {
                send(node, person).await;
            }
            Self::GetsMessageWithToken => {
                let message = json!({
                    "instance": "my-instance", "recipient": person.phone(),
                    "content": person.words, "client_ref": super::channel::WITH_TOKEN,
                });
                node.post("/messages/send", &message).await;
            }
            Self::IsContact => add_contact(node, person).await,
            Self::IsContactOfLargeAccount => {
                let mark = [&b"spread"[..], &node.instance.account.get().to_be_bytes()].concat();
                let mark = RowWrite::put(RowKey::new(Table::Meta, mark, []), Vec::new());
                node.store.write(vec![mark]).await.unwrap();
                add_contact(node, person).await;
            }
            Self::IsInList => send_batch(node, person).await,
            Self::GetsChangedText => send_changed_text(node, person).await,
            Self::TalkedToVersion02 => {
                send(node, person).await;
                node.receive(person, text).await;
                move_to_format_2(node, person).await;
            }
        }
        tokio::time::sleep(SETTLE).await;
    }
}

pub(super) async fn send(node: &TestNode, person: Person) -> MessageId {
    let message =
        json!({"instance": "my-instance", "recipient": person.phone(), "content": person.words});
    let accepted = node.post("/messages/send", &message).await;
    tokio::time::sleep(SETTLE).await;
    accepted["message_id"].to_string().parse().unwrap()
}

/// Stores a status and a change that Zajil does not know, for a webhook in Meta's format.
async fn relay(node: &TestNode, person: Person) {
    // Omar is always the first.
    if person.number == OMAR.number {
        node.add_webhook_for_all_changes().await;
    }
    let status = status_of(node, send(node, person).await);
    store_change(node, person, status).await;
    store_change(node, person, ChangeSubject::Number).await;
}

pub(super) fn status_of(node: &TestNode, message: MessageId) -> ChangeSubject {
    ChangeSubject::Status(node.engine.wa_id(message), Some(Status::Read))
}

pub(super) async fn store_change(node: &TestNode, person: Person, subject: ChangeSubject) {
    let body = json!({"wa_id": person.number, "new": person.words});
    let change = Change {
        body: body.to_string().into(),
        subject,
        channel_id: Box::default(),
        references: Vec::new(),
        people: vec![person.phone().parse().unwrap()],
        at: node.engine.clock().now(),
    };
    let events = vec![TransportEvent::Change(Box::new(change))];
    let stored = node.engine.callbacks().store(&node.instance, events);
    Box::pin(stored).await.unwrap();
}

async fn add_contact(node: &TestNode, person: Person) {
    let contact = json!({"phone_number": person.phone(), "name": person.words});
    node.post("/contacts", &contact).await;
}

/// Sends a list with two rows that name the person. The second is refused. The list of a draft
/// says no for them.
async fn send_batch(node: &TestNode, person: Person) {
    let batch = json!({"name": "Eid", "instance": "my-instance", "content": "Hello {{name}}"});
    let path = format!("/batches/{}", node.post("/batches", &batch).await["id"]);
    let (phone, words) = (person.phone(), person.words);
    let list = format!("phone,name,note\n{phone},{words},{words}\n12,{words},{phone}\n");
    node.upload(&format!("{path}/recipients"), list).await;
    let draft = node.post("/batches", &batch).await["id"].take();
    node.upload(
        &format!("/batches/{draft}/recipients"),
        format!("phone,opt_in\n{phone},no\n"),
    )
    .await;
    node.post(&format!("{path}/start"), &Value::Null).await;
}

/// Sends a batch to a contact that gets the words of its person after the row was made.
async fn send_changed_text(node: &TestNode, person: Person) {
    let group = person.number % 1_000;
    let import = async |note: &str| {
        let list = format!("phone,note\n{},{note}\n", person.phone());
        node.upload(&format!("/contacts/import?group_id={group}"), list)
            .await;
    };
    import("guest").await;
    let batch = json!({
        "name": "Eid", "instance": "my-instance", "content": "Hello {{note}}",
        "audience": {"group_id": group},
    });
    let id = node.post("/batches", &batch).await["id"].take();
    tokio::time::sleep(SETTLE).await;
    import(person.words).await;
    node.post(&format!("/batches/{id}/start"), &Value::Null)
        .await;
}

/// Moves inbound messages and the channel's ids to the keys that version 0.2 gave them, and adds
/// its row with the time of the person's last message.
async fn move_to_format_2(node: &TestNode, person: Person) {
    let now = node.engine.clock().now();
    let account = node.instance.account.get().to_be_bytes();
    let (instance, day) = (
        node.instance.id.get().to_be_bytes(),
        now.day().0.to_be_bytes(),
    );
    let conversation = [instance, person.number.to_be_bytes()].concat();
    // A map in MessagePack with one field.
    let written = [
        &b"\x81\xaflast_inbound_at\xd3"[..],
        &now.as_micros().to_be_bytes(),
    ]
    .concat();
    let mut writes = vec![RowWrite::put(
        RowKey::new(Table::Conversations, conversation, []),
        written,
    )];
    for row in node.rows() {
        let RowKey {
            table,
            partition,
            sort,
        } = &row.key;
        let (owner, sort) = match table {
            Table::Inbound if partition.starts_with(b"messages") => (account, &sort[..]),
            // The sort key is an instance and a message. The list of periods has shorter ones.
            Table::ChannelIds if partition.starts_with(b"theirs") && sort.len() == 16 => {
                (instance, &sort[8..])
            }
            _ => continue,
        };
        let earlier = RowKey::new(*table, [&owner[..], &day].concat(), sort);
        writes.extend([RowWrite::put(earlier, row.value), RowWrite::delete(row.key)]);
    }
    node.store.write(writes).await.unwrap();
}
