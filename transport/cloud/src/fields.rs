//! Settings and secrets of a WhatsApp number (instance) that uses Meta's Cloud API.

use http::{HeaderValue, Uri};
use ring::hmac::{self, HMAC_SHA256, Key};
use zajil_model::instance::TransportSettings;
use zajil_model::problem::{self, Problem};
use zajil_model::text::hex::hex;
use zajil_transport::{Field, FieldFault, Secrets};

use crate::graph::{Graph, bearer};
use crate::outcome::PROOF;

pub(crate) const PHONE_NUMBER_ID: &str = "phone_number_id";

/// The Messaging account, which has kept the id of the WhatsApp Business Account (WABA).
pub(crate) const BUSINESS_ACCOUNT_ID: &str = "waba_id";

pub(crate) const LIMIT_ACCOUNT_ID: &str = "limit_waba_id";

pub(crate) const APP_ID: &str = "app_id";

/// The account that each message names, so that Meta bills it.
pub(crate) const MESSAGING_ACCOUNT_ID: &str = "messaging_account_id";

/// Whether marketing templates go through the Marketing Messages API where Meta allows both routes.
pub(crate) const MARKETING_MESSAGES: &str = "marketing_messages";
/// Secret that authorizes requests.
const ACCESS_TOKEN: &str = "access_token";

/// Secret that signs callbacks.
pub(crate) const APP_SECRET: &str = "app_secret";

/// Secret that Meta sends to verify the callback URL.
pub(crate) const VERIFY_TOKEN: &str = "verify_token";

/// Maximum length of an id. Current ids have 15 to 17 digits.
const MAX_ID: usize = 32;

/// Settings and secrets that an instance can have.
pub const FIELDS: &[Field] = &[
    Field {
        name: PHONE_NUMBER_ID,
        secret: false,
        required: true,
        max_length: MAX_ID,
        about: "Phone number ID, which is not the number itself. `zajil number discover` lists it.",
    },
    Field {
        name: BUSINESS_ACCOUNT_ID,
        secret: false,
        required: true,
        max_length: MAX_ID,
        about: "Messaging account ID (formerly WhatsApp Business Account ID). \
                `zajil number discover` lists it.",
    },
    Field {
        name: APP_ID,
        secret: false,
        required: false,
        max_length: MAX_ID,
        about: "App ID: at the top of the Meta app. Without it, receipts and replies do not arrive.",
    },
    Field {
        name: PROOF,
        secret: false,
        required: false,
        max_length: MAX_ID,
        about: "true if the Meta app has \"Require App Secret\" under App settings > Advanced.",
    },
    Field {
        name: MARKETING_MESSAGES,
        secret: false,
        required: false,
        max_length: MAX_ID,
        about: "true or false: whether marketing tries Meta's Marketing Messages API first. By default, it does from 13 April 2027.",
    },
    Field {
        name: MESSAGING_ACCOUNT_ID,
        secret: false,
        required: false,
        max_length: MAX_ID,
        about: "ID of the Messaging account to bill, if the number has several.",
    },
    Field {
        name: LIMIT_ACCOUNT_ID,
        secret: false,
        required: false,
        max_length: MAX_ID,
        about: "ID of another WABA of the same portfolio, whose daily limit this number shares.",
    },
    Field {
        name: ACCESS_TOKEN,
        secret: true,
        required: true,
        max_length: 1_024,
        about: "Token of a system user with the permissions whatsapp_business_messaging and \
                whatsapp_business_management.",
    },
    Field {
        name: APP_SECRET,
        secret: true,
        required: false,
        max_length: 128,
        about: "App secret: in the Meta app under App settings > Basic. It verifies webhooks.",
    },
    Field {
        name: VERIFY_TOKEN,
        secret: true,
        required: false,
        max_length: 256,
        about: "Any text that you choose. Enter it as verify token of the webhook in the Meta app.",
    },
];

/// Ids and authorization for the requests of an instance.
#[derive(Clone, Debug)]
pub(crate) struct Access {
    pub(crate) number: Box<str>,
    pub(crate) account: Box<str>,
    pub(crate) authorization: HeaderValue,
    /// Shows that the sender of the token knows the app secret. Optional, because with it, a wrong
    /// app secret stops all messages.
    pub(crate) proof: Option<String>,
}

impl Access {
    /// Reads the access data of an instance.
    ///
    /// # Errors
    /// The first missing or malformed field.
    pub(crate) fn of(settings: &TransportSettings, secrets: &Secrets) -> Result<Self, FieldFault> {
        if let Some(fault) = check(settings, secrets).into_iter().next() {
            return Err(fault);
        }
        Self::read(settings, secrets)
    }

    /// Like `of`, while the user has not chosen a number. Ids that are missing are empty.
    pub(crate) fn before_choice(
        settings: &TransportSettings,
        secrets: &Secrets,
    ) -> Result<Self, FieldFault> {
        let is_missing_id = |fault: &FieldFault| {
            [PHONE_NUMBER_ID, BUSINESS_ACCOUNT_ID].contains(&fault.field)
                && settings.get(fault.field).is_none()
        };
        let mut faults = check(settings, secrets).into_iter();
        if let Some(fault) = faults.find(|fault| !is_missing_id(fault)) {
            return Err(fault);
        }
        Self::read(settings, secrets)
    }

    fn read(settings: &TransportSettings, secrets: &Secrets) -> Result<Self, FieldFault> {
        let token = secrets.get(ACCESS_TOKEN).unwrap_or_default();
        let secret = secrets.get(APP_SECRET).filter(|_| is_on(settings, PROOF));
        Ok(Self {
            proof: secret.map(|secret| proof(token, secret)),
            number: settings.get(PHONE_NUMBER_ID).unwrap_or_default().into(),
            account: settings.get(BUSINESS_ACCOUNT_ID).unwrap_or_default().into(),
            authorization: bearer(token).ok_or_else(malformed_token)?,
        })
    }

    /// Returns the URL of a path for a request with the access token. `None` if the path has invalid
    /// characters.
    pub(crate) fn uri(&self, graph: &Graph, path: &str) -> Option<Uri> {
        let Some(proof) = &self.proof else {
            return graph.uri(path);
        };
        let separator = if path.contains('?') { '&' } else { '?' };
        graph.uri(&format!("{path}{separator}{PROOF}={proof}"))
    }

    pub(crate) fn token(&self) -> &str {
        let header = self.authorization.to_str().unwrap_or_default();
        header.strip_prefix("Bearer ").unwrap_or_default()
    }

    /// Returns the URL for sending messages.
    pub(crate) fn messages(&self, graph: &Graph) -> Option<Uri> {
        self.uri(graph, &format!("{}/messages", self.number))
    }

    pub(crate) fn marketing_messages(&self, graph: &Graph) -> Option<Uri> {
        self.uri(graph, &format!("{}/marketing_messages", self.number))
    }

    /// Returns the URL for uploading files.
    pub(crate) fn media(&self, graph: &Graph) -> Option<Uri> {
        self.uri(graph, &format!("{}/media", self.number))
    }
}

/// Returns all missing and malformed fields.
pub(crate) fn check(settings: &TransportSettings, secrets: &Secrets) -> Vec<FieldFault> {
    let mut faults = Vec::new();
    for field in FIELDS {
        let value = if field.secret {
            secrets.get(field.name)
        } else {
            settings.get(field.name)
        };
        let fault = |rule| FieldFault {
            field: field.name,
            rule,
        };
        let is_switch = [PROOF, MARKETING_MESSAGES].contains(&field.name);
        match value.filter(|value| !value.is_empty()) {
            None if field.required => faults.push(fault(problem::required())),
            None if field.name == APP_SECRET && is_on(settings, PROOF) => {
                faults.push(fault(problem::app_secret_needed()));
            }
            Some("true" | "false") if is_switch => {}
            Some(_) if is_switch => faults.push(fault(problem::not_boolean())),
            Some(id) if !field.secret && !is_id(id) => {
                faults.push(fault(problem::not_a_meta_id()));
            }
            Some(token) if field.name == ACCESS_TOKEN && bearer(token).is_none() => {
                faults.push(malformed_token());
            }
            _ => {}
        }
    }
    faults
}

/// Lets a user who has given only `messaging_account_id` do without `waba_id`. If both named one
/// account, a corrected `waba_id` also corrects the other.
pub(crate) fn complete(settings: &mut TransportSettings, earlier: Option<&TransportSettings>) {
    let billed = settings.get(MESSAGING_ACCOUNT_ID);
    let were_one = |earlier: &TransportSettings| {
        earlier.get(MESSAGING_ACCOUNT_ID) == billed && earlier.get(BUSINESS_ACCOUNT_ID) == billed
    };
    if billed.is_some()
        && earlier.is_some_and(were_one)
        && let Some(id) = settings.get(BUSINESS_ACCOUNT_ID).map(str::to_owned)
    {
        settings.set(MESSAGING_ACCOUNT_ID, id);
    }
    if settings.get(BUSINESS_ACCOUNT_ID).is_none()
        && let Some(id) = settings.get(MESSAGING_ACCOUNT_ID).map(str::to_owned)
    {
        settings.set(BUSINESS_ACCOUNT_ID, id);
    }
}

/// Warns if messages are billed to another account than the one whose templates Zajil reads.
pub(crate) fn warning(settings: &TransportSettings) -> Option<Problem> {
    let used = settings.get(BUSINESS_ACCOUNT_ID)?;
    let billed = settings.get(MESSAGING_ACCOUNT_ID)?;
    (used != billed).then(|| problem::billed_account_differs(used, billed))
}

/// Returns `None` for an option that is not set.
pub(crate) fn switch(settings: &TransportSettings, name: &str) -> Option<bool> {
    settings.get(name)?.parse().ok()
}

fn is_on(settings: &TransportSettings, name: &str) -> bool {
    switch(settings, name) == Some(true)
}

fn proof(token: &str, app_secret: &str) -> String {
    let key = Key::new(HMAC_SHA256, app_secret.as_bytes());
    hex(hmac::sign(&key, token.as_bytes()).as_ref())
}

/// Whether a text can be an id. Ids become parts of URLs, so only digits are allowed.
pub(crate) fn is_id(text: &str) -> bool {
    (1..=MAX_ID).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn malformed_token() -> FieldFault {
    FieldFault {
        field: ACCESS_TOKEN,
        rule: problem::token_has_breaks(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_wrong_fields_are_reported() {
        let settings = TransportSettings::default()
            .with(PHONE_NUMBER_ID, "+966501234567")
            .with(APP_ID, "me/accounts");
        let mut secrets = Secrets::default();
        secrets.set(ACCESS_TOKEN, "EAAG\nx");

        let faults = check(&settings, &secrets);
        let names: Vec<_> = faults.iter().map(|fault| fault.field).collect();
        assert_eq!(
            names,
            [PHONE_NUMBER_ID, BUSINESS_ACCOUNT_ID, APP_ID, ACCESS_TOKEN]
        );
    }

    #[test]
    fn proof_needs_a_switch_and_the_app_secret() {
        let mut secrets = Secrets::default();
        secrets.set(ACCESS_TOKEN, "EAAG");
        let settings = TransportSettings::default()
            .with(PHONE_NUMBER_ID, "1")
            .with(BUSINESS_ACCOUNT_ID, "2");

        let faults = ["false", "true", "yes"].map(|value| {
            let faults = check(&settings.clone().with(PROOF, value), &secrets);
            faults.first().map(|fault| fault.field)
        });

        assert_eq!(faults, [None, Some(APP_SECRET), Some(PROOF)]);
    }

    #[test]
    fn messaging_account_fills_only_a_missing_waba_id() {
        let mut alone = TransportSettings::default().with(MESSAGING_ACCOUNT_ID, "3");
        let mut both = alone.clone().with(BUSINESS_ACCOUNT_ID, "2");

        complete(&mut alone, None);
        complete(&mut both, None);

        assert_eq!(alone.get(BUSINESS_ACCOUNT_ID), Some("3"));
        assert_eq!(warning(&alone), None);
        assert_eq!(
            warning(&both),
            Some(problem::billed_account_differs("2", "3"))
        );
    }

    #[test]
    fn debug_output_hides_the_token() {
        let settings = TransportSettings::default()
            .with(PHONE_NUMBER_ID, "1")
            .with(BUSINESS_ACCOUNT_ID, "2");
        let mut secrets = Secrets::default();
        secrets.set(ACCESS_TOKEN, "EAAG");

        let access = Access::of(&settings, &secrets).unwrap();
        assert!(!format!("{access:?}").contains("EAAG"));
    }
}
