//! Asks again before an answer is sent, if the customer or a colleague has written meanwhile.

use askama::Template;
use zajil_contract::causes::{Cause, code};
use zajil_contract::people::{GetPerson, PersonMessage};
use zajil_contract::words::Direction;

use crate::failure::Outcome;
use crate::view::paging::ROWS;
use crate::view::{OrEmpty, flow_answers};
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "replies/unseen.html")]
struct UnseenPage<'a> {
    visit: &'a Visit,
    cause: &'a Cause,
    /// The `last_seen_id` with which the form is accepted.
    latest: &'a str,
    messages: Vec<PersonMessage>,
}

/// Takes the outcome of a send. If the API has refused it because of newer messages, shows them in
/// the form, which keeps its text and its file.
pub(crate) async fn ask_again(visit: &Visit, sent: Outcome) -> Outcome {
    let failure = match sent {
        Ok(response) => return Ok(response),
        Err(failure) => failure,
    };
    let Some(cause) = failure.cause(code::UNSEEN_MESSAGES) else {
        return Err(failure);
    };
    let call = GetPerson::call(visit.form.text("recipient").trim());
    let person = visit.get(call.per_page(ROWS)).await?;
    let last_seen = visit.form.number("last_seen_id").as_u64();
    let mut response = visit.render(&UnseenPage {
        visit,
        cause,
        latest: cause.values.get("latest").map_or("", String::as_str),
        messages: PersonMessage::unseen(person.messages, last_seen.unwrap_or_default()),
    })?;
    *response.status_mut() = failure.status;
    Ok(response)
}
