//! A request and its response without their types, so that the router is compiled only once.

use std::time::Duration;

use bytes::Bytes;
use zajil_cluster::link::{Call, Header, Method};
use zajil_msgpack::DecodeError;

use super::{OwnerRequest, RetryPolicy, Traffic, encode};

pub(super) trait Exchange: Send {
    fn rules(&self) -> Rules;

    fn encode(&self) -> Bytes;

    /// Keeps a response. Returns `false` for a redirect, which is not kept.
    fn receive(&mut self, reply: &[u8]) -> Result<bool, DecodeError>;
}

/// How a type of request is sent.
#[derive(Clone, Copy)]
pub(super) struct Rules {
    method: Method,
    traffic: Traffic,
    pub(super) retry: RetryPolicy,
}

pub(super) struct TypedExchange<'a, Q: OwnerRequest> {
    request: &'a Q,
    pub(super) response: Option<Q::Response>,
}

impl Rules {
    pub(super) const fn of<Q: OwnerRequest>() -> Self {
        Self {
            method: Q::METHOD,
            traffic: Q::TRAFFIC,
            retry: Q::RETRY,
        }
    }

    pub(super) fn call(self, header: Header, body: Bytes, timeout: Duration) -> Call {
        Call {
            header,
            method: self.method,
            traffic_class: self.traffic.class_of(&body),
            body,
            timeout,
        }
    }
}

impl<'a, Q: OwnerRequest> TypedExchange<'a, Q> {
    pub(super) const fn of(request: &'a Q) -> Self {
        let response = None;
        Self { request, response }
    }
}

impl<Q: OwnerRequest> Exchange for TypedExchange<'_, Q> {
    fn rules(&self) -> Rules {
        Rules::of::<Q>()
    }

    fn encode(&self) -> Bytes {
        encode(self.request)
    }

    fn receive(&mut self, reply: &[u8]) -> Result<bool, DecodeError> {
        let response = zajil_msgpack::from_slice(reply)?;
        if !Q::is_redirect(&response) {
            self.response = Some(response);
        }
        Ok(self.response.is_some())
    }
}
