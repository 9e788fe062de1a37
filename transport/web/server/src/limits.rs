//! The time lock and the quota of new chats, in the JSON forms that Baileys reads.

use serde_json::{Value, json};
use wacore::iq::mex_operations::{fetch_new_chat_message_capping_info, fetch_reachout_timelock};
use wacore_binary::Node;

use crate::{
    Limits,
    account::Account,
    stanza::{NodeExt, leaf, node, notification, now},
};

impl Account {
    pub(crate) fn set_limits(&mut self, limits: Limits) {
        if limits.locked_until != self.limits.locked_until {
            let data = json!({ "xwa2_notify_account_reachout_timelock": limits.time_lock() });
            let update = node("update")
                .attr("op_name", "NotificationUserReachoutTimelockUpdate")
                .bytes(json!({ "data": data }).to_string());
            self.notify(notification("mex", update.build()).build());
        }
        self.limits = limits;
    }
}

impl Limits {
    pub(crate) fn answer(&self, query: &Node) -> Option<Node> {
        let data = match &*query.text("query_id").filter(|_| !self.queries_fail)? {
            fetch_reachout_timelock::DOC_ID => {
                json!({ "xwa2_fetch_account_reachout_timelock": self.time_lock() })
            }
            fetch_new_chat_message_capping_info::DOC_ID => {
                json!({ "xwa2_message_capping_info": self.capping() })
            }
            _ => return None,
        };
        Some(leaf("result", json!({ "data": data }).to_string()))
    }

    fn time_lock(&self) -> Value {
        let end = self.locked_until.filter(|end| *end > now());
        json!({
            "is_active": end.is_some(),
            "time_enforcement_ends": end.unwrap_or(0).to_string(),
            "enforcement_type": "DEFAULT",
        })
    }

    fn capping(&self) -> Value {
        let Some(quota) = self.quota else {
            return json!({ "capping_status": "NONE" });
        };
        json!({
            "total_quota": quota.total,
            "used_quota": quota.used,
            "cycle_end_timestamp": quota.cycle_ends_at.to_string(),
            "server_sent_timestamp": now().to_string(),
            "capping_status": if quota.used < quota.total { "NONE" } else { "CAPPED" },
        })
    }
}
