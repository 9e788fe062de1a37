//! The rows that a batch has left out, and what it does with one person.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::batch::LeftOut;

use crate::lists::RefusedRowBody;
use crate::validate::values::choice;
use crate::words::{FailureReason, LeftOutReason};

/// A row without errors that became no message.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct LeftOutRow {
    /// Phone number or user id. `null` if the row has no valid one.
    pub recipient: Option<String>,
    /// Line of the list on which the row begins, from 1.
    pub line: Option<u64>,
    /// Why the row was left out.
    pub reason: LeftOutReason,
}

/// A page of the rows that a campaign has left out.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct LeftOutRows {
    /// The rows, in the order of the list.
    pub data: Vec<LeftOutRow>,
    /// The names of the recipients who are contacts, by phone number.
    pub names: BTreeMap<String, String>,
    /// Pass this as `cursor` to get the next page.
    pub next_cursor: Option<String>,
}

/// Why a campaign has left a person out, or would do so now.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PersonInBatch {
    /// Id of the campaign.
    pub batch_id: u64,
    /// Name of the campaign.
    pub name: String,
    /// Whether the campaign has a message for the person, in any status. A contact that has begun to
    /// match after the recipients were copied has none.
    pub has_message: bool,
    /// The first 50 of the person's rows that the campaign has refused.
    pub refused: Vec<RefusedRowBody>,
    /// The first 50 of the person's rows that the campaign has left out.
    pub left_out: Vec<LeftOutRow>,
    /// Whether the campaign takes contacts. If not, the next two fields are empty.
    pub takes_contacts: bool,
    /// Why the person's contact does not belong to the campaign now: `contact_deleted` if they have
    /// no contact, `excluded`, `left_group` if it is in none of the groups, `not_in_filter`,
    /// `no_consent` or `invalid_values`. `null` if it belongs.
    pub reason: Option<FailureReason>,
    /// The conditions of `only` that the contact does not meet now.
    pub unmet_conditions: Vec<String>,
}

choice!(LeftOut, LeftOutReason::CHOICES);
