//! One change to many contacts: those that are ticked, or all that match the filters of the list.

use askama::Template;
use http::StatusCode;
use zajil_client::Client;
use zajil_contract::causes::{Cause, code};
use zajil_contract::contacts::{
    AddMatchingContacts, AddToContactGroup, ContactProgress, ContactSelection, DeleteContact,
    DeleteMatchingContacts, MatchingContacts, RemoveFromContactGroup, RemoveMatchingContacts,
};

use super::{LIST, stops};
use crate::failure::{Failure, Outcome};
use crate::security::own_page;
use crate::view::counts::Quantity;
use crate::view::notice::Notice;
use crate::visit::Visit;

/// The most contacts that the API takes by their ids. A page has far fewer.
const MAX_TICKED: usize = 1_000;

/// A change, with the id of its group.
#[derive(Clone, Copy)]
enum Change {
    Add(i64),
    Remove(i64),
    Delete,
}

#[derive(Template)]
#[template(path = "contacts/progress.html")]
pub(super) struct Unfinished<'a> {
    pub(super) visit: &'a Visit,
    pub(super) progress: ContactProgress,
    /// The form of the next step.
    pub(super) fields: String,
}

pub(crate) async fn change(visit: &Visit) -> Outcome {
    let no_group = || Failure::field("target", visit.translate("Choose a group."));
    let group = visit.form.number("target").as_i64().ok_or_else(no_group);
    let change = match visit.form.text("change") {
        "add" => Change::Add(group?),
        "remove" => Change::Remove(group?),
        "delete" | "delete_anyway" => Change::Delete,
        _ => return Err(Failure::malformed()),
    };
    if visit.form.has("all") {
        change_matching(visit, change).await
    } else {
        change_ticked(visit, change).await
    }
}

/// The question about stops is a part of the form, so only a script can show it.
fn asks_first(visit: &Visit) -> bool {
    visit.form.text("change") == "delete" && visit.is_scripted()
}

/// A script gets the progress after each step, and asks for the next one.
async fn change_matching(visit: &Visit, change: Change) -> Outcome {
    let (api, form) = (visit.api(), &visit.form);
    if asks_first(visit)
        && let Some(answer) = stops::of_matches(visit).await?
    {
        return answer;
    }
    let cursor = form.optional("cursor");
    let mut cursor = cursor
        .filter(|own| !stops::is_own_cursor(own))
        .map(str::to_owned);
    loop {
        // The field `all` has the number of matches that the page showed.
        let body = MatchingContacts::fields()
            .search(form.optional("search"))
            .group_id(form.number("group_id"))
            .only(form.all("only"))
            .date_order(form.optional("date_order"))
            .all(true)
            .expected(form.number("all"))
            .cursor(&cursor);
        let reply = match change {
            Change::Add(group) => api.call(AddMatchingContacts::call(group, body)).await?,
            Change::Remove(group) => api.call(RemoveMatchingContacts::call(group, body)).await?,
            Change::Delete => api.call(DeleteMatchingContacts::call(body)).await?,
        };
        let Some(next) = reply.data.next_cursor.clone() else {
            return confirm(visit, change, reply.causes);
        };
        if visit.is_scripted() {
            return visit.render(&Unfinished {
                visit,
                progress: reply.data,
                fields: form.query_at(&next),
            });
        }
        cursor = Some(next);
    }
}

async fn change_ticked(visit: &Visit, change: Change) -> Outcome {
    let ids = visit.form.all("id").into_iter().take(MAX_TICKED);
    let ids = Vec::from_iter(ids.filter_map(|id| id.parse::<u64>().ok()));
    if ids.is_empty() {
        return Err(Failure::field(
            "id",
            visit.translate("Select at least one row."),
        ));
    }
    let (api, body) = (visit.api(), ContactSelection::fields().contact_ids(&ids));
    let reply = match change {
        Change::Add(group) => api.call(AddToContactGroup::call(group, body)).await?,
        Change::Remove(group) => api.call(RemoveFromContactGroup::call(group, body)).await?,
        Change::Delete => return delete(visit, ids).await,
    };
    confirm(visit, change, reply.causes)
}

async fn delete(visit: &Visit, ids: Vec<u64>) -> Outcome {
    if asks_first(visit)
        && let Some(answer) = stops::of_ticked(visit, &ids).await?
    {
        return answer;
    }
    for id in ids {
        match visit.get(DeleteContact::call(id)).await {
            // Somebody else was faster, or this repeats an interrupted request.
            Err(failure) if failure.status == StatusCode::NOT_FOUND => {}
            deleted => deleted.map(drop)?,
        }
    }
    confirm(visit, Change::Delete, Vec::new())
}

fn confirm(visit: &Visit, change: Change, mut warnings: Vec<Cause>) -> Outcome {
    warnings.retain(|warning| warning.code != code::STOPS_FORGOTTEN || !visit.is_scripted());
    let done = match change {
        Change::Add(_) => "members_added",
        Change::Remove(_) => "members_removed",
        Change::Delete => "contacts_deleted",
    };
    let next = own_page(visit.form.optional("next").unwrap_or(LIST));
    Notice::of_warnings(visit, warnings, done, next).answer()
}
