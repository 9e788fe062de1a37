//! Parser for URLs that customers enter: checks scheme and length, and normalizes the host.

use std::fmt;
use std::str::FromStr;

use http::Uri;
use serde::{Deserialize, Serialize};
use url::Url;
use zajil_model::problem::{self, Problem};

/// Maximum length of a URL in bytes. Many servers and proxies refuse longer ones.
pub const MAX_URL: usize = 2_048;

/// A URL with `http` or `https` in its normal form, without a fragment. Hosts such as `127.1` or
/// `0x7f000001` are addresses and become `127.0.0.1`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Target(Uri);

impl Target {
    /// Returns the host. IPv6 addresses are in brackets.
    pub fn host(&self) -> &str {
        self.0.host().unwrap_or_default()
    }

    /// Returns the URL to which a redirect from this one leads.
    ///
    /// # Errors
    /// A customer could not have entered that URL.
    pub fn join(&self, location: &str) -> Result<Self, Problem> {
        let url = Url::parse(&self.to_string()).and_then(|base| base.join(location));
        url.map_err(|_| problem::not_a_url())?.as_str().parse()
    }

    /// Returns the URL with further parameters, unless it becomes too long.
    pub fn with_query(&self, pairs: &[(&str, &str)]) -> Result<Self, Problem> {
        let url = Url::parse_with_params(&self.to_string(), pairs);
        url.map_err(|_| problem::not_a_url())?.as_str().parse()
    }

    pub(crate) const fn uri(&self) -> &Uri {
        &self.0
    }
}

impl FromStr for Target {
    type Err = Problem;

    fn from_str(text: &str) -> Result<Self, Problem> {
        let mut url = Url::parse(text).map_err(|_| problem::not_a_url())?;
        if !matches!(url.scheme(), "http" | "https") {
            return Err(problem::url_scheme());
        }
        // Credentials in a URL would appear in logs and lists. Customers can send them in a header.
        if !url.username().is_empty() || url.password().is_some() {
            return Err(problem::url_has_login());
        }
        url.set_fragment(None);
        if url.as_str().len() > MAX_URL {
            return Err(problem::url_too_long(MAX_URL));
        }
        let uri = url.as_str().parse::<Uri>();
        uri.map(Self).map_err(|_| problem::not_a_url())
    }
}

impl TryFrom<String> for Target {
    type Error = Problem;

    fn try_from(text: String) -> Result<Self, Problem> {
        text.parse()
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl From<Target> for String {
    fn from(target: Target) -> Self {
        target.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_kept_in_normal_form() {
        for (text, normal) in [
            ("https://Example.com", "https://example.com/"),
            ("http://n8n:5678/hook?a=b#c", "http://n8n:5678/hook?a=b"),
            ("http://127.1:80/a b", "http://127.0.0.1/a%20b"),
            ("https://bücher.example/", "https://xn--bcher-kva.example/"),
        ] {
            let target: Target = text.parse().unwrap();

            assert_eq!(target.to_string(), normal);
            assert_eq!(normal.parse::<Target>(), Ok(target));
        }
    }

    #[test]
    fn hosts_have_no_port() {
        let host = |text: &str| text.parse::<Target>().unwrap().host().to_owned();

        assert_eq!(host("http://n8n:5678/hook"), "n8n");
        assert_eq!(host("http://[::1]:5678/hook"), "[::1]");
    }

    #[test]
    fn invalid_urls_are_refused() {
        let long = format!("https://example.com/{}", "a".repeat(MAX_URL));
        for (text, error) in [
            ("example.com/hook", problem::not_a_url()),
            ("https://", problem::not_a_url()),
            ("http://1.2.3.400/", problem::not_a_url()),
            ("localhost:5678", problem::url_scheme()),
            ("file:///etc/passwd", problem::url_scheme()),
            ("https://me:secret@example.com", problem::url_has_login()),
            (long.as_str(), problem::url_too_long(MAX_URL)),
        ] {
            assert_eq!(text.parse::<Target>(), Err(error), "{text}");
        }
    }
}
