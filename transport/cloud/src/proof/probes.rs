//! The requests of a proof that do not pass the engine. It would refuse the faulty messages itself.

use std::time::Duration;

use http::{HeaderMap, Method};
use zajil_egress::{EgressError, Limits, Target};
use zajil_model::instance::Instance;
use zajil_transport::Secrets;
use zajil_transport::proof::ProbeOutcome::{Accepted, AsAssumed, Differs};
use zajil_transport::proof::{Probe, Probed};

use super::recorder::{challenge, items, parsed};
use crate::errors::NOT_MARKETING;
use crate::fields::{APP_ID, APP_SECRET, Access};
use crate::graph::{Graph, MAX_ANSWER, encoded, request, unexpected};
use crate::management::{access, get, refused, subscription};
use crate::outcome::{self, Outcome, Particulars};
use crate::shared::Shared;

/// A node answers a challenge at once. This leaves time for a tunnel.
const LIMITS: Limits = Limits {
    timeout: Duration::from_secs(10),
    max_response_bytes: MAX_ANSWER,
};

pub(super) async fn send(graph: &Graph, access: &Access, probe: Probe, body: String) -> Probed {
    let uri = match probe {
        Probe::WrongRoute => access.marketing_messages(graph),
        _ => access.messages(graph),
    };
    let uri = uri.ok_or_else(|| refused("invalid settings".to_owned()))?;
    let request = request(Method::POST, uri, access.authorization.clone(), body.into());
    let reply = graph.call(request, MAX_ANSWER).await;
    let outcome = Outcome::of(&reply, &mut Particulars::default());
    let reply = reply?;
    match (probe, outcome, outcome::refused(&reply.body)) {
        (Probe::UnknownTemplate, Outcome::Refused { code: 132_001, .. }, _)
        | (Probe::WrongParameters, Outcome::Refused { code: 132_000, .. }, _)
        | (Probe::UnknownFile, Outcome::UnknownFile { .. }, _) => Ok(AsAssumed),
        (Probe::WrongRoute, Outcome::Refused { code, .. }, _) if NOT_MARKETING.contains(&code) => {
            Ok(AsAssumed)
        }
        (_, _, Some((code, text))) => Ok(Differs(format!("Meta's error is {code}: {text}"))),
        _ => match parsed(&reply.body)["messages"][0]["id"].as_str() {
            Some(id) => Ok(Accepted(id.to_owned())),
            None => Err(unexpected(reply.status)),
        },
    }
}

/// The challenge has no verify token, because the URL may be that of another system. What counts
/// is that a node records its arrival.
pub(super) async fn call_own_url(shared: &Shared, from: &Instance, secrets: &Secrets) -> Probed {
    let access = access(&from.settings, secrets)?;
    let app = from.settings.get(APP_ID).zip(secrets.get(APP_SECRET));
    let (app, secret) = app.ok_or_else(|| refused("app_id or app_secret is not set".to_owned()))?;
    let of_app = parsed(&subscription::of_app(&shared.graph, app, secret).await?);
    let path = format!("{}?fields=webhook_configuration", access.number);
    let number = parsed(&get(&shared.graph, &access, &path, MAX_ANSWER).await?);
    let of_app = items(&of_app["data"]).find(|item| item["object"] == "whatsapp_business_account");
    let own = |level: &str| number["webhook_configuration"][level].as_str();
    let url = own("phone_number").or(own("whatsapp_business_account"));
    let url = url
        .or_else(|| of_app?["callback_url"].as_str())
        .unwrap_or_default();
    let separator = if url.contains('?') { '&' } else { '?' };
    let query = format!("hub.mode=subscribe&hub.challenge={}", challenge(from.id));
    let Ok(target) = format!("{url}{separator}{query}").parse::<Target>() else {
        return Ok(Differs("Meta has no valid callback URL".to_owned()));
    };
    match shared.egress.get(&target, HeaderMap::new(), LIMITS).await {
        Ok(_) => Ok(AsAssumed),
        Err(EgressError::Refused(_) | EgressError::OwnListener) => Err(refused(format!(
            "{url} is not public: add its IP address to webhooks.allow_networks"
        ))),
        Err(error) => Ok(Differs(format!("{url}: {error}"))),
    }
}

/// The engine reads larger pages than a new account can fill.
pub(super) async fn read_two_pages(graph: &Graph, access: &Access) -> Probed {
    let path = format!("{}/message_templates?fields=id&limit=1", access.account);
    let first = parsed(&get(graph, access, &path, MAX_ANSWER).await?);
    let after = first["paging"]["cursors"]["after"].as_str();
    if let Some(after) = first["paging"]["next"].as_str().and(after) {
        let path = format!("{path}&after={}", encoded(after));
        let second = parsed(&get(graph, access, &path, MAX_ANSWER).await?);
        if second["data"][0].is_object() && second["data"] != first["data"] {
            return Ok(AsAssumed);
        }
    }
    Ok(Differs("no cursor leads to a second template".to_owned()))
}
