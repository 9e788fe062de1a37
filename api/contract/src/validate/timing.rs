//! The rule that keeps a request from sending now if it was meant to send at another time.
//!
//! Most unknown fields are ignored with a warning. That is too late for a field such as
//! `scheduled_at`, because the message has left when the caller reads the warning. So each route
//! that sends or schedules declares its [`Timing`], and refuses such fields in its body and its query.

use zajil_lists::is_time_of_sending;
use zajil_model::contacts::column::is_among;
use zajil_model::problem::{self, Problem};

use crate::batches::meant_by;
use crate::json::JsonValue;

/// Fields that ask for a trial, which cannot mean "send now" either.
const TRIALS: [&str; 8] = [
    "dry_run",
    "validate_only",
    "draft",
    "is_draft",
    "test",
    "test_mode",
    "sandbox",
    "simulate",
];

/// Fields that ask for a later time with the value `false`.
const SWITCHES_FOR_NOW: [&str; 4] = ["send_now", "start_now", "immediate", "immediately"];

/// Objects whose fields speak of the request. Others, such as `metadata`, may have any times.
const GROUPS_OF_OPTIONS: [&str; 3] = ["options", "settings", "config"];

/// Where a route that sends or schedules gets its time from. All refuse the same fields, and this
/// decides the remedy that the error names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timing {
    /// From `send_at` and `ttl` in the body.
    OfMessage,
    /// From `start_at` and the rules of a campaign in the body.
    OfCampaign,
    /// From the campaign in its path, which a `PATCH` changes.
    Stored,
    /// Nowhere: the request takes effect at once.
    AtOnce,
}

impl Timing {
    /// Returns the error for an unknown field if it is about timing, and asks for something. Values
    /// such as those of `"dry_run": false` and `"delay": 0` mean "send now".
    pub(super) fn refusal(self, field: &str, value: &JsonValue<'_>) -> Option<Problem> {
        match value {
            JsonValue::Object(members) if is_among(field, &GROUPS_OF_OPTIONS) => {
                let mut members = members.iter();
                members.find_map(|(name, value)| self.refusal(name, value))
            }
            // `"send_now": false` gets the same remedy as an unknown field for a later time.
            _ if is_among(field, &SWITCHES_FOR_NOW) => {
                self.refusal_of("not_before").filter(|_| is_false(value))
            }
            _ => self
                .refusal_of(field)
                .filter(|_| !value.is_blank() && !is_false(value)),
        }
    }

    fn refusal_of(self, field: &str) -> Option<Problem> {
        if is_among(field, &TRIALS) {
            return Some(problem::dry_run_not_offered());
        }
        let meant = field_of_campaign(field)?;
        Some(match (self, meant) {
            (Self::OfMessage, _) if field == "send_at" => problem::timing_misplaced(),
            (Self::OfMessage, "start_at") => problem::other_time_field("send_at"),
            (Self::OfMessage, "end_at") => problem::other_field_meant("ttl"),
            (Self::OfMessage, _) => problem::timing_of_campaigns(meant),
            (Self::OfCampaign, _) if field == meant => problem::timing_misplaced(),
            (Self::OfCampaign, "start_at") => problem::other_time_field(meant),
            (Self::OfCampaign, _) => problem::other_field_meant(meant),
            (Self::Stored, _) => problem::timing_needs_update(meant),
            (Self::AtOnce, _) => problem::timing_not_offered(),
        })
    }
}

/// Also accepts texts, because a form has no other values, and Python writes `False` into it.
fn is_false(value: &JsonValue<'_>) -> bool {
    match value {
        JsonValue::Text(text) => matches!(&*text.to_lowercase(), "false" | "no" | "0"),
        other => matches!(other, JsonValue::Bool(false) | JsonValue::Whole(0)),
    }
}

/// Returns the field with which a campaign says what a field about timing probably means.
fn field_of_campaign(field: &str) -> Option<&'static str> {
    if is_time_of_sending(field) {
        return Some("start_at");
    }
    meant_by(field).filter(|rule| *rule != "auto_pause")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::route::RouteClass;

    #[test]
    fn remedy_depends_on_the_route() {
        let of_hours = |timing: Timing| timing.refusal_of("quietHours").unwrap();

        let hours = "sending_hours";
        assert_eq!(
            of_hours(Timing::OfMessage),
            problem::timing_of_campaigns(hours)
        );
        assert_eq!(
            of_hours(Timing::OfCampaign),
            problem::other_field_meant(hours)
        );
        assert_eq!(
            of_hours(Timing::Stored),
            problem::timing_needs_update(hours)
        );
        assert_eq!(of_hours(Timing::AtOnce), problem::timing_not_offered());
    }

    #[test]
    fn ordinary_fields_are_not_about_timing() {
        let fields = "colour date order_id created_at ttl_seconds delivery_type relay due_date \
            schedule_id send_invoice sender stars";
        for field in fields.split(' ') {
            assert_eq!(Timing::OfMessage.refusal_of(field), None, "{field}");
        }
    }

    #[test]
    fn guessed_names_for_a_later_time_point_to_send_at() {
        let fields = "send_in sendDateTime send_at_utc send_att scheduled_at_utc Scheduled-Send-At \
            delay delay_sec delayed start_on deliver_on delivery_time dispatchAt run_at postponed \
            sending_date at start fire_at";
        for field in fields.split(' ') {
            let refusal = Timing::OfMessage.refusal_of(field);
            assert_eq!(
                refusal,
                Some(problem::other_time_field("send_at")),
                "{field}"
            );
        }
    }

    #[test]
    fn value_that_asks_for_nothing_passes() {
        let is_refused = |field, value| Timing::AtOnce.refusal(field, &value).is_some();

        assert!(is_refused("dry_run", JsonValue::Bool(true)));
        assert!(is_refused("delay", JsonValue::Whole(60)));
        assert!(is_refused("send_now", JsonValue::Text("False".into())));
        assert!(!is_refused("send_now", JsonValue::Bool(true)));
        assert!(!is_refused("dry_run", JsonValue::Bool(false)));
        assert!(!is_refused("delay", JsonValue::Text("0".into())));
    }

    #[test]
    fn time_among_unknown_options_is_refused() {
        let object = JsonValue::Object(vec![("delay".into(), JsonValue::Whole(60))]);

        let refusals = ["options", "metadata"].map(|name| Timing::AtOnce.refusal(name, &object));

        assert_eq!(refusals, [Some(problem::timing_not_offered()), None]);
    }

    #[test]
    fn every_route_that_accepts_messages_declares_its_timing() {
        let routes = [&crate::ROUTES.concat()[..], crate::graph::ROUTES].concat();

        for route in routes {
            let accepts = route.class == RouteClass::AcceptsMessages;
            assert!(!accepts || route.timing.is_some(), "{}", route.name);
        }
    }
}
