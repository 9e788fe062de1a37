//! Routes that send one message. Each kind of message has its own file; this one has the steps
//! that they share.

use std::slice::from_ref;
use std::sync::Arc;

use http::StatusCode;
use serde::Serialize;
use zajil_actors::runtime::ids::ReservedIds;
use zajil_contract::sends::SentShort;
use zajil_contract::validate::ValidationReport;
use zajil_contract::words::Status;
use zajil_model::address::Address;
use zajil_model::instance::Instance;
use zajil_model::message::{Lane, Payload, Purpose};
use zajil_model::problem::{self, Problem};

use crate::auth::Caller;
use crate::envelope::HandlerResult;
use crate::envelope::{self, Json};
use crate::error::ApiError;
use crate::media::choice::FileChoice;
use crate::media::chosen_file::attach;
use crate::media::raw_files::attach_raw_files;
use crate::outgoing::channel_rules::ChannelRules;
use crate::outgoing::{
    self, DeliveryOptions, RecipientRef, SendPlan, TextSource, find_address, find_content,
    find_instance, first_status,
};
use crate::request::{IdempotencyCheck, WriteRequest};
use crate::response::USUAL_BODY;
use crate::router::Router;
use crate::state::ApiState;

mod bulk;
mod corrections;
mod list;
mod media;
mod poll;
pub(crate) mod raw;
mod reaction;
mod request;
mod rich;
mod template;
mod text;
mod typed;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    router.serve(bulk::send_bulk);
    router.serve(corrections::edit_message);
    router.serve(corrections::delete_message);
    router.serve(list::send_list);
    router.serve(media::send_media);
    router.serve(poll::send_poll);
    router.serve(raw::send_raw);
    router.serve(reaction::send_reaction);
    router.serve(rich::send_buttons);
    router.serve(rich::send_location);
    router.serve(rich::send_contact);
    router.serve(template::send_template);
    router.serve(text::send_message);
}

fn show_sent(sent: &PendingSend<'_>) -> SentShort {
    SentShort {
        message_id: sent.id,
        status: sent.status.clone(),
        recipient: sent.recipient.to_string(),
        instance: sent.instance.into(),
    }
}

#[derive(Debug)]
pub(crate) struct SendDraft {
    pub(crate) instance: String,
    pub(crate) target: Option<RecipientRef>,
    pub(crate) body: DraftBody,
    /// File that gets the text as its caption, or fills the header of the template.
    pub(crate) file: Option<FileChoice>,
    pub(crate) lane: Lane,
    pub(crate) delivery: DeliveryOptions,
    pub(crate) client_ref: Option<Box<str>>,
    /// A request in Meta's format gets a 200, and may name a message that still waits.
    pub(crate) is_graph: bool,
}

#[derive(Debug)]
pub(crate) enum DraftBody {
    Text(Option<TextSource>),
    Other(Payload),
    /// The error is given only to a new request: a repeated one gets its first response.
    Refused(ApiError),
}

/// A message that has an id and is about to be stored.
pub(crate) struct PendingSend<'s> {
    id: u64,
    status: Status,
    pub(crate) reserved: &'s ReservedIds,
    pub(crate) recipient: &'s Address,
    instance: &'s Instance,
    warnings: &'s [Problem],
}

impl PendingSend<'_> {
    fn to_json<T: Serialize>(&self, message: &str, data: T) -> Json<T> {
        let response = envelope::data(data).message(message);
        response
            .warnings(self.warnings.to_vec())
            .into_json(USUAL_BODY)
    }
}

pub(crate) async fn send<T>(
    api: &ApiState,
    caller: &Caller,
    request: &WriteRequest,
    draft: SendDraft,
    mut report: ValidationReport,
    answer: impl Fn(PendingSend<'_>) -> Json<T>,
) -> HandlerResult<T> {
    let ticket = match request.check_idempotency(api, caller).await? {
        IdempotencyCheck::Replay(response) => return Ok(response),
        IdempotencyCheck::New(ticket) => ticket,
    };
    let report_mut = &mut report;
    let instance = find_instance(api, caller, Some(&draft.instance), report_mut).await?;
    let recipient = find_address(api, caller, draft.target, report_mut).await?;
    let payload = match draft.body {
        DraftBody::Refused(error) => return Err(error),
        DraftBody::Other(payload) => Some(payload),
        DraftBody::Text(text) => find_content(api, caller, text, report_mut)
            .await?
            .map(|content| Payload::Text(content.into())),
    };
    let file = match draft.file {
        Some(choice) => choice.find(api, caller, report_mut).await?,
        None => None,
    };
    let mut warnings = report.into_warnings()?;
    let (Some(instance), Some(recipient), Some(payload)) = (instance, recipient, payload) else {
        // Not reached: if one of these values is missing, `into_warnings` has already returned an
        // error.
        return Err(ApiError::INTERNAL);
    };
    let purpose = draft.delivery.purpose.unwrap_or(Purpose::Service);
    outgoing::require_consent(api, caller.account, &recipient, purpose).await?;
    let send_at = draft.delivery.send_at;
    let (delivery, client_ref) = (draft.delivery, draft.client_ref);
    let mut message = outgoing::message(recipient.clone(), payload, delivery, client_ref);
    let mut rules = ChannelRules::of(api, &instance)?;
    rules.defers_ids = draft.is_graph;
    // Check the reply window before the file. Otherwise, Zajil might download and store a file for
    // a message that it then refuses.
    let has_open_window = rules.has_open_window(&message).await?;
    if let Some(file) = file.filter(|_| has_open_window) {
        let expires_at = Some(message.expires_at(api.now()));
        // Boxed, so that requests without a file do not reserve memory for a download.
        let file = Box::pin(file.take(api, caller, from_ref(&instance), expires_at)).await?;
        let mut report = ValidationReport::default();
        report.add_model_errors(attach(&file, &mut message.payload));
        report.into_warnings()?;
    }
    if has_open_window && message.payload.raw().is_some() {
        Box::pin(attach_raw_files(api, caller, &instance, &mut message)).await?;
    }
    rules.check(&mut message).await?;
    if !has_open_window {
        return Err(problem::no_open_window().into());
    }
    warnings.extend(rules.warning(&message));
    let sender = Arc::clone(&instance);
    let plan = SendPlan {
        instance,
        lane: draft.lane,
        messages: vec![message],
        bulk: false,
        bytes: request.body.len(),
    };
    let status = if draft.is_graph {
        StatusCode::OK
    } else {
        StatusCode::CREATED
    };
    outgoing::accept(api, ticket, plan, status, |reserved| {
        answer(PendingSend {
            id: reserved.first.get(),
            status: first_status(send_at, reserved.created_at),
            reserved,
            recipient: &recipient,
            instance: &sender,
            warnings: &warnings,
        })
    })
    .await
}
