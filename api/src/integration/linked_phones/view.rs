//! What an instance shows about its linked phone: first contacts, a ban, and what to do.

use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::instance::InstanceView;
use zajil_model::advice::Advice;
use zajil_model::hold::HoldScope;
use zajil_model::instance::{self, CloseReason, SessionState};
use zajil_model::refusal::Failure;

use crate::api_time::{ApiTime, optional_time};
use crate::integration::waits::remedy_of_hold;

/// People to whom the instance has written first in the last 24 hours.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct FirstContacts {
    /// The budget of a linked phone, or the share of a number in Meta's daily limit.
    limit: u32,
    /// People who count now.
    used: u32,
    /// Time at which the first of them stops counting.
    #[schema(value_type = Option<String>, format = DateTime)]
    resets_at: Option<ApiTime>,
    /// WhatsApp's own quota for a linked phone. `null` means unknown, not unlimited.
    quota: Option<ChatQuota>,
    /// What you can do while first contacts wait.
    remedy: Option<&'static str>,
}

/// WhatsApp's quota of new chats.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ChatQuota {
    /// New chats in one cycle.
    limit: u32,
    /// New chats in this cycle so far.
    used: u32,
    /// End of the cycle.
    #[schema(value_type = Option<String>, format = DateTime)]
    resets_at: Option<ApiTime>,
}

/// What WhatsApp said when it banned a linked phone.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Ban {
    /// WhatsApp's code of the cause.
    code: u32,
    /// The cause as a sentence for people.
    cause: Box<str>,
    /// End of the ban, if WhatsApp named one.
    #[schema(value_type = Option<String>, format = DateTime)]
    until: Option<ApiTime>,
    /// WhatsApp's page about it.
    url: Option<Box<str>>,
    /// The notice as WhatsApp sent it. Keep it for an appeal: it is sent only once.
    notice: Option<Box<str>>,
}

impl FirstContacts {
    pub(crate) fn of(view: &InstanceView, advice: impl Fn(Failure) -> Advice) -> Option<Self> {
        let usage = view.first_contacts?;
        let hold = view
            .holds
            .iter()
            .find(|hold| hold.scope == HoldScope::FirstContacts);
        Some(Self {
            remedy: hold.and_then(|hold| remedy_of_hold(hold, advice)),
            limit: usage.limit,
            used: usage.used,
            resets_at: (usage.used > 0).then_some(ApiTime(usage.frees.0)),
            quota: view.quality.new_chats.map(|quota| ChatQuota {
                limit: quota.limit,
                used: quota.used,
                resets_at: optional_time(quota.resets_at),
            }),
        })
    }
}

impl Ban {
    pub(crate) fn of(view: &InstanceView) -> Option<Self> {
        let instance::Ban {
            code,
            cause,
            until,
            url,
            notice,
            ..
        } = *view.device.as_ref()?.ban.clone()?;
        let until = optional_time(until);
        Some(Self {
            code,
            cause,
            until,
            url,
            notice,
        })
    }
}

/// Returns what to do about the closed session of a linked phone.
pub(crate) fn remedy(view: &InstanceView) -> Option<&'static str> {
    let (Some(_), SessionState::Closed { reason }) = (&view.device, &view.session) else {
        return None;
    };
    Some(match reason {
        CloseReason::Offline => "Wait: the instance connects again by itself.",
        CloseReason::Unpaired => "Link a phone with `zajil instance pair NAME`.",
        CloseReason::Disconnected | CloseReason::Quarantined => {
            "Run `zajil instance connect NAME`."
        }
        CloseReason::LoggedOut => {
            "The device was unlinked: by a person, or because the phone was unused for 14 days, or \
             the instance offline for 30. Run `zajil instance pair NAME`."
        }
        CloseReason::Replaced => {
            "Another program uses the keys of this session, such as a copy of the data folder. Stop \
             it. Then run `zajil instance logout NAME` and pair again, because the keys are spent."
        }
        CloseReason::TemporarilyBanned => {
            "Cancel unwanted messages with `zajil instance purge NAME`. The instance connects when \
             the ban ends. If no end is named, run `zajil instance connect NAME` once the phone works."
        }
        CloseReason::Banned => {
            "Ask for a review in WhatsApp on the phone. If it is granted, run `zajil instance connect \
             NAME`."
        }
        CloseReason::ClientOutdated => {
            "WhatsApp refuses the client version, not the number. Set web.client_version to `auto` \
             or to a current number. If that does not help, upgrade Zajil."
        }
        CloseReason::LoginRefused => {
            "Try `zajil instance connect NAME` once. If it fails, log the instance out and pair again."
        }
    })
}
