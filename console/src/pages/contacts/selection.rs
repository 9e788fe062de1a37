//! One change to many contacts: those that are ticked, or all that match the filters of the list.

use http::StatusCode;
use zajil_client::Client;
use zajil_contract::contacts::{
    AddToContactGroup, ContactSelection, DeleteContact, RemoveFromContactGroup,
};

use super::{LIST, matching};
use crate::failure::{Failure, Outcome};
use crate::security::own_page;
use crate::view::notice::Notice;
use crate::visit::Visit;

/// The most contacts that the API changes in one request. Deleting so many takes some seconds.
pub(super) const MAX_SELECTED: u64 = 1_000;

pub(crate) async fn change(visit: &Visit) -> Outcome {
    let (api, ids) = (visit.api(), selected(visit).await?);
    let next = own_page(visit.form.optional("next").unwrap_or(LIST));
    let change = visit.form.text("change");
    if change == "delete" {
        for id in ids {
            match api.get(DeleteContact::call(id)).await {
                // Somebody else was faster, or this repeats an interrupted request.
                Err(failure) if failure.status == StatusCode::NOT_FOUND => {}
                deleted => deleted.map(drop)?,
            }
        }
        return Notice::of_warnings(visit, Vec::new(), "contacts_deleted", next).answer();
    }
    let no_group = || Failure::field("target", visit.translate("Choose a group."));
    let group = visit.form.number("target").as_i64().ok_or_else(no_group)?;
    let selection = ContactSelection::fields().contact_ids(ids);
    match change {
        "add" => {
            visit
                .submit(
                    AddToContactGroup::call(group, selection),
                    "members_added",
                    next,
                )
                .await
        }
        "remove" => {
            let call = RemoveFromContactGroup::call(group, selection);
            visit.submit(call, "members_removed", next).await
        }
        _ => Err(Failure::malformed()),
    }
}

async fn selected(visit: &Visit) -> Result<Vec<u64>, Failure> {
    let form = &visit.form;
    // The value is the number of matches that the page showed.
    if let Some(shown) = form.number("all").as_u64() {
        let limit = shown.min(MAX_SELECTED) as usize + 1;
        let found = visit.api().list(matching(visit), limit).await?.data;
        if found.len() as u64 != shown || shown > MAX_SELECTED {
            return Err(Failure::conflict(visit.translate(
                "The list has changed since you opened it. Reload the page and select the contacts again.",
            )));
        }
        return Ok(found.iter().map(|contact| contact.id).collect());
    }
    let ids = form.all("id").into_iter().take(MAX_SELECTED as usize);
    let ids = Vec::from_iter(ids.filter_map(|id| id.parse().ok()));
    if ids.is_empty() {
        return Err(Failure::field(
            "id",
            visit.translate("Select at least one row."),
        ));
    }
    Ok(ids)
}
