//! `zajil number create`: creates an instance.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use clap::Args;
use zajil_contract::instances::{CreateInstance, GetInstance, NewInstance, PacingFields, Rate};
use zajil_contract::route::Fields;
use zajil_contract::words::ConnectionStatus;
use zajil_model::people::phone::Phone;

use super::{discover, fields, pair, screen, secrets};
use crate::client::{Client, NodeClient};
use crate::command::rate;
use crate::{input, output};

/// Pauses between looks at a new number. They are few, because a number may never connect.
const CONNECT_PAUSES_MS: [u64; 4] = [50, 200, 500, 1_000];

/// Options of `zajil number create`.
#[derive(Args, Debug)]
pub struct CreateArgs {
    /// Name that you choose for the number, such as shop. It cannot consist of digits only.
    pub name: String,
    /// How the number connects to WhatsApp: `cloud` for Meta's Cloud API, `web` for a linked phone,
    /// or `simulator` for tests.
    #[arg(long, default_value = "simulator", value_name = "NAME")]
    pub transport: String,
    /// Which of the Cloud API numbers that the access token reaches to connect, such as
    /// +966501234567. Zajil finds its ids.
    #[arg(long)]
    pub phone: Option<Phone>,
    /// Option of the connection, such as phone_number_id=123. Can be repeated.
    #[arg(long = "option", value_name = "KEY=VALUE", value_parser = pair)]
    pub options: Vec<(String, String)>,
    /// Secret of the connection, such as the access token. KEY=@FILE reads the value from a file,
    /// and KEY=- from a prompt or standard input. Can be repeated.
    #[arg(long = "secret", value_name = "KEY=@FILE", value_parser = secrets::pair)]
    pub secrets: Vec<(String, String)>,
    /// Maximum sending rate, such as 10/s, 12/min or 500/h [default: a rate that depends on
    /// --transport].
    #[arg(long, value_parser = rate::parse)]
    pub rate: Option<Rate>,
    /// Address of a `zajil simulator` [default: a simulator inside the node].
    #[arg(long, value_name = "HOST:PORT")]
    pub address: Option<String>,
    /// File that defines how the simulator inside the node behaves, or `-` for standard input.
    #[arg(long, value_name = "FILE", conflicts_with = "address")]
    pub script: Option<PathBuf>,
    /// Accept and queue messages even while the number is logged out or banned.
    #[arg(long)]
    pub queue_while_disconnected: bool,
}

pub(super) async fn run(client: &NodeClient, args: CreateArgs, json: bool) -> Result<()> {
    let body = request(client, args).await?;
    let created = client.call(CreateInstance::call(body)).await?;
    output::warnings(&created);
    if json {
        return output::print_json(&created.json());
    }
    // A healthy number connects within moments. Until then, its screen says that it cannot send.
    let mut number = created.data;
    for pause in CONNECT_PAUSES_MS {
        if number.connection_status != ConnectionStatus::Connecting {
            break;
        }
        tokio::time::sleep(Duration::from_millis(pause)).await;
        let Ok(reply) = client.call(GetInstance::call(number.id.to_string())).await else {
            break;
        };
        number = reply.data;
    }
    output::print(&screen::text(&number))
}

/// Returns the body of the request that creates the instance.
async fn request(client: &NodeClient, create: CreateArgs) -> Result<Fields<NewInstance<'static>>> {
    let script = create.script.as_deref().map(input::read_file);
    let mut settings = BTreeMap::from_iter(create.options);
    for (key, value) in [("address", create.address), ("script", script.transpose()?)] {
        settings.extend(value.map(|value| (key.to_owned(), value)));
    }
    fields::check(&create.transport, false, settings.keys())?;
    let secrets = create.secrets.iter().map(|(name, _)| name);
    fields::check(&create.transport, true, secrets)?;
    let secrets = secrets::read("--secret", create.secrets)?;
    let (transport, known) = (create.transport.as_str(), secrets.as_ref());
    if create.phone.is_some() || discover::is_needed(transport, &settings) {
        let call = discover::request(transport, &settings, known);
        let found = client.call(call).await?;
        output::warnings(&found);
        settings.extend(discover::choose(found.data, create.phone)?);
    }
    Ok(NewInstance::fields()
        .instance_name(create.name)
        .transport(create.transport)
        .transport_settings(settings)
        .secrets(secrets)
        .pacing(create.rate.map(|rate| PacingFields::fields().rate(rate)))
        .queue_while_disconnected(create.queue_while_disconnected))
}
