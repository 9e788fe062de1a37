//! Finds the fields of the routes and webhooks in Meta's format, which have no OpenAPI document.

use anyhow::{Context, Result};
use http::Method;
use serde_json::{Value, json};

use crate::http::{Http, RequestOptions};
use crate::interface::Interface;
use crate::node::Node;
use crate::operator::Pace;
use crate::webhook_receiver::WebhookReceiver;

const UPLOAD: &str = "--part\r\n\
    Content-Disposition: form-data; name=\"file\"; filename=\"menu.pdf\"\r\n\
    Content-Type: application/pdf\r\n\r\n\
    %PDF-1.4 the menu\r\n\
    --part--\r\n";

/// Calls every route below `/graph`, and returns the fields of the responses and of the posts that
/// report a message's statuses. The node must allow webhooks to loopback.
///
/// # Errors
/// A request gets no response, or the response has no id.
pub async fn responses(node: &Node) -> Result<Interface> {
    let operator = node.operator();
    let account = operator.create_account("bot").await;
    operator
        .create_simulator_instance(account.id, "bot", Pace::new(10.0, 1), json!({}))
        .await;
    let receiver = WebhookReceiver::start().await?;
    let webhook = json!({ "url": receiver.webhook()["url"], "format": "meta" });
    let customer = operator.customer(&account.key);
    let created = customer.post("/webhooks", &webhook).await;
    created.expect_status(201);

    let address = node.addresses().api().context("the node does not run")?;
    let mut graph = GraphClient {
        base: format!("http://{address}/graph/v25.0"),
        bearer: format!("Bearer {}", account.key),
        fields: Interface::default(),
    };
    graph.use_file().await?;
    let message = graph.send_message().await?;

    let read = format!("message-{message}-read");
    receiver.await_events([read].into()).await;
    for post in receiver.requests() {
        graph.fields.add_json("webhook", &post.body);
    }
    // The number has sent a message, so it is certain to have connected.
    graph.read_number().await?;
    Ok(graph.fields)
}

struct GraphClient {
    base: String,
    bearer: String,
    fields: Interface,
}

impl GraphClient {
    /// The last path does not exist, so that the fields of an error are listed too.
    async fn read_number(&mut self) -> Result<()> {
        for edge in ["", "/phone_numbers", "/message_templates", "/unknown"] {
            let route = format!("/{{number}}{edge}");
            let options = RequestOptions::empty();
            self.call(Method::GET, &route, "bot", options).await?;
        }
        Ok(())
    }

    async fn use_file(&mut self) -> Result<()> {
        let upload = RequestOptions::bytes("multipart/form-data; boundary=part", UPLOAD);
        let stored = self.call(Method::POST, "/{number}/media", "bot", upload);
        let stored = stored.await?;
        let id = stored["id"].as_str().context("the file has no id")?;
        for (method, route) in [
            (Method::GET, "/{file}"),
            (Method::GET, "/{file}/content"),
            (Method::DELETE, "/{file}"),
        ] {
            self.call(method, route, id, RequestOptions::empty())
                .await?;
        }
        Ok(())
    }

    /// Sends a message and a read mark. Returns the id that the message has in Zajil's own API.
    async fn send_message(&mut self) -> Result<String> {
        let text = json!({ "messaging_product": "whatsapp", "to": "966500000001",
            "text": { "body": "Hello" }, "biz_opaque_callback_data": "order-1" });
        let sent = self.post_message(&text).await?;
        let id = &sent["messages"][0]["id"];
        let mark = json!({ "messaging_product": "whatsapp", "status": "read", "message_id": id });
        self.post_message(&mark).await?;
        let own_id = id.as_str().and_then(|id| id.strip_prefix("wamid.zajil."));
        Ok(own_id.with_context(|| format!("no id in {sent}"))?.into())
    }

    async fn post_message(&mut self, body: &Value) -> Result<Value> {
        let options = RequestOptions::json(body);
        self.call(Method::POST, "/{number}/messages", "bot", options)
            .await
    }

    /// Sends a request with `id` in place of the route's placeholder, and notes the fields.
    async fn call(
        &mut self,
        method: Method,
        route: &str,
        id: &str,
        options: RequestOptions,
    ) -> Result<Value> {
        let path = route.replace("{number}", id).replace("{file}", id);
        let url = format!("{}{path}", self.base);
        let options = options.with("authorization", &self.bearer);
        let response = Http::new().call(method.clone(), &url, options).await?;
        let document = response.json();
        let name = format!("{method} {route} {}", response.status);
        self.fields.add_json(&name, &document);
        Ok(document)
    }
}
