//! The HTTP client of webhook endpoints, as a trait, so that tests can simulate a receiver.

use std::fmt;

use bytes::Bytes;
use http::{HeaderMap, StatusCode};
use zajil_egress::{Egress, EgressError, Limits, PostResponse, Target};
use zajil_tasks::boxed;

#[boxed]
pub trait EndpointClient: Send + Sync + fmt::Debug {
    /// See [`Egress::check`].
    async fn check(&self, url: &Target) -> Result<(), EgressError>;

    /// Returns the status and the beginning of a page.
    async fn get(
        &self,
        url: &Target,
        headers: HeaderMap,
        limits: Limits,
    ) -> Result<(StatusCode, Bytes), EgressError>;

    /// See [`Egress::post`].
    async fn post(
        &self,
        url: &Target,
        headers: HeaderMap,
        body: Bytes,
        limits: Limits,
    ) -> Result<PostResponse, EgressError>;
}

#[boxed]
impl EndpointClient for Egress {
    async fn check(&self, url: &Target) -> Result<(), EgressError> {
        Self::check(self, url).await
    }

    async fn get(
        &self,
        url: &Target,
        headers: HeaderMap,
        limits: Limits,
    ) -> Result<(StatusCode, Bytes), EgressError> {
        let mut page = Self::get(self, url, headers, limits).await?;
        Ok((page.status, page.beginning().await))
    }

    async fn post(
        &self,
        url: &Target,
        headers: HeaderMap,
        body: Bytes,
        limits: Limits,
    ) -> Result<PostResponse, EgressError> {
        Self::post(self, url, headers, body, limits).await
    }
}
