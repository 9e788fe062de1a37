//! `zajil instance create`: creates an instance.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::Result;
use clap::Args;
use zajil_contract::instances::{NewInstance, PacingFields, Rate};
use zajil_contract::route::Fields;

use super::{fields, pair, secrets};
use crate::command::rate;
use crate::input;

/// Options of `zajil instance create`.
#[derive(Args, Debug)]
pub struct CreateArgs {
    /// Name of the instance. At least one character must not be a digit.
    pub name: String,
    /// Connection to WhatsApp: `simulator`, `cloud` for Meta's Cloud API, or `web` for a linked phone.
    #[arg(long, default_value = "simulator", value_name = "NAME")]
    pub transport: String,
    /// Setting of the transport, such as phone_number_id=123. Can be repeated.
    #[arg(long = "option", value_name = "KEY=VALUE", value_parser = pair)]
    pub options: Vec<(String, String)>,
    /// Secret of the transport, from a file (KEY=@FILE), or from a prompt or standard input
    /// (KEY=-). Can be repeated.
    #[arg(long = "secret", value_name = "KEY=@FILE", value_parser = secrets::pair)]
    pub secrets: Vec<(String, String)>,
    /// Maximum rate, such as 10/s, 12/min or 500/h [default: that of the transport].
    #[arg(long, value_parser = rate::parse)]
    pub rate: Option<Rate>,
    /// Address of a `zajil simulator` [default: a simulator inside the node].
    #[arg(long, value_name = "HOST:PORT")]
    pub address: Option<String>,
    /// Script file for the simulator inside the node, or `-` for standard input.
    #[arg(long, value_name = "FILE", conflicts_with = "address")]
    pub script: Option<PathBuf>,
    /// Accept messages even while the instance is logged out or banned.
    #[arg(long)]
    pub queue_while_disconnected: bool,
}

/// Returns the body of the request that creates the instance.
pub(super) fn request(create: CreateArgs) -> Result<Fields<NewInstance<'static>>> {
    let script = create.script.as_deref().map(input::read_file);
    let mut settings = BTreeMap::from_iter(create.options);
    for (key, value) in [("address", create.address), ("script", script.transpose()?)] {
        settings.extend(value.map(|value| (key.to_owned(), value)));
    }
    fields::check(&create.transport, false, settings.keys())?;
    let secrets = create.secrets.iter().map(|(name, _)| name);
    fields::check(&create.transport, true, secrets)?;
    Ok(NewInstance::fields()
        .instance_name(create.name)
        .transport(create.transport)
        .transport_settings(settings)
        .secrets(secrets::read("--secret", create.secrets)?)
        .pacing(create.rate.map(|rate| PacingFields::fields().rate(rate)))
        .queue_while_disconnected(create.queue_while_disconnected))
}
