//! Responses about instances.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::instance::Instance;
use zajil_model::instance::channel_warning::ChannelWarning;
use zajil_model::instance::hold::Hold;
use zajil_model::message::refusal::ChannelError;

use super::{Ban, DeliveryFault, FirstContacts, FirstSync, Pacing};
use crate::causes::Cause;
use crate::time::ApiTime;
use crate::words::{
    CheckState, CloseReason, ConnectionStatus, FailureReason, HoldScope, PauseCause, WaitCause,
    WaitReason, WarningKind,
};

/// The change is stored, but some numbers have not confirmed it yet.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Unconfirmed {
    /// Names of the numbers that have not confirmed the change yet. Empty if all have.
    pub missing: Vec<String>,
}

/// Result of one check of a number.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct InstanceCheck {
    /// Subject of the check, such as `access_token`.
    pub name: Box<str>,
    /// Whether the check passed.
    pub ok: bool,
    /// `done`, `open` if the check failed, or `doubtful` if it passed, but something is missing or
    /// could not be verified.
    pub state: CheckState,
    /// Result of the check in words.
    pub message: String,
    /// How to solve the problem, if there is one.
    pub remedy: Option<String>,
    /// `message` with its code.
    pub cause: Option<Cause>,
    /// `remedy` with its code.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remedy_cause: Option<Cause>,
}

/// Results of all checks of a number.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct InstanceChecks {
    /// Result of each check.
    pub checks: Vec<InstanceCheck>,
}

/// Id and name of a number.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct InstanceName {
    /// Id of the number.
    pub id: u64,
    /// Name of the number.
    pub name: String,
    /// Present in messages and totals if the number was deleted. Nothing can be sent through it,
    /// and another number may have its name now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deleted: Option<DeletedInstance>,
}

/// What is still known of a deleted number.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DeletedInstance {
    /// Its channel: `cloud`, `web` or `simulator`.
    pub transport: String,
}

impl InstanceName {
    /// For a name that was stored elsewhere, which does not tell whether the number still exists.
    pub const fn new(id: u64, name: String) -> Self {
        Self {
            id,
            name,
            deleted: None,
        }
    }
}

impl From<&Instance> for InstanceName {
    fn from(instance: &Instance) -> Self {
        Self {
            id: instance.id.get(),
            name: instance.name.clone(),
            deleted: instance.is_deleted.then(|| DeletedInstance {
                transport: instance.transport.label().to_owned(),
            }),
        }
    }
}

/// The settings of a channel. Each belongs to one of `simulator`, `cloud` and `web`.
#[derive(Debug, ToSchema)]
pub struct TransportSettings {
    /// Address (`host:port`) of a simulator process. Default: the simulator in the node.
    pub address: Option<String>,
    /// Script for the simulator in the node, as JSON text.
    pub script: Option<String>,
    /// Meta's id of the phone number.
    pub phone_number_id: Option<String>,
    /// Meta's id of the Messaging account, formerly the WhatsApp Business account.
    pub waba_id: Option<String>,
    /// Meta's id of the app.
    pub app_id: Option<String>,
    /// `true` if the Meta app requires a proof of its secret in each request.
    pub appsecret_proof: Option<String>,
    /// `true` or `false`: whether marketing templates try Meta's Marketing Messages API first. By
    /// default, they do from 13 April 2027.
    pub marketing_messages: Option<String>,
    /// Meta's id of the Messaging account that every message is billed to.
    pub messaging_account_id: Option<String>,
    /// The `waba_id` of other numbers of the portfolio, whose daily limit this number shares.
    pub limit_waba_id: Option<String>,
    /// Makes a simulator a linked phone, and says how its pairings end, such as `paired`.
    pub pairing: Option<String>,
    /// People without a chat to whom a linked phone writes in a minute. Default: 5.
    pub first_contacts_per_minute: Option<String>,
    /// The same in 24 hours. Default: 50.
    pub first_contacts_per_day: Option<String>,
    /// `true` if a linked phone stores the messages of its groups.
    pub receive_groups: Option<String>,
}

/// A number that an access token reaches.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DiscoveredNumber {
    /// The phone number, with its country code.
    pub phone_number: String,
    /// The name that recipients see.
    pub display_name: String,
    /// The name and currency of this entry's account at Meta, if several accounts list the number.
    #[serde(default)]
    pub account_name: Option<String>,
    /// The settings with which you can add this phone number to Zajil.
    #[schema(value_type = TransportSettings)]
    pub transport_settings: BTreeMap<String, String>,
}

/// A number in a list.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Instance)]
pub struct InstanceSummary {
    /// Id of the number.
    pub id: u64,
    /// Name of the number.
    pub instance_name: String,
    /// `open`, `connecting` or `close`.
    pub connection_status: ConnectionStatus,
    /// Phone number in E.164 format, once it is known.
    pub phone_number: Option<String>,
    /// Each `kind` among the `channel_warnings` of the number.
    #[schema(required = false, value_type = Vec<String>)]
    pub warning_kinds: Vec<WarningKind>,
    /// What stops messages: the `pause_cause`, `paused`, `suspended`, the `reason` of a closed
    /// connection and of each hold, the `cause` of each fault, and `callback_repeats`.
    #[schema(required = false)]
    pub problems: Vec<String>,
    /// What keeps all or some messages back: one of the `problems`, or the `cause` of a wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waiting_for: Option<String>,
    /// The restriction, if `waiting_for` is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hold: Option<HoldShown>,
    /// Time at which the number was created.
    pub created_at: ApiTime,
}

/// A number with its settings and current state.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct InstanceDetail {
    /// Id of the number.
    pub id: u64,
    /// Name of the number.
    pub instance_name: String,
    /// `open`, `connecting` or `close`.
    pub connection_status: ConnectionStatus,
    /// Reason for a closed connection.
    pub reason: Option<CloseReason>,
    /// Phone number in E.164 format, once it is known.
    pub phone_number: Option<String>,
    /// Channel of the number: `simulator`, `cloud` or `web`.
    pub transport: String,
    /// Settings of the channel. Those that are not set are `null`.
    #[schema(value_type = TransportSettings)]
    pub transport_settings: BTreeMap<String, Option<String>>,
    /// How fast the number may send.
    pub pacing: Pacing,
    /// Whether messages are accepted while the number is logged out or banned.
    pub queue_while_disconnected: bool,
    /// Whether the number is paused and sends nothing.
    pub paused: bool,
    /// Why Zajil has paused a linked phone after a pairing. `null` if a user has paused it.
    pub pause_cause: Option<PauseCause>,
    /// Whether nothing is sent because the account is suspended.
    pub held: bool,
    /// Number of messages without a final status, by priority.
    pub depth: QueueDepth,
    /// Messages that were passed to the channel, which has not confirmed or refused them yet.
    pub in_flight: u32,
    /// Messages per second that the number may send now.
    pub rate_now: f64,
    /// End of the restriction, if the channel accepts no messages of the number at all.
    pub restricted_until: Option<ApiTime>,
    /// Restrictions: messages that the channel does not accept for a while.
    pub holds: Vec<HoldShown>,
    /// Warnings of the last 7 days and about the setup, newest first.
    /// `null` if they cannot be read now.
    pub channel_warnings: Option<Vec<WarningShown>>,
    /// What keeps the number from sending any message.
    pub waiting: Option<Wait>,
    /// The wait of marketing for callbacks that the channel has to repeat, such as after an outage.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub marketing_waiting: Option<Wait>,
    /// Faults in the delivery of the number.
    #[serde(default)]
    pub faults: Vec<DeliveryFault>,
    /// Quality rating of the number, in the channel's own words.
    pub quality: Option<Box<str>>,
    /// Number of people to whom the number may write first within a day, in the channel's own
    /// words.
    pub messaging_limit: Option<Box<str>>,
    /// People to whom the number has written first, if there is a limit for them.
    pub first_contacts: Option<FirstContacts>,
    /// Why the session of a linked phone is closed, or a warning about it, as a sentence for people.
    pub session_detail: Option<String>,
    /// The first sync of a linked phone, while it is connected or tries to connect.
    pub first_sync: Option<FirstSync>,
    /// The ban of a linked phone.
    pub ban: Option<Ban>,
    /// URL to which the channel must send its events.
    pub webhook_url: Option<String>,
    /// Time at which the number was created.
    pub created_at: ApiTime,
    /// With status 202: the numbers that have not confirmed the change yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
}

/// A restriction: messages that the channel does not accept for a while.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Hold)]
pub struct HoldShown {
    /// Which messages are affected: `account`, `instance`, `template`, `first_contacts` or
    /// `marketing`.
    pub scope: HoldScope,
    /// Stable code of the reason.
    pub reason: FailureReason,
    /// Error code of the channel. 0 if no refused message caused the restriction.
    pub channel_code: u32,
    /// Name and language of the template, if `scope` is `template`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub template: Option<String>,
    /// Time at which the hold ends, unless Zajil extends it because its cause may remain.
    pub until: ApiTime,
    /// True if somebody has to act and Meta has announced no end, so that `until` only moves on.
    #[serde(default)]
    pub is_open_ended: bool,
    /// The channel's own explanation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detail: Option<Box<str>>,
    /// The id of the refused request, which the channel's support asks for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trace_id: Option<Box<str>>,
}

impl HoldShown {
    /// Returns its reason, or `daily_limit` for the limit of people, which no other rate would lift.
    pub fn cause(&self) -> &str {
        match (&self.scope, &self.reason) {
            (HoldScope::FirstContacts, FailureReason::Throttled) => "daily_limit",
            (_, reason) => reason.as_str(),
        }
    }

    /// Returns `until`, unless it only moves on.
    pub fn next_attempt(&self) -> Option<ApiTime> {
        (!self.is_open_ended).then_some(self.until)
    }

    pub fn explained(self, error: Option<&ChannelError>) -> Self {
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
            scope: hold.scope.into(),
            reason: hold.failure.reason.into(),
            channel_code: hold.failure.code,
            template: template.map(|(name, language)| format!("{name} ({language})")),
            until: ApiTime(hold.until),
            is_open_ended: !hold.has_known_end(),
            detail: None,
            trace_id: None,
        }
    }
}

/// Number of messages without a final status, by priority.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct QueueDepth {
    /// Messages with high priority.
    pub high: u64,
    /// Messages with normal priority.
    pub normal: u64,
    /// Messages of campaigns.
    pub bulk: u64,
}

/// Connection of a number.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct InstanceStatus {
    /// Id of the number.
    pub id: u64,
    /// Name of the number.
    pub instance_name: String,
    /// `open`, `connecting` or `close`.
    pub connection_status: ConnectionStatus,
    /// Phone number in E.164 format, once it is known.
    pub phone_number: Option<String>,
    /// Start of the current `connection_status`.
    pub since: ApiTime,
    /// Reason for a closed connection.
    pub reason: Option<CloseReason>,
}

/// A warning that the channel may restrict or ban the sender, or that the setup needs a repair.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = ChannelWarning)]
pub struct WarningShown {
    /// Stable code of the warning.
    pub kind: WarningKind,
    /// What has happened, as a sentence for people.
    pub message: Box<str>,
    /// `message` with its code.
    pub cause: Option<Cause>,
    /// What you can do.
    pub remedy: String,
    /// Time at which the channel gave the warning.
    pub at: ApiTime,
}

impl From<&ChannelWarning> for WarningShown {
    fn from(warning: &ChannelWarning) -> Self {
        Self {
            kind: warning.kind.into(),
            message: warning.text.clone(),
            cause: Some(Cause::from(&warning.problem())),
            remedy: warning.kind.remedy().to_string(),
            at: ApiTime(warning.at),
        }
    }
}

/// What messages wait for.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Wait {
    /// Stable code of the reason.
    pub reason: WaitReason,
    /// Stable code of the exact cause, such as `daily_limit`. `hold` has its subject.
    pub cause: Option<WaitCause>,
    /// The reason as a sentence for people.
    pub message: String,
    /// What you can do, if the wait does not end by itself.
    pub remedy: Option<String>,
    /// When the wait ends, or when sending is tried again. `null` if that is not known.
    pub until: Option<ApiTime>,
    /// The restriction, if `reason` is `restricted`.
    pub hold: Option<HoldShown>,
    /// Whether the node itself sends nothing: its disk is full, or messages have been due for a
    /// minute and it knows no reason.
    pub stalled: bool,
}

impl InstanceSummary {
    /// Like [`Self::trouble`], with the exact cause of a restriction.
    pub fn cause(&self) -> Option<&str> {
        self.hold
            .as_ref()
            .map(HoldShown::cause)
            .or_else(|| self.trouble())
    }

    /// Returns what its messages wait for, or else the first of its problems or warnings.
    pub fn trouble(&self) -> Option<&str> {
        let problem = self.waiting_for.as_ref().or(self.problems.first());
        let problem = problem.map(String::as_str);
        problem.or_else(|| self.warning_kinds.first().map(WarningKind::as_str))
    }
}
