//! Reads lists that the API returns in pages.

use http::Method;
use serde_json::Value;

use super::{Client, RequestError, encoded};

/// Maximum number of entries on a page of the API.
const PAGE: usize = 200;

/// Parameter of a list. Without a value, it is left out.
type Filter = (&'static str, Option<String>);

impl Client {
    /// Returns the newest entries of a list that both APIs have, `limit` at most.
    ///
    /// # Errors
    /// The node is unreachable or refused the request.
    pub async fn list(
        &self,
        path: &str,
        filters: &[Filter],
        limit: u32,
    ) -> Result<Value, RequestError> {
        let limit = limit as usize;
        let filters = query(filters);
        let mut entries = Vec::new();
        let mut cursor = String::new();
        loop {
            let count = PAGE.min(limit - entries.len());
            let page = format!("{path}?per_page={count}{filters}{cursor}");
            let mut answer = self.call_shared(Method::GET, &page, None).await?;
            let mut page = answer["data"].take();
            // The audit log has another name for its entries.
            let name = if page["lines"].is_array() {
                "lines"
            } else {
                "data"
            };
            if let Value::Array(more) = page[name].take() {
                entries.extend(more);
            }
            match page["next_cursor"].as_str() {
                Some(next) if entries.len() < limit => {
                    cursor = format!("&cursor={}", encoded(next));
                }
                _ => return Ok(Value::Array(entries)),
            }
        }
    }
}

fn query(filters: &[Filter]) -> String {
    let present = filters
        .iter()
        .filter_map(|(name, value)| Some((name, value.as_deref()?)));
    present
        .map(|(name, value)| format!("&{name}={}", encoded(value)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn query_has_only_given_filters() {
        let filters = [("status", None), ("recipient", Some("+966 5".to_owned()))];

        assert_eq!(query(&filters), "&recipient=%2B966%205");
    }
}
