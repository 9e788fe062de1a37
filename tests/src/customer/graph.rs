//! Requests in Meta's format. The checker has no record of them.

use std::fmt::Display;

use http::Method;
use serde_json::{Value, json};

use super::Customer;
use crate::http::{RequestOptions, Response};

impl Customer {
    /// Calls a path below `/graph/VERSION`.
    ///
    /// # Panics
    /// The node does not respond.
    pub async fn call_graph(&self, method: Method, path: &str, body: &Value) -> Response {
        let address = self.next_address().expect("a node runs");
        let url = format!("http://{address}/graph/v25.0/{path}");
        let options =
            RequestOptions::json(body).with("authorization", format!("Bearer {}", self.key()));
        let response = self.http.call(method, &url, options).await;
        response.expect("the node responds")
    }

    /// Posts a message or a read mark, and returns the body of the response.
    ///
    /// # Panics
    /// The request does not succeed.
    pub async fn must_post_graph(&self, number: impl Display, mut body: Value) -> Value {
        body["messaging_product"] = json!("whatsapp");
        let path = format!("{number}/messages");
        let response = self.call_graph(Method::POST, &path, &body).await;
        response.expect_status(200).json()
    }

    /// Sends a message, and returns its id in the Integration API.
    ///
    /// # Panics
    /// The request does not succeed.
    pub async fn must_send_graph(&self, number: impl Display, to: &str, mut body: Value) -> u64 {
        body["to"] = json!(to);
        let sent = self.must_post_graph(number, body).await;
        let id = sent["messages"][0]["id"].as_str().expect("it has an id");
        id.trim_start_matches("wamid.zajil.")
            .parse()
            .expect("the id is one of Zajil")
    }
}
