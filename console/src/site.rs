//! The steps that every request takes: route, origin, session, role, form, handler, headers.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use http::Method;

use crate::api::ApiService;
use crate::failure::{Failure, Outcome};
use crate::routes::Router;
use crate::visit::Visit;
use crate::{assets, security};

#[derive(Debug)]
pub(crate) struct Site {
    pub(crate) api: ApiService,
    /// Such as `https://zajil.example.com`.
    pub(crate) public_origin: Option<String>,
    router: Router,
}

impl Site {
    pub(crate) fn new(api: ApiService, public_url: Option<&str>) -> Self {
        let url = public_url.and_then(|text| url::Url::parse(text).ok());
        Self {
            api,
            public_origin: url.map(|url| url.origin().ascii_serialization()),
            router: Router::new(),
        }
    }

    pub(crate) async fn answer(self: Arc<Self>, request: Request) -> Response {
        let (head, body) = request.into_parts();
        let mut v = Visit::new(Arc::clone(&self), head);
        let outcome = self.handle(&mut v, body).await;
        security::with_policy(outcome.unwrap_or_else(|failure| failure.response(&v)))
    }

    async fn handle(&self, v: &mut Visit, body: Body) -> Outcome {
        if matches!(v.path(), "/" | "/console") {
            return v.redirect("/console/");
        }
        if let Some(asset) = assets::response(v) {
            return asset;
        }
        let (route, id) = self
            .router
            .find(&v.head.method, v.path())
            .ok_or_else(Failure::not_found)?;
        v.id = id;
        let is_post = v.head.method == Method::POST;
        if is_post && !v.is_same_origin() {
            return Err(Failure::forbidden("cross_origin"));
        }
        if let Some(role) = route.role {
            v.authenticate().await?;
            if !v.has(role) {
                return Err(Failure::forbidden("missing_permission"));
            }
        }
        if is_post {
            v.form = crate::form::Form::read(body).await?;
        }
        (route.handler)(v).await
    }
}
