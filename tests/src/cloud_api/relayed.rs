//! Compares the bodies that a program has posted below `/graph` with those that Meta got.

use serde_json::{Value, json};

use super::CloudApi;
use crate::wait::{seconds, until};

impl CloudApi {
    /// Waits until Meta has got these messages to one person, and asserts that it got no others, and
    /// each as it was posted. The script must have `record_bodies`.
    ///
    /// # Panics
    /// A message is missing, or differs in more than the manual says.
    pub async fn assert_relayed(&self, posted: &[Value]) {
        let has_all = async || (self.request_count() >= posted.len()).then_some(());
        until("Meta gets the messages", seconds(60), has_all).await;
        // A login code may overtake the message before it (P4). The others keep their order.
        let (mut ledger, mut posted) = (self.ledger(), posted.to_vec());
        ledger.sort_by_key(|line| is_login_code(&line.body));
        posted.sort_by_key(is_login_code);
        assert_eq!(ledger.len(), posted.len());
        for (line, posted) in ledger.into_iter().zip(posted) {
            let mut expected = with_documented_differences(posted);
            expected["biz_opaque_callback_data"] = json!(line.id);
            assert_eq!(line.body, expected);
        }
    }
}

fn is_login_code(body: &Value) -> bool {
    body["template"].to_string().contains("login_code")
}

fn with_documented_differences(mut body: Value) -> Value {
    body["recipient_type"] = json!("individual");
    let digits = body["to"].as_str().unwrap_or_default();
    body["to"] = json!(format!("+{}", digits.trim_start_matches('+')));
    // These fields have the id of a message, so Zajil writes them itself.
    for field in ["context", "reaction"] {
        if let Some(Ok(object)) = body[field].as_str().map(serde_json::from_str::<Value>) {
            body[field] = object;
        }
    }
    body
}
