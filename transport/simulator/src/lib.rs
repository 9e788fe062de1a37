//! Simulated WhatsApp for tests and demos. It runs inside the node or as a separate process.
//!
//! The separate process also writes a ledger, which is a file with every message that it received.
//! A [`Script`] and a seed determine the behaviour. If the same WhatsApp id is sent again, the
//! recipient sees the message only once, as with the real WhatsApp.

use std::sync::Arc;

use parking_lot::Mutex;
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::message::Message;
use zajil_model::people::phone::Phone;
use zajil_model::problem;
use zajil_model::time::Clock;
use zajil_tasks::{Tasks, boxed};
use zajil_transport::{
    Capabilities, EventSink, Field, FieldFault, OpenError, Secrets, Transport, TransportFactory,
    TransportSpec, Unfit,
};

mod frame_outcome;
mod instance;
pub mod ledger;
mod local;
mod pairing;
mod remote;
mod runtime;
mod sample;
pub mod script;
mod seeded_random;
mod seen_ids;
pub mod server;
mod templates;
mod timeline;
mod wire;
mod world;

use local::LocalTransport;
use pairing::SimulatedPhone;
use remote::RemoteSimulators;
use runtime::SimulatorRuntime;
pub use script::{Script, ScriptError};
use zajil_model::channel_templates::ChannelTemplate;

use seen_ids::SEEN_IN_PROCESS;

/// Setting with the address of a simulator process.
const ADDRESS: &str = "address";

/// Setting with a script as JSON text.
const SCRIPT: &str = "script";

/// Setting that makes the instance a linked phone, and says how its pairings end.
const PAIRING: &str = "pairing";

/// Settings that an instance can have.
pub const FIELDS: &[Field] = &[
    Field {
        name: ADDRESS,
        secret: false,
        required: false,
        max_length: 255,
        about: "Address of a simulator process (`host:port`). Default: a simulator in the node.",
    },
    Field {
        name: SCRIPT,
        secret: false,
        required: false,
        max_length: 64 * 1_024,
        about: "Script for the simulator in the node, as JSON text.",
    },
    Field {
        name: PAIRING,
        secret: false,
        required: false,
        max_length: 32,
        about: "How pairings end: `paired`, a phone number, `expired`, or the reason of a failure. \
                Default: the number needs no pairing.",
    },
];

/// Opens simulated instances. If the settings contain the address of a simulator process, the
/// instance is opened there, otherwise in this process.
#[derive(Debug)]
pub struct SimulatorFactory {
    clock: Arc<dyn Clock>,
    runtime: Arc<SimulatorRuntime>,
    remotes: Arc<RemoteSimulators>,
    tasks: Tasks,
    /// The script that was parsed last: most instances share one.
    last_script: Mutex<Option<(String, Arc<Script>)>>,
    default_script: Arc<Script>,
    templates: Vec<ChannelTemplate>,
}

impl SimulatorFactory {
    /// Creates a factory that starts its background tasks on `tasks`. The background tasks end when
    /// no instance is open.
    pub fn new(clock: Arc<dyn Clock>, tasks: Tasks, seed: u64) -> Self {
        Self {
            runtime: SimulatorRuntime::new(
                clock.clone(),
                tasks.clone(),
                seed,
                SEEN_IN_PROCESS,
                None,
            ),
            remotes: Arc::new(RemoteSimulators::new(clock.clone(), tasks.clone())),
            tasks,
            clock,
            last_script: Mutex::new(None),
            default_script: Arc::new(Script::default()),
            templates: templates::samples(),
        }
    }

    fn script(&self, settings: &TransportSettings) -> Result<Arc<Script>, ScriptError> {
        let Some(text) = settings.get(SCRIPT) else {
            return Ok(self.default_script.clone());
        };
        let mut last = self.last_script.lock();
        if let Some((last_text, script)) = &*last
            && *last_text == *text
        {
            return Ok(script.clone());
        }
        let script = Arc::new(Script::parse(text)?);
        *last = Some((text.to_owned(), script.clone()));
        Ok(script)
    }

    /// Whether the recipient sees a message only once if its id is sent again. A separate simulator
    /// process reports this when a node connects to it. Before that, the result is `None`.
    fn is_idempotent(&self, settings: &TransportSettings) -> Option<bool> {
        let scripted = self.script(settings).is_ok_and(|script| script.idempotent);
        match settings.get(ADDRESS) {
            Some(address) if scripted => self.remotes.is_idempotent(address),
            _ => Some(scripted),
        }
    }
}

#[boxed]
impl TransportFactory for SimulatorFactory {
    fn kind(&self) -> TransportKind {
        TransportKind::SIMULATOR
    }

    fn capabilities(&self, settings: &TransportSettings) -> Capabilities {
        // A simulator process has its own script, which this node does not know.
        let has_receipts = settings.get(ADDRESS).is_some()
            || self
                .script(settings)
                .is_ok_and(|script| script.receipts.is_some());
        Capabilities {
            is_device: settings.get(PAIRING).is_some(),
            receipts_need_session: has_receipts,
            ..Capabilities::new(self.is_idempotent(settings))
        }
    }

    fn fields(&self) -> &'static [Field] {
        FIELDS
    }

    fn check(&self, settings: &TransportSettings, _secrets: &Secrets) -> Vec<FieldFault> {
        let fault = |error: ScriptError| FieldFault {
            field: SCRIPT,
            rule: problem::script_unusable(settings_fault(&error)),
        };
        let is_unknown = |end: &&str| pairing::end_of(end, placeholder_phone(0)).is_none();
        let of_pairing = settings
            .get(PAIRING)
            .filter(is_unknown)
            .map(|_| FieldFault {
                field: PAIRING,
                rule: problem::unknown_pairing_end(),
            });
        let of_script = self.script(settings).err().map(fault);
        of_script.into_iter().chain(of_pairing).collect()
    }

    fn accepts(&self, message: &Message) -> Result<(), Unfit> {
        let phone = message.recipient.phone();
        if phone.is_none() {
            return Err(Unfit::Fields(vec![
                problem::simulator_needs_phone().in_field("recipient"),
            ]));
        }
        Ok(())
    }

    fn sample_templates(&self) -> Option<&[ChannelTemplate]> {
        Some(&self.templates)
    }

    async fn open(
        &self,
        spec: TransportSpec,
        events: EventSink,
    ) -> Result<Arc<dyn Transport>, OpenError> {
        let script = self
            .script(&spec.settings)
            .map_err(|error| settings_fault(&error))?;
        let phone = spec
            .phone
            .unwrap_or_else(|| placeholder_phone(spec.instance.get()));
        let end = spec
            .settings
            .get(PAIRING)
            .and_then(|end| pairing::end_of(end, phone));
        let linked = spec.device.zip(end).map(|(device, end)| SimulatedPhone {
            device,
            end,
            events: events.clone(),
            clock: self.clock.clone(),
        });
        let (remotes, runtime, clock) = (
            self.remotes.clone(),
            self.runtime.clone(),
            self.clock.clone(),
        );
        let connect = move |phone| -> Arc<dyn Transport> {
            if let Some(address) = spec.settings.get(ADDRESS) {
                return Arc::new(remotes.open(address, spec.instance, phone, events));
            }
            let instance = runtime.open(spec.instance, phone, script, events);
            Arc::new(LocalTransport { instance, clock })
        };
        Ok(match linked {
            Some(linked) => Arc::new(linked.link(&self.tasks, connect)),
            None => connect(phone),
        })
    }
}

fn settings_fault(error: &ScriptError) -> OpenError {
    OpenError::Settings(format!("script: {error}"))
}

/// Returns a phone number for an instance that has none. No country uses the code +999.
fn placeholder_phone(instance: u64) -> Phone {
    let digits = format!("999{:010}", instance % 10_000_000_000);
    Phone::from_digits(&digits).expect("13 digits that begin with 9 are a number")
}
