//! A request to a route, as a client puts it together.

use std::fmt::{Display, Write as _};
use std::marker::PhantomData;

use serde::Serialize;
use serde_json::Value;
pub use zajil_model::message::link::encoded_value as encoded;

use super::Route;

/// A request to the route `R`. `R::call` creates it, and each parameter of the query has a method.
#[derive(Debug)]
#[must_use]
pub struct Call<R> {
    target: String,
    body: Option<String>,
    route: PhantomData<R>,
}

impl<R> Clone for Call<R> {
    fn clone(&self) -> Self {
        Self {
            target: self.target.clone(),
            body: self.body.clone(),
            route: PhantomData,
        }
    }
}

impl<R: Route> Call<R> {
    /// `values` fill the parameters of the path, in their order.
    pub(crate) fn new(values: &[&dyn Display], body: Option<String>) -> Self {
        Self {
            target: filled(R::INFO.path, values),
            body,
            route: PhantomData,
        }
    }

    /// Adds a parameter to the query, unless its value is null. A list repeats the parameter.
    pub(crate) fn with_parameter(mut self, name: &str, value: impl Serialize) -> Self {
        add_parameter(&mut self.target, name, super::fields::to_value(value));
        self
    }

    /// Returns the path and query below the root of the API, and the JSON body.
    pub fn into_parts(self) -> (String, Option<String>) {
        (self.target, self.body)
    }
}

fn filled(path: &str, values: &[&dyn Display]) -> String {
    let mut values = values.iter();
    let segment = |segment: &str| match segment.starts_with('{').then(|| values.next()).flatten() {
        Some(value) => encoded(&value.to_string()),
        None => segment.to_owned(),
    };
    Vec::from_iter(path.split('/').map(segment)).join("/")
}

fn add_parameter(target: &mut String, name: &str, value: Value) {
    let text = match value {
        Value::Null => return,
        Value::Array(items) => {
            for item in items {
                add_parameter(target, name, item);
            }
            return;
        }
        Value::String(text) => text,
        other => other.to_string(),
    };
    let separator = if target.contains('?') { '&' } else { '?' };
    // Writing to a string cannot fail.
    write!(target, "{separator}{name}={}", encoded(&text)).ok();
}

#[cfg(test)]
mod tests {
    use crate::linked_phones::GetGroup;
    use crate::messages::ListMessages;

    #[test]
    fn texts_stay_within_their_segment_of_the_path() {
        let (target, _) = GetGroup::call("مكتب/../x?", "1@g.us").into_parts();

        let instance = "%D9%85%D9%83%D8%AA%D8%A8%2F..%2Fx%3F";
        assert_eq!(target, format!("/instances/{instance}/groups/1%40g.us"));
    }

    #[test]
    fn query_has_only_parameters_with_a_value() {
        let call = ListMessages::call().status(None::<&str>).per_page(5);

        let (target, _) = call.recipient("+966 5&").into_parts();

        assert_eq!(target, "/messages?per_page=5&recipient=%2B966%205%26");
    }
}
