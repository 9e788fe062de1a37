//! `zajil message send`: sends a text, a file or an approved template.

use std::collections::BTreeMap;

use anyhow::Result;
use clap::Args;
use zajil_contract::route::{Call, JsonRoute};
use zajil_contract::sends::{
    MediaRequest, SendMedia, SendMessage, SendTemplate, SentShort, TemplateRequest, TextRequest,
};
use zajil_contract::words::MessagePriority;

use super::SENT;
use crate::client::{Client, NodeClient};
use crate::command::explain_instances;
use crate::command::instance::pair;
use crate::command::media::choice::{Choice, KINDS};
use crate::{input, output};

/// Options of `zajil message send`.
#[derive(Args, Debug)]
pub struct SendArgs {
    /// Instance that sends the message, by id or name.
    #[arg(long)]
    instance: String,
    /// Phone number of the recipient, such as +966501234567, or the id of a group.
    recipient: String,
    /// Text of the message, or caption of the file. `-` reads it from standard input.
    #[arg(required_unless_present_any = ["media", "channel_template"])]
    content: Option<String>,
    /// File to send: a path, `-` for standard input, the id of a stored file, or a URL.
    #[arg(long, value_name = "FILE|ID|URL")]
    media: Option<String>,
    /// How WhatsApp shows the file [default: by its content].
    #[arg(long, value_name = "TYPE", requires = "media", value_parser = KINDS)]
    media_type: Option<String>,
    /// Country of a phone number without a country code, such as SA [default: that of the
    /// account].
    #[arg(long)]
    country: Option<String>,
    /// Name of a template that WhatsApp approved. --media fills its header.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["content", "link_preview"])]
    channel_template: Option<String>,
    /// Language of the approved template, if it has several.
    #[arg(long, requires = "channel_template")]
    language: Option<String>,
    /// Parameter of the approved template, such as 1=Monday. Can be repeated.
    #[arg(long = "parameter", value_name = "KEY=VALUE", requires = "channel_template", value_parser = pair)]
    parameters: Vec<(String, String)>,
    /// Show a preview of the first link in the text.
    #[arg(long, conflicts_with = "media")]
    link_preview: bool,
    /// Send with high priority.
    #[arg(long)]
    high: bool,
    /// Earliest time to send the message (RFC 3339).
    #[arg(long, value_name = "TIME")]
    send_at: Option<String>,
    /// Your reference for the message.
    #[arg(long)]
    client_ref: Option<String>,
}

/// Returns the fields of a request with the options that all kinds of messages have.
macro_rules! addressed {
    ($request:ident, $args:ident) => {
        $request::fields()
            .instance(&$args.instance)
            .recipient(&$args.recipient)
            .country(&$args.country)
            .priority($args.high.then_some(MessagePriority::High))
            .send_at(&$args.send_at)
            .client_ref(&$args.client_ref)
    };
}

pub(super) async fn run(client: &NodeClient, args: SendArgs, json: bool) -> Result<()> {
    input::ensure_one_stdin(&[args.content.as_deref(), args.media.as_deref()])?;
    let content = args.content.map(input::text).transpose()?;
    let media = match &args.media {
        Some(media) => Some(Choice::new(client, media, args.media_type.as_deref()).await?),
        None => None,
    };
    if let Some(name) = args.channel_template {
        let mut parameters = BTreeMap::from_iter(args.parameters);
        let header = media.and_then(|file| file.link.or(file.id.map(|id| id.to_string())));
        parameters.extend(header.map(|file| ("header".to_owned(), file)));
        let body = addressed!(TemplateRequest, args)
            .name(name)
            .language(args.language)
            .parameters(parameters);
        send(client, SendTemplate::call(body), json).await
    } else if let Some(file) = media {
        let body = addressed!(MediaRequest, args)
            .r#type(file.kind)
            .media_id(file.id)
            .link(file.link)
            .caption(content);
        send(client, SendMedia::call(body), json).await
    } else {
        let body = addressed!(TextRequest, args)
            .content(content)
            .link_preview(args.link_preview.then_some(true));
        send(client, SendMessage::call(body), json).await
    }
}

async fn send<R: JsonRoute<Data: Into<SentShort>>>(
    client: &NodeClient,
    call: Call<R>,
    json: bool,
) -> Result<()> {
    let sent = client.call(call).await;
    let sent = sent.map_err(|error| explain_instances(error, "instance", "--instance"))?;
    let (value, text) = (sent.json(), output::record(&sent.data.into(), SENT));
    Ok(output::print_either(&value, &text, json)?)
}
