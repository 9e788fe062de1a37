//! Downloads files that people sent: requests the URL of a file from Meta, then its bytes.
//!
//! The URL is usually at another of Meta's hosts than the Graph API, and the download needs the
//! access token, too. These hosts are reached like the Graph API, so through the proxy of the node.
//! Any other host is contacted only over HTTPS, at public IP addresses and without redirects, like
//! the URLs that accounts configure.

use std::fmt::Display;
use std::io;

use futures_util::stream;
use http::header::{AUTHORIZATION, USER_AGENT};
use http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};
use zajil_egress::{Limits, Target};
use zajil_transport::{ManagementError, MediaBytes};

use super::get;
use crate::fields::Access;
use crate::graph::{MAX_ANSWER, TRANSFER_TIMEOUT, encoded, request, unexpected, unless_silent};
use crate::json::{Scalar, meta_objects};
use crate::shared::Shared;

/// Value of the header `User-Agent`. Meta refuses downloads without it.
const PROGRAM: &str = concat!("Zajil/", env!("CARGO_PKG_VERSION"));

/// Endings of the hosts at which Meta keeps files.
const FILE_HOSTS: [&str; 3] = [".fbsbx.com", ".fbcdn.net", ".whatsapp.net"];

meta_objects! {
    struct Address<'a> {
        url: Scalar<'a>,
        file_size: Scalar<'a>,
    }
}

pub(super) async fn download(
    shared: &Shared,
    access: &Access,
    id: &str,
) -> Result<MediaBytes, ManagementError> {
    // Omit the optional parameter `phone_number_id`: Meta refuses it for files that people sent.
    let body = get(&shared.graph, access, &encoded(id), MAX_ANSWER).await?;
    let address: Address<'_> = serde_json::from_slice(&body).unwrap_or_default();
    let uri: Option<Uri> = address.url.text().parse().ok();
    let (Some(uri), Some(size)) = (uri, address.file_size.number()) else {
        return Err(failed(&"Meta did not state its address and size"));
    };
    if shared.graph.is_own(&uri) || is_at_meta(&uri) {
        from_graph(shared, access, uri, size).await
    } else {
        from_elsewhere(shared, access, &uri, size).await
    }
}

fn is_at_meta(uri: &Uri) -> bool {
    let host = uri.host().unwrap_or_default();
    let is_known = FILE_HOSTS.iter().any(|ending| host.ends_with(ending));
    is_known && uri.scheme_str() == Some("https") && uri.port().is_none()
}

async fn from_graph(
    shared: &Shared,
    access: &Access,
    uri: Uri,
    size: u64,
) -> Result<MediaBytes, ManagementError> {
    let mut request = request(Method::GET, uri, access.authorization.clone(), Vec::new());
    let program = HeaderValue::from_static(PROGRAM);
    request.headers_mut().insert(USER_AGENT, program);
    let (status, parts) = shared.graph.download(request).await?;
    check_status(status)?;
    Ok(MediaBytes::new(size, unless_silent(parts)))
}

async fn from_elsewhere(
    shared: &Shared,
    access: &Access,
    uri: &Uri,
    size: u64,
) -> Result<MediaBytes, ManagementError> {
    if uri.scheme_str() != Some("https") {
        return Err(failed(&"its address does not begin with https"));
    }
    let target = uri.to_string().parse::<Target>();
    let target = target.map_err(|error| failed(&error))?;
    let headers = HeaderMap::from_iter([
        (AUTHORIZATION, access.authorization.clone()),
        (USER_AGENT, HeaderValue::from_static(PROGRAM)),
    ]);
    let limits = Limits {
        timeout: TRANSFER_TIMEOUT,
        max_response_bytes: usize::try_from(size).unwrap_or(usize::MAX),
    };
    let download = shared.egress.get(&target, headers, limits).await;
    let download = download.map_err(|error| failed(&error))?;
    check_status(download.status)?;
    let parts = stream::unfold(download, |mut download| async move {
        let part = download.next().await?;
        Some((part.map_err(io::Error::other), download))
    });
    Ok(MediaBytes::new(size, unless_silent(parts)))
}

/// Accepts only status 200. Any other status is a temporary error: a URL is valid for five minutes,
/// and another attempt gets a new one.
fn check_status(status: StatusCode) -> Result<(), ManagementError> {
    if status == StatusCode::OK {
        Ok(())
    } else {
        Err(unexpected(status))
    }
}

fn failed(reason: &dyn Display) -> ManagementError {
    ManagementError::Unreachable(format!("cannot download the file: {reason}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_hosts_of_meta_skip_the_address_check() {
        let is_at_meta = |url: &str| is_at_meta(&url.parse().unwrap());

        assert!(is_at_meta("https://lookaside.fbsbx.com/attachments/?mid=1"));
        for other in [
            "http://lookaside.fbsbx.com/",
            "https://lookaside.fbsbx.com:8443/",
            "https://notfbsbx.com/",
            "https://a.fbsbx.com@shop.example/",
        ] {
            assert!(!is_at_meta(other), "{other}");
        }
    }
}
