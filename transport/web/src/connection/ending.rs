//! Why a connection has ended: the meaning of stream errors and refused logins.

use std::time::Duration;

use whatsapp_rust::wacore::xml::DisplayableNodeRef;
use whatsapp_rust::wacore_binary::NodeRef;
use zajil_model::instance::Ban;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;
use zajil_transport::SessionEvent;
use zajil_transport::device::DeviceError;

/// Characters that are kept of each text of a ban. A notice with its token has a few hundred.
const MAX_NOTICE: usize = 4_096;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// The engine has stopped the transport or closed its device.
    Stopped,
    /// The server asks for a new connection.
    Restart,
    /// A fault that may pass.
    Lost(Problem),
    /// The server limits the rate, states a wait, or refuses what every login needs.
    Refused {
        code: u32,
        /// The seconds to wait, if it states them.
        backoff: Option<u32>,
    },
    VersionRefused,
    /// The session reports this and connects no more.
    Final(SessionEvent),
}

impl Ending {
    pub(crate) const LOGGED_OUT: Self = Self::Final(SessionEvent::LoggedOut);

    pub(crate) const fn without_lease() -> Self {
        Self::Lost(problem::lease_lost())
    }

    /// `None` for a notice, after which the stream continues.
    pub(super) fn of_stream_error(error: &NodeRef<'_>) -> Option<Self> {
        let conflict = error.get_optional_child("conflict");
        let conflict = conflict.and_then(|conflict| text(conflict, "type"));
        Some(match (conflict.as_deref(), number(error, "code")) {
            (Some("replaced"), _) | (None, Some(409)) => Self::Final(SessionEvent::Replaced),
            (Some(_), _) | (None, Some(401 | 516)) => Self::LOGGED_OUT,
            (None, Some(515)) => Self::Restart,
            (None, Some(429)) => Self::refused(error, 429),
            (None, Some(code)) if states_wait(error) => Self::refused(error, code),
            (None, Some(503)) => Self::server_fault(503),
            (None, _) => {
                error.get_optional_child("xml-not-well-formed")?;
                Self::Lost(problem::request_not_understood())
            }
        })
    }

    pub(super) fn of_refused_login(failure: &NodeRef<'_>, now: Timestamp) -> Self {
        match number(failure, "reason").unwrap_or(0) {
            401 | 406 => Self::LOGGED_OUT,
            code @ (402 | 403) => Self::Final(SessionEvent::DeviceBanned(ban(failure, code, now))),
            405 | 409 => Self::VersionRefused,
            429 => Self::refused(failure, 429),
            code if states_wait(failure) => Self::refused(failure, code),
            code @ (400 | 500 | 503) => Self::server_fault(code),
            code => Self::Final(SessionEvent::LoginRefused(
                problem::login_refused(code).to_string(),
            )),
        }
    }

    /// The library repeats queries by itself, so only a closed connection keeps a stated wait.
    pub(super) fn of_answer(answer: &NodeRef<'_>) -> Option<Self> {
        let of_query = answer
            .get_optional_child("error")
            .filter(|error| states_wait(error));
        // A lookup is refused topic by topic. The library does not pass these codes on.
        let topics = answer.get_optional_child_by_tag(&["usync", "result"]);
        let of_topics = topics
            .and_then(NodeRef::children)
            .unwrap_or_default()
            .iter()
            .filter_map(|topic| topic.get_optional_child("error"))
            .filter(|error| states_wait(error) || number(error, "code") == Some(429));
        let error = of_topics
            .chain(of_query)
            .max_by_key(|error| number(error, "backoff"))?;
        Some(Self::refused(error, number(error, "code").unwrap_or(0)))
    }

    fn refused(refusal: &NodeRef<'_>, code: u32) -> Self {
        let backoff = number(refusal, "backoff");
        Self::Refused { code, backoff }
    }

    fn server_fault(code: u32) -> Self {
        Self::Lost(problem::server_fault_with_code(code))
    }
}

impl From<DeviceError> for Ending {
    fn from(error: DeviceError) -> Self {
        match error {
            DeviceError::Closed => Self::Stopped,
            DeviceError::Store(cause) => Self::Lost(problem::device_store_failed(cause)),
        }
    }
}

pub(super) fn number(node: &NodeRef<'_>, attribute: &str) -> Option<u32> {
    node.get_attr(attribute)?.as_str().parse().ok()
}

fn states_wait(refusal: &NodeRef<'_>) -> bool {
    number(refusal, "backoff") > Some(0)
}

fn text(node: &NodeRef<'_>, attribute: &str) -> Option<Box<str>> {
    Some(cut(&node.get_attr(attribute)?.as_str())).filter(|text| !text.is_empty())
}

fn cut(text: &str) -> Box<str> {
    text.chars().take(MAX_NOTICE).collect()
}

fn ban(failure: &NodeRef<'_>, reason: u32, now: Timestamp) -> Box<Ban> {
    let is_temporary = reason == 402;
    let detail = |name| number(failure, name).filter(|value| is_temporary && *value > 0);
    let code = detail("code").unwrap_or(reason);
    let cause = match code {
        101 => problem::banned_for_strangers(),
        102 => problem::banned_for_blocks(),
        103 => problem::banned_for_groups(),
        104 => problem::banned_for_same_message(),
        106 => problem::banned_for_broadcasts(),
        403 => problem::whatsapp_account_locked(),
        _ => problem::banned_for_a_while(),
    };
    Box::new(Ban {
        is_temporary,
        code,
        cause: cause.to_string().into(),
        until: detail("expire").map(|seconds| now + Duration::from_secs(seconds.into())),
        url: text(failure, "url"),
        notice: Some(cut(&DisplayableNodeRef(failure).to_string())),
    })
}
