//! The list of numbers, the commands for one, and the choice of one in other forms.

pub(crate) mod detail;
mod discovery;
pub(crate) mod setup;

use askama::Template;
use zajil_client::Client;
use zajil_contract::instances::{
    ConnectInstance, DeleteInstance, DisconnectInstance, GetInstance, InstanceDetail, InstanceName,
    LogoutInstance, PauseInstance, PurgeInstance, RegisterInstance, Registration, ResumeInstance,
    SkipWait,
};
use zajil_contract::overview::{CountedInstance, CountedInstances, ListInstanceStates};
use zajil_contract::route::{Call, Route};

use crate::failure::{Failure, Outcome};
use crate::form::latin_digits;
use crate::view::counts::{Quantity, Sums};
use crate::view::field::Field;
use crate::view::notice::Notice;
use crate::view::paging::Page;
use crate::visit::Visit;

// Names of transports. They are no enum of the contract, because each build has its own set.
pub(crate) const CLOUD: &str = "cloud";
pub(crate) const LINKED_PHONE: &str = "web";
pub(crate) const SIMULATOR: &str = "simulator";

/// The first numbers of the account, and the one that the form names.
pub(crate) struct NumberChoice {
    page: CountedInstances,
    /// Empty if the account has no number.
    pub(crate) chosen: String,
    pub(crate) transport: String,
}

#[derive(Template)]
#[template(path = "numbers/list.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    page: Page<CountedInstance>,
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let call = ListInstanceStates::call()
        .search(visit.form.optional("search"))
        .attention(visit.form.optional("attention"));
    let page = visit.list(call).await?;
    visit.render(&ListPage { visit, page })
}

pub(crate) async fn register(visit: &Visit) -> Outcome {
    let pin = Registration::fields().pin(visit.form.optional("pin").map(latin_digits));
    command(visit, RegisterInstance::call(&visit.id, pin)).await
}

pub(crate) async fn pause(visit: &Visit) -> Outcome {
    command(visit, PauseInstance::call(&visit.id)).await
}

pub(crate) async fn resume(visit: &Visit) -> Outcome {
    command(visit, ResumeInstance::call(&visit.id)).await
}

pub(crate) async fn skip_wait(visit: &Visit) -> Outcome {
    command(visit, SkipWait::call(&visit.id)).await
}

pub(crate) async fn connect(visit: &Visit) -> Outcome {
    command(visit, ConnectInstance::call(&visit.id)).await
}

/// Ends the holds whose cause a user can remove, such as a missing payment method.
pub(crate) async fn reconnect(visit: &Visit) -> Outcome {
    // One key cannot serve two requests.
    let api = visit.api().without_key();
    api.get(DisconnectInstance::call(&visit.id)).await?;
    connect(visit).await
}

pub(crate) async fn logout(visit: &Visit) -> Outcome {
    command(visit, LogoutInstance::call(&visit.id)).await
}

pub(crate) async fn purge(visit: &Visit) -> Outcome {
    command(visit, PurgeInstance::call(&visit.id)).await
}

pub(crate) async fn delete(visit: &Visit) -> Outcome {
    let reply = visit.api().call(DeleteInstance::call(&visit.id)).await?;
    let mut notice = Notice::new(visit, &reply, "delete", "/console/numbers");
    if let Some(unconfirmed) = &reply.data {
        notice = notice.unconfirmed(&unconfirmed.missing);
    }
    notice.answer()
}

/// Empty if there is no such number.
pub(crate) async fn transport_of(visit: &Visit, name: &str) -> Result<String, Failure> {
    let number = visit.api().find(GetInstance::call(name)).await?;
    Ok(number.map_or_default(|number| number.transport))
}

/// Returns the channel of the number of a message. If that number is deleted, its name may belong
/// to another one now.
pub(crate) async fn transport_used(
    visit: &Visit,
    number: &InstanceName,
) -> Result<String, Failure> {
    match &number.deleted {
        Some(deleted) => Ok(deleted.transport.clone()),
        None => transport_of(visit, &number.name).await,
    }
}

/// Returns the name of the number of a message, with a note if it is simulated or deleted.
pub(crate) fn label_of(visit: &Visit, number: &InstanceName, is_simulated: bool) -> String {
    let mut label = number.name.clone();
    if is_simulated {
        label = visit.translate_with("{} (simulated)", &label);
    }
    if number.deleted.is_some() {
        label = visit.translate_with("{} (deleted)", &label);
    }
    label
}

impl NumberChoice {
    /// Proposes the number that was last chosen for a campaign, or else one of the Cloud API. A
    /// simulated number is proposed only while the account has no other.
    pub(crate) async fn read(visit: &Visit) -> Result<Self, Failure> {
        let page = visit.get(ListInstanceStates::call()).await?;
        let last = visit.remembered("instance").unwrap_or_default();
        let last = percent_encoding::percent_decode_str(last).decode_utf8_lossy();
        let usual = page.data.iter().min_by_key(|row| {
            let is_last = *row.instance.instance_name == *last;
            (row.transport == SIMULATOR, !is_last, row.transport != CLOUD)
        });
        let usual = usual.map_or("", |row| &row.instance.instance_name);
        let chosen = visit.form.optional("instance").unwrap_or(usual).to_owned();
        let transport = match listed_transport(&page, &chosen) {
            Some(transport) => transport.to_owned(),
            None => transport_of(visit, &chosen).await?,
        };
        Ok(Self {
            page,
            chosen,
            transport,
        })
    }

    pub(crate) fn field(&self, visit: &Visit) -> Field {
        self.offer(
            visit,
            Field::new("instance", visit.translate("Number"))
                .value(&self.chosen)
                .required(),
        )
    }

    /// Keeps the numbers of the same channels, unless that of one is unknown, as after its deletion.
    pub(crate) fn keep_channels_of(&mut self, numbers: &[InstanceName]) {
        let channel = |number: &InstanceName| {
            let found = self
                .page
                .data
                .iter()
                .find(|row| row.instance.id == number.id);
            found.map(|row| row.transport.clone())
        };
        let channels: Option<Vec<_>> = numbers.iter().map(channel).collect();
        if let Some(channels) = channels {
            self.page
                .data
                .retain(|row| channels.contains(&row.transport));
        }
    }

    pub(crate) fn has_real(&self) -> bool {
        self.page.data.iter().any(|row| row.transport != SIMULATOR)
    }

    pub(crate) fn is_simulated(&self) -> bool {
        self.transport == SIMULATOR
    }

    pub(crate) fn has_several(&self) -> bool {
        self.page.next_cursor.is_some() || self.alike().count() > 1
    }

    /// Ids and labels of those that are not chosen. `None` with more numbers than a page has.
    pub(crate) fn others(&self, visit: &Visit) -> Option<Vec<(String, String)>> {
        let all = self.alike().map(|row| &row.instance);
        let others = all.filter(|number| number.instance_name != self.chosen);
        let others = others.map(|number| {
            (
                number.id.to_string(),
                self.label(visit, &number.instance_name),
            )
        });
        self.page.next_cursor.is_none().then(|| others.collect())
    }

    pub(crate) fn filter(&self, visit: &Visit) -> Field {
        self.offer(
            visit,
            Field::new("instance", visit.translate("Number"))
                .kept(visit)
                .option("", visit.translate("All")),
        )
    }

    fn simulates(&self, name: &str) -> bool {
        listed_transport(&self.page, name) == Some(SIMULATOR)
    }

    /// Whether the number of a message is simulated.
    pub(crate) fn has_simulated(&self, number: &InstanceName) -> bool {
        match &number.deleted {
            Some(deleted) => deleted.transport == SIMULATOR,
            None => self.simulates(&number.name),
        }
    }

    /// Names the number of a message.
    pub(crate) fn label_of(&self, visit: &Visit, number: &InstanceName) -> String {
        label_of(visit, number, self.has_simulated(number))
    }

    pub(crate) fn label(&self, visit: &Visit, name: &str) -> String {
        if self.simulates(name) {
            visit.translate_with("{} (simulated)", name)
        } else {
            name.to_owned()
        }
    }

    /// Returns the names of numbers that a form gives by their ids or their names.
    pub(crate) fn names_of(&self, numbers: Vec<&str>) -> Vec<String> {
        let name_of = |number: &str| {
            let mut all = self.page.data.iter();
            let found = all.find(|row| row.instance.id.to_string() == number);
            found.map_or_else(
                || number.to_owned(),
                |row| row.instance.instance_name.clone(),
            )
        };
        numbers.into_iter().map(name_of).collect()
    }

    /// A simulated number beside a real one would swallow its share of the people.
    fn alike(&self) -> impl Iterator<Item = &CountedInstance> {
        let all = self.page.data.iter();
        all.filter(|row| row.transport == self.transport)
    }

    /// With more numbers than a page has, the name is typed.
    pub(crate) fn offer(&self, visit: &Visit, field: Field) -> Field {
        if self.page.next_cursor.is_some() {
            return field.kind("text");
        }
        self.page.data.iter().fold(field, |field, row| {
            let name = &row.instance.instance_name;
            field.option(name, self.label(visit, name))
        })
    }
}

fn listed_transport<'a>(page: &'a CountedInstances, name: &str) -> Option<&'a str> {
    let mut rows = page.data.iter();
    Some(
        &rows
            .find(|row| row.instance.instance_name == name)?
            .transport,
    )
}

async fn command<R: Route<Data = InstanceDetail>>(visit: &Visit, call: Call<R>) -> Outcome {
    let reply = visit.api().call(call).await?;
    let next = format!("/console/numbers/{}", visit.id);
    let notice = Notice::new(visit, &reply, "change", &next);
    notice.unconfirmed(&reply.data.missing).answer()
}
