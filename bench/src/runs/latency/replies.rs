//! Posts replies as Meta does, and notes when a webhook gets them. The simulator is not used for
//! this, because it delays its callbacks by up to 10 ms.

use std::cell::Cell;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Result, ensure};
use bytes::Bytes;
use parking_lot::Mutex;
use serde_json::json;
use zajil_graph_simulator::credentials::{APP_SECRET, WABA_ID, display_number};
use zajil_tests::Customer;
use zajil_tests::clock::wall_micros;
use zajil_tests::cloud_api::post_signed;
use zajil_tests::http::Http;

use super::probes::{self, Arrivals, Delays, Route};
use crate::bare::{Client, Server};
use crate::graph;
use crate::runs::BenchOptions;

/// Text of each reply, before the phone number of its person.
const TEXT: &str = "Please call me on ";

/// Receiver of a webhook for replies and statuses.
#[derive(Debug)]
pub(in crate::runs) struct Bot {
    server: Server,
    arrivals: Arc<Mutex<Arrivals>>,
}

impl Bot {
    pub(in crate::runs) async fn subscribe(customer: &Customer) -> Result<Self> {
        let arrivals = Arc::new(Mutex::new(Arrivals::new()));
        let noted = Arc::clone(&arrivals);
        let server = Server::answering(move |_, body| {
            if let Some(phone) = phone_in(body) {
                noted
                    .lock()
                    .entry(phone.to_owned())
                    .or_insert_with(wall_micros);
            }
            Bytes::new()
        })
        .await?;
        let webhook = json!({ "url": format!("http://{}/hook", server.address) });
        customer
            .post("/webhooks", &webhook)
            .await
            .expect_status(201);
        Ok(Self { server, arrivals })
    }

    /// Measures the time from Meta's callback until the webhook. The nodes get callbacks in turn.
    pub(in crate::runs) async fn measure(
        &self,
        run: &BenchOptions,
        nodes: &[SocketAddr],
    ) -> Result<Delays> {
        let relay = probes::relay(run, Client::new(self.server.address)).await?;
        let (http, turn) = (Http::new(), Cell::new(0));
        let send = async |route, phone: String| {
            let to = match route {
                Route::Zajil => nodes[turn.replace(turn.get() + 1) % nodes.len()],
                Route::Relay => relay.address,
            };
            let response = post_signed(&http, to, APP_SECRET, &callback(&phone)).await?;
            ensure!(response.is_success(), "reply refused: {}", response.text());
            Ok(())
        };
        probes::measure(run, send, || Ok(self.arrivals.lock().clone())).await
    }
}

fn phone_in(body: &[u8]) -> Option<&str> {
    let (_, rest) = std::str::from_utf8(body).ok()?.split_once(TEXT)?;
    rest.split('"').next()
}

fn callback(phone: &str) -> String {
    let digits = phone.trim_start_matches('+');
    let user_id = format!("SA.{digits}");
    let value = json!({
        "messaging_product": "whatsapp",
        "metadata": {
            "display_phone_number": display_number(0), "phone_number_id": graph::number(0),
        },
        "contacts": [{ "profile": { "name": "Maria" }, "wa_id": digits, "user_id": user_id }],
        "messages": [{
            "id": format!("wamid.{digits}"), "from": digits, "from_user_id": user_id,
            "timestamp": (wall_micros() / 1_000_000).to_string(),
            "type": "text", "text": { "body": format!("{TEXT}{phone}") },
        }],
    });
    let entry = json!({ "id": WABA_ID, "changes": [{ "field": "messages", "value": value }] });
    json!({ "object": "whatsapp_business_account", "entry": [entry] }).to_string()
}
