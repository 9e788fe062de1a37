//! Adding, checking and repairing a number. Secrets go to the API, and are never shown again.

use askama::Template;
use zajil_client::Client;
use zajil_contract::accounts::GetAccount;
use zajil_contract::channel_templates::{SyncChannelTemplates, SyncTemplates};
use zajil_contract::instances::{
    CheckInstance, CreateInstance, GetInstance, GetPacing, InstanceChange, InstanceCheck,
    InstanceDetail, NewInstance, PacingFields, UpdateInstance,
};
use zajil_contract::linked_phones::{NewPairing, StartPairing};
use zajil_contract::route::{Call, Route};

use super::discovery::{self, FOUND, IDS};
use super::{CLOUD, LINKED_PHONE, SIMULATOR};
use crate::failure::Outcome;
use crate::form::Form;
use crate::pages::rules::entered_rate;
use crate::view::notice::Notice;
use crate::visit::Visit;

// Each transport names its own settings and secrets, so the contract has them as maps.
const SETTINGS: [&str; 4] = ["phone_number_id", "waba_id", "app_id", "pairing"];
pub(super) const SECRETS: [&str; 3] = ["access_token", "app_secret", "verify_token"];
const FOUND_SETTINGS: [&str; 5] = [
    "phone_number_id",
    "waba_id",
    "messaging_account_id",
    "app_id",
    "appsecret_proof",
];

#[derive(Template)]
#[template(path = "numbers/new.html")]
struct NewPage<'a> {
    visit: &'a Visit,
    transport: &'a str,
    max_numbers: Option<u64>,
}

#[derive(Template)]
#[template(path = "numbers/checklist.html")]
struct Checklist<'a> {
    visit: &'a Visit,
    checks: Vec<InstanceCheck>,
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let account = visit.get(GetAccount::call()).await?;
    visit.render(&NewPage {
        visit,
        max_numbers: account.max_instances,
        transport: visit.form.optional("transport").unwrap_or(CLOUD),
    })
}

/// A number of the Cloud API whose ids are not all typed is chosen from a list first, which
/// is read again if a typed id contradicts the choice.
pub(crate) async fn create(visit: &Visit) -> Outcome {
    let form = &visit.form;
    let is_typed = IDS.iter().all(|name| form.has(name));
    let needs_choice = form.text("transport") == CLOUD && !is_typed;
    let chosen = Form::parse(form.text(FOUND).as_bytes());
    let fits = |name: &&str| form.optional(name).is_none_or(|id| id == chosen.text(name));
    let is_chosen = form.has(FOUND) && IDS.iter().all(fits);
    if form.has("find") || (needs_choice && !is_chosen) {
        return discovery::find(visit).await;
    }
    let settings = if needs_choice {
        chosen.filled(&FOUND_SETTINGS)
    } else {
        form.filled(&SETTINGS)
    };
    let number = NewInstance::fields()
        .instance_name(form.optional("instance_name"))
        .transport(form.optional("transport"))
        .transport_settings(settings)
        .secrets(form.filled(&SECRETS));
    let created = lead_to_checklist(visit, CreateInstance::call(number), "create").await;
    match created {
        Err(failure) if needs_choice => Err(failure.at("transport_settings", FOUND)),
        other => other,
    }
}

pub(crate) async fn check(visit: &Visit) -> Outcome {
    let call = CheckInstance::call(&visit.id);
    let checks = visit.get(call).await?.checks;
    visit.render(&Checklist { visit, checks })
}

pub(crate) async fn replace_secrets(visit: &Visit) -> Outcome {
    let change = InstanceChange::fields().secrets(visit.form.filled(&SECRETS));
    lead_to_checklist(visit, UpdateInstance::call(&visit.id, change), "change").await
}

/// The API replaces all settings at once.
pub(crate) async fn replace_ids(visit: &Visit) -> Outcome {
    let number = visit.get(GetInstance::call(&visit.id)).await?;
    let mut settings = number.transport_settings;
    settings.retain(|_, value| value.is_some());
    for (name, id) in visit.form.filled(&SETTINGS) {
        settings.insert(name.to_owned(), Some(id.to_owned()));
    }
    // The form has one field for the account that is used, and the one that is billed.
    if let Some(id) = visit.form.optional("waba_id")
        && let Some(billed) = settings.get_mut("messaging_account_id")
    {
        *billed = Some(id.to_owned());
    }
    let change = InstanceChange::fields().transport_settings(settings);
    lead_to_checklist(visit, UpdateInstance::call(&visit.id, change), "change").await
}

/// Parts of the pacing that the form does not have stay as they are. But a new rate gets the burst
/// that fits it, and no longer follows the channel.
pub(crate) async fn change(visit: &Visit) -> Outcome {
    let form = &visit.form;
    let stored = visit.get(GetPacing::call(&visit.id)).await?;
    let keeps_rate = form.number("rate").as_f64() == Some(stored.rate.count)
        && form.text("per") == stored.rate.per.as_str();
    let pacing = PacingFields::fields()
        .rate(entered_rate(form))
        .burst(keeps_rate.then_some(stored.burst))
        .follows_channel(keeps_rate && stored.follows_channel)
        .daily_cap(form.number("daily_cap"))
        .jitter(stored.jitter)
        .time_zone(stored.time_zone)
        .singles_percent(stored.singles_percent);
    let change = InstanceChange::fields()
        .instance_name(form.text("instance_name"))
        .pacing(pacing);
    super::command(visit, UpdateInstance::call(&visit.id, change)).await
}

/// The page states the risk of a ban beside the code, so the API's warning needs no notice.
pub(crate) async fn pair(visit: &Visit) -> Outcome {
    let call = StartPairing::call(&visit.id, NewPairing::fields());
    visit.api().call(call).await?;
    visit.redirect(&format!("/console/numbers/{}", visit.id))
}

async fn lead_to_checklist<R: Route<Data = InstanceDetail>>(
    visit: &Visit,
    call: Call<R>,
    done: &str,
) -> Outcome {
    let reply = visit.api().call(call).await?;
    // So that the first campaign finds the samples. The setup of a real number reads its templates.
    if reply.data.transport == SIMULATOR {
        let sync = SyncChannelTemplates::call(SyncTemplates::fields().instance(reply.data.id));
        visit.api().call(sync).await.ok();
    }
    let next = format!("/console/numbers/{}?check=1", reply.data.id);
    let notice = Notice::new(visit, &reply, done, &next);
    notice.unconfirmed(&reply.data.missing).answer()
}
