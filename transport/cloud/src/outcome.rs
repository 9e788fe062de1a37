//! Determines the outcome of a message from the response to its request.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use http::header::RETRY_AFTER;
use http::{HeaderMap, StatusCode};
use serde::Deserialize;
use zajil_model::instance::hold::HoldScope;
use zajil_model::message::refusal::{ChannelError, Refusal};
use zajil_model::people::address::Address;

use crate::contact::Contact;
use crate::errors;
use crate::graph::{NoReply, Reply};
use crate::json::{Items, Lenient, Scalar, meta_objects};

/// Header with the minutes until Meta accepts requests again, per account.
const USAGE: &str = "x-business-use-case-usage";

/// Statuses of a message that Meta has accepted and not sent.
const HELD_BACK: [&str; 2] = ["held_for_quality_assessment", "paused"];

/// Seconds to hold an instance after a refusal that does not come from Meta, but for example from a
/// proxy. The pause limits the load on the proxy, and sending resumes automatically.
const FOREIGN_REFUSAL: u32 = 60;

/// Parameter that a Meta app can require in every request, and the option that makes Zajil send it.
pub(crate) const PROOF: &str = "appsecret_proof";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Acked,
    NotSent,
    Refused {
        refusal: Refusal,
        code: u32,
    },
    /// Refused, because Meta no longer has the file.
    UnknownFile {
        code: u32,
    },
    Ambiguous,
}

meta_objects! {
    struct GraphError<'a> {
        code: Scalar<'a>,
        error_subcode: Scalar<'a>,
        message: Scalar<'a>,
        error_data: Lenient<ErrorData<'a>>,
        fbtrace_id: Scalar<'a>,
        /// Explains why a template is refused.
        error_user_msg: Scalar<'a>,
    }

    pub(crate) struct ErrorData<'a> {
        pub(crate) details: Scalar<'a>,
    }

    /// The fields of a response that determine the outcome.
    struct Answer<'a> {
        error: Option<GraphError<'a>>,
        messages: Option<Vec<Lenient<Accepted<'a>>>>,
        contacts: Items<Contact<'a>>,
    }

    struct Accepted<'a> {
        id: Scalar<'a>,
        message_status: Scalar<'a>,
    }
}

/// What a response says beside the outcome.
#[derive(Debug, Default)]
pub(crate) struct Particulars {
    /// Meta's id of an accepted message.
    pub(crate) id: Option<Box<str>>,
    /// Whether Meta waits for the reactions of earlier recipients before it sends the message.
    pub(crate) is_held_back: bool,
    /// Those under which Meta knows the recipient.
    pub(crate) addresses: Vec<Address>,
    pub(crate) error: Option<Box<ChannelError>>,
}

impl GraphError<'_> {
    /// Meta's code 0 also means an invalid token, but to Zajil, 0 means that there is no code.
    fn code(&self) -> Option<u32> {
        let code = self.code.number()?;
        Some(if code == 0 {
            errors::INVALID_TOKEN
        } else {
            code
        })
    }

    fn reaction(&self, code: u32, status: StatusCode) -> Refusal {
        // The Meta app requires `appsecret_proof`, so it refuses every message of the instance. The
        // error code alone would mean that only the content of this message is invalid.
        let lacks_proof = self.message.text().contains(PROOF);
        let code = if lacks_proof {
            errors::INVALID_TOKEN
        } else {
            code
        };
        errors::refusal_in_response(code, self.error_subcode.number().unwrap_or(0), status)
    }

    /// Whether the error means that Meta does not know the id of a file. Other errors have the same
    /// codes, so the text decides. For an unknown file, it says "not a valid whatsapp business
    /// account media attachment ID", or that media has expired.
    fn is_about_file(&self, code: u32) -> bool {
        let texts = [self.message.text(), self.error_text()];
        let is_named = texts
            .iter()
            .any(|text| text.to_ascii_lowercase().contains("media"));
        matches!(code, 100 | 131_009) && is_named
    }

    /// Returns Meta's error text, the more detailed one if there are two.
    fn error_text(&self) -> &str {
        let details = self
            .error_data
            .0
            .as_ref()
            .and_then(|data| data.details.get());
        details
            .or(self.error_user_msg.get())
            .unwrap_or(self.message.text())
    }
}

impl Outcome {
    /// Replaces `particulars` by those of this response.
    pub(crate) fn of(reply: &Result<Reply, NoReply>, particulars: &mut Particulars) -> Self {
        *particulars = Particulars::default();
        let reply = match reply {
            Ok(reply) => reply,
            Err(NoReply::NotSent) => return Self::NotSent,
            Err(NoReply::Lost) => return Self::Ambiguous,
        };
        let answer: Answer<'_> = serde_json::from_slice(&reply.body).unwrap_or_default();
        if let Some(error) = &answer.error
            && let Some(code) = error.code()
        {
            let explained = ChannelError::new(code, error.error_text(), error.fbtrace_id.get());
            particulars.error = Some(Box::new(explained));
            if error.is_about_file(code) {
                return Self::UnknownFile { code };
            }
            let reaction = error.reaction(code, reply.status);
            let wait = wait(&reply.headers);
            let reaction = wait.map_or(reaction, |wait| errors::with_wait(reaction, wait));
            return refusal(reaction, code);
        }
        if reply.status.is_success()
            && let Some(accepted) = answer.messages.iter().flatten().next()
        {
            particulars.id = accepted.and_then(|accepted| accepted.id.boxed());
            particulars.addresses = answer
                .contacts
                .items()
                .take(1)
                .flat_map(Contact::addresses)
                .collect();
            let is_held =
                |accepted: &Accepted<'_>| HELD_BACK.contains(&accepted.message_status.text());
            particulars.is_held_back = accepted.0.as_ref().is_some_and(is_held);
            return Self::Acked;
        }
        foreign(reply.status)
    }
}

/// Outcome of a response without an error from Meta. After a 3xx or 4xx, the request was certainly
/// not executed: gateways report errors of the servers behind them as 5xx.
fn foreign(status: StatusCode) -> Outcome {
    if !(status.is_client_error() || status.is_redirection()) {
        return Outcome::Ambiguous;
    }
    match status {
        // This message itself may be the cause, so do not hold the other messages of the instance.
        StatusCode::BAD_REQUEST
        | StatusCode::PAYLOAD_TOO_LARGE
        | StatusCode::UNPROCESSABLE_ENTITY => refusal(Refusal::Temporary, 0),
        _ => refusal(
            Refusal::Hold {
                scope: HoldScope::Instance,
                seconds: FOREIGN_REFUSAL,
            },
            0,
        ),
    }
}

const fn refusal(refusal: Refusal, code: u32) -> Outcome {
    Outcome::Refused { refusal, code }
}

/// Returns code and text of Meta's error, if the response contains one.
pub(crate) fn refused(body: &[u8]) -> Option<(u32, String)> {
    let answer: Answer<'_> = serde_json::from_slice(body).ok()?;
    let error = answer.error?;
    Some((error.code()?, error.error_text().to_owned()))
}

/// Returns how long the server asks to wait. If both headers state a time, the longer one counts.
fn wait(headers: &HeaderMap) -> Option<Duration> {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
    let seconds = text(RETRY_AFTER.as_str()).and_then(|text| text.trim().parse().ok());
    let usage = text(USAGE).and_then(regained_in);
    let longest = seconds.map(Duration::from_secs).max(usage);
    longest.filter(|wait| !wait.is_zero())
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Usage {
    estimated_time_to_regain_access: u64,
}

fn regained_in(header: &str) -> Option<Duration> {
    let accounts: BTreeMap<Cow<'_, str>, Items<Usage>> = serde_json::from_str(header).ok()?;
    let usages = accounts.values().flat_map(Items::items);
    let minutes = usages.map(|usage| usage.estimated_time_to_regain_access);
    Some(Duration::from_secs(minutes.max()?.saturating_mul(60)))
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use zajil_model::message::refusal::Reason;

    use super::*;

    fn outcome(status: u16, headers: &[(&'static str, &str)], body: impl Into<Bytes>) -> Outcome {
        let pair = |(name, value): &(&'static str, &str)| {
            (http::HeaderName::from_static(name), value.parse().unwrap())
        };
        let reply = Reply {
            status: StatusCode::from_u16(status).unwrap(),
            headers: headers.iter().map(pair).collect(),
            body: body.into(),
        };
        Outcome::of(&Ok(reply), &mut Particulars::default())
    }

    #[test]
    fn code_zero_is_an_invalid_token() {
        let error = |code| outcome(401, &[], format!(r#"{{"error": {{"code": {code}}}}}"#));
        assert_eq!(error(0), error(errors::INVALID_TOKEN));
    }

    #[test]
    fn paused_message_is_held_back() {
        let reply = Reply {
            status: StatusCode::OK,
            headers: HeaderMap::new(),
            body: r#"{"messages": [{"id": "wamid.x", "message_status": "paused"}]}"#.into(),
        };
        let mut particulars = Particulars::default();

        assert_eq!(Outcome::of(&Ok(reply), &mut particulars), Outcome::Acked);
        assert!(particulars.is_held_back);
    }

    #[test]
    fn error_code_overrides_http_status() {
        let permanent = "{\"error\": {\"message\": \"m\", \"code\": 131026}}";
        let no_recipient = refusal(Refusal::Permanent(Reason::NoSuchRecipient), 131_026);
        for status in [200, 400, 500, 503] {
            assert_eq!(outcome(status, &[], permanent), no_recipient, "{status}");
        }
    }

    #[test]
    fn unknown_code_is_permanent_only_as_client_error() {
        let refused = |status| outcome(status, &[], r#"{"error": {"code": 138017}}"#);

        let permanent = refusal(Refusal::Permanent(Reason::InvalidContent), 138_017);
        assert_eq!([400, 403, 404].map(refused), [permanent; 3]);
        let temporary = refusal(Refusal::Temporary, 138_017);
        assert_eq!([401, 408, 429, 500, 503].map(refused), [temporary; 5]);
    }

    #[test]
    fn unknown_file_is_recognized_by_its_text() {
        let refused = |code: u32, text: &str| {
            let body = format!("{{\"error\": {{\"message\": \"{text}\", \"code\": {code}}}}}");
            outcome(400, &[], body)
        };
        let unknown = "(#100) Param image['id'] is not a valid whatsapp business account media \
                       attachment ID";
        assert_eq!(refused(100, unknown), Outcome::UnknownFile { code: 100 });

        let invalid = Refusal::Permanent(Reason::InvalidContent);
        assert_eq!(refused(100, "Invalid parameter"), refusal(invalid, 100));
        assert_eq!(
            refused(131_053, "Media upload error"),
            refusal(invalid, 131_053)
        );
    }

    #[test]
    fn app_that_requires_a_proof_holds_the_instance() {
        let body = "{\"error\": {\"code\": 100, \"message\": \"API calls from the server require an \
                    appsecret_proof argument\"}}";
        let Outcome::Refused { refusal, code } = outcome(400, &[], body) else {
            panic!("not refused");
        };
        let scope = HoldScope::Instance;
        assert!(matches!(refusal, Refusal::Hold { scope: held, .. } if held == scope));
        assert_eq!(code, 100);
    }

    #[test]
    fn response_without_message_id_is_ambiguous() {
        let accepted = "{\"messages\": [{\"id\": \"wamid.x\"}], \"new\": 1}";
        assert_eq!(outcome(200, &[], accepted), Outcome::Acked);
        for body in [
            "",
            "{}",
            "<html>",
            "{\"messages\": []}",
            "{\"messages\": [{\"id",
        ] {
            assert_eq!(outcome(200, &[], body), Outcome::Ambiguous, "{body}");
        }
    }

    #[test]
    fn unexplained_status_is_refusal_only_below_500() {
        assert_eq!(outcome(502, &[], "<html>"), Outcome::Ambiguous);
        assert_eq!(outcome(400, &[], "<html>"), refusal(Refusal::Temporary, 0));
        let seconds = FOREIGN_REFUSAL;
        let scope = HoldScope::Instance;
        let held = refusal(Refusal::Hold { scope, seconds }, 0);
        assert_eq!(
            [302, 403, 407].map(|status| outcome(status, &[], "")),
            [held; 3]
        );
    }

    #[test]
    fn longest_requested_wait_applies() {
        let throttled = "{\"error\": {\"code\": \"130429\"}}";
        let usage = "{\"7\": [{\"type\": \"messages\", \"estimated_time_to_regain_access\": 2}]}";
        let wait = |headers: &[(&'static str, &str)]| match outcome(400, headers, throttled) {
            Outcome::Refused {
                refusal: Refusal::Throttled { wait_ms },
                ..
            } => wait_ms,
            other => panic!("{other:?}"),
        };
        assert_eq!(wait(&[("retry-after", "30"), (USAGE, usage)]), 120_000);
        assert_eq!(wait(&[("retry-after", "30"), (USAGE, "?")]), 30_000);
        assert_eq!(wait(&[]), 0);
    }
}
