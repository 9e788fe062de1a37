//! What a proof needs of a channel besides ordinary messages: the shapes of its answers, and
//! requests that the engine would refuse to make.

use std::collections::BTreeSet;
use std::fmt;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use zajil_model::instance::Instance;
use zajil_model::phone::Phone;

use crate::{ManagementError, Secrets};

/// Start of the name of every template that a proof creates.
pub const TEMPLATE_PREFIX: &str = "zajil_proof_";

/// Template of every test number of Meta. It has no parameters.
pub const SAMPLE_TEMPLATE: &str = "hello_world";

/// Language of both templates.
pub const LANGUAGE: &str = "en_US";

/// Source of the answer that shows that [`Probe::CallbackUrl`] has arrived.
pub const CHALLENGE: &str = "challenge";

pub type Collected = Result<Vec<Observation>, ManagementError>;

/// An error means that the probe could not be tried.
pub type Probed = Result<ProbeOutcome, ManagementError>;

/// The run of a proof, as far as the channel has to know it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct ProofRun {
    pub phone: Phone,
    /// Whether the template of the proof goes through the Marketing Messages API.
    pub uses_marketing_api: bool,
}

/// A response or a part of a callback.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Observation {
    /// The channel's id of the message, which is personal data. The other fields have none.
    pub message: Option<String>,
    pub source: String,
    pub http_status: Option<u16>,
    pub shape: BTreeSet<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Probe {
    #[default]
    CallbackUrl,
    TemplatePages,
    UnknownTemplate,
    WrongParameters,
    UnknownFile,
}

impl Probe {
    /// Whether the probe is a faulty message, which the channel should refuse.
    pub const fn is_message(self) -> bool {
        !matches!(self, Self::CallbackUrl | Self::TemplatePages)
    }
}

#[derive(Debug)]
pub enum ProbeOutcome {
    AsAssumed,
    Differs(String),
    /// The channel took a faulty message, and gave it this id.
    Accepted(String),
}

/// A channel whose behaviour `zajil instance prove` can compare with Zajil's assumptions.
#[async_trait]
pub trait Prover: Send + Sync + fmt::Debug {
    /// Returns what this node has recorded since the last call, and records for a while longer.
    fn collect(&self, instance: &Instance, secrets: &Secrets, run: ProofRun) -> Collected;

    /// Records a callback for the proofs whose own secret has signed it.
    fn record_callback(&self, signature: &str, body: &[u8]);

    async fn probe(&self, from: &Instance, secrets: &Secrets, probe: Probe, to: Phone) -> Probed;
}
