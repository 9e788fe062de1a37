//! The key by which WhatsApp identifies a message, in requests and responses.

use serde::Serialize;
use utoipa::ToSchema;

use crate::validate::typed::request_body;
use crate::validate::values::TextOrEmpty;

request_body! {
    /// Key by which WhatsApp identifies a message.
    #[derive(Serialize, ToSchema)]
    pub(crate) struct MessageKey {
        /// Chat that contains the message: `DIGITS@s.whatsapp.net`, a hidden id or a group.
        #[serde(rename = "remoteJid")]
        #[schema(value_type = String, example = "966501234567@s.whatsapp.net")]
        remote_jid as "remoteJid": TextOrEmpty,
        /// Whether your instance sent the message.
        #[serde(rename = "fromMe")]
        from_me as "fromMe": bool,
        /// WhatsApp's id of the message.
        #[schema(value_type = String)]
        id: TextOrEmpty,
    }
}

impl MessageKey {
    pub(crate) const fn new(remote_jid: String, from_me: bool, id: String) -> Self {
        Self {
            remote_jid: TextOrEmpty(remote_jid),
            from_me,
            id: TextOrEmpty(id),
        }
    }
}
