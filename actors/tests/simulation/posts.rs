//! The signed posts in which the simulated channels report statuses and replies. They enter a node
//! through `Callbacks::process`, as Meta's posts do.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::hmac::{self, HMAC_SHA256, Key};
use zajil_actors::callbacks::AppKey;
use zajil_actors::engine::Engine;
use zajil_model::id::AccountId;
use zajil_model::instance::{Instance, TransportSettings};
use zajil_model::problem::Problem;
use zajil_transport::{
    Callback, CallbackRoute, Notice, PlainPost, PlainStatus, Secrets, StatusKind, TransportEvent,
    Verifier,
};

/// All numbers have the same app, and the same business account with one daily limit.
const APP: &str = "app";
const BUSINESS: &str = "700";
const APP_SECRET: &str = "secret of the app";

const NUMBER_FIELD: &str = "number";
const SECRET_FIELD: &str = "app_secret";

/// Verifies and reads posts for the engine.
#[derive(Debug)]
pub(crate) struct PostFormat;

/// Posts events of one number to a node.
pub(crate) async fn post(
    engine: Engine,
    instance: Arc<Instance>,
    events: Vec<TransportEvent>,
) -> Result<(), Problem> {
    let number = instance.settings.get(NUMBER_FIELD);
    let body = rmp_serde::to_vec_named(&(number, events)).expect("events can be encoded");
    let signature = Signer::new(APP_SECRET).sign(&body);
    let callbacks = engine.callbacks();
    let (kind, id) = (instance.transport, APP.into());
    callbacks
        .process(AppKey { kind, id }, (signature, body))
        .await
}

/// Returns the settings and secrets with which an instance gets the posts for a number.
pub(crate) fn credentials(number: &str) -> (TransportSettings, Secrets) {
    let mut secrets = Secrets::default();
    secrets.set(SECRET_FIELD, APP_SECRET);
    let settings = TransportSettings::default().with(NUMBER_FIELD, number);
    (settings, secrets)
}

pub(crate) fn route(settings: &TransportSettings) -> Option<CallbackRoute> {
    Some(CallbackRoute {
        app: APP.into(),
        account: BUSINESS.into(),
        number: settings.get(NUMBER_FIELD)?.into(),
    })
}

impl Callback for PostFormat {
    fn answer_challenge(&self, _query: &[(String, String)], _: &Secrets) -> Option<String> {
        None
    }

    fn signing_secret<'s>(&self, secrets: &'s Secrets) -> Option<&'s str> {
        secrets.get(SECRET_FIELD)
    }

    fn signature_header(&self) -> &'static str {
        "signature"
    }

    fn verifier(&self, secrets: &Secrets) -> Option<Box<dyn Verifier>> {
        Some(Box::new(Signer::new(self.signing_secret(secrets)?)))
    }

    fn read(&self, body: &[u8]) -> Result<Vec<Notice>, String> {
        let (number, events) =
            zajil_msgpack::from_slice(body).map_err(|error| error.to_string())?;
        Ok(vec![Notice {
            account: BUSINESS.into(),
            number,
            events,
            stated_at: None,
        }])
    }

    /// A post is plain if nothing of its events is lost that way.
    fn read_plain<'a>(&self, body: &'a [u8]) -> Option<PlainPost<'a>> {
        let notice = self.read(body).ok()?.pop()?;
        let (kind, wa_id, at) = notice.events.iter().find_map(|event| match *event {
            TransportEvent::Acked { wa_id, at } => Some((StatusKind::Sent, wa_id, at)),
            TransportEvent::Received { wa_id, at } => Some((StatusKind::Delivered, wa_id, at)),
            TransportEvent::Read { wa_id, at } => Some((StatusKind::Read, wa_id, at)),
            _ => None,
        })?;
        let channel_id = match notice.events.last()? {
            TransportEvent::Named { channel_id, .. } => channel_id.to_string(),
            _ => String::new(),
        };
        let plain = PlainPost {
            number: notice.number?.into_string().into(),
            channel_id: channel_id.into(),
            status: PlainStatus {
                wa_id,
                kind,
                at,
                charge: None,
                cost: None,
            },
            stated_at: at,
            addresses: Default::default(),
        };
        (plain.to_report().into_events() == notice.events).then_some(plain)
    }

    fn on_events(&self, _: AccountId, _: &TransportSettings, _: &[TransportEvent]) {}
}

#[derive(Debug)]
struct Signer(Key);

impl Signer {
    fn new(secret: &str) -> Self {
        Self(Key::new(HMAC_SHA256, secret.as_bytes()))
    }

    fn sign(&self, body: &[u8]) -> String {
        STANDARD.encode(hmac::sign(&self.0, body))
    }
}

impl Verifier for Signer {
    fn is_signed(&self, signature: &str, body: &[u8]) -> bool {
        self.sign(body) == signature
    }
}
