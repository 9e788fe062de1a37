//! Reads the query of a request, and adds the errors of the engine to those of its fields.

use axum::extract::Query;
use zajil_actors::directory::DirectoryError;
use zajil_contract::validate::{ObjectReader, parameters};

use crate::error::ApiError;

/// Reads the query of a URI with `read`. Unknown parameters are errors, and empty ones absent.
pub(crate) fn query<T>(
    uri: &http::Uri,
    read: impl FnOnce(&mut ObjectReader<'_, '_>) -> T,
) -> Result<T, ApiError> {
    let Query(pairs) = Query::try_from_uri(uri)
        .map_err(|_| ApiError::Malformed("The query is not well formed.".to_owned()))?;
    Ok(parameters(pairs, read)?)
}

/// Returns the path and the sentence of each error that concerns a field.
pub(crate) fn field_errors(
    errors: impl IntoIterator<Item = DirectoryError>,
) -> impl Iterator<Item = (String, String)> {
    errors.into_iter().filter_map(|error| match error {
        DirectoryError::Field { field, message } => Some((field.to_owned(), message)),
        DirectoryError::NotFound(_) | DirectoryError::Busy | DirectoryError::Store(_) => None,
    })
}
