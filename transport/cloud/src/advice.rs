//! What Meta's error codes mean to a sender, where their reason alone says too little.

use std::time::Duration;

use zajil_model::advice::{Advice, Resend};
use zajil_model::refusal::{Failure, Reason, Refusal};

use crate::errors::{self, CALL_LIMITS, DROPPED, INVALID_TOKEN, MAINTENANCE, MARKETING_STOPPED};

/// The wait that Meta asks for after 131049. An earlier attempt can block the person for longer.
const PERSON_LIMIT_WAIT: Duration = Duration::from_secs(24 * 3_600);

/// Meta names a recipient in these refusals, but they apply to a whole list.
const CLOSED_COUNTRY: u32 = 130_497;
const TEST_NUMBER: u32 = 131_030;

pub(crate) fn of(failure: Failure) -> Advice {
    let reason = match (failure.reason, failure.code) {
        (Reason::Restricted, INVALID_TOKEN) => Reason::InvalidToken,
        (Reason::Restricted, 3 | 10 | 33 | 100 | 200..=299 | 131_005) => Reason::MissingPermission,
        (Reason::Restricted, 131_042) => Reason::PaymentRequired,
        (Reason::Restricted, DROPPED) => Reason::Dropped,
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
        131_049 => (
            Resend::After(PERSON_LIMIT_WAIT),
            "Meta limits the marketing templates that one person gets. Wait 24 hours.",
        ),
        MARKETING_STOPPED => (
            Resend::Never,
            "The person has stopped your marketing messages. Send no more.",
        ),
        131_053 => (
            Resend::Yes,
            "Meta cannot fetch or read the file. Check its type and its size. If it is a link, \
             send an uploaded file instead.",
        ),
        131_048 => (
            usual.resend,
            "Too many people have blocked or reported the number. Read its quality in WhatsApp \
             Manager before you send more.",
        ),
        132_000 | 132_012 => (
            usual.resend,
            "The parameters do not fit the template. If it was edited, cancel the batch, and send \
             the failed and cancelled rows of `zajil batch report` as a new one.",
        ),
        CLOSED_COUNTRY => (
            usual.resend,
            "The business account may not write to this country. Ask Meta's support why.",
        ),
        TEST_NUMBER => (
            usual.resend,
            "A test number writes only to the people listed in the Meta app. Use your own number.",
        ),
        131_063 => (
            usual.resend,
            "The business account sends marketing only through the Marketing Messages API: run \
             `zajil instance options NAME marketing_messages=true`.",
        ),
        errors::INVALID_OR_SYNCING | 134_101 if reason == Reason::TemplateUnavailable => (
            usual.resend,
            "A new template needs up to ten minutes to reach the Marketing Messages API. Wait.",
        ),
        133_010 => (
            usual.resend,
            "Register the number with `zajil instance register NAME`.",
        ),
        code if CALL_LIMITS.contains(&code) => (
            usual.resend,
            "The app or its business account has reached Meta's rate limit for requests. Wait. If \
             it recurs, look for other programs that use them.",
        ),
        code if MAINTENANCE.contains(&code) => (
            usual.resend,
            "The number is in maintenance at Meta, such as an upgrade. Wait a few minutes.",
        ),
        // Version 0.2 also stored dropped messages with this reason.
        DROPPED if reason == Reason::InvalidContent => (
            Resend::Yes,
            "Meta names no cause. If WhatsApp Manager shows a review of the account, wait for its \
             end. Otherwise check the parameters, or create the template again.",
        ),
        _ => (usual.resend, usual.remedy),
    };
    Advice {
        reason,
        remedy,
        resend,
        is_about_person: usual.is_about_person
            && !matches!(failure.code, CLOSED_COUNTRY | TEST_NUMBER),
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
        for (code, reason, words) in [
            (4, Reason::Throttled, "rate limit"),
            (80_007, Reason::Throttled, "rate limit"),
            (131_057, Reason::Temporary, "maintenance"),
        ] {
            assert_eq!(in_response(code).reason, reason);
            assert!(in_response(code).remedy.contains(words), "{code}");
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
        assert!(remedy.contains("review") && remedy.contains("parameters"));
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
        resends(&[131_049], Resend::After(PERSON_LIMIT_WAIT));
        resends(&[131_026, 131_050], Resend::Never);
        resends(&[130_472, 132_000], Resend::OnRequest);
    }
}
