//! Route that lists each opted-out person once.

use zajil_actors::inbound;
use zajil_actors::opt_outs::Suppression;
use zajil_contract::opt_outs::{ListOptedOutPeople, OptedOutPeople, OptedOutPerson};
use zajil_contract::page::PageSize;
use zajil_contract::validate::field;
use zajil_model::people::address::Address;
use zajil_tasks::try_join_all;

use super::{no_marketing, show_opt_out};
use crate::accounts::country::default_country;
use crate::auth::Caller;
use crate::call::Call;
use crate::edge::error::{Answer, ApiError};
use crate::person_name::{contacts_of, name_among};

pub(super) async fn list_opted_out_people(
    call: &Call<ListOptedOutPeople>,
) -> Answer<OptedOutPeople> {
    let (opt_outs, query) = (call.opt_outs(), &call.query);
    let country = query.country.or(default_country(call).await?);
    let read = |name, text: &Option<String>| {
        let address = text.as_ref().map(|it| field::stored_address(it, country));
        let refuse = |error| ApiError::field(name, error);
        address.transpose().map_err(refuse)
    };
    let (people, next) = if let Some(address) = read("address", &query.address)? {
        let entries = opt_outs.list().entries(call.account, &address).await?;
        (
            Vec::from_iter((!entries.is_empty()).then_some(entries)),
            None,
        )
    } else {
        let (source, after) = (query.source.map(|it| it.0), read("cursor", &query.cursor)?);
        let limit = PageSize::or_default(query.per_page);
        opt_outs.people(call.account, source, after, limit).await?
    };
    let (total, total_capped) = opt_outs.count_people(call.account).await?;
    Ok(OptedOutPeople {
        data: try_join_all(people.into_iter().map(|entries| show(call, entries))).await?,
        next_cursor: next.as_ref().map(Address::to_string),
        total: total as u64,
        total_capped,
    })
}

async fn show(caller: &Caller, entries: Vec<Suppression>) -> Answer<OptedOutPerson> {
    let (account, address) = (caller.account, &entries[0].recipient);
    let person = caller.identity().addresses_of(account, address).await?;
    let contacts = contacts_of(caller, &person).await?;
    let latest = inbound::of_person(caller.rows(), (account, None), &person, None, 1).await?;
    Ok(OptedOutPerson {
        phone_number: address.to_string(),
        after_removal: no_marketing::reasons(caller, address, contacts.first(), true).await?,
        name: name_among(contacts, latest.first()),
        opt_outs: entries.into_iter().map(show_opt_out).collect(),
    })
}
