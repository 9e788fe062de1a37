//! Downloads files from links that accounts send. `zajil_egress` decides which addresses are
//! allowed.

use std::io;
use std::time::Duration;

use futures_util::stream;
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE, LOCATION, USER_AGENT};
use http::{HeaderMap, HeaderValue, StatusCode};
use tokio::time::Instant;
use zajil_egress::{Download, EgressError, Limits, Target};
use zajil_model::id::AccountId;
use zajil_model::message::{file_name, link};
use zajil_model::problem::{self, Problem};

use super::disposition::stated_file_name;
use super::save::NewFile;
use super::{FileCheck, MAX_FILE_BYTES, MediaError, MediaLibrary, MediaSource, StoredMedia};

/// Time limit of a download. The request that contains the link waits for it.
const LINK_TIMEOUT: Duration = Duration::from_secs(60);

/// A short link to a shared file in a storage service needs three.
const MAX_REDIRECTS: usize = 5;

/// Name for a link that has none. WhatsApp would show "Untitled", without an extension.
const UNNAMED: &str = "file";

/// Some servers refuse requests without this header.
const PROGRAM: &str = concat!("Zajil/", env!("CARGO_PKG_VERSION"));

impl MediaLibrary {
    /// Downloads a file for an account. `check` is called repeatedly while the file arrives. If it
    /// returns an error, the download ends. Without a `name` that tells its type, the file gets the
    /// one that its server states, or that of the link.
    ///
    /// # Errors
    /// The same as for [`upload`](Self::upload), `Unfit` by `check`, or `Link` if the server cannot
    /// be reached or has no file there.
    pub async fn download_link(
        &self,
        account: AccountId,
        link: &Target,
        name: Option<&str>,
        check: &FileCheck<'_>,
    ) -> Result<StoredMedia, MediaError> {
        let _slot = self.0.uploads.acquire(account).ok_or(MediaError::Busy)?;
        let (download, last) = self.follow(link).await?;
        let [first, last] = [link, &last].map(|url| link::file_name(&url.to_string()));
        // A redirect to `login.html` does not mean that the sender wanted a web page.
        let last = last.filter(|name| {
            file_name::extension(name)
                .is_some_and(|extension| file_name::type_of(&extension).is_some())
        });
        let names = [
            name.map(str::to_owned),
            stated_file_name(&download.headers),
            first,
            last,
        ];
        let names = || names.iter().flatten().map(String::as_str);
        let name = names().find(|name| file_name::extension(name).is_some());
        let name = name.or_else(|| names().next()).or(Some(UNNAMED));
        if is_page(&download.headers)
            && matches!(
                name.and_then(file_name::extension).as_deref(),
                Some("csv" | "txt")
            )
        {
            return Err(MediaError::WrongContent(problem::served_as_page()));
        }
        let pieces = stream::unfold(download, |mut download| async move {
            let piece = download.next().await?;
            Some((piece.map_err(io::Error::other), download))
        });
        let new = NewFile {
            account,
            name,
            instance: None,
            origin: None,
            source: MediaSource::Link,
            check: Some(check),
            hashes: &[],
        };
        self.save(new, pieces).await
    }

    /// Returns the response with the file, and its URL. Each redirect is a request of its own, so its
    /// address is checked like the first.
    async fn follow(&self, link: &Target) -> Result<(Download, Target), MediaError> {
        let failed = MediaError::Link;
        let (mut link, deadline) = (link.clone(), Instant::now() + LINK_TIMEOUT);
        for redirects in 0..=MAX_REDIRECTS {
            let download =
                self.open_link(&link, deadline)
                    .await
                    .map_err(|reason| match redirects {
                        0 => failed(reason),
                        _ => failed(problem::redirect_failed(link.host(), reason)),
                    })?;
            let location = match (download.status, download.headers.get(LOCATION)) {
                (StatusCode::OK, _) => return Ok((download, link)),
                (status, Some(location)) if status.is_redirection() => location.as_bytes(),
                (status, _) => {
                    return Err(failed(problem::link_status(status)));
                }
            };
            let next = link.join(&String::from_utf8_lossy(location));
            link = next.map_err(|error| failed(problem::redirect_malformed(error)))?;
        }
        Err(failed(problem::too_many_redirects(MAX_REDIRECTS)))
    }

    async fn open_link(&self, link: &Target, deadline: Instant) -> Result<Download, Problem> {
        let settings = self.0.settings.get().ok_or(problem::node_starting())?;
        let headers = HeaderMap::from_iter([(USER_AGENT, HeaderValue::from_static(PROGRAM))]);
        let limits = Limits {
            timeout: deadline.saturating_duration_since(Instant::now()),
            max_response_bytes: MAX_FILE_BYTES as usize,
        };
        let download = settings.egress.get(link, headers, limits).await;
        download.map_err(|error| reason(&error))
    }
}

/// Whether a response is meant for a browser's window. A script that offers a file may forget its
/// type, but names it.
fn is_page(headers: &HeaderMap) -> bool {
    let is_html = |kind: &HeaderValue| kind.as_bytes().starts_with(b"text/html");
    headers.get(CONTENT_TYPE).is_some_and(is_html) && !headers.contains_key(CONTENT_DISPOSITION)
}

/// Describes why a link fails, and what its sender can do instead. The texts of `zajil_egress` lack
/// such advice, because they are also for webhooks.
fn reason(error: &EgressError) -> Problem {
    match error {
        EgressError::Refused(_) => problem::link_private(),
        EgressError::OwnListener => problem::link_to_own_listener(),
        other => other.problem(),
    }
}
