//! Graph API routes that create, edit, unpause and delete templates.

use std::sync::Arc;

use axum::extract::{Path, Query, State};
use axum::response::Response;
use bytes::Bytes;
use serde_json::{Value, json};

use super::account::{Parameters, ok};
use super::{ApiError, Target};
use crate::simulator::Simulator;
use crate::templates::Template;

pub(super) async fn create(
    State(simulator): State<Arc<Simulator>>,
    Path(target): Path<Target>,
    body: Bytes,
) -> Result<Response, ApiError> {
    simulator.check_messaging_account(&target.id)?;
    let request = serde_json::from_slice(&body).unwrap_or_default();
    let mut templates = simulator.templates.write();
    let template = templates.create(request, simulator.clock.mono())?;
    review(&simulator, template);
    let (id, category) = (template.text("id"), template.text("category"));
    Ok(ok(
        &json!({"id": id, "status": "PENDING", "category": category}),
    ))
}

pub(super) fn edit(simulator: &Simulator, id: &str, body: &[u8]) -> Result<Response, ApiError> {
    let request: Value = serde_json::from_slice(body).unwrap_or_default();
    let mut templates = simulator.templates.write();
    let template = templates.edit(id, &request, simulator.clock.mono())?;
    if !crate::templates::changes_only_price(&request) {
        review(simulator, template);
    }
    Ok(ok(&json!({"success": true})))
}

pub(super) async fn unpause(
    State(simulator): State<Arc<Simulator>>,
    Path(target): Path<Target>,
) -> Result<Response, ApiError> {
    let mut templates = simulator.templates.write();
    let template = templates.by_id(&target.id)?;
    if template.text("status") != "PAUSED" {
        return Ok(ok(
            &json!({"success": false, "reason": "The template is not paused"}),
        ));
    }
    announce(&simulator, template, "APPROVED");
    Ok(ok(&json!({"success": true})))
}

pub(super) async fn delete(
    State(simulator): State<Arc<Simulator>>,
    Path(target): Path<Target>,
    Query(query): Parameters,
) -> Result<Response, ApiError> {
    simulator.check_messaging_account(&target.id)?;
    let [name, id] = ["name", "hsm_id"].map(|key| query.get(key).map(String::as_str));
    let (name, now) = (name.unwrap_or_default(), simulator.clock.mono());
    let deleted = simulator.templates.write().delete(name, id, now)?;
    for mut template in deleted {
        announce(&simulator, &mut template, "PENDING_DELETION");
    }
    Ok(ok(&json!({"success": true})))
}

fn review(simulator: &Simulator, template: &mut Template) {
    let approves = simulator.setup.read().approves_templates;
    announce(
        simulator,
        template,
        if approves { "APPROVED" } else { "PENDING" },
    );
}

fn announce(simulator: &Simulator, template: &mut Template, status: &str) {
    let (field, value) = template.set_status(status, None);
    simulator.notify(field, value);
}
