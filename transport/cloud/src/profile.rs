//! Reads the profile of a phone number from Meta: the number itself, its quality and its limits.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::instance::hold::{Hold, HoldScope};
use zajil_model::message::refusal::{Failure, Refusal};
use zajil_model::people::phone::Phone;
use zajil_transport::{ManagementError, Quality, SessionEvent, TransportEvent};

use crate::errors::{self, INVALID_TOKEN};
use crate::instance::Instance;
use crate::json::{Lenient, Scalar, meta_objects};
use crate::lookup::{self, LookupError, UNKNOWN_OBJECT};
use crate::numbers::Profile;

const FIELDS: &str = "display_phone_number,quality_rating,throughput,is_on_biz_app,\
                      whatsapp_business_manager_messaging_limit";

/// Messages per second of numbers that the WhatsApp Business app uses, too. Meta shows their level
/// as standard.
const SHARED_THROUGHPUT: u32 = 20;

/// Messages per second of standard numbers.
const STANDARD_THROUGHPUT: u32 = 80;

/// Messages per second of numbers that Meta upgraded.
const HIGH_THROUGHPUT: u32 = 1_000;

meta_objects! {
    struct Answer<'a> {
        display_phone_number: Scalar<'a>,
        quality_rating: Scalar<'a>,
        whatsapp_business_manager_messaging_limit: Scalar<'a>,
        throughput: Lenient<Throughput<'a>>,
        is_on_biz_app: Lenient<bool>,
    }

    struct Throughput<'a> {
        level: Scalar<'a>,
    }
}

impl Profile {
    fn parse(body: &[u8]) -> Option<Self> {
        let answer: Answer<'_> = serde_json::from_slice(body).ok()?;
        let limit = &answer.whatsapp_business_manager_messaging_limit;
        let level = answer.throughput.0.as_ref().map(|given| given.level.text());
        Some(Self {
            phone: shown_number(answer.display_phone_number.text()),
            quality: Quality {
                rating: rating(answer.quality_rating.text()).map(Into::into),
                people_a_day: people_a_day(limit.text()),
                new_chats: None,
                messaging_limit: limit.boxed(),
                per_second: match level {
                    _ if answer.is_on_biz_app.0 == Some(true) => Some(SHARED_THROUGHPUT),
                    Some("STANDARD") => Some(STANDARD_THROUGHPUT),
                    Some("HIGH") => Some(HIGH_THROUGHPUT),
                    _ => None,
                },
            },
        })
    }
}

impl Instance {
    pub(crate) async fn read_profile(self: &Arc<Self>) {
        let lookup = match lookup::number(&self.shared.graph, &self.access, FIELDS).await {
            Ok(lookup) => lookup,
            Err(failed) => {
                tracing::warn!(instance = %self.id, error = %failed.error, "cannot read the number");
                self.number.on_read_failed(self.shared.clock.mono());
                if let Some(hold) = self.restriction(&failed) {
                    self.watch_refused_token();
                    self.report(vec![hold]);
                }
                return;
            }
        };
        if let Some(error) = &lookup.refusal {
            tracing::warn!(instance = %self.id, %error, "cannot read all fields of the number");
        }
        if let Some(profile) = lookup.body.as_deref().and_then(Profile::parse) {
            self.number.set_profile(profile.clone());
            // The instance may have been opened again during the read.
            let current = self.number.last_opened();
            current.as_deref().unwrap_or(self).show_profile(&profile);
        } else {
            self.number.on_read_failed(self.shared.clock.mono());
        }
        self.check_token().await;
    }

    pub(crate) fn show_profile(&self, profile: &Profile) {
        let quality = TransportEvent::Quality(profile.quality.clone());
        let online = profile
            .phone
            .map(|phone| TransportEvent::Session(SessionEvent::Online { phone: Some(phone) }));
        self.report(online.into_iter().chain([quality]).collect());
    }

    /// Returns the restriction that a failed read reveals: an invalid token, or an unknown number.
    /// Other errors say nothing about messages, because reads have their own permission and limits.
    pub(crate) fn restriction(&self, failed: &LookupError) -> Option<TransportEvent> {
        let ManagementError::Refused { code, .. } = failed.error else {
            return None;
        };
        if code != INVALID_TOKEN && !failed.is_number_unknown {
            return None;
        }
        let refusal = errors::refusal(code, UNKNOWN_OBJECT);
        let Refusal::Hold {
            scope: HoldScope::Instance,
            seconds,
        } = refusal
        else {
            return None;
        };
        let until = self.shared.clock.now() + Duration::from_secs(seconds.into());
        let hold = Hold {
            scope: HoldScope::Instance,
            template: None,
            failure: Failure {
                reason: errors::reason(refusal),
                code,
            },
            until,
        };
        Some(TransportEvent::Session(SessionEvent::Restricted(hold)))
    }
}

/// Converts Meta's quality colour to a rating.
pub(crate) fn rating(colour: &str) -> Option<&'static str> {
    match colour {
        "GREEN" => Some("high"),
        "YELLOW" => Some("medium"),
        "RED" => Some("low"),
        _ => None,
    }
}

/// Parses a messaging limit, such as `TIER_2K`: the number of people per day to whom a business may
/// send the first message of a conversation.
pub(crate) fn people_a_day(tier: &str) -> Option<u32> {
    let tier = tier.strip_prefix("TIER_").unwrap_or(tier);
    if tier == "UNLIMITED" {
        return Some(u32::MAX);
    }
    match tier.strip_suffix('K') {
        Some(thousands) => thousands.parse::<u32>().ok()?.checked_mul(1_000),
        None => tier.parse().ok(),
    }
}

/// Parses a formatted number, such as `+1 202-555-0100`.
pub(crate) fn shown_number(text: &str) -> Option<Phone> {
    let digits: String = text.chars().filter(char::is_ascii_digit).collect();
    Phone::from_digits(&digits).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn profile_contains_number_quality_and_limits() {
        let body = br#"{"display_phone_number": "+1 202-555-0100", "quality_rating": "GREEN",
            "whatsapp_business_manager_messaging_limit": "TIER_2K",
            "throughput": {"level": "HIGH"}, "id": "1"}"#;
        let quality = Quality {
            rating: Some("high".into()),
            messaging_limit: Some("TIER_2K".into()),
            per_second: Some(1_000),
            people_a_day: Some(2_000),
            new_chats: None,
        };
        let phone = Phone::parse("+12025550100").ok();
        assert_eq!(Profile::parse(body), Some(Profile { phone, quality }));
        assert_eq!(Profile::parse(b"{}"), Some(Profile::default()));
    }

    #[test]
    fn number_shared_with_the_business_app_sends_twenty() {
        let rates = [true, false].map(|is_shared| {
            let body = format!(
                r#"{{"throughput": {{"level": "STANDARD"}}, "is_on_biz_app": {is_shared}}}"#
            );
            Profile::parse(body.as_bytes()).unwrap().quality.per_second
        });
        assert_eq!(rates, [Some(20), Some(80)]);
    }

    #[test]
    fn messaging_limits_are_parsed() {
        let read = ["TIER_250", "TIER_10K", "100000", "TIER_UNLIMITED", "NEW"].map(people_a_day);
        let wanted = [Some(250), Some(10_000), Some(100_000), Some(u32::MAX), None];
        assert_eq!(read, wanted);
    }
}
