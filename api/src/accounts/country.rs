//! The country of phone numbers that have no country code.

use zajil_contract::validate::{ObjectReader, field};
use zajil_model::phone::Country;

use crate::auth::Caller;
use crate::error::ApiError;
use crate::state::ApiState;

/// Returns the account's country, for phone numbers without a country code.
pub(crate) async fn default_country(
    api: &ApiState,
    caller: &Caller,
) -> Result<Option<Country>, ApiError> {
    let defaults = api.engine.directory().defaults(caller.account).await?;
    Ok(defaults.country)
}

/// Reads `country`, which applies to the phone numbers in the same object.
pub(crate) fn country(
    form: &mut ObjectReader<'_, '_>,
    default: Option<Country>,
) -> Option<Country> {
    form.optional("country", field::country).or(default)
}
