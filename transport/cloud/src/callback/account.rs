//! Parses callbacks from Meta about a whole business account: restrictions, templates and limits.

use serde::Deserialize;
use zajil_model::channel_template::TemplateStatus;
use zajil_model::hold::{Hold, HoldScope};
use zajil_model::time::Timestamp;
use zajil_transport::{Quality, SessionEvent, TransportEvent};

use super::post::Read;
use crate::json::{Items, Lenient, Scalar};
use crate::metrics::Skipped;
use crate::profile::people_a_day;

const HOUR: u32 = 3_600;

/// Seconds of a hold for which Meta names no end. If the restriction continues, Meta's next refusal
/// renews the hold.
const OPEN_END: u32 = 24 * HOUR;

/// Seconds to hold a paused template. Meta's first pause of a template lasts this long. Later
/// pauses are longer: if the template is still paused, the next refusal renews the hold.
const TEMPLATE_PAUSE: u32 = 3 * HOUR;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct AccountChange<'a> {
    #[serde(borrow)]
    event: Scalar<'a>,
    #[serde(borrow)]
    restriction_info: Items<Restriction<'a>>,
    #[serde(borrow)]
    ban_info: Lenient<Ban<'a>>,
    #[serde(borrow)]
    message_template_name: Scalar<'a>,
    #[serde(borrow)]
    message_template_language: Scalar<'a>,
    #[serde(borrow)]
    current_limit: Scalar<'a>,
    #[serde(borrow)]
    max_daily_conversations_per_business: Scalar<'a>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Restriction<'a> {
    #[serde(borrow)]
    restriction_type: Scalar<'a>,
    #[serde(borrow)]
    expiration: Scalar<'a>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Ban<'a> {
    #[serde(borrow)]
    waba_ban_state: Scalar<'a>,
}

impl AccountChange<'_> {
    pub(super) fn read(&self, account: &str, read: &mut Read) {
        let template = self.message_template_name.get();
        let events = match (self.event.text(), template) {
            (event, Some(name)) => self.template(event, name, read),
            ("ACCOUNT_RESTRICTION", None) => self.restrictions(read),
            ("DISABLED_UPDATE", None) => self.ban(account, read),
            ("ACCOUNT_DELETED", None) => {
                vec![restricted(read.announced(HoldScope::Account, OPEN_END))]
            }
            _ => self.limits(account, read),
        };
        if events.is_empty() {
            Skipped::Unknown.count();
        }
        read.add(account, None, events);
    }

    fn template(&self, event: &str, name: &str, read: &Read) -> Vec<TransportEvent> {
        let (status, seconds) = match event {
            "APPROVED" | "REINSTATED" => (TemplateStatus::Approved, None),
            "PENDING" | "IN_APPEAL" => (TemplateStatus::Pending, None),
            "PAUSED" => (TemplateStatus::Paused, Some(TEMPLATE_PAUSE)),
            "REJECTED" => (TemplateStatus::Rejected, Some(OPEN_END)),
            "DISABLED" | "LOCKED" | "ARCHIVED" | "DELETED" => {
                (TemplateStatus::Disabled, Some(OPEN_END))
            }
            _ => return Vec::new(),
        };
        let language = self.message_template_language.text();
        let (scope, template) = (HoldScope::Template, Some((name.into(), language.into())));
        let session = match seconds {
            Some(seconds) => SessionEvent::Restricted(Hold {
                template,
                ..read.announced(scope, seconds)
            }),
            None => SessionEvent::Lifted { scope, template },
        };
        let changed = TransportEvent::Template {
            name: name.into(),
            language: language.into(),
            status,
        };
        vec![changed, TransportEvent::Session(session)]
    }

    fn restrictions(&self, read: &Read) -> Vec<TransportEvent> {
        let restriction = |info: &Restriction<'_>| {
            let scope = match info.restriction_type.text() {
                "RESTRICTED_BIZ_INITIATED_MESSAGING" => HoldScope::FirstContacts,
                "RESTRICTED_CUSTOMER_INITIATED_MESSAGING" => HoldScope::Account,
                _ => return None,
            };
            let hold = read.announced(scope, OPEN_END);
            let until = info.expiration.number().map(Timestamp::from_seconds);
            let until = until.unwrap_or(hold.until);
            (until > read.now).then(|| restricted(Hold { until, ..hold }))
        };
        self.restriction_info
            .items()
            .filter_map(restriction)
            .collect()
    }

    fn ban(&self, account: &str, read: &mut Read) -> Vec<TransportEvent> {
        let state = self
            .ban_info
            .0
            .as_ref()
            .map(|ban| ban.waba_ban_state.text());
        let scope = HoldScope::Account;
        match state {
            Some("DISABLE") => vec![restricted(read.announced(scope, OPEN_END))],
            Some("REINSTATE") => {
                read.released.push(account.into());
                let template = None;
                vec![TransportEvent::Session(SessionEvent::Lifted {
                    scope,
                    template,
                })]
            }
            _ => Vec::new(),
        }
    }

    /// Returns the messaging limit. It applies to the whole business, although the callback names
    /// one number.
    fn limits(&self, account: &str, read: &mut Read) -> Vec<TransportEvent> {
        let current = self.current_limit.boxed();
        let limit = current.or_else(|| self.max_daily_conversations_per_business.boxed());
        if limit.is_none() {
            return Vec::new();
        }
        // The quality of the numbers may have changed, too, but the callback does not contain it.
        read.changed.push(account.into());
        vec![TransportEvent::Quality(Quality {
            people_a_day: limit.as_deref().and_then(people_a_day),
            messaging_limit: limit,
            ..Quality::default()
        })]
    }
}

const fn restricted(hold: Hold) -> TransportEvent {
    TransportEvent::Session(SessionEvent::Restricted(hold))
}
