//! How the app and the numbers are set up at Meta, and the registration of numbers.

use std::time::Duration;

use rustc_hash::FxHashMap;
use serde::Deserialize;
use serde_json::{Value, json};
use zajil_model::time::Mono;

use crate::deviation::Deviation;
use crate::graph::{ApiError, WhatsAppAccount};

/// Messages per second of a number that the WhatsApp Business app uses, too.
const SHARED_RATE: u32 = 20;

/// Meta's limit for attempts to register a number.
const MAX_REGISTRATIONS: usize = 10;
const REGISTRATION_PERIOD: Duration = Duration::from_hours(72);

/// Applies to all numbers.
#[derive(Clone, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Setup {
    /// Status that registered numbers show.
    pub(crate) status: String,
    /// Entities of `health_status`, in Meta's format.
    pub(crate) health: Vec<Value>,
    /// What `health_status` says of the account under an enforced restriction.
    pub(crate) restricted_health: String,
    /// Whether the account has no valid payment method. Its health shows that. Templates are still
    /// accepted, and then fail with error 131042 in a callback.
    pub(crate) lacks_payment_method: bool,
    /// Whether the free replies of the month are used up, so that replies need a payment method,
    /// too.
    pub(crate) has_used_free_replies: bool,
    /// Whether reads of the account's templates and apps are refused, with error 80008.
    pub(crate) is_call_limit_reached: bool,
    /// Whether the WhatsApp Business app uses the numbers, too, which lowers their rate.
    pub(crate) is_on_biz_app: bool,
    /// "Require App Secret": requests need `appsecret_proof`.
    pub(crate) requires_proof: bool,
    /// Whether new and edited templates are approved at once. Otherwise they stay pending.
    pub(crate) approves_templates: bool,
    /// Whether only the Marketing Messages API takes marketing templates.
    pub(crate) requires_marketing_api: bool,
    /// Whether the account has accepted the terms of that API. If not, the API passes messages on to
    /// `/messages` where it can.
    pub(crate) has_joined_marketing_api: bool,
    /// The Messaging accounts that the token reaches. If there are several, a message must name one.
    pub(crate) messaging_accounts: Vec<String>,
    /// Set if the token also reaches the WhatsApp account: `seems_subscribed`, `readable` or `closed`.
    pub(crate) whatsapp_account: Option<WhatsAppAccount>,
    /// Whether `debug_token` lists the accounts. It does not for a token that may use all of them.
    pub(crate) token_names_accounts: bool,
    /// Fields of callbacks to which the app has subscribed. `None`: all.
    pub(crate) webhook_fields: Option<Vec<String>>,
    /// Whether each event has its own POST, which waits for the one before. pywa needs this,
    /// because it reads only the first event of a POST.
    pub(crate) posts_serially: bool,
    /// Unix time at which `debug_token` says that the token ends. 0: never.
    pub(crate) token_expires_at: i64,
    /// Fields of a number that no longer exist. A read that names one is refused with error 100.
    pub(crate) retired_fields: Vec<String>,
    pub(crate) deviation: Option<Deviation>,
}

/// PINs and recent attempts to register, by number.
#[derive(Debug, Default)]
pub(crate) struct Registrations(FxHashMap<u32, (Option<String>, Vec<Mono>)>);

impl Default for Setup {
    fn default() -> Self {
        // Meta lists this error for every number that takes no calls over SIP.
        let number = json!({
            "entity_type": "PHONE_NUMBER",
            "can_send_message": "AVAILABLE",
            "can_receive_call_sip": "BLOCKED",
            "errors": [{
                "error_code": 138_024,
                "error_description": "Calls over SIP are switched off.",
                "possible_solution": "Configure SIP.",
            }],
        });
        Self {
            status: "CONNECTED".to_owned(),
            health: vec![number],
            restricted_health: "BLOCKED".to_owned(),
            lacks_payment_method: false,
            has_used_free_replies: false,
            is_call_limit_reached: false,
            is_on_biz_app: false,
            requires_proof: false,
            approves_templates: true,
            requires_marketing_api: false,
            has_joined_marketing_api: true,
            messaging_accounts: Vec::new(),
            whatsapp_account: None,
            token_names_accounts: true,
            webhook_fields: None,
            posts_serially: false,
            token_expires_at: 0,
            retired_fields: Vec::new(),
            deviation: None,
        }
    }
}

impl Setup {
    pub(crate) fn health_status(&self) -> Value {
        let has = |state: &&str| {
            self.health
                .iter()
                .any(|entity| entity["can_send_message"] == *state)
        };
        let worst = ["BLOCKED", "LIMITED"].into_iter().find(has);
        json!({"can_send_message": worst.unwrap_or("AVAILABLE"), "entities": self.health})
    }

    pub(crate) fn is_subscribed_to(&self, field: &str) -> bool {
        let fields = self.webhook_fields.as_ref();
        fields.is_none_or(|fields| fields.iter().any(|name| name == field))
    }

    /// Returns the rate of a number, given that of the script.
    pub(crate) fn per_second(&self, scripted: u32) -> u32 {
        if self.is_on_biz_app {
            scripted.min(SHARED_RATE)
        } else {
            scripted
        }
    }
}

impl Registrations {
    /// Counts an attempt. The first one sets the PIN of the number.
    pub(crate) fn attempt(&mut self, number: u32, pin: &str, now: Mono) -> Result<(), ApiError> {
        let (own_pin, attempts) = self.0.entry(number).or_default();
        attempts.retain(|at| now.since(*at) < REGISTRATION_PERIOD);
        if attempts.len() >= MAX_REGISTRATIONS {
            return Err(ApiError::with_details(
                133_016,
                "Too many attempts to register",
            ));
        }
        attempts.push(now);
        if own_pin.get_or_insert_with(|| pin.to_owned()) != pin {
            return Err(ApiError::with_details(133_005, "The PIN is wrong"));
        }
        Ok(())
    }
}
