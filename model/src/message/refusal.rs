//! Reasons why sending a message fails, and the consequences of a refusal by the channel (the
//! messaging service).

use serde::{Deserialize, Serialize};

use crate::instance::hold::HoldScope;
use crate::problem::{self, Problem};

/// Reason and error code of a failed attempt or message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Failure {
    pub reason: Reason,
    /// Error code of the channel, or 0 if it gave none.
    pub code: u32,
}

impl Failure {
    /// Not a fault: the account has asked to skip such messages.
    pub const CAPPED: Self = Self::of(Reason::MarketingCap);

    /// Not a fault: another attempt of the campaign has the row.
    pub const ALREADY_SENT: Self = Self::of(Reason::AlreadySent);

    pub const MOVED: Self = Self::of(Reason::RecipientMoved);

    /// The message has crashed its actor at each attempt.
    pub const POISON: Self = Self::of(Reason::Poison);

    /// Returns a failure that Zajil has decided itself, so that it has no code of the channel.
    pub const fn of(reason: Reason) -> Self {
        Self { reason, code: 0 }
    }
}

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    #[repr(u8)]
    pub enum Reason {
        /// The channel asked for a lower rate.
        Throttled = 0 => "throttled",
        /// The channel had an internal problem. Another attempt may succeed.
        Temporary = 1 => "temporary",
        NoSuchRecipient = 2 => "no_such_recipient",
        /// The channel does not accept this content.
        InvalidContent = 3 => "invalid_content",
        /// The number may not write to this recipient because of a policy or a restriction.
        NotAllowed = 4 => "not_allowed",
        /// The session of the instance (the WhatsApp number) cannot be used.
        Session = 5 => "session",
        /// All attempts failed.
        AttemptsExhausted = 6 => "attempts_exhausted",
        /// The actor of the instance crashed twice while it processed the message. The message is
        /// not retried, so that it cannot cause a third crash.
        Poison = 7 => "poison",
        /// The recipient has not written recently, so only templates may be sent.
        NoOpenWindow = 8 => "no_open_window",
        /// The channel does not send this template at the moment.
        TemplateUnavailable = 9 => "template_unavailable",
        /// The channel restricts the number or its business account.
        Restricted = 10 => "restricted",
        /// The channel refuses the credentials of the instance.
        InvalidToken = 11 => "invalid_token",
        /// The credentials do not allow sending from this number.
        MissingPermission = 12 => "missing_permission",
        /// The business account has no valid way to pay.
        PaymentRequired = 13 => "payment_required",
        /// The channel accepted the message, and dropped it later.
        Dropped = 14 => "dropped",
        /// The person has had as much marketing as the account allows.
        MarketingCap = 15 => "marketing_cap",
        /// Another attempt of the same campaign has sent the row.
        AlreadySent = 16 => "already_sent",
        /// The contact was deleted, or got another number, after the row was copied.
        ContactDeleted = 17 => "contact_deleted",
        /// The person is no longer in a group of the audience.
        LeftGroup = 18 => "left_group",
        /// The person has joined those whom the batch excludes.
        Excluded = 19 => "excluded",
        /// The row of the earlier batch no longer has the outcome that the audience asks for.
        OutcomeChanged = 20 => "outcome_changed",
        /// The template was edited while the message waited, and its values no longer fit.
        TemplateEdited = 21 => "template_edited",
        /// A later row of the list, or the person's contact, says no.
        NoConsent = 22 => "no_consent",
        /// The contact no longer meets the filter of the batch.
        NotInFilter = 23 => "not_in_filter",
        /// The message cannot be made from the values that the contact has now. Stored from format 8
        /// on.
        InvalidValues = 24 => "invalid_values",
        /// An automatic retry has left the row out, because the person was sent other marketing
        /// after the row's last attempt. Stored from format 8 on.
        NewerMarketing = 25 => "newer_marketing",
        /// The person has left the phone number since the message was addressed. Stored from format 9
        /// on.
        RecipientMoved = 26 => "recipient_moved",
    }
}

impl Reason {
    /// Reasons that stop an instance until somebody changes its credentials or its account.
    pub const NEED_REPAIR: [Self; 3] = [
        Self::InvalidToken,
        Self::MissingPermission,
        Self::PaymentRequired,
    ];

    pub fn from_number(number: u8) -> Option<Self> {
        Self::ALL.get(usize::from(number)).copied()
    }

    /// Explanation for people, shown in the API.
    pub const fn message(self) -> Problem {
        match self {
            Self::Throttled => problem::reason_throttled(),
            Self::Temporary => problem::reason_temporary(),
            Self::NoSuchRecipient => problem::reason_no_such_recipient(),
            Self::InvalidContent => problem::reason_invalid_content(),
            Self::NotAllowed => problem::reason_not_allowed(),
            Self::Session => problem::reason_session(),
            Self::AttemptsExhausted => problem::reason_attempts_exhausted(),
            Self::Poison => problem::reason_poison(),
            Self::NoOpenWindow => problem::reason_no_open_window(),
            Self::TemplateUnavailable => problem::reason_template_unavailable(),
            Self::TemplateEdited => problem::reason_template_edited(),
            Self::Restricted => problem::reason_restricted(),
            Self::InvalidToken => problem::reason_invalid_token(),
            Self::MissingPermission => problem::reason_missing_permission(),
            Self::PaymentRequired => problem::reason_payment_required(),
            Self::Dropped => problem::reason_dropped(),
            Self::MarketingCap => problem::reason_marketing_cap(),
            Self::AlreadySent => problem::reason_already_sent(),
            Self::ContactDeleted => problem::reason_contact_deleted(),
            Self::NoConsent => problem::reason_no_consent(),
            Self::NotInFilter => problem::reason_not_in_filter(),
            Self::InvalidValues => problem::reason_invalid_values(),
            Self::NewerMarketing => problem::reason_newer_marketing(),
            Self::RecipientMoved => problem::reason_recipient_moved(),
            Self::LeftGroup => problem::reason_left_group(),
            Self::Excluded => problem::reason_excluded(),
            Self::OutcomeChanged => problem::reason_outcome_changed(),
        }
    }

    /// Whether Zajil has left the message out on purpose. Such a message has the status `failed`,
    /// but nothing is wrong: it has not reached the channel, and no alert or automatic pause counts
    /// it.
    pub const fn is_skip(self) -> bool {
        matches!(
            self,
            Self::MarketingCap
                | Self::AlreadySent
                | Self::ContactDeleted
                | Self::LeftGroup
                | Self::NotInFilter
                | Self::InvalidValues
                | Self::NewerMarketing
                | Self::RecipientMoved
                | Self::Excluded
                | Self::NoConsent
                | Self::OutcomeChanged
        )
    }

    /// Whether a message that is refused for this reason waits for a hold, which may end early.
    pub fn is_of_hold(self) -> bool {
        matches!(self, Self::Restricted | Self::TemplateUnavailable)
            || Self::NEED_REPAIR.contains(&self)
    }
}

/// Consequence of a refusal by the channel, for the message and its instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Refusal {
    /// Sending too fast: the whole instance waits, then continues at a lower rate.
    Throttled {
        /// Wait that the channel asked for, or 0 if it named none.
        wait_ms: u32,
    },
    /// Another attempt may succeed.
    Temporary,
    /// No attempt can succeed.
    Permanent(Reason),
    /// The instance cannot send now. Its queue waits, including this message.
    HoldInstance,
    /// This message and all others in the scope wait.
    Hold {
        scope: HoldScope,
        /// Duration in seconds. The channel may lift the hold earlier.
        seconds: u32,
    },
    /// The channel has an outage. Only this message waits, and its attempt does not count.
    Postponed { seconds: u32 },
    /// The template is not what the message was prepared for. The message gets another verdict after
    /// this time, and its attempt does not count.
    Reconsider {
        seconds: u32,
        /// Whether the template has turned out to be marketing.
        is_marketing: bool,
    },
}

/// What a channel itself says about a refusal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChannelError {
    pub code: u32,
    pub text: Box<str>,
    /// The id of the request, which the channel's support asks for.
    pub trace_id: Option<Box<str>>,
}

impl ChannelError {
    /// Maximum number of characters that are kept of each text. Meta's longest have about 300.
    const MAX_CHARS: usize = 500;

    pub fn new(code: u32, text: &str, trace_id: Option<&str>) -> Self {
        let cut = |text: &str| text.chars().take(Self::MAX_CHARS).collect();
        Self {
            code,
            text: cut(&crate::people::phone::mask_numbers(text)),
            trace_id: trace_id.map(cut),
        }
    }
}
