//! Options that describe the content of a channel template, and its components in Meta's format.

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use clap::Args;
use serde_json::{Value, json};
use zajil_contract::media::GetMedia;
use zajil_contract::words::OptOutScope;
use zajil_model::message::{MediaKind, link};

use super::parts::Parts;
use crate::client::{Client, NodeClient};
use crate::command::instance::pair;
use crate::command::media::choice::Choice;
use crate::input;

#[derive(Args, Debug)]
pub(super) struct ContentArgs {
    /// Text with variables such as {{name}} or {{1}}, or `-` for standard input.
    #[arg(long, value_name = "TEXT")]
    body: Option<String>,
    /// Line above the text, with at most one variable.
    #[arg(long, value_name = "TEXT", conflicts_with = "media")]
    header: Option<String>,
    /// Example of a picture, video or PDF above the text: a path, or the id of a stored file.
    #[arg(long, value_name = "FILE|ID")]
    media: Option<String>,
    /// Line below the text.
    #[arg(long, value_name = "TEXT")]
    footer: Option<String>,
    /// LABEL for a quick reply, LABEL=URL for a link, LABEL=+NUMBER for a call. Can be repeated.
    #[arg(long = "button", value_name = "BUTTON")]
    buttons: Vec<String>,
    /// Quick reply that opts out: LABEL stops marketing, LABEL=all every message. It is added if the
    /// template lacks it. Without a scope, a declared button keeps its own. Can be repeated.
    #[arg(long = "stop-button", value_name = "LABEL[=SCOPE]", value_parser = stop_button)]
    stop_buttons: Vec<(String, Option<String>)>,
    /// Example of a variable, such as name=Sara, header=May or button.0=4711. Can be repeated.
    #[arg(long = "example", value_name = "KEY=VALUE", value_parser = pair)]
    examples: Vec<(String, String)>,
    /// JSON file with all parts in Meta's format, for other kinds such as carousels.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["body", "header", "media", "footer", "buttons"])]
    components: Option<PathBuf>,
}

/// The parts that an edit removes.
#[derive(Args, Debug)]
pub(super) struct Removals {
    /// Remove the line or file above the text.
    #[arg(long, conflicts_with_all = ["header", "media", "components"])]
    no_header: bool,
    /// Remove the line below the text.
    #[arg(long, conflicts_with_all = ["footer", "components"])]
    no_footer: bool,
    /// Remove all buttons.
    #[arg(long, conflicts_with_all = ["buttons", "components"])]
    no_buttons: bool,
}

/// The fields of a request that describe the content.
pub(super) struct Content {
    pub(super) parts: Parts,
    pub(super) examples: Value,
    pub(super) stop_buttons: Option<Value>,
}

impl Removals {
    pub(super) fn apply(&self, parts: &mut Parts) {
        for (is_removed, kind) in [
            (self.no_header, "HEADER"),
            (self.no_footer, "FOOTER"),
            (self.no_buttons, "BUTTONS"),
        ] {
            if is_removed {
                parts.remove(kind);
            }
        }
    }
}

impl ContentArgs {
    /// Whether the options only declare quick replies that `parts` has, or are none at all.
    pub(super) fn leave_unchanged(&self, parts: &Parts) -> bool {
        let texts = [&self.body, &self.header, &self.media, &self.footer];
        texts.iter().all(|text| text.is_none())
            && self.buttons.is_empty()
            && self.examples.is_empty()
            && self.components.is_none()
            && self
                .stop_buttons
                .iter()
                .all(|(label, _)| parts.has_button(label))
    }

    /// Replaces those of `parts` that the options name. Uploads the file of the header if necessary.
    pub(super) async fn apply(mut self, client: &NodeClient, mut parts: Parts) -> Result<Content> {
        let examples = json!(parts.take_examples(&self.examples));
        let stop_buttons = std::mem::take(&mut self.stop_buttons);
        if let Some(file) = &self.components {
            let components: Value = input::json_file(file)?;
            ensure!(
                components.is_array(),
                "--components must name a file with a JSON array"
            );
            parts = Parts::of(&components);
        }
        self.named_parts(client)
            .await?
            .into_iter()
            .for_each(|part| parts.set(part));
        stop_buttons
            .iter()
            .for_each(|(label, _)| parts.ensure_quick_reply(label));
        let choices = stop_buttons.iter().map(|(label, scope)| match scope {
            Some(scope) => json!({ "label": label, "scope": scope }),
            None => json!({ "label": label }),
        });
        Ok(Content {
            parts,
            examples,
            stop_buttons: (!stop_buttons.is_empty()).then(|| choices.collect()),
        })
    }

    async fn named_parts(self, client: &NodeClient) -> Result<Vec<Value>> {
        input::ensure_one_stdin(&[self.body.as_deref(), self.media.as_deref()])?;
        let header = match &self.media {
            Some(media) => Some(file_header(client, media).await?),
            None => self
                .header
                .map(|text| json!({ "type": "HEADER", "format": "TEXT", "text": text })),
        };
        let body = self.body.map(input::text).transpose()?;
        let buttons: Vec<Value> = self.buttons.iter().map(|option| button(option)).collect();
        let parts = [
            header,
            body.map(|text| json!({ "type": "BODY", "text": text })),
            self.footer
                .map(|text| json!({ "type": "FOOTER", "text": text })),
            (!buttons.is_empty()).then(|| json!({ "type": "BUTTONS", "buttons": buttons })),
        ];
        Ok(parts.into_iter().flatten().collect())
    }
}

async fn file_header(client: &NodeClient, media: &str) -> Result<Value> {
    let id = Choice::new(client, media, None).await?.id;
    let id = id.context("--media takes no URL here: download the file first")?;
    let stored = client.call(GetMedia::call(id)).await?.data;
    let format = match MediaKind::of_type(&stored.mime_type) {
        MediaKind::Image | MediaKind::Sticker => "IMAGE",
        MediaKind::Video => "VIDEO",
        _ => "DOCUMENT",
    };
    Ok(json!({ "type": "HEADER", "format": format, "media_id": id }))
}

fn button(option: &str) -> Value {
    match option.split_once('=') {
        Some((text, url)) if link::is_url(url) => {
            json!({ "type": "URL", "text": text, "url": url })
        }
        Some((text, number)) if number.starts_with('+') => {
            json!({ "type": "PHONE_NUMBER", "text": text, "phone_number": number })
        }
        _ => json!({ "type": "QUICK_REPLY", "text": option }),
    }
}

/// Returns the label and the scope.
fn stop_button(option: &str) -> Result<(String, Option<String>)> {
    let Some((label, scope)) = option.rsplit_once('=') else {
        return Ok((option.to_owned(), None));
    };
    ensure!(
        OptOutScope::WORDS.contains(&scope),
        "the scope after = must be marketing or all"
    );
    Ok((label.to_owned(), Some(scope.to_owned())))
}
