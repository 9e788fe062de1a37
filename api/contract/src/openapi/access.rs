//! Says who may call an operation: in `x-access` for programs, and in a sentence for people.

use serde_json::{Value, json};

use super::{KEY, OPERATOR, SESSION};
use crate::route::{Access, Grant, INTEGRATION};

/// Adds what a caller needs in the API at `root`. The sentence ends the description.
pub(super) fn add(operation: &mut Value, access: Access, root: &str) {
    let grant = access.grant().filter(|_| root == INTEGRATION);
    let (security, needs, sentence) = match (grant, access.role()) {
        (Some(grant), _) => match permissions(grant) {
            Some(needed) => (
                json!({ KEY: [] }),
                json!({ "permission": needed.replace('`', "") }),
                format!("Permission of the API key: {needed}."),
            ),
            None => (
                json!({ KEY: [] }),
                json!({}),
                "Any API key may call this route.".to_owned(),
            ),
        },
        (None, Some(role)) if access == Access::Manager(role) => (
            json!({ SESSION: [] }),
            json!({ "role": role.label(), "manages_accounts": true }),
            format!(
                "Only for the operator, and for users who manage all accounts. Lowest role: `{}`.",
                role.label()
            ),
        ),
        (None, Some(role)) => (
            json!({ SESSION: [] }),
            json!({ "role": role.label() }),
            format!("Lowest role: `{}`.", role.label()),
        ),
        (None, None) if access == Access::Operator => (
            json!({ OPERATOR: [] }),
            json!({ "operator": true }),
            "Only the operator may call this route.".to_owned(),
        ),
        (None, None) => (
            json!({}),
            json!({}),
            "This route needs no key or token.".to_owned(),
        ),
    };
    let details = operation["description"].as_str().unwrap_or_default();
    let description = format!("{details}\n\n{sentence}");
    operation["description"] = description.trim().into();
    operation["security"] = json!([security]);
    operation["x-access"] = needs;
}

/// Returns `None` if the key needs no permission.
fn permissions(grant: Grant) -> Option<String> {
    let quoted = |label: &str| format!("`{label}`");
    let choices = grant.any_of.iter().map(|choice| quoted(choice.label()));
    let mut any_of = Vec::from_iter(choices).join(" or ");
    if grant.all_instances && !any_of.is_empty() {
        any_of.push_str(" for all numbers");
    }
    let also = grant.also.map(|also| quoted(also.label()));
    let parts = std::iter::once(any_of).chain(also);
    let needed = Vec::from_iter(parts.filter(|part| !part.is_empty())).join(" and ");
    (!needed.is_empty()).then_some(needed)
}
