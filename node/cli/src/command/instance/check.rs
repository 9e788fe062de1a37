//! `zajil number check`: reports what an instance lacks, with remedies.

use anyhow::{Result, ensure};
use zajil_contract::instances::{CheckInstance, InstanceCheck};
use zajil_contract::words::CheckState;

use crate::client::{Client, NodeClient};
use crate::output::{self, shown};

/// Runs the checks of the channel and prints the results.
///
/// # Errors
/// A check failed, or the node is unreachable.
pub(super) async fn run(client: &NodeClient, instance: &str, json: bool) -> Result<()> {
    let reply = client.call(CheckInstance::call(instance)).await?;
    let checks = &reply.data.checks;
    output::print_reply(&reply, json, |_| checks.iter().map(describe).collect())?;
    let bad = checks.iter().filter(|check| !check.ok).count();
    ensure!(bad == 0, "{bad} of {} checks failed", checks.len());
    Ok(())
}

/// Formats a check, with its remedy on a line of its own.
fn describe(check: &InstanceCheck) -> String {
    let is_doubtful = check.state == CheckState::Doubtful || check.remedy.is_some();
    let state = match (check.ok, is_doubtful) {
        (true, false) => "ok     ",
        (true, true) => "warning",
        (false, _) => "MISSING",
    };
    let (name, message) = (shown(&check.name), shown(&check.message));
    let line = format!("{state}  {name}: {message}\n");
    match shown(&check.remedy).as_str() {
        "" => line,
        remedy => format!("{line}         {remedy}\n"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::command::sample;

    #[test]
    fn failed_check_is_shown_with_its_remedy() {
        let checks = [
            json!({ "name": "access_token", "ok": true, "state": "done",
                    "message": "It is valid.", "remedy": null }),
            json!({ "name": "webhook", "ok": false, "state": "open",
                    "message": "No app is subscribed.",
                    "remedy": "Set the callback URL in the Meta app." }),
            json!({ "name": "hold", "ok": true, "state": "done", "message": "It waits.",
                    "remedy": "Edit it." }),
        ];

        assert_eq!(
            checks.map(|check| describe(&sample(check))).concat(),
            "ok       access_token: It is valid.\n\
             MISSING  webhook: No app is subscribed.\n         Set the callback URL in the Meta app.\n\
             warning  hold: It waits.\n         Edit it.\n"
        );
    }
}
