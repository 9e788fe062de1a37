//! Routes that list, create and remove opt-outs of recipients.

use zajil_actors::directory::PageRequest;
use zajil_actors::opt_outs::{self, CONTACT_IMPORT, Lifted};
use zajil_contract::opt_outs::{
    CreateSuppression, DeleteSuppression, ListSuppressions, ListedSource, Suppression,
};
use zajil_contract::page::{PageQuery, Paged};
use zajil_contract::route::Nothing;
use zajil_contract::time::ApiTime;
use zajil_contract::validate::field;
use zajil_model::contacts::column::consent::Answers;
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::address::Address;
use zajil_model::problem::{self, Problem};

use crate::accounts::country::default_country;
use crate::call::page;
use crate::call::router::Router;
use crate::call::{Call, Reply};
use crate::edge::error::{Answer, ApiError};

mod by_person;
mod doubtful;
mod export;
mod import;
pub(crate) mod no_marketing;
pub(crate) mod possible;
pub(crate) mod stop_buttons;

pub(crate) fn serve(router: &mut Router) {
    router
        .serve(list_suppressions)
        .serve(create_suppression)
        .serve(delete_suppression)
        .serve(by_person::list_opted_out_people)
        .serve(doubtful::list_doubtful_opt_outs)
        .serve(doubtful::lift_doubtful_opt_out)
        .serve(export::export_suppressions)
        .serve(import::import_suppressions)
        .serve(import::preview_suppression_import)
        .serve(possible::list_possible_opt_outs)
        .serve(possible::confirm_possible_opt_out)
        .serve(possible::dismiss_possible_opt_out);
}

pub(crate) fn show_opt_out(entry: opt_outs::Suppression) -> Suppression {
    Suppression {
        phone_number: entry.recipient.to_string(),
        scope: entry.scope.into(),
        reason: entry
            .reason
            .map(|reason| shown_reason(&entry.source, reason)),
        source: entry.source.as_str().into(),
        created_at: ApiTime(entry.created_at),
        missing: Vec::new(),
    }
}

/// The stored reason of an imported opt-out also tells which import gave each answer.
fn shown_reason(source: &str, reason: String) -> String {
    let answers = Answers::parse(&reason);
    if source == CONTACT_IMPORT && !answers.is_empty() {
        answers.to_string()
    } else {
        reason
    }
}

async fn list_suppressions(call: &Call<ListSuppressions>) -> Answer<Paged<Suppression>> {
    let (list, query) = (call.opt_outs().list(), &call.query.page);
    let (below, request) = (query.last_key.as_ref(), page_request(query));
    let page = match call.query.source {
        Some(ListedSource(source)) => list.page_of_source(call.account, source, below, request),
        None => list.page(call.account, below, request),
    };
    let page = page.await?;
    let entries = page.entries.into_iter().map(show_opt_out).collect();
    let next = page.next.as_ref().map(cursor_key);
    Ok(page::of_keyed(
        &call.url(),
        query,
        entries,
        page.total,
        next,
    ))
}

/// A page that begins below an address skips nothing.
fn page_request(query: &PageQuery<Address>) -> PageRequest {
    let mut request = page::request(query);
    if query.last_key.is_some() {
        request.skip = 0;
    }
    request
}

/// Without the plus sign, which would arrive as a space if a client did not encode it.
fn cursor_key(last: &Address) -> String {
    last.to_string().replace('+', "")
}

async fn create_suppression(call: &Call<CreateSuppression>) -> Answer<Reply<Suppression>> {
    let country = default_country(call).await?;
    let (body, mut report) = call.body_and_report()?;
    let recipient = field::read_chat(&body.phone_number.0, body.country.or(country));
    let recipient = recipient.and_then(storable);
    let recipient = report.check("phone_number", recipient);
    call.validate(report)?;
    let recipient = recipient.ok_or(ApiError::INTERNAL)?;
    call.run_once(async {
        let scope = body.scope.unwrap_or_default();
        if scope == OptOutScope::Marketing {
            let list = call.opt_outs().list();
            let earlier = list.entries(call.account, &recipient).await?;
            let has_wider = earlier.iter().any(|entry| entry.scope > scope);
            call.warn(has_wider.then(problem::wider_opt_out_stays));
        }
        call.intends(None, recipient.masked()).await?;
        let entry = opt_outs::Suppression {
            recipient: recipient.clone(),
            scope,
            reason: body.reason.map(|reason| reason.0),
            source: call.source().to_owned(),
            created_at: call.now(),
        };
        let barrier = call
            .opt_outs()
            .suppress(call.account, entry.clone())
            .await?;
        call.confirmed_by(&barrier);
        Ok(Suppression {
            missing: barrier.missing,
            ..show_opt_out(entry)
        })
    })
    .await
}

fn storable(address: Address) -> Result<Address, Problem> {
    if address.is_group() {
        Err(problem::group_has_no_opt_out())
    } else {
        Ok(address)
    }
}

async fn delete_suppression(call: &Call<DeleteSuppression>) -> Answer<Nothing> {
    let country = call.query.country.or(default_country(call).await?);
    let recipient = field::stored_address(&call.id, country).and_then(storable);
    let recipient = recipient.map_err(|error| ApiError::field("phone_number", error))?;
    call.intends(None, recipient.masked()).await?;
    let cleared = call.people().clear_stored_no(call.account, &recipient);
    cleared.await?;
    let lifted = call
        .opt_outs()
        .unsuppress(call.account, &recipient, call.source());
    match lifted.await? {
        Lifted::Yes => {}
        Lifted::NotFound => {
            let found = possible::of_person(call, &recipient).await?;
            return Err(match found {
                Some(_) => problem::only_possible_opt_out().into(),
                None => ApiError::NOT_FOUND,
            });
        }
        Lifted::Partly => {
            call.changed(
                recipient.masked(),
                Some("their own opt-out stays".to_owned()),
            );
            return Err(doubtful::why_opt_out_stays(call, &recipient).await.into());
        }
        Lifted::ByRecipientOnly => {
            return Err(doubtful::why_opt_out_stays(call, &recipient).await.into());
        }
    }
    Ok(())
}
