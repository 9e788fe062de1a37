//! Options that describe the content of a channel template, and its components in Meta's format.

use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::Args;
use serde_json::{Value, json};
use zajil_contract::media::GetMedia;
use zajil_model::message::{MediaKind, link};

use crate::client::{Client, NodeClient};
use crate::command::instance::pair;
use crate::command::media::choice::Choice;
use crate::input;

#[derive(Args, Debug)]
pub(super) struct ContentArgs {
    /// Text with variables such as {{name}} or {{1}}, or `-` for standard input.
    #[arg(long, value_name = "TEXT", required_unless_present = "components")]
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
    /// Example of a variable, such as name=Sara, header=May or button.0=4711. Can be repeated.
    #[arg(long = "example", value_name = "KEY=VALUE", value_parser = pair)]
    examples: Vec<(String, String)>,
    /// JSON file with all parts in Meta's format, for other kinds such as carousels.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["body", "header", "media", "footer", "buttons"])]
    components: Option<PathBuf>,
}

impl ContentArgs {
    pub(super) fn examples(&self) -> Value {
        self.examples.iter().cloned().collect()
    }

    /// Uploads the file of the header if necessary.
    pub(super) async fn components(self, client: &NodeClient) -> Result<Value> {
        if let Some(file) = &self.components {
            return input::json_file(file);
        }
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
