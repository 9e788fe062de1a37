//! Factory for connections to WhatsApp through Meta's Cloud API (channel `cloud`).

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use zajil_egress::Egress;
use zajil_model::instance::fault::CallbackNeed;
use zajil_model::instance::pace::PaceSpec;
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::message::Message;
use zajil_model::message::advice::Advice;
use zajil_model::message::refusal::Failure;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Clock;
use zajil_tasks::{Tasks, boxed};
use zajil_transport::metrics::TransportMetrics;
use zajil_transport::polling::PollingThreads;
use zajil_transport::proof::Prover;
use zajil_transport::{
    Callback, CallbackRoute, Capabilities, EventSink, Field, FieldFault, Management, OpenError,
    Secrets, Transport, TransportFactory, TransportSpec, Unfit,
};

use crate::accounts::AccountHolds;
use crate::config::{CloudConfig, ConfigError};
use crate::fields::{self, APP_ID, Access};
use crate::graph::Graph;
use crate::instance::{ATTEMPT_TIMEOUT, CloudTransport};
use crate::metrics::UnreadNames;
use crate::numbers::Numbers;
use crate::outage::Outage;
use crate::shared::Shared;
use crate::slots::Slots;
use crate::versions::VersionEnd;
use crate::{limits, metrics};

pub const KIND: TransportKind = TransportKind::new("cloud");

/// Default messages per second, until Meta reports the throughput of the number. Standard numbers
/// have this rate.
const DEFAULT_RATE: f64 = 80.0;

/// A business may send a person free-form messages for this time after the person's last message.
const REPLY_WINDOW: Duration = Duration::from_hours(24);

/// Maximum number of concurrent requests of all instances. Each uses a socket. The limit leaves
/// sockets for the store and the API of Zajil, even if Meta does not respond.
const MAX_REQUESTS: usize = 8_192;

/// After a lost response, a callback may report the outcome within this time. Most callbacks arrive
/// within seconds.
const REPORT_TIMEOUT: Duration = Duration::from_secs(120);

/// Implements all traits of a channel for the Cloud API.
#[derive(Debug)]
pub struct CloudFactory {
    pub(crate) shared: Arc<Shared>,
    marketing_needs_callbacks: bool,
}

impl CloudFactory {
    /// Creates a factory whose requests run on `tasks`. Messages are sent on the `polling` threads.
    /// Files that Meta stores at other hosts are downloaded through `egress`.
    ///
    /// # Errors
    /// The address or the version is malformed, or TLS cannot be set up.
    #[expect(
        clippy::needless_pass_by_value,
        reason = "the caller has no use for it afterwards"
    )]
    pub fn new(
        config: CloudConfig,
        clock: Arc<dyn Clock>,
        tasks: Tasks,
        polling: PollingThreads,
        egress: Egress,
    ) -> Result<Self, ConfigError> {
        let graph = Graph::new(&config)?;
        let version_end = VersionEnd::of(&config.api_version);
        if let Some(end) = version_end {
            metrics::version_ends(end.at);
            if end.is_near(clock.now()) {
                tracing::warn!(
                    version = %config.api_version,
                    ends = end.date,
                    "Meta ends this version of the Graph API: update Zajil, or set cloud.api_version"
                );
            }
        }
        let shared = Shared {
            graph,
            version_end,
            egress,
            clock,
            tasks,
            polling,
            polled_messages: AtomicUsize::new(0),
            metrics: TransportMetrics::new("cloud"),
            holds: AccountHolds::default(),
            numbers: Numbers::default(),
            outage: Outage::default(),
            unread: UnreadNames::default(),
            slots: Slots::new(MAX_REQUESTS),
        };
        Ok(Self {
            shared: Arc::new(shared),
            marketing_needs_callbacks: config.marketing_needs_callbacks,
        })
    }
}

#[boxed]
impl TransportFactory for CloudFactory {
    fn kind(&self) -> TransportKind {
        KIND
    }

    fn capabilities(&self, _settings: &TransportSettings) -> Capabilities {
        Capabilities {
            idempotent_by_id: Some(false),
            // The client reports its own timeouts earlier. This one applies if the client hangs.
            answer_timeout: ATTEMPT_TIMEOUT + Duration::from_secs(5),
            report_timeout: REPORT_TIMEOUT,
            reply_window: Some(REPLY_WINDOW),
            names_messages: true,
            is_device: false,
            receipts_need_session: false,
            first_contacts: None,
        }
    }

    fn advice(&self, failure: Failure) -> Advice {
        crate::advice::of(failure)
    }

    fn default_pace(&self) -> PaceSpec {
        PaceSpec {
            follows_channel: true,
            ..PaceSpec::per_second(DEFAULT_RATE)
        }
    }

    fn fields(&self) -> &'static [Field] {
        fields::FIELDS
    }

    fn complete(&self, settings: &mut TransportSettings, earlier: Option<&TransportSettings>) {
        fields::complete(settings, earlier);
    }

    fn settings_warning(&self, settings: &TransportSettings) -> Option<Problem> {
        fields::warning(settings)
    }

    fn check(&self, settings: &TransportSettings, secrets: &Secrets) -> Vec<FieldFault> {
        fields::check(settings, secrets)
    }

    fn accepts(&self, message: &Message) -> Result<(), Unfit> {
        if message.recipient.needs_linked_phone() {
            return Err(Unfit::Fields(vec![
                problem::recipient_needs_linked_phone().in_field("recipient"),
            ]));
        }
        limits::check(&message.payload)
    }

    fn number(&self, settings: &TransportSettings) -> Option<Box<str>> {
        settings.get(fields::PHONE_NUMBER_ID).map(Into::into)
    }

    fn business(&self, settings: &TransportSettings) -> Option<Box<str>> {
        let shared = settings
            .get(fields::LIMIT_ACCOUNT_ID)
            .filter(|id| !id.is_empty());
        shared
            .or(settings.get(fields::BUSINESS_ACCOUNT_ID))
            .map(Into::into)
    }

    fn callback_route(&self, settings: &TransportSettings) -> Option<CallbackRoute> {
        let setting = |name| settings.get(name).map(Into::into);
        Some(CallbackRoute {
            app: setting(APP_ID)?,
            account: setting(fields::BUSINESS_ACCOUNT_ID)?,
            number: setting(fields::PHONE_NUMBER_ID)?,
        })
    }

    fn management(&self) -> Option<&dyn Management> {
        Some(self)
    }

    fn prover(&self) -> Option<&dyn Prover> {
        Some(self)
    }

    fn callback_need(&self) -> CallbackNeed {
        if self.marketing_needs_callbacks {
            CallbackNeed::Required
        } else {
            CallbackNeed::Expected
        }
    }

    fn callback(&self) -> Option<&dyn Callback> {
        Some(self)
    }

    async fn open(
        &self,
        spec: TransportSpec,
        events: EventSink,
    ) -> Result<Arc<dyn Transport>, OpenError> {
        let access = Access::of(&spec.settings, &spec.secrets)
            .map_err(|fault| OpenError::Settings(format!("{} {}", fault.field, fault.rule)))?;
        let messages = access
            .messages(&self.shared.graph)
            .ok_or_else(|| OpenError::Settings("invalid phone_number_id".to_owned()))?;
        let shared = self.shared.clone();
        let transport = CloudTransport::open(shared, access, messages, spec, events);
        Ok(Arc::new(transport))
    }
}
