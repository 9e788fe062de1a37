//! Restrictions and payment problems of the simulated account.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use zajil_model::time::Timestamp;

use crate::graph::ApiError;
use crate::simulator::Simulator;

const OF_TEMPLATES: &str = "RESTRICTED_BIZ_INITIATED_MESSAGING";
const OF_REPLIES: &str = "RESTRICTED_CUSTOMER_INITIATED_MESSAGING";

/// The end of each kind of restriction.
pub(crate) type Restrictions = BTreeMap<String, Timestamp>;

impl Simulator {
    pub(crate) fn check_restrictions(&self, is_template: bool) -> Result<(), ApiError> {
        if self.is_restricted(if is_template {
            OF_TEMPLATES
        } else {
            OF_REPLIES
        }) {
            return Err(ApiError::new(368));
        }
        Ok(())
    }

    /// Whether a message costs money that the account cannot pay.
    pub(crate) fn cannot_pay(&self, is_template: bool) -> bool {
        let setup = self.setup.read();
        setup.lacks_payment_method && (is_template || setup.has_used_free_replies)
    }

    pub(crate) fn check_call_limit(&self) -> Result<(), ApiError> {
        if self.setup.read().is_call_limit_reached {
            return Err(ApiError::with_details(
                80_008,
                "Too many calls to this account",
            ));
        }
        Ok(())
    }

    pub(crate) fn health_status(&self) -> Value {
        let mut setup = self.setup.read().clone();
        if self.is_restricted(OF_TEMPLATES) || self.is_restricted(OF_REPLIES) {
            let status = &setup.restricted_health;
            setup
                .health
                .push(json!({"entity_type": "WABA", "can_send_message": status}));
        }
        if setup.lacks_payment_method {
            let error = json!({
                "error_code": 141_006,
                "error_description": "The payment method has an error, which blocks templates.",
                "possible_solution": "Add a new payment method to the account.",
            });
            let entity =
                json!({"entity_type": "WABA", "can_send_message": "BLOCKED", "errors": [error]});
            setup.health.push(entity);
        }
        setup.health_status()
    }

    fn is_restricted(&self, kind: &str) -> bool {
        let until = self.restrictions.read().get(kind).copied();
        until.is_some_and(|until| until > self.clock.now())
    }
}
