//! Refuses the routes that add data while the disk is nearly full, before they store anything.
//!
//! Sends are refused later, so that a repeated request still gets its stored response.

use zajil_contract::route::{Route, RouteInfo};
use zajil_contract::{batches, contacts, graph, media, opt_outs, templates, webhooks};

use crate::error::Answer;
use crate::state::ApiState;

/// Routes that write much, or that programs call for each entry of a list.
static ADDING: &[&RouteInfo] = &[
    batches::CreateBatch::INFO,
    batches::UploadRecipients::INFO,
    batches::AddBatchAudience::INFO,
    batches::ReplaceBatch::INFO,
    batches::RetryBatch::INFO,
    batches::drafts::UploadDraftList::INFO,
    batches::drafts::AddDraftRows::INFO,
    contacts::CreateContact::INFO,
    contacts::ReplaceContact::INFO,
    contacts::UpdateContact::INFO,
    contacts::ImportContacts::INFO,
    contacts::CreateContactGroup::INFO,
    contacts::AddToContactGroup::INFO,
    contacts::RemoveFromContactGroup::INFO,
    contacts::ClearContactGroup::INFO,
    graph::GraphUpload::INFO,
    media::UploadMedia::INFO,
    opt_outs::ImportSuppressions::INFO,
    templates::CreateTemplate::INFO,
    webhooks::ResendWebhookEvents::INFO,
];

pub(crate) fn require(api: &ApiState, route: &RouteInfo) -> Answer<()> {
    if ADDING.iter().any(|adding| std::ptr::eq(*adding, route)) {
        api.rows().disk_pressure().require_none()?;
    }
    Ok(())
}
