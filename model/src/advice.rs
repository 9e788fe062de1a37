//! What a sender can do about a failure. A channel refines this by its own error codes.

use std::time::Duration;

use crate::refusal::Reason;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Advice {
    /// The most exact reason.
    pub reason: Reason,
    /// What to do, in a few sentences. `NAME` in a command stands for the instance.
    pub remedy: &'static str,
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
    pub const fn of(reason: Reason) -> Self {
        use Resend::{Never, OnRequest, Yes};
        let (resend, remedy) = match reason {
            Reason::Throttled => (Yes, "Lower the rate with `zajil instance pace NAME`."),
            Reason::Temporary | Reason::AttemptsExhausted => (
                Yes,
                "Waiting messages are tried again by themselves. Send failed ones again later.",
            ),
            Reason::NoSuchRecipient => (Never, "Remove the number from your list."),
            Reason::InvalidContent => (OnRequest, "Correct the content, its file or its template."),
            Reason::NotAllowed => (OnRequest, "Reach this person in another way."),
            Reason::Session => (Yes, "Connect the instance again."),
            Reason::Poison => (
                Never,
                "Report this fault of Zajil, with the log of the node.",
            ),
            Reason::NoOpenWindow => (
                OnRequest,
                "Send an approved template (`channel_template`, `--channel-template`).",
            ),
            Reason::TemplateUnavailable => (
                Yes,
                "`zajil template channel --instance NAME --sync` shows its status. Unpause or edit it \
                 with the subcommands of `zajil template channel`. To use another template, cancel \
                 the waiting messages.",
            ),
            Reason::Restricted => (
                Yes,
                "Run `zajil instance check NAME`, and read the notices in WhatsApp Manager.",
            ),
            Reason::InvalidToken => (
                Yes,
                "Replace it with `zajil instance secrets NAME --secret access_token=-`.",
            ),
            Reason::MissingPermission => (
                Yes,
                "`zajil instance check NAME` names what is missing. Grant it, and then save the token \
                 again with `zajil instance secrets NAME`.",
            ),
            Reason::PaymentRequired => (
                Yes,
                "Add or correct the payment method in WhatsApp Manager. The number can then send \
                 within ten minutes.",
            ),
            Reason::MarketingCap => (
                OnRequest,
                "Send it again when the days of the cap have passed. `zajil account show` shows the cap.",
            ),
            Reason::Dropped => (
                Yes,
                "WhatsApp reviews the account after its first recipients have complained. Wait \
                 until WhatsApp Manager shows that the review has ended.",
            ),
        };
        Self {
            reason,
            remedy,
            resend,
            is_about_person: matches!(
                reason,
                Reason::NoSuchRecipient | Reason::NotAllowed | Reason::MarketingCap
            ),
        }
    }
}
