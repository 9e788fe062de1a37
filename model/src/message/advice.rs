//! What a sender can do about a failure. A channel refines this by its own error codes.

use std::time::Duration;

use crate::message::refusal::Reason;
use crate::problem::{self, Problem};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Advice {
    /// The most exact reason.
    pub reason: Reason,
    /// What to do, in a few sentences. `NAME` in a command stands for the instance.
    pub remedy: Problem,
    pub resend: Resend,
    /// Whether the failure concerns one person, and says nothing about messages to others.
    pub is_about_person: bool,
}

/// Whether the retry of a batch takes a message that failed in this way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resend {
    Never,
    /// Only if the sender names the reason: it stays until somebody removes it.
    OnRequest,
    Yes,
    /// The channel limits what one person gets, and asks for this wait after the failure.
    After(Duration),
}

impl Advice {
    pub fn of(reason: Reason) -> Self {
        use Resend::{Never, OnRequest, Yes};
        let (resend, remedy) = match reason {
            Reason::Throttled => (Yes, problem::lower_rate()),
            Reason::Temporary | Reason::AttemptsExhausted => (Yes, problem::wait_for_retry()),
            Reason::NoSuchRecipient => (Never, problem::check_unreachable_recipient()),
            Reason::InvalidContent => (OnRequest, problem::correct_content()),
            Reason::TemplateEdited => (OnRequest, problem::send_with_new_values()),
            Reason::NotAllowed => (OnRequest, problem::reach_otherwise()),
            Reason::Session => (Yes, problem::connect_again()),
            Reason::Poison => (Never, problem::report_fault()),
            Reason::NoOpenWindow => (OnRequest, problem::send_template()),
            Reason::TemplateUnavailable => (Yes, problem::unpause_or_edit()),
            Reason::Restricted => (Yes, problem::check_and_read_notices()),
            Reason::InvalidToken => (Yes, problem::replace_access_token()),
            Reason::MissingPermission => (Yes, problem::grant_permission()),
            Reason::PaymentRequired => (Yes, problem::correct_payment()),
            Reason::MarketingCap => (OnRequest, problem::wait_for_cap()),
            Reason::AlreadySent => (Never, problem::see_other_attempt()),
            Reason::ContactDeleted
            | Reason::LeftGroup
            | Reason::NotInFilter
            | Reason::Excluded
            | Reason::OutcomeChanged => (Never, problem::accept_changed_audience()),
            Reason::InvalidValues => (Never, problem::correct_contact()),
            Reason::NewerMarketing => (OnRequest, problem::leave_older_offer()),
            Reason::RecipientMoved => (Never, problem::use_new_phone_number()),
            Reason::NoConsent => (Never, problem::respect_no()),
            Reason::Dropped => (Yes, problem::wait_for_account_review()),
        };
        Self {
            reason,
            remedy,
            resend,
            is_about_person: reason.is_skip()
                || matches!(reason, Reason::NoSuchRecipient | Reason::NotAllowed),
        }
    }
}
