//! Parses callbacks from Meta about a whole business account: restrictions, templates and limits.

use zajil_model::instance::channel_warning::ChannelWarning;
use zajil_model::instance::hold::{Hold, HoldScope};
use zajil_model::time::Timestamp;
use zajil_transport::{Notice, Quality, SessionEvent, TransportEvent};

use super::post::Read;
use crate::json::{Items, Lenient, Scalar, meta_objects};
use crate::profile::people_a_day;

/// Seconds of a hold for which Meta names no end. If the restriction continues, Meta's next refusal
/// renews the hold.
const OPEN_END: u32 = 24 * 3_600;

meta_objects! {
    pub(super) struct AccountChange<'a> {
        event: Scalar<'a>,
        restriction_info: Items<Restriction<'a>>,
        ban_info: Lenient<Ban<'a>>,
        message_template_name: Scalar<'a>,
        current_limit: Scalar<'a>,
        max_daily_conversations_per_business: Scalar<'a>,
        /// What an alert is about.
        entity_type: Scalar<'a>,
        entity_id: Scalar<'a>,
    }

    struct Restriction<'a> {
        restriction_type: Scalar<'a>,
        expiration: Scalar<'a>,
    }

    struct Ban<'a> {
        waba_ban_state: Scalar<'a>,
    }
}

impl AccountChange<'_> {
    /// `time` is when Meta noticed the change, in seconds.
    pub(super) fn read(
        &self,
        account: &str,
        time: &Scalar<'_>,
        warning: Option<ChannelWarning>,
        read: &mut Read,
    ) {
        let mut events = match (self.event.text(), self.message_template_name.boxed()) {
            // Whether the status, the text or the category has changed, the callback may be days
            // old. Only a new read shows the present.
            (_, name @ Some(_)) => vec![TransportEvent::Template { name }],
            ("ACCOUNT_RESTRICTION", None) => self.restrictions(read),
            ("DISABLED_UPDATE", None) if warning.is_none() => self.ban(read),
            ("ACCOUNT_DELETED", None) => {
                vec![restricted(read.announced(HoldScope::Account, OPEN_END))]
            }
            _ => self.limits(),
        };
        events.extend(warning.map(|warning| TransportEvent::Warned(Box::new(warning))));
        let can_be_outdated = events.iter().any(|event| {
            matches!(
                event,
                TransportEvent::Session(_) | TransportEvent::Quality(_)
            )
        });
        let stated_at = time
            .number()
            .filter(|_| can_be_outdated)
            .map(Timestamp::from_seconds);
        let is_about_number = self.entity_type.text() == "PHONE_NUMBER";
        read.notices.push(Notice {
            account: account.into(),
            number: self.entity_id.boxed().filter(|_| is_about_number),
            events,
            stated_at,
        });
    }

    fn restrictions(&self, read: &Read) -> Vec<TransportEvent> {
        let restriction = |info: &Restriction<'_>| {
            let scope = held_scope(info.restriction_type.text())?;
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

    fn ban(&self, read: &Read) -> Vec<TransportEvent> {
        let state = self
            .ban_info
            .0
            .as_ref()
            .map(|ban| ban.waba_ban_state.text());
        let scope = HoldScope::Account;
        match state {
            Some("DISABLE") => vec![restricted(read.announced(scope, OPEN_END))],
            Some("REINSTATE") => {
                let lifted = |scope| {
                    TransportEvent::Session(SessionEvent::Lifted {
                        scope,
                        template: None,
                    })
                };
                vec![lifted(scope), lifted(HoldScope::FirstContacts)]
            }
            _ => Vec::new(),
        }
    }

    /// Returns the messaging limit. It applies to the whole business, although the callback names
    /// one number.
    fn limits(&self) -> Vec<TransportEvent> {
        let current = self.current_limit.boxed();
        let limit = current.or_else(|| self.max_daily_conversations_per_business.boxed());
        if limit.is_none() {
            return Vec::new();
        }
        vec![TransportEvent::Quality(Quality {
            people_a_day: limit.as_deref().and_then(people_a_day),
            messaging_limit: limit,
            ..Quality::default()
        })]
    }
}

/// Returns the messages that a restriction stops. All others become warnings.
pub(super) fn held_scope(restriction: &str) -> Option<HoldScope> {
    match restriction {
        "RESTRICTED_BIZ_INITIATED_MESSAGING" => Some(HoldScope::FirstContacts),
        "RESTRICTED_CUSTOMER_INITIATED_MESSAGING" => Some(HoldScope::Account),
        _ => None,
    }
}

const fn restricted(hold: Hold) -> TransportEvent {
    TransportEvent::Session(SessionEvent::Restricted(hold))
}
