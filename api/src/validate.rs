//! Reads the query of a request, and adds the errors of the engine to those of its fields.

use axum::extract::Query;
use zajil_actors::directory::DirectoryError;
use zajil_contract::validate::{ObjectReader, parameters};
use zajil_model::problem::{self, Problem};

use crate::error::ApiError;

/// Reads the query of a URI with `read`. Unknown parameters are errors, and empty ones absent.
pub(crate) fn query<T>(
    uri: &http::Uri,
    read: impl FnOnce(&mut ObjectReader<'_, '_>) -> T,
) -> Result<T, ApiError> {
    let Query(pairs) = Query::try_from_uri(uri).map_err(|_| problem::query_malformed())?;
    Ok(parameters(pairs, read)?)
}

/// Returns the problems of those errors that concern a field.
pub(crate) fn field_errors(
    errors: impl IntoIterator<Item = DirectoryError>,
) -> impl Iterator<Item = Problem> {
    errors.into_iter().filter_map(|error| match error {
        DirectoryError::Field(problem) => Some(problem),
        DirectoryError::NotFound(_) | DirectoryError::Busy | DirectoryError::Store(_) => None,
    })
}
