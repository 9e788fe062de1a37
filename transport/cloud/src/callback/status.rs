//! Parses the statuses of sent messages in Meta's callbacks.

use std::time::Duration;

use zajil_model::instance::hold::{Hold, HoldScope};
use zajil_model::message::refusal::{ChannelError, Failure, Reason, Refusal};
use zajil_model::message::wa_id::WaId;
use zajil_model::people::address::Address;
use zajil_model::people::phone::{Country, Phone};
use zajil_model::reports::results::{Charge, Money, PriceCategory};
use zajil_model::time::Timestamp;
use zajil_transport::{PlainStatus, SentTo, StatusKind, TransportEvent};

use super::inbound::{call, person};
use super::post::time;
use crate::contact::{self, Contact};
use crate::errors::{self, DROPPED, MARKETING_STOPPED};
use crate::json::{Items, Lenient, Scalar, meta_objects};
use crate::metrics::{Skipped, UnreadNames};
use crate::outcome::ErrorData;

meta_objects! {
    pub(super) struct Status<'a> {
        pub(super) id: Scalar<'a>,
        status: Scalar<'a>,
        pub(super) timestamp: Scalar<'a>,
        biz_opaque_callback_data: Scalar<'a>,
        recipient_id: Scalar<'a>,
        recipient_user_id: Scalar<'a>,
        recipient_parent_user_id: Scalar<'a>,
        errors: Items<StatusError<'a>>,
        pricing: Lenient<Pricing<'a>>,
    }

    struct Pricing<'a> {
        #[serde(rename = "type")]
        kind: Scalar<'a>,
        /// Deprecated. It decides only if there is no type.
        billable: Lenient<bool>,
        category: Scalar<'a>,
        /// Meta adds it to `delivered` and `read` if the template has a maximum price.
        cost: Option<Lenient<ReportedCost<'a>>>,
    }

    struct ReportedCost<'a> {
        /// In whole units of the currency, such as dollars.
        amount: Scalar<'a>,
        currency: Scalar<'a>,
    }

    struct StatusError<'a> {
        code: Scalar<'a>,
        title: Scalar<'a>,
        error_data: Lenient<ErrorData<'a>>,
    }
}

/// Age up to which a failure says that Meta throttles or fails now.
const RECENT: Duration = Duration::from_secs(60);

impl Status<'_> {
    /// Adds the events of the status. Without a message id of Zajil, it is about a call, or about a
    /// message that another program sent from the same number. Then only the person's choice
    /// counts.
    pub(super) fn read(
        &self,
        now: Timestamp,
        unread: &UnreadNames,
        events: &mut Vec<TransportEvent>,
    ) {
        let recipient = || person(&self.recipient_id, &self.recipient_user_id, None);
        let opt_out = (self.code() == MARKETING_STOPPED).then(|| TransportEvent::Preference {
            sender: recipient(),
            stop_marketing: true,
            at: time(&self.timestamp, now),
        });
        let Some(wa_id) = self.wa_id() else {
            if self.status.text() == "ACCEPTED" {
                events.extend(call(&self.id, recipient(), time(&self.timestamp, now)));
            }
            events.extend(opt_out);
            return Skipped::Foreign.count();
        };
        let at = self.at(now);
        match self.status.text() {
            "sent" => events.push(TransportEvent::Acked { wa_id, at }),
            "delivered" => events.push(TransportEvent::Received { wa_id, at }),
            "read" => events.push(TransportEvent::Read { wa_id, at }),
            "played" => events.push(TransportEvent::Played { wa_id, at }),
            "failed" => self.read_failure(wa_id, now, events),
            _ => return unread.count("statuses", self.status.text()),
        }
        if let Some(charge) = self.charge() {
            let cost = self.cost();
            events.push(TransportEvent::Billed {
                wa_id,
                charge,
                cost,
            });
        }
        if self.has_unreadable_cost() {
            unread.count("statuses", "pricing.cost");
        }
        // The id is news if the response was lost.
        if self.is_first() && !self.id.text().is_empty() {
            events.push(TransportEvent::Named {
                wa_id,
                channel_id: self.id.text().into(),
                at: time(&self.timestamp, now),
            });
        }
        if errors::suggests_template_change(self.code()) {
            events.push(TransportEvent::Template { name: None });
        }
        events.extend(opt_out);
    }

    /// Returns `None` for a failure, a status with an error, and a message of another program.
    pub(super) fn plain(&self, now: Timestamp) -> Option<PlainStatus> {
        let kind = match self.status.text() {
            _ if self.errors.0.is_some() || self.has_unreadable_cost() => return None,
            "sent" => StatusKind::Sent,
            "delivered" => StatusKind::Delivered,
            "read" | "played" => StatusKind::Read,
            _ => return None,
        };
        let charge = self.charge();
        Some(PlainStatus {
            wa_id: self.wa_id()?,
            kind,
            at: self.at(now),
            charge,
            cost: charge.and_then(|_| self.cost()),
        })
    }

    /// Returns the addresses by which the status itself names the recipient.
    pub(super) fn addresses(&self) -> impl Iterator<Item = Address> + use<> {
        let users = [&self.recipient_user_id, &self.recipient_parent_user_id];
        contact::addresses(&self.recipient_id, users)
    }

    /// Whether a contact has no address that the status lacks.
    pub(super) fn has_addresses_of(&self, contact: &Contact<'_>) -> bool {
        let pairs = [
            (&contact.wa_id, &self.recipient_id),
            (&contact.user_id, &self.recipient_user_id),
            (&contact.parent_user_id, &self.recipient_parent_user_id),
        ];
        pairs
            .iter()
            .all(|(of_contact, own)| of_contact.get().is_none_or(|text| text == own.text()))
    }

    /// Returns the addresses under which Meta knows the recipient.
    pub(super) fn identified<'c, 'j: 'c>(
        &self,
        mut contacts: impl Iterator<Item = &'c Contact<'j>>,
    ) -> Option<TransportEvent> {
        let mut addresses = Vec::from_iter(self.addresses());
        if addresses.len() == 1 {
            let is_recipient =
                |contact: &&Contact<'_>| contact.addresses().any(|address| address == addresses[0]);
            if let Some(contact) = contacts.find(is_recipient) {
                addresses = contact.addresses().collect();
            }
        }
        let sent_to = if self.is_first() {
            SentTo::ToRead
        } else {
            SentTo::Unknown
        };
        let wa_id = self.wa_id().filter(|_| !addresses.is_empty())?;
        Some(TransportEvent::Identified {
            wa_id,
            addresses,
            sent_to,
        })
    }

    fn is_first(&self) -> bool {
        matches!(self.status.text(), "sent" | "failed")
    }

    /// Meta states the pricing with `sent` too, but charges only for a delivery.
    fn charge(&self) -> Option<Charge> {
        let pricing = self.pricing.0.as_ref()?;
        let costs = pricing
            .kind
            .get()
            .map(|kind| kind == "regular")
            .or(pricing.billable.0)
            .unwrap_or(pricing.cost.is_some());
        (costs && matches!(self.status.text(), "delivered" | "read" | "played")).then(|| {
            let category = PriceCategory::parse(pricing.category.text()).unwrap_or_default();
            let country = Phone::from_digits(self.recipient_id.text())
                .ok()
                .and_then(Country::of);
            // A user id begins with the letters of its country.
            let of_user = || {
                self.recipient_user_id
                    .text()
                    .split_once('.')?
                    .0
                    .parse()
                    .ok()
            };
            Charge::new(category, country.or_else(of_user))
        })
    }

    fn cost(&self) -> Option<Money> {
        let cost = self.pricing.0.as_ref()?.cost.as_ref()?;
        cost.and_then(|cost| Money::reported(cost.amount.text(), cost.currency.text()))
    }

    fn has_unreadable_cost(&self) -> bool {
        let pricing = self.pricing.0.as_ref();
        pricing.is_some_and(|pricing| pricing.cost.is_some()) && self.cost().is_none()
    }

    /// Adds the failure of the message, and then its effect on other messages.
    fn read_failure(&self, wa_id: WaId, now: Timestamp, events: &mut Vec<TransportEvent>) {
        let (code, at) = (self.code(), self.at(now));
        if let Some(error) = self
            .errors
            .items()
            .find(|known| known.code.number() == Some(code))
        {
            let details = error
                .error_data
                .0
                .as_ref()
                .and_then(|data| data.details.get());
            let error = ChannelError::new(code, details.unwrap_or(error.title.text()), None);
            let error = Box::new(error);
            events.push(TransportEvent::Explained { wa_id, error });
        }
        let reason = match code {
            DROPPED => Reason::Restricted,
            _ => errors::reason(self.refusal()),
        };
        // The message stays failed: Meta repeats callbacks, so this one may be about an earlier
        // attempt. The retry of a batch sends a new message.
        let refusals = [Some(Refusal::Permanent(reason)), self.effect(now)];
        events.extend(
            refusals
                .into_iter()
                .flatten()
                .map(|refusal| TransportEvent::Refused {
                    wa_id,
                    refusal,
                    code,
                    at,
                }),
        );
    }

    /// Returns the effect of a failure that only the owner of the instance can apply. [`Self::hold`]
    /// has the others.
    fn effect(&self, now: Timestamp) -> Option<Refusal> {
        let age = now.since(self.at(now));
        match self.refusal() {
            refusal @ Refusal::Throttled { .. } => (age < RECENT).then_some(refusal),
            Refusal::Temporary if errors::is_of_service(self.code()) => {
                (age < RECENT).then_some(Refusal::Temporary)
            }
            Refusal::Hold {
                scope: scope @ HoldScope::Template,
                seconds,
            } => {
                let seconds = seconds.checked_sub(u32::try_from(age.as_secs()).ok()?)?;
                Some(Refusal::Hold { scope, seconds })
            }
            _ => None,
        }
    }

    /// Returns when the message got this status. Meta rounds the time down to a full second, which
    /// may be before the message was sent. So this function rounds up, but not beyond `now`.
    fn at(&self, now: Timestamp) -> Timestamp {
        now.min(time(&self.timestamp, now) + Duration::from_secs(1))
    }

    /// Returns the restriction that made Meta refuse the message, if it also affects other messages
    /// and still applies. A status does not name its template, so that scope is left to the owner.
    pub(super) fn hold(&self, now: Timestamp) -> Option<(HoldScope, Hold)> {
        let refusal = self.refusal();
        let Refusal::Hold { scope, seconds } = refusal else {
            return None;
        };
        let until = time(&self.timestamp, now) + Duration::from_secs(seconds.into());
        let is_for_others = !matches!(scope, HoldScope::Recipient | HoldScope::Template);
        let hold = Hold {
            scope,
            template: None,
            failure: Failure {
                reason: errors::reason(refusal),
                code: self.code(),
            },
            until,
        };
        (self.status.text() == "failed" && is_for_others && until > now).then_some((scope, hold))
    }

    fn wa_id(&self) -> Option<WaId> {
        self.biz_opaque_callback_data.text().parse().ok()
    }

    /// Returns the code of the first error, or 0.
    fn code(&self) -> u32 {
        let mut codes = self.errors.items().filter_map(|error| error.code.number());
        codes.next().unwrap_or(0)
    }

    fn refusal(&self) -> Refusal {
        match self.code() {
            // The error has no code. Do not look up code 0: in responses, it means an invalid
            // token.
            0 => Refusal::Temporary,
            code => errors::refusal_of_message(code),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_rounded_up_but_not_into_the_future() {
        let status: Status<'_> = serde_json::from_str("{\"timestamp\": \"1800000000\"}").unwrap();
        let second = Timestamp::from_seconds(1_800_000_000);
        let after = |millis| second + Duration::from_millis(millis);

        assert_eq!(status.at(after(300)), after(300));
        assert_eq!(status.at(after(60_000)), after(1_000));
    }
}
