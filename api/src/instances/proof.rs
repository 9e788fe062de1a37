//! Routes of `zajil instance prove`.

use axum::extract::{Request, State};
use zajil_actors::channel_management::ChannelError;
use zajil_contract::proof::{
    AnswerShape, ProbeRequest, ProbeResult, RecordAnswers, RecordedAnswer, RecordingRequest,
    RunProbe,
};
use zajil_model::message::Purpose;
use zajil_model::phone::Phone;
use zajil_model::problem;
use zajil_transport::ManagementError;
use zajil_transport::proof::{ProbeOutcome, ProofRun};

use super::lookup::find;
use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

pub(super) async fn record_answers(
    State(api): State<ApiState>,
    caller: Authorized<RecordAnswers>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult<Vec<RecordedAnswer>> {
    let instance = find(&api, &caller, &named).await?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.parse::<RecordingRequest>()?;
    let (warnings, management) = (report.into_warnings()?, api.engine.channel_management());
    let run = ProofRun {
        phone: body.recipient.map(|to| phone(&to.0)).transpose()?,
        uses_marketing_api: body.marketing_api == Some(true),
    };
    let all = management.collect(instance, run).await?;
    let answers = Vec::from_iter(all.into_iter().map(|seen| RecordedAnswer {
        channel_message_id: seen.message,
        answer: AnswerShape {
            source: seen.source,
            http_status: seen.http_status,
            shape: Vec::from_iter(seen.shape),
        },
    }));
    envelope::data(answers).warnings(warnings).answer()
}

pub(super) async fn run_probe(
    State(api): State<ApiState>,
    caller: Authorized<RunProbe>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult<ProbeResult> {
    let instance = find(&api, &caller, &named).await?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.parse::<ProbeRequest>()?;
    let (warnings, phone) = (report.into_warnings()?, phone(&body.recipient.0)?);
    let opt_outs = api.engine.opt_outs().list().suppressions(caller.account);
    if body.probe.is_message() && opt_outs.await?.suppresses(&phone.into(), Purpose::Service) {
        return Err(problem::recipient_suppressed().into());
    }
    let management = api.engine.channel_management();
    let outcome = management.probe(&instance, body.probe, phone).await;
    let outcome = outcome.map_err(|error| match error {
        ChannelError::Channel(ManagementError::Refused { code: 0, message }) => {
            ApiError::from(problem::probe_impossible(message))
        }
        error => error.into(),
    })?;
    let (difference, channel_message_id) = match outcome {
        ProbeOutcome::AsAssumed => (None, None),
        ProbeOutcome::Differs(how) => (Some(how), None),
        ProbeOutcome::Accepted(id) => (Some("Meta has accepted the message".to_owned()), Some(id)),
    };
    let result = ProbeResult {
        difference,
        channel_message_id,
    };
    envelope::data(result).warnings(warnings).answer()
}

fn phone(text: &str) -> Result<Phone, ApiError> {
    Phone::parse(text).map_err(|_| ApiError::field("recipient", problem::phone_without_code()))
}
