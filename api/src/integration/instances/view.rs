//! Response types for instances, with their settings, connection and restrictions.

use std::collections::BTreeMap;

use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::instance::InstanceView;
use zajil_actors::instance::SessionStatus;
use zajil_model::channel_warning::WarningKind;
use zajil_model::hold::Hold;
use zajil_model::instance::{Instance, SessionState};
use zajil_model::phone::Phone;
use zajil_model::refusal::ChannelError;

use super::pacing::Pacing;
use super::warnings::WarningShown;
use crate::api_time::{ApiTime, optional_time};
use crate::integration::linked_phones::view::{Ban, FirstContacts, remedy};
use crate::integration::waits::Wait;
use crate::state::ApiState;

/// Id and name of an instance.
#[derive(Debug, Clone, Serialize, ToSchema)]
pub(crate) struct InstanceName {
    /// Id of the instance.
    pub(crate) id: u64,
    /// Name of the instance.
    pub(crate) name: String,
}

impl From<&Instance> for InstanceName {
    fn from(instance: &Instance) -> Self {
        Self {
            id: instance.id.get(),
            name: instance.name.clone(),
        }
    }
}

/// The settings of a channel. Each belongs to one of `simulator`, `cloud` and `web`.
#[derive(Debug, ToSchema)]
#[expect(
    dead_code,
    reason = "documents an object whose fields each channel defines"
)]
pub(crate) struct TransportSettings {
    /// Address (`host:port`) of a simulator process. Default: the simulator in the node.
    address: Option<String>,
    /// Script for the simulator in the node, as JSON text.
    script: Option<String>,
    /// Meta's id of the phone number.
    phone_number_id: Option<String>,
    /// Meta's id of the WhatsApp Business account.
    waba_id: Option<String>,
    /// Meta's id of the app.
    app_id: Option<String>,
    /// `true` if the Meta app requires a proof of its secret in each request.
    appsecret_proof: Option<String>,
    /// `true` if marketing templates go through Meta's Marketing Messages API.
    marketing_messages: Option<String>,
    /// Makes a simulator a linked phone, and says how its pairings end, such as `paired`.
    pairing: Option<String>,
    /// People without a chat to whom a linked phone writes in a minute. Default: 5.
    first_contacts_per_minute: Option<String>,
    /// The same in 24 hours. Default: 50.
    first_contacts_per_day: Option<String>,
    /// `true` if a linked phone stores the messages of its groups.
    receive_groups: Option<String>,
}

/// An instance in a list.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ListedInstance)]
pub(crate) struct InstanceSummary {
    /// Id of the instance.
    id: u64,
    /// Name of the instance.
    instance_name: String,
    /// `open`, `connecting` or `close`.
    #[schema(format = "ConnectionStatus")]
    connection_status: &'static str,
    /// Phone number in E.164 format, once it is known.
    phone_number: Option<String>,
    /// Each `kind` among the `channel_warnings` of the instance. Earlier versions do not return it.
    #[schema(required = false)]
    warning_kinds: Vec<&'static str>,
    /// What stops messages: `paused`, `suspended`, the `reason` of a closed connection, and that of
    /// each hold. Earlier versions do not return it.
    #[schema(required = false)]
    problems: Vec<&'static str>,
    /// Time at which the instance was created.
    #[schema(value_type = String, format = DateTime)]
    created_at: ApiTime,
}

/// An instance with its settings and current state.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WholeInstance)]
pub(crate) struct InstanceDetail {
    /// Id of the instance.
    id: u64,
    /// Name of the instance.
    instance_name: String,
    /// `open`, `connecting` or `close`.
    #[schema(format = "ConnectionStatus")]
    connection_status: &'static str,
    /// Reason for a closed connection.
    #[schema(format = "CloseReason")]
    reason: Option<&'static str>,
    /// Phone number in E.164 format, once it is known.
    phone_number: Option<String>,
    /// Channel of the instance: `simulator`, `cloud` or `web`.
    transport: String,
    /// Settings of the channel. Those that are not set are `null`.
    #[schema(value_type = TransportSettings)]
    transport_settings: BTreeMap<&'static str, Option<String>>,
    /// How fast the instance may send.
    pacing: Pacing,
    /// Whether messages are accepted while the instance is logged out or banned.
    queue_while_disconnected: bool,
    /// Whether the instance is paused and sends nothing.
    paused: bool,
    /// Whether nothing is sent because the account is suspended.
    held: bool,
    /// Number of messages without a final status, by priority.
    depth: QueueDepth,
    /// Messages that were passed to the channel, which has not confirmed or refused them yet.
    in_flight: u32,
    /// Messages per second that the instance may send now.
    rate_now: f64,
    /// End of the restriction, if the channel accepts no messages of the instance at all.
    #[schema(value_type = Option<String>, format = DateTime)]
    restricted_until: Option<ApiTime>,
    /// Restrictions: messages that the channel does not accept for a while.
    holds: Vec<HoldShown>,
    /// Warnings of the last 7 days, newest first. `null` if they cannot be read now.
    channel_warnings: Option<Vec<WarningShown>>,
    /// What keeps the instance from sending any message.
    waiting: Option<Wait>,
    /// Quality rating of the number, in the channel's own words.
    quality: Option<Box<str>>,
    /// Number of people to whom the number may write first within a day, in the channel's own
    /// words.
    messaging_limit: Option<Box<str>>,
    /// People to whom the instance has written first, if there is a limit for them.
    first_contacts: Option<FirstContacts>,
    /// Why the session of a linked phone is closed, or a warning about it, as a sentence for people.
    session_detail: Option<String>,
    /// The ban of a linked phone.
    ban: Option<Ban>,
    /// URL to which the channel must send its events.
    webhook_url: Option<String>,
    /// Time at which the instance was created.
    #[schema(value_type = String, format = DateTime)]
    created_at: ApiTime,
    /// With status 202: the instances that have not confirmed the change yet.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    missing: Vec<String>,
}

/// A restriction: messages that the channel does not accept for a while.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct HoldShown {
    /// Which messages are affected: `account`, `instance`, `template`, `first_contacts` or
    /// `marketing`.
    #[schema(format = "HoldScope")]
    scope: &'static str,
    /// Stable code of the reason.
    #[schema(format = "FailureReason")]
    reason: &'static str,
    /// Error code of the channel. 0 if no refused message caused the restriction.
    channel_code: u32,
    /// Name and language of the template, if `scope` is `template`.
    #[serde(skip_serializing_if = "Option::is_none")]
    template: Option<String>,
    /// Time at which sending is tried again.
    #[schema(value_type = String, format = DateTime)]
    until: ApiTime,
    /// The channel's own explanation.
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<Box<str>>,
    /// The id of the refused request, which the channel's support asks for.
    #[serde(skip_serializing_if = "Option::is_none")]
    trace_id: Option<Box<str>>,
}

impl HoldShown {
    pub(crate) fn explained(self, error: Option<&ChannelError>) -> Self {
        let error = error.filter(|error| error.code == self.channel_code);
        Self {
            detail: error.map(|error| error.text.clone()),
            trace_id: error.and_then(|error| error.trace_id.clone()),
            ..self
        }
    }
}

impl From<&Hold> for HoldShown {
    fn from(hold: &Hold) -> Self {
        let template = hold.template.as_ref();
        Self {
            scope: hold.scope.label(),
            reason: hold.failure.reason.label(),
            channel_code: hold.failure.code,
            template: template.map(|(name, language)| format!("{name} ({language})")),
            until: ApiTime(hold.until),
            detail: None,
            trace_id: None,
        }
    }
}

/// Number of messages without a final status, by priority.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Depth)]
pub(crate) struct QueueDepth {
    /// Messages with high priority.
    high: u64,
    /// Messages with normal priority.
    normal: u64,
    /// Messages of batches.
    bulk: u64,
}

/// Connection of an instance.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct InstanceStatus {
    /// Id of the instance.
    id: u64,
    /// Name of the instance.
    instance_name: String,
    /// `open`, `connecting` or `close`.
    #[schema(format = "ConnectionStatus")]
    connection_status: &'static str,
    /// Phone number in E.164 format, once it is known.
    phone_number: Option<String>,
    /// Start of the current `connection_status`.
    #[schema(value_type = String, format = DateTime)]
    since: ApiTime,
    /// Reason for a closed connection.
    #[schema(format = "CloseReason")]
    reason: Option<&'static str>,
}

const fn reason(session: &SessionState) -> Option<&'static str> {
    match session {
        SessionState::Closed { reason } => Some(reason.label()),
        SessionState::Open | SessionState::Connecting => None,
    }
}

fn phone(instance: &Instance, current: Option<Phone>) -> Option<String> {
    current.or(instance.phone).map(|phone| phone.to_string())
}

impl InstanceSummary {
    /// The first of its problems, or else of its warnings.
    pub(crate) fn trouble(&self) -> Option<&'static str> {
        self.problems
            .first()
            .or(self.warning_kinds.first())
            .copied()
    }

    pub(crate) fn new(instance: &Instance, status: &SessionStatus, warned: &[WarningKind]) -> Self {
        let closed = match status.session {
            SessionState::Closed { reason } => Some(reason.label()),
            SessionState::Open | SessionState::Connecting => None,
        };
        let states = [
            instance.paused.then_some("paused"),
            instance.held.then_some("suspended"),
            closed,
        ];
        let holds = status.holds.iter().map(|hold| hold.failure.reason.label());
        Self {
            problems: states.into_iter().flatten().chain(holds).collect(),
            id: instance.id.get(),
            instance_name: instance.name.clone(),
            connection_status: status.session.label(),
            phone_number: phone(instance, status.phone),
            warning_kinds: warned.iter().map(|kind| kind.label()).collect(),
            created_at: ApiTime(instance.created_at),
        }
    }
}

impl InstanceStatus {
    pub(super) fn new(instance: &Instance, status: &SessionStatus) -> Self {
        Self {
            id: instance.id.get(),
            instance_name: instance.name.clone(),
            connection_status: status.session.label(),
            phone_number: phone(instance, status.phone),
            since: ApiTime(status.since),
            reason: reason(&status.session),
        }
    }
}

impl InstanceDetail {
    pub(crate) fn new(
        api: &ApiState,
        instance: &Instance,
        view: &InstanceView,
        channel_warnings: Option<Vec<WarningShown>>,
        missing: Vec<String>,
    ) -> Self {
        let [high, normal, bulk] = view.depth;
        let error = |hold: &Hold| view.errors.iter().find(|it| it.code == hold.failure.code);
        let advice = |failure| api.engine.channels().advice(instance.transport, failure);
        let shown = |hold| HoldShown::from(hold).explained(error(hold));
        let waiting = view.waiting.as_ref();
        Self {
            id: instance.id.get(),
            instance_name: instance.name.clone(),
            connection_status: view.session.label(),
            reason: reason(&view.session),
            phone_number: phone(instance, view.phone),
            transport: instance.transport.to_string(),
            transport_settings: settings(api, instance),
            pacing: Pacing::from(&instance.pace),
            queue_while_disconnected: instance.queue_while_disconnected,
            paused: instance.paused,
            held: instance.held,
            depth: QueueDepth { high, normal, bulk },
            in_flight: view.in_flight,
            rate_now: view.rate,
            restricted_until: optional_time(view.restricted_until),
            holds: view.holds.iter().map(shown).collect(),
            channel_warnings,
            waiting: waiting.map(|wait| {
                Wait::new(wait, wait.hold().and_then(error), advice).with_remedy(remedy(view))
            }),
            quality: view.quality.rating.clone(),
            messaging_limit: view.quality.messaging_limit.clone(),
            first_contacts: FirstContacts::of(view, advice),
            session_detail: view
                .device
                .as_ref()
                .and_then(|device| device.detail.clone()),
            ban: Ban::of(view),
            webhook_url: webhook_url(api, instance),
            created_at: ApiTime(instance.created_at),
            missing,
        }
    }
}

fn settings(api: &ApiState, instance: &Instance) -> BTreeMap<&'static str, Option<String>> {
    let factory = api.engine.channels().get(instance.transport);
    let fields = factory.map_or(&[][..], |factory| factory.fields());
    let public_fields = fields.iter().filter(|field| !field.secret);
    let value = |name| instance.settings.get(name).map(str::to_owned);
    public_fields
        .map(|field| (field.name, value(field.name)))
        .collect()
}

/// Returns the URL to which the channel of an instance must send its events. Without the setting
/// `api.public_url`, this is only a path.
fn webhook_url(api: &ApiState, instance: &Instance) -> Option<String> {
    let factory = api.engine.channels().get(instance.transport)?;
    let route = factory.callback_route(&instance.settings)?;
    let origin = api.config.public_url.as_deref().unwrap_or_default();
    Some(format!(
        "{origin}/webhooks/{}/{}",
        instance.transport, route.app
    ))
}
