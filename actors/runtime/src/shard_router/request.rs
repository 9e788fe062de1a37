//! How a request between nodes is declared.
//!
//! [`owner_request!`](crate::owner_request) declares a request beside the code that has its data.
//! The table in `actors/src/engine/dispatch.rs` lists all requests, in the order of their numbers.

use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use zajil_cluster::link::{Method, TrafficClass};

use super::CALL_TIMEOUT;

/// Maximum size of a request on the connection for short requests. Larger requests would delay the
/// others there.
const MAX_SHORT_BYTES: usize = 256 << 10;

/// Declares a request: a struct with its fields, and the function that executes it on the called
/// node. The function's parameter is the part of the engine that it needs, and its result is the
/// response. `actors/instance/src/commands/purge.rs` is a short example.
///
/// The attributes of the function say how the request is sent. Only the first two are required, and
/// they must be in this order:
///
/// | attribute | meaning |
/// |---|---|
/// | `#[number(9)]` | The [number](OwnerRequest::METHOD) that identifies the request. |
/// | `#[retry(Always)]` | The [`RetryPolicy`] after a lost response. |
/// | `#[timeout(READ_TIMEOUT)]` | Time limit for all attempts, instead of [`CALL_TIMEOUT`]. |
/// | `#[traffic(Bulk)]` | The [`Traffic`] of a request or response that may be large. |
/// | `#[redirect(Err(BatchError::Moved))]` | A pattern for [`OwnerRequest::REDIRECT`]. |
///
/// Call the macro with parentheses, because rustfmt skips the code in a macro with braces.
#[macro_export]
macro_rules! owner_request {
    (
        $(#[$about:meta])*
        pub struct $name:ident $({ $($named:tt)* })? $(( $($unnamed:tt)* );)?

        $(#[doc = $returns:literal])*
        #[number($number:literal)]
        #[retry($retry:ident)]
        $(#[timeout($timeout:expr)])?
        $(#[traffic($traffic:ident)])?
        $(#[redirect($redirect:pat)])?
        async fn execute($($this:ident)+, $owner:ident: &$Owner:ty $(,)?) $(-> $Response:ty)?
        $body:block
    ) => {
        $(#[$about])*
        #[derive(Clone, Debug, ::serde::Serialize, ::serde::Deserialize)]
        pub struct $name $({ $($named)* })? $(( $($unnamed)* );)?

        impl $crate::shard_router::OwnerRequest for $name {
            const METHOD: $crate::shard_router::Method =
                $crate::shard_router::Method($number);
            const RETRY: $crate::shard_router::RetryPolicy =
                $crate::shard_router::RetryPolicy::$retry;
            $(const TIMEOUT: ::std::time::Duration = $timeout;)?
            $(const TRAFFIC: $crate::shard_router::Traffic =
                $crate::shard_router::Traffic::$traffic;)?
            $(const REDIRECT: Option<fn(&Self::Response) -> bool> =
                Some(|response| matches!(response, $redirect));)?
            type Owner = $Owner;
            #[allow(unused_parens, reason = "a function without a result responds with `()`")]
            type Response = ($($Response)?);

            $(#[doc = $returns])*
            async fn execute($($this)+, $owner: &$Owner) -> Self::Response $body
        }
    };
}

/// A request to the owner of a shard, or to a given node. The macro `owner_request!` implements it.
pub trait OwnerRequest: Clone + Serialize + DeserializeOwned + Send + Sync {
    /// Number that identifies the request between nodes.
    const METHOD: Method;
    const RETRY: RetryPolicy;
    /// Time limit for all attempts together.
    const TIMEOUT: Duration = CALL_TIMEOUT;
    const TRAFFIC: Traffic = Traffic::Control;
    /// Recognises a response which says that the shard has moved and nothing was done. The next
    /// owner is called then.
    const REDIRECT: Option<fn(&Self::Response) -> bool> = None;
    /// The part of the engine that executes the request.
    type Owner: Sync;
    type Response: Serialize + DeserializeOwned + Send;

    /// Executes the request on the called node.
    fn execute(self, owner: &Self::Owner) -> impl Future<Output = Self::Response> + Send;

    fn is_redirect(response: &Self::Response) -> bool {
        Self::REDIRECT.is_some_and(|is_redirect| is_redirect(response))
    }
}

/// Whether a request may be repeated after its response was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RetryPolicy {
    /// A repetition changes nothing.
    Always,
    /// The owner detects a repetition, as long as it owns the shard under the same epoch.
    SameOwner,
    /// A repetition might do the work twice.
    Never,
}

/// Which kind of connection carries a request and its response. Large ones have their own
/// connection, so that they do not delay short ones, such as a pause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Traffic {
    /// The request and its response are short.
    Control,
    /// The request or its response is often large.
    Bulk,
    /// The response is short, and the size of each request decides.
    BySize,
}

impl Traffic {
    /// Returns the kind of connection for an encoded request.
    pub(super) const fn class_of(self, request: &[u8]) -> TrafficClass {
        match self {
            Self::Bulk => TrafficClass::Bulk,
            Self::BySize if request.len() > MAX_SHORT_BYTES => TrafficClass::Bulk,
            Self::BySize | Self::Control => TrafficClass::Control,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_large_requests_leave_the_short_connection() {
        let large = vec![0; MAX_SHORT_BYTES + 1];
        let is_bulk = |traffic: Traffic| {
            [&large[1..], &large[..]].map(|body| traffic.class_of(body) == TrafficClass::Bulk)
        };

        assert_eq!(is_bulk(Traffic::BySize), [false, true]);
        assert_eq!(is_bulk(Traffic::Control), [false, false]);
        assert_eq!(is_bulk(Traffic::Bulk), [true, true]);
    }
}
