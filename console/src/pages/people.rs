//! The conversation with one person: an answer, their files, and their export and erasure.

use askama::Template;
use http::HeaderValue;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Value, json};

use super::messages::Previews;
use super::opt_outs::OptOut;
use crate::api::Named;
use crate::failure::{Failure, Outcome};
use crate::view::preview::Preview;
use crate::view::preview::is_picture;
use crate::visit::Visit;

#[derive(Deserialize)]
pub(crate) struct Person {
    pub(crate) addresses: Vec<String>,
    pub(crate) messages: Vec<Line>,
    pub(crate) opt_outs: Vec<OptOut>,
    pub(crate) windows: Vec<ReplyWindow>,
    #[serde(default)]
    pub(crate) next_cursor: String,
}

#[derive(Deserialize)]
pub(crate) struct Line {
    pub(crate) id: u64,
    pub(crate) direction: String,
    #[serde(default)]
    pub(crate) content: String,
    pub(crate) message_type: String,
    pub(crate) status: Option<String>,
    pub(crate) instance: Named,
    pub(crate) created_at: Timestamp,
}

#[derive(Deserialize)]
pub(crate) struct ReplyWindow {
    pub(crate) instance: Named,
    pub(crate) open_until: Option<Timestamp>,
}

struct Bubble {
    line: Line,
    preview: Preview,
    file: Option<u64>,
}

#[derive(Template)]
#[template(path = "messages/person.html")]
struct PersonPage<'a> {
    v: &'a Visit,
    person: Person,
    bubbles: Vec<Bubble>,
}

pub(crate) async fn show(v: &Visit) -> Outcome {
    let mut person: Person = v.list(&format!("/people/{}", v.id), &[]).await?;
    if let Some(Named { id, name }) = person.messages.first().map(|line| &line.instance)
        && matches!(
            &*super::numbers::NumberChoice::transport_of(v, name).await?,
            "web" | "simulator"
        )
    {
        person.windows.push(ReplyWindow {
            instance: Named {
                id: *id,
                name: name.clone(),
            },
            open_until: None,
        });
    }
    let (mut bubbles, mut previews) = (Vec::new(), Previews::default());
    while let Some(line) = person.messages.pop() {
        bubbles.push(Bubble::read(v, line, &mut previews).await?);
    }
    v.render(&PersonPage { v, person, bubbles })
}

pub(crate) async fn answer(v: &Visit) -> Outcome {
    let reply = v
        .post(
            "/messages/send",
            v.form.object(&["instance", "recipient", "content"]),
        )
        .await?;
    v.done(&reply, "send", &format!("/console/people/{}", v.id))
}

/// A POST, because it writes to the audit log.
pub(crate) async fn export(v: &Visit) -> Outcome {
    let mut response = v.download(&format!("/people/{}/export", v.id)).await?;
    response.headers_mut().insert(
        "content-disposition",
        HeaderValue::from_static("attachment; filename=person.json"),
    );
    Ok(response)
}

pub(crate) async fn erase(v: &Visit) -> Outcome {
    v.done(
        &v.delete(&format!("/people/{}", v.id)).await?,
        "erase",
        "/console/messages",
    )
}

/// The API marks every file as a download in a sandbox. An `img` shows a picture nevertheless.
pub(crate) async fn file(v: &Visit) -> Outcome {
    v.download(&format!("/media/{}/content", v.id)).await
}

impl Bubble {
    async fn read(v: &Visit, line: Line, previews: &mut Previews) -> Result<Self, Failure> {
        let mut preview = Preview::of_message(
            &line.message_type,
            &json!({ "content": line.content }),
            &Value::Null,
        );
        let mut file = None;
        if line.direction == "outbound" && line.message_type != "text" {
            preview = previews.of(v, line.id).await?;
        } else if !preview.media.is_empty() {
            let media = &v
                .get::<Value>(&format!("/messages/inbound/{}", line.id))
                .await?["media"];
            file = media["id"]
                .as_u64()
                .filter(|_| media["status"] == "available");
            preview.picture = file.filter(|_| media["mime_type"].as_str().is_some_and(is_picture));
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
        self.person.addresses.first().unwrap_or(&self.v.id)
    }

    /// A channel without a limit for answers has a window without an end.
    fn open_window(&self) -> Option<&ReplyWindow> {
        self.person
            .windows
            .iter()
            .find(|it| it.open_until.is_none_or(|end| end > self.v.now()))
    }
}
