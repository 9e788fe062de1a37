//! What Meta's error codes mean to a sender, where their reason alone says too little.

use std::time::Duration;

use zajil_model::message::advice::{Advice, Resend};
use zajil_model::message::refusal::{Failure, Reason, Refusal};
use zajil_model::problem;

use crate::errors::{self, CALL_LIMITS, DROPPED, INVALID_TOKEN, MAINTENANCE, MARKETING_STOPPED};

/// The wait that Meta asks for after 131049. An earlier attempt can block the person for longer.
/// From March 2027, Meta reports a part of these failures as 131066, so the wait applies to both.
const DECLINED_WAIT: Duration = Duration::from_hours(24);

/// Meta names a recipient in these refusals, but they apply to a whole list.
const CLOSED_COUNTRY: u32 = 130_497;
const TEST_NUMBER: u32 = 131_030;
const NO_MAX_PRICE_IN_COUNTRY: u32 = 131_065;

pub(crate) fn of(failure: Failure) -> Advice {
    let reason = match (failure.reason, failure.code) {
        (Reason::Restricted, INVALID_TOKEN) => Reason::InvalidToken,
        (Reason::Restricted, 3 | 10 | 33 | 100 | 200..=299 | 131_005) => Reason::MissingPermission,
        (Reason::Restricted, 131_042) => Reason::PaymentRequired,
        (Reason::Restricted, DROPPED) => Reason::Dropped,
        // These codes come from the health of a number, and not from a message.
        (Reason::Restricted, 141_000..142_000) => Reason::Restricted,
        (Reason::Restricted, code) if CALL_LIMITS.contains(&code) => Reason::Throttled,
        (Reason::Restricted, code) if MAINTENANCE.contains(&code) => Reason::Temporary,
        // A hold after errors at Meta is no verdict on the number or the template.
        (Reason::Restricted | Reason::TemplateUnavailable, code)
            if errors::refusal(code, 0) == Refusal::Temporary =>
        {
            Reason::Temporary
        }
        (reason, _) => reason,
    };
    let usual = Advice::of(reason);
    let (resend, remedy) = match failure.code {
        131_049 => (Resend::After(DECLINED_WAIT), problem::person_limited()),
        131_066 => (Resend::After(DECLINED_WAIT), problem::marketing_declined()),
        MARKETING_STOPPED => (Resend::Never, problem::marketing_stopped()),
        // Meta also uses this code for an old app and for unaccepted terms, which can change.
        131_026 => (Resend::OnRequest, usual.remedy),
        131_053 => (Resend::Yes, problem::file_unreadable()),
        131_048 => (usual.resend, problem::number_reported()),
        132_000 | 132_012 if reason != Reason::TemplateEdited => {
            (usual.resend, problem::parameters_unfit())
        }
        CLOSED_COUNTRY => (usual.resend, problem::country_closed()),
        TEST_NUMBER => (usual.resend, problem::test_number()),
        NO_MAX_PRICE_IN_COUNTRY => (usual.resend, problem::send_without_max_price()),
        131_070 => (usual.resend, problem::conversation_of_other_app()),
        131_037 => (usual.resend, problem::get_display_name_approved()),
        131_061 | 131_063 | errors::NOT_JOINED => (usual.resend, problem::marketing_api_only()),
        errors::INVALID_OR_SYNCING | 134_101 if reason == Reason::TemplateUnavailable => {
            (usual.resend, problem::template_is_new())
        }
        133_010 => (usual.resend, problem::register_number()),
        code if CALL_LIMITS.contains(&code) => (usual.resend, problem::app_rate_limited()),
        code if MAINTENANCE.contains(&code) => (usual.resend, problem::in_maintenance()),
        // A stored failure can have this reason although Meta has only dropped the message.
        DROPPED if reason == Reason::InvalidContent => {
            (Resend::Yes, problem::dropped_without_cause())
        }
        code if reason == Reason::InvalidContent && !errors::is_known(code) => {
            (usual.resend, problem::look_up_code())
        }
        _ => (usual.resend, usual.remedy),
    };
    Advice {
        reason,
        remedy,
        resend,
        is_about_person: usual.is_about_person
            && !matches!(
                failure.code,
                CLOSED_COUNTRY | TEST_NUMBER | NO_MAX_PRICE_IN_COUNTRY
            ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::errors;

    fn in_response(code: u32) -> Advice {
        let reason = errors::reason(errors::refusal(code, 0));
        of(Failure { reason, code })
    }

    #[test]
    fn rate_limits_and_maintenance_are_no_restrictions() {
        for (code, reason, remedy) in [
            (4, Reason::Throttled, problem::app_rate_limited()),
            (80_007, Reason::Throttled, problem::app_rate_limited()),
            (131_057, Reason::Temporary, problem::in_maintenance()),
        ] {
            assert_eq!(in_response(code).reason, reason);
            assert_eq!(in_response(code).remedy, remedy, "{code}");
        }
    }

    #[test]
    fn advice_says_whether_other_recipients_are_affected() {
        for (code, remedy, is_about_person) in [
            (131_066, problem::marketing_declined(), true),
            (131_070, problem::conversation_of_other_app(), true),
            (131_065, problem::send_without_max_price(), false),
            (131_037, problem::get_display_name_approved(), false),
        ] {
            let advice = in_response(code);
            assert_eq!(advice.remedy, remedy, "{code}");
            assert_eq!(advice.is_about_person, is_about_person, "{code}");
        }
    }

    #[test]
    fn errors_at_meta_do_not_blame_the_template() {
        let reason = Reason::TemplateUnavailable;
        let reasons = [1, 131_000, 132_015, 0].map(|code| of(Failure { reason, code }).reason);
        assert_eq!(
            reasons,
            [Reason::Temporary, Reason::Temporary, reason, reason]
        );
    }

    #[test]
    fn generic_error_in_a_response_names_both_causes() {
        let remedy = in_response(DROPPED).remedy;
        assert_eq!(remedy, problem::dropped_without_cause());
    }

    #[test]
    fn unknown_code_points_to_the_words_of_meta() {
        let reason = Reason::InvalidContent;
        let remedy = |code| of(Failure { reason, code }).remedy;

        assert_eq!(remedy(138_017), problem::look_up_code());
        let code = 138_017;
        assert_eq!(of(Failure { reason, code }).resend, Resend::OnRequest);
        assert_eq!(remedy(100), problem::correct_content());
        assert_eq!(remedy(0), problem::correct_content());
    }

    #[test]
    fn token_permission_and_payment_have_their_own_reasons() {
        let reasons = [190, 200, 131_042].map(|code| in_response(code).reason);

        assert_eq!(reasons, Reason::NEED_REPAIR);
        assert_eq!(in_response(100).reason, Reason::InvalidContent);
    }

    #[test]
    fn only_failures_that_can_pass_are_sent_again() {
        let resends = |codes: &[u32], expected| {
            for code in codes {
                assert_eq!(in_response(*code).resend, expected, "{code}");
            }
        };

        resends(&[130_429, 131_016, 131_042, 132_015, 135_000], Resend::Yes);
        resends(&[131_049, 131_066], Resend::After(DECLINED_WAIT));
        resends(&[131_050], Resend::Never);
        resends(&[131_026], Resend::OnRequest);
        resends(&[130_472, 131_065, 131_070, 132_000], Resend::OnRequest);
    }
}
