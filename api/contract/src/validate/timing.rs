//! The rule that keeps a request from sending now if it was meant to send at another time.
//!
//! Most unknown fields are ignored with a warning. That is too late for a field such as
//! `scheduled_at`, because the message has left when the caller reads the warning. So each route
//! that sends or schedules declares its [`Timing`], and refuses such fields in its body and its query.

use zajil_lists::is_time_of_sending;
use zajil_model::contacts::column::is_among;
use zajil_model::problem::{self, Problem};

use crate::batches::meant_by;

/// Fields that ask for a trial, which cannot mean "send now" either.
const TRIALS: [&str; 2] = ["dry_run", "validate_only"];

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
    /// Returns the error for an unknown field if it is about timing.
    pub(super) fn refusal(self, field: &str) -> Option<Problem> {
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
        let of_hours = |timing: Timing| timing.refusal("quietHours").unwrap();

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
        for field in ["colour", "date", "order_id", "created_at", "ttl_seconds"] {
            assert_eq!(Timing::OfMessage.refusal(field), None, "{field}");
        }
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
