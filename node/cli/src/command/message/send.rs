//! `zajil message send`: sends a text, a file or an approved template.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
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
use crate::command::template::choice::TemplateChoice;
use crate::exit::UsageError;
use crate::{input, output};

/// Options of `zajil message send`.
#[derive(Args, Debug)]
pub struct SendArgs {
    /// Name or id of the number that sends the message.
    #[arg(long = "number", alias = "instance", value_name = "NAME")]
    instance: String,
    /// Phone number of the recipient, such as +966501234567, or the id of a WhatsApp group.
    recipient: String,
    /// Text of the message, or caption of the file. `-` reads it from standard input.
    #[arg(required_unless_present_any = ["media", "template"])]
    #[arg(conflicts_with = "template")]
    content: Option<String>,
    /// File to send: a path, `-` for standard input, the id of an uploaded file, or a URL. With a
    /// template, the file goes into the template's header.
    #[arg(long, value_name = "FILE|ID|URL")]
    media: Option<String>,
    /// How WhatsApp shows the file [default: chosen from the file's content].
    #[arg(long, value_name = "TYPE", requires = "media", value_parser = KINDS)]
    media_type: Option<String>,
    /// Country to assume if the phone number has no country code, such as SA [default: the
    /// account's country].
    #[arg(long)]
    country: Option<String>,
    /// Template or saved text to send.
    #[command(flatten)]
    template: TemplateChoice,
    /// Language of the template, such as en_US. Required if the template exists in several
    /// languages.
    #[arg(long, requires = "template")]
    language: Option<String>,
    /// Value for a variable of the template or saved text, such as 1=Monday. Can be repeated.
    #[arg(long = "parameter", value_name = "KEY=VALUE", requires = "template", value_parser = pair)]
    parameters: Vec<(String, String)>,
    /// Show a preview of the first link in the text.
    #[arg(long, conflicts_with = "media")]
    link_preview: bool,
    /// Give the message high priority, so that it is sent before waiting messages of normal
    /// priority. Use this for urgent messages such as login codes.
    #[arg(long)]
    high: bool,
    /// Earliest time to send the message, such as 2027-03-12T09:00:00+03:00.
    #[arg(long, value_name = "TIME")]
    send_at: Option<String>,
    /// Your own reference for the message, such as an order number. You can search for it later.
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
    args.template.refuse_for_saved_text(&[
        ("--language", args.language.is_some()),
        ("--media", args.media.is_some()),
    ])?;
    ensure!(
        !args.link_preview || args.template.name().is_none(),
        UsageError("--link-preview works only for a text, not for a template".to_owned())
    );
    input::ensure_one_stdin(&[args.content.as_deref(), args.media.as_deref()])?;
    let content = args.content.map(input::text).transpose()?;
    let media = match &args.media {
        Some(media) => Some(Choice::new(client, media, args.media_type.as_deref()).await?),
        None => None,
    };
    if let Some(name) = args.template.name() {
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
            .given(args.template.saved_text(), |body, id| {
                body.template_id(id)
                    .template_variables(BTreeMap::from_iter(args.parameters))
            })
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
    let sent = sent.map_err(|error| explain_instances(error, "instance"))?;
    output::warnings(&sent);
    let (value, text) = (sent.json(), output::record(&sent.data.into(), SENT));
    output::print_either(&value, &text, json)
}
