//! Route that lists the rows which a batch has left out, and the same for one person.

use zajil_actors::batch::LeftOutRow;
use zajil_actors::engine::{ListFilter, ListRequest};
use zajil_contract::batches::{self as contract, LeftOutRows, ListLeftOutRows, PersonInBatch};
use zajil_contract::page::PageSize;
use zajil_model::batch::LeftOut;
use zajil_model::contacts::Contact;
use zajil_model::id::BatchId;
use zajil_model::people::address::Address;

use super::find_record;
use super::sources::require_contacts;
use crate::auth::Caller;
use crate::call::Call;
use crate::edge::error::Answer;
use crate::lists::show_refused_row;

/// Reads of 10,000 rows each in which one request searches for a rare reason: about a second.
const MAX_READS: usize = 100;

/// A list may name one person in all its rows.
const MAX_ROWS_OF_PERSON: usize = 50;

pub(super) async fn list_left_out_rows(call: &Call<ListLeftOutRows>) -> Answer<LeftOutRows> {
    let (record, query) = (find_record(call, call.id).await?, &call.query);
    let (from, limit) = (
        query.cursor.unwrap_or_default().0,
        PageSize::or_default(query.per_page),
    );
    let is_wanted = |row: &LeftOutRow| match (query.reason, row.why) {
        (None, _) | (Some(LeftOut::NoConsent), LeftOut::NeverAsked) => true,
        (Some(wanted), why) => wanted == why,
    };
    let mut unread = call.batches().left_out_rows(&record, from).await?;
    let (mut rows, mut next, mut reads) = (Vec::new(), None, 0);
    while next.is_none()
        && let Some(page) = unread.next_page().await?
    {
        reads += 1;
        rows.extend(page.into_iter().filter(is_wanted));
        let first_of_next = rows.get(limit).map(|row| row.position);
        next = first_of_next.or((reads == MAX_READS).then_some(unread.from));
    }
    rows.truncate(limit);
    let people = Vec::from_iter(rows.iter().filter_map(|row| row.recipient.clone()));
    let contacts = call.contacts().of_person(call.account, &people).await?;
    Ok(LeftOutRows {
        data: rows.iter().map(show_row).collect(),
        names: contacts
            .into_iter()
            .filter_map(|contact| Some((contact.phone.to_string(), contact.name?)))
            .collect(),
        next_cursor: next.map(|position| position.to_string()),
    })
}

/// The rows have no index of people, so this makes one read for every 10,000 rows of the batch.
pub(crate) async fn of_person(
    caller: &Caller,
    id: BatchId,
    addresses: &[Address],
    contact: Option<&Contact>,
) -> Answer<PersonInBatch> {
    require_contacts(caller)?;
    let (batches, record) = (caller.batches(), find_record(caller, id).await?);
    let keys = Vec::from_iter(addresses.iter().map(Address::opt_out_key));
    let is_own = |to: &Address| keys.contains(&to.opt_out_key());
    let (mut unread, mut left_out) = (batches.left_out_rows(&record, 0).await?, Vec::new());
    while let Some(page) = unread.next_page().await? {
        let own = page.iter().filter(|row| row.recipient.iter().any(is_own));
        left_out.extend(own.take(MAX_ROWS_OF_PERSON - left_out.len()).map(show_row));
    }
    let mut refused = batches.refused_naming(&record, addresses).await?;
    refused.truncate(MAX_ROWS_OF_PERSON);
    let mut has_message = false;
    for address in addresses {
        let mut filter = ListFilter::of_person(record.account, record.instances(), address.clone());
        filter.batch = Some(id);
        let page = caller.queries().list(ListRequest::new(filter, None, 1));
        has_message |= !page.await?.messages.is_empty();
    }
    let takes_contacts = record.checked_audience().has_contacts();
    let mut reason = None;
    if takes_contacts {
        reason = batches.why_not_member(&record, addresses, contact).await?;
    }
    let unmet = contact.map_or_default(|contact| record.unmet_conditions(contact));
    Ok(PersonInBatch {
        batch_id: id.get(),
        name: record.name,
        has_message,
        refused: refused.into_iter().map(show_refused_row).collect(),
        left_out,
        takes_contacts,
        reason: reason.map(Into::into),
        unmet_conditions: unmet.iter().map(ToString::to_string).collect(),
    })
}

fn show_row(row: &LeftOutRow) -> contract::LeftOutRow {
    contract::LeftOutRow {
        recipient: row.recipient.as_ref().map(Address::to_string),
        line: row.line,
        reason: row.why.into(),
    }
}
