//! `zajil number discover`, and the choice of a number in `zajil number create`.

use std::collections::BTreeMap;
use std::io;

use anyhow::{Result, ensure};
use clap::Args;
use zajil_contract::instances::{ChannelCredentials, DiscoverNumbers, DiscoveredNumber};
use zajil_contract::route::Call;
use zajil_model::people::phone::Phone;

use super::{fields, pair, secrets};
use crate::client::{Client, NodeClient};
use crate::exit::{NotFound, UsageError};
use crate::input;
use crate::output::{self, Column, columns, shown};

/// Options or secrets, by name.
type Values = BTreeMap<String, String>;

const CLOUD: &str = "cloud";

const COLUMNS: &[Column<DiscoveredNumber>] = columns! { |number|
    "phone number" => number.phone_number,
    "name" => number.display_name,
    "phone_number_id" => id(number, "phone_number_id"),
    "waba_id" => id(number, "waba_id"),
    "app_id" => id(number, "app_id"),
    "account" => number.account_name,
};

/// Options of `zajil number discover`.
#[derive(Args, Debug)]
pub struct DiscoverArgs {
    /// Option that you already know. With waba_id=ID, only its numbers are listed. Can be
    /// repeated.
    #[arg(long = "option", value_name = "KEY=VALUE", value_parser = pair)]
    options: Vec<(String, String)>,
    /// The access_token, and the app_secret if your Meta app requires a proof of it. KEY=@FILE reads
    /// the value from a file, and KEY=- from a prompt or standard input. Can be repeated.
    #[arg(long = "secret", value_name = "KEY=@FILE", value_parser = secrets::pair,
          default_value = "access_token=-")]
    secrets: Vec<(String, String)>,
}

pub(super) async fn run(client: &NodeClient, args: DiscoverArgs, json: bool) -> Result<()> {
    let options = Values::from_iter(args.options);
    fields::check(CLOUD, false, options.keys())?;
    fields::check(CLOUD, true, args.secrets.iter().map(|(name, _)| name))?;
    let secrets = secrets::read("--secret", args.secrets)?;
    let call = request(CLOUD, &options, secrets.as_ref());
    let found = client.call(call).await?;
    output::warnings(&found);
    output::print_table(&found, COLUMNS, json)
}

/// Whether a new number lacks an id that an access token can supply. Without a token, the search
/// then asks for that, and not for the ids.
pub(super) fn is_needed(transport: &str, options: &Values) -> bool {
    let has = |name: &str| options.contains_key(name);
    let has_ids = has("phone_number_id") && (has("waba_id") || has("messaging_account_id"));
    transport == CLOUD && !has_ids
}

pub(super) fn request(
    transport: &str,
    options: &Values,
    secrets: Option<&Values>,
) -> Call<DiscoverNumbers> {
    let credentials = ChannelCredentials::fields()
        .transport(transport)
        .transport_settings(options)
        .secrets(secrets);
    DiscoverNumbers::call(credentials)
}

/// Returns the options of the number with this phone number, or of the only one. Among several, a
/// person is asked, and a script gets the list as an error.
pub(super) fn choose(mut numbers: Vec<DiscoveredNumber>, phone: Option<Phone>) -> Result<Values> {
    if let Some(phone) = phone.map(|phone| phone.to_string()) {
        numbers.retain(|number| number.phone_number == phone);
    }
    let none = "the access token reaches no such number: see `zajil number discover`";
    ensure!(!numbers.is_empty(), NotFound(none.to_owned()));
    let place = if numbers.len() == 1 {
        0
    } else {
        ask(&numbers)?
    };
    Ok(numbers.swap_remove(place).transport_settings)
}

fn ask(numbers: &[DiscoveredNumber]) -> Result<usize> {
    let table = output::table(numbers, COLUMNS);
    if !input::has_person() {
        let advice =
            "choose one of these numbers with --phone, and its account with --option waba_id=ID";
        return Err(UsageError(format!("{advice}:\n{}", table.trim_end())).into());
    }
    for (place, line) in table.lines().enumerate() {
        match place {
            0 => eprintln!("     {line}"),
            _ => eprintln!("{place:>3}  {line}"),
        }
    }
    let places = 1..=numbers.len();
    loop {
        eprint!("Which number do you want to connect? [1-{}] ", places.end());
        let mut answer = String::new();
        let is_ended = io::stdin().read_line(&mut answer)? == 0;
        ensure!(!is_ended, "no number was chosen");
        if let Ok(place) = answer.trim().parse::<usize>()
            && places.contains(&place)
        {
            return Ok(place - 1);
        }
    }
}

fn id(number: &DiscoveredNumber, name: &str) -> String {
    shown(&number.transport_settings.get(name))
}
