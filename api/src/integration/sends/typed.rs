//! Shared handler code of the routes that send one message to a `recipient` or a `contact_id`.

use axum::extract::Request;
use zajil_model::message::{Lane, Payload, Purpose};

use super::request::{self, SendBody, SendOptions};
use super::{DraftBody, PendingSend, SendDraft, SentShort, send};
use crate::auth::Caller;
use crate::body::MAX_BODY;
use crate::envelope::HandlerResult;
use crate::error::ApiError;
use crate::integration::media::choice::FileChoice;
use crate::integration::send_common::SendContext;
use crate::request::WriteRequest;
use crate::state::ApiState;
use crate::validate::{ObjectReader, ValidationReport};

/// A request whose handler converts the body to a payload.
#[derive(Debug)]
pub(super) struct TypedSend<'a> {
    api: &'a ApiState,
    caller: &'a Caller,
    request: WriteRequest,
    context: SendContext,
    pub(super) options: SendOptions,
    pub(super) purpose: Option<Purpose>,
    pub(super) link_preview: bool,
    /// File that gets the text as its caption, or fills the header of the template.
    pub(super) file: Option<FileChoice>,
    /// Errors in the body. If there are any, nothing is sent.
    pub(super) report: ValidationReport,
}

impl<'a> TypedSend<'a> {
    /// Reads the body. Returns it with a `TypedSend`, which has the fields that all these requests
    /// share.
    pub(super) async fn read<T: SendBody>(
        api: &'a ApiState,
        caller: &'a Caller,
        request: Request,
    ) -> Result<(T, Self), ApiError> {
        Self::read_checked(api, caller, request, |_| {}).await
    }

    /// Like [`read`](Self::read). `check` first sees which fields are present, valid or not.
    pub(super) async fn read_checked<T: SendBody>(
        api: &'a ApiState,
        caller: &'a Caller,
        request: Request,
        check: fn(&ObjectReader<'_, '_>),
    ) -> Result<(T, Self), ApiError> {
        let request = WriteRequest::json(api, request, MAX_BODY).await?;
        let context = SendContext::of(api, caller).await?;
        let (mut body, report) = request.read(|form| {
            check(form);
            request::read(form, T::read)
        })?;
        let options = body.take_options();
        let typed = Self {
            api,
            caller,
            request,
            context,
            options,
            purpose: None,
            link_preview: false,
            file: None,
            report,
        };
        Ok((body, typed))
    }

    pub(super) async fn send(self, payload: Payload) -> HandlerResult {
        self.send_with(DraftBody::Other(payload), |sent| {
            sent.to_json("Message queued successfully", &SentShort::from(&sent))
        })
        .await
    }

    /// Sends a message whose route has a response of its own.
    pub(super) async fn send_with(
        self,
        body: DraftBody,
        answer: impl Fn(PendingSend<'_>) -> Vec<u8>,
    ) -> HandlerResult {
        let (mut options, mut report) = (self.options, self.report);
        let (target, mut delivery) = options.check(self.context, &mut report);
        delivery.purpose = self.purpose;
        delivery.link_preview = self.link_preview;
        let draft = SendDraft {
            instance: options.instance,
            target,
            body,
            file: self.file,
            lane: options.lane.unwrap_or(Lane::Normal),
            delivery,
            client_ref: options.client_ref,
        };
        let read = (draft, report);
        send(self.api, self.caller, &self.request, read, answer).await
    }
}
