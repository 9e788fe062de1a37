//! Permissions and expiry of an access token, as Meta reports them.

use std::collections::BTreeSet;
use std::time::Duration;

use http::Method;
use zajil_model::instance::channel_warning::{ChannelWarning, WarningKind};
use zajil_model::problem;
use zajil_model::time::Timestamp;
use zajil_transport::TransportEvent;

use crate::fields::is_id;
use crate::graph::{MAX_ANSWER, encoded, request};
use crate::instance::Instance;
use crate::json::{Items, Lenient, Scalar, meta_objects};
use crate::metrics;

/// A number has a warning this long before its token ends. Tokens that expire are valid for 60 days.
const NOTICE: Duration = Duration::from_secs(14 * 86_400);

const DAY: u64 = 86_400;

meta_objects! {
    struct Answer<'a> {
        data: Lenient<Token<'a>>,
    }

    pub(crate) struct Token<'a> {
        /// The app for which the token was made.
        pub(crate) app_id: Scalar<'a>,
        scopes: Items<Scalar<'a>>,
        /// Unix time in seconds; 0 for tokens that never expire.
        expires_at: Scalar<'a>,
        granular_scopes: Items<Grant<'a>>,
    }

    /// A permission, and the objects to which it is limited.
    struct Grant<'a> {
        scope: Scalar<'a>,
        target_ids: Items<Scalar<'a>>,
    }
}

/// Returns the path of the request for a token.
pub(crate) fn path(token: &str) -> String {
    format!("debug_token?input_token={}", encoded(token))
}

impl<'a> Token<'a> {
    pub(crate) fn parse(body: &'a [u8]) -> Option<Self> {
        let answer: Answer<'a> = serde_json::from_slice(body).ok()?;
        answer.data.0
    }

    pub(crate) fn permissions(&self) -> impl Iterator<Item = &str> {
        self.scopes.items().map(Scalar::text)
    }

    /// Returns the ids of the accounts to which the token is limited, of both kinds.
    pub(crate) fn accounts(&self) -> BTreeSet<String> {
        let grants = self.granular_scopes.items();
        let grants = grants.filter(|grant| grant.scope.text().starts_with("whatsapp_business_"));
        let ids = grants.flat_map(|grant| grant.target_ids.items().map(Scalar::text));
        ids.filter(|id| is_id(id)).map(str::to_owned).collect()
    }

    /// Returns when the token ends, such as `within 3 days, on 2027-01-17`, if that is soon. The
    /// date keeps a stored warning true.
    pub(crate) fn ends(&self, now: Timestamp) -> Option<String> {
        let seconds: i64 = self.expires_at.number().filter(|seconds| *seconds > 0)?;
        let end = Timestamp::from_seconds(seconds);
        let (rest, time) = (end.since(now), end.to_string());
        let (date, _) = time.split_once('T')?;
        (rest < NOTICE).then(|| match rest.as_secs() / DAY {
            0 => format!("within a day, on {date}"),
            days => format!("within {} days, on {date}", days + 1),
        })
    }
}

impl Instance {
    /// Warns if the access token of the instance ends soon.
    pub(crate) async fn check_token(&self) {
        let (graph, access) = (&self.shared.graph, &self.access);
        let Some(uri) = access.uri(graph, &path(access.token())) else {
            return;
        };
        let request = request(Method::GET, uri, access.authorization.clone(), Vec::new());
        let body = graph.fetch(request, MAX_ANSWER).await.unwrap_or_default();
        let now = self.shared.clock.now();
        let Some(ends) = Token::parse(&body).and_then(|token| token.ends(now)) else {
            return;
        };
        // The instance may have been opened again during the read, perhaps with a new token.
        let current = self.number.last_opened();
        let current = current.as_deref().unwrap_or(self);
        if current.access.authorization == access.authorization {
            metrics::ending_token();
            let warning =
                ChannelWarning::new(WarningKind::TokenEnds, &problem::token_ends(ends), now);
            current.report(vec![TransportEvent::Warned(Box::new(warning))]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn end_is_reported_two_weeks_before() {
        let now = Timestamp::from_seconds(1_800_000_000);
        let ends = |days: f64| {
            let at = 1_800_000_000 + (days * 86_400.0) as i64;
            let body = format!("{{\"data\": {{\"expires_at\": {at}}}}}");
            Token::parse(body.as_bytes()).unwrap().ends(now)
        };
        assert_eq!(ends(14.5), None);
        assert_eq!(ends(2.5).as_deref(), Some("within 3 days, on 2027-01-17"));
        assert_eq!(ends(0.5).as_deref(), Some("within a day, on 2027-01-15"));

        let lasting = br#"{"data": {"expires_at": 0}}"#;
        assert_eq!(Token::parse(lasting).unwrap().ends(now), None);
    }
}
