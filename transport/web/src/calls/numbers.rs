//! Checks whether numbers are on WhatsApp, with a stored cache and a stored count for the day.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use whatsapp_rust::IsOnWhatsAppResult;
use zajil_model::people::address::UserId;
use zajil_model::people::phone::Phone;
use zajil_model::time::Timestamp;
use zajil_transport::device::{CallError, LOOKUPS_A_DAY, NumberCheck};

use super::failed;
use crate::connection::Connection;
use crate::person::{Person, jid_of_phone};
use crate::store::{Store, Table};

const DAY: Duration = Duration::from_hours(24);

const LOOKUPS: &str = "lookups";

#[derive(Serialize, Deserialize)]
struct Checked {
    exists: bool,
    user: Option<UserId>,
    at: Timestamp,
}

/// The day begins with its first lookup.
#[derive(Serialize, Deserialize)]
struct Lookups {
    count: usize,
    until: Timestamp,
}

/// Returns who has a number, or `None` if it is not on WhatsApp. An invalid number has no answer:
/// the server names no address for it, and the library drops such entries.
///
/// # Errors
/// The server has refused to look the number up.
pub(crate) fn registered_person(
    answer: Option<&IsOnWhatsAppResult>,
) -> Result<Option<Person>, CallError> {
    if answer.is_some_and(|answer| answer.contact_error.is_some()) {
        return Err(CallError::Offline);
    }
    Ok(answer
        .filter(|answer| answer.is_registered)
        .map(person_of_answer))
}

pub(super) async fn check(
    connection: &Connection,
    phones: &[Phone],
) -> Result<Vec<NumberCheck>, CallError> {
    let _turn = connection.session.checking_numbers.lock().await;
    let (store, now) = (&connection.store, connection.session.now());
    let (mut known, mut unknown) = (BTreeMap::new(), Vec::new());
    for &phone in phones {
        let stored = store.read::<Checked>(Table::NumberChecks, phone.to_string());
        if let Some(checked) = stored.await.map_err(failed)?
            && now < checked.at + DAY
        {
            known.insert(phone, checked);
        } else if !unknown.contains(&phone) {
            unknown.push(phone);
        }
    }
    if !unknown.is_empty() {
        count(store, unknown.len(), now).await?;
        let jids: Vec<_> = unknown.iter().copied().map(jid_of_phone).collect();
        let answers = Box::pin(connection.client.contacts().is_on_whatsapp(&jids)).await;
        let answers = answers.map_err(failed)?;
        for phone in unknown {
            let checked = find(phone, &answers, now)?;
            store
                .put(Table::NumberChecks, phone.to_string(), &checked)
                .map_err(failed)?;
            known.insert(phone, checked);
        }
    }
    let result = |phone: &Phone| NumberCheck {
        phone: *phone,
        exists: known[phone].exists,
        user: known[phone].user.clone(),
    };
    Ok(phones.iter().map(result).collect())
}

async fn count(store: &Store, numbers: usize, now: Timestamp) -> Result<(), CallError> {
    let stored = store.read(Table::Singles, LOOKUPS).await.map_err(failed)?;
    let running = stored.filter(|lookups: &Lookups| now < lookups.until);
    let mut lookups = running.unwrap_or(Lookups {
        count: 0,
        until: now + DAY,
    });
    lookups.count += numbers;
    if lookups.count > LOOKUPS_A_DAY {
        return Err(CallError::TooManyLookups(lookups.until));
    }
    store.put(Table::Singles, LOOKUPS, &lookups).map_err(failed)
}

/// The server may spell a number differently.
fn find(phone: Phone, answers: &[IsOnWhatsAppResult], at: Timestamp) -> Result<Checked, CallError> {
    let about = |phone| {
        answers
            .iter()
            .find(|answer| person_of_answer(answer).phone() == Some(phone))
    };
    let answer = about(phone).or_else(|| phone.notations().find_map(about));
    let person = registered_person(answer)?;
    Ok(Checked {
        exists: person.is_some(),
        user: person.and_then(|person| person.sender().user),
        at,
    })
}

fn person_of_answer(answer: &IsOnWhatsAppResult) -> Person {
    Person::of(&[
        Some(&answer.jid),
        answer.lid.as_ref(),
        answer.pn_jid.as_ref(),
    ])
}
