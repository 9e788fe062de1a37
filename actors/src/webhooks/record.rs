//! Stored settings of a webhook endpoint, and the keys of its database rows.

use serde::{Deserialize, Serialize};
use zajil_egress::Target;
use zajil_model::id::{AccountId, EndpointId, Shard};
use zajil_model::instance::SealedSecrets;
use zajil_model::time::Timestamp;
use zajil_model::webhook::{DisabledReason, Selection};
use zajil_storage::{RowKey, Table};

use super::event::EndpointEvent;
use crate::directory::rows::{encode_number, entity_row_key};

/// Name of the record in errors.
pub(super) const ENDPOINT: &str = "webhook endpoint";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndpointRecord {
    pub id: EndpointId,
    pub account: AccountId,
    pub url: Target,
    #[serde(default)]
    pub selection: Selection,
    /// Names of the headers that the account added. Their values are secret.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub header_names: Vec<String>,
    #[serde(default, skip_serializing_if = "SealedSecrets::is_empty")]
    pub(super) headers: SealedSecrets,
    pub(super) secret: SealedSecrets,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) former_secret: Option<FormerSecret>,
    /// `None` if the endpoint is enabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disabled_reason: Option<DisabledReason>,
    /// When the endpoint was last enabled. Earlier failures do not count any more.
    pub enabled_at: Timestamp,
    pub created_at: Timestamp,
}

/// The secret from before the last rotation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FormerSecret {
    pub(super) secret: SealedSecrets,
    /// End of its validity.
    pub(super) until: Timestamp,
}

impl EndpointRecord {
    pub const fn is_enabled(&self) -> bool {
        self.disabled_reason.is_none()
    }

    pub(super) fn wants(&self, event: &EndpointEvent) -> bool {
        let is_selected = |instance| self.selection.wants_instance(instance);
        self.selection.wants_kind(event.kind) && event.instance.is_none_or(is_selected)
    }
}

pub(super) fn endpoint_row_key(account: AccountId, id: EndpointId) -> RowKey {
    entity_row_key(Table::Endpoints, account, id.get())
}

pub(super) fn shard_partition(shard: Shard) -> [u8; 2] {
    shard.number().to_be_bytes()
}

/// Key of the row by which the owner of the shard finds the endpoint.
pub(super) fn shard_row_key(id: EndpointId) -> RowKey {
    let partition = shard_partition(id.shard());
    RowKey::new(Table::ShardEndpoints, partition, encode_number(id.get()))
}

#[cfg(test)]
pub(super) fn example(selection: Selection) -> EndpointRecord {
    EndpointRecord {
        id: EndpointId::new(7).unwrap(),
        account: AccountId::new(1).unwrap(),
        url: "https://example.com/hook".parse().unwrap(),
        selection,
        header_names: Vec::new(),
        headers: SealedSecrets::default(),
        secret: SealedSecrets::default(),
        former_secret: None,
        disabled_reason: None,
        enabled_at: Timestamp::from_seconds(1_800_000_000),
        created_at: Timestamp::from_seconds(1_800_000_000),
    }
}
