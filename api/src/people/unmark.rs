//! Route that ends a person's mark.

use zajil_contract::people::UnmarkPerson;
use zajil_contract::route::Nothing;
use zajil_model::problem;

use super::named_person;
use crate::call::Call;
use crate::edge::error::Answer;

pub(super) async fn unmark_person(call: &Call<UnmarkPerson>) -> Answer<Nothing> {
    let address = named_person(call, &call.id, call.query.country).await?;
    let person = call.identity().addresses_of(call.account, &address).await?;
    call.intends(None, address.masked()).await?;
    let has_ended = call.contacts().end_marks(call.account, &person).await?;
    has_ended.ok_or_else(|| problem::not_marked().into())
}
