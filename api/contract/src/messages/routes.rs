//! Routes for messages.

use zajil_model::access::Role::{Sender, Viewer};

use super::{MessageDetail, MessageStatus, MessageStatuses, MessageSummary};
use crate::page::Paged;
use crate::route::Access::KeyOrUser;
use crate::route::{Grant, about, routes};
use crate::time::ApiDay;
use crate::words::Status;

routes! {
    /// Shows the status of up to 200 messages.
    ///
    /// This counts as one request. To follow all messages, read `GET /messages/changes` instead.
    GetMessageStatuses {
        get_message_statuses: GET "/messages/status",
        access: KeyOrUser(Grant::SEND_OR_READ, Viewer),
        query: [
            ids: String = "Ids of 1 to 200 messages, with commas between them" (required) (example "12345,12346"),
        ],
        returns: MessageStatuses,
        reference: "Messages" [200 = "The statuses, in the order of the ids."],
    }

    /// Lists messages, newest first.
    ///
    /// A search by `recipient` or `client_ref` covers 7 days by default, and 31 at most.
    ListMessages {
        list_messages: GET "/messages",
        access: KeyOrUser(Grant::READ, Viewer),
        query: [
            page: u64 = (about::PAGE),
            per_page: u64 = (about::PER_PAGE),
            cursor: String = (about::CURSOR),
            status: Status = "Only messages with this status",
            instance: String = (about::ONE_INSTANCE),
            batch_id: u64 = "Only messages of this batch or bulk",
            from: ApiDay = "Created on this UTC day or later",
            to: ApiDay = "Created before this UTC day",
            recipient: String = "Only messages to this phone number or user id",
            country: String = "Country (ISO 3166) of a recipient without a country code. \
                Default: the account's country",
            client_ref: String = "Only messages with this client_ref",
        ],
        returns: Paged<MessageSummary>,
        reference: "Messages" [200 = "A page of messages."],
    }

    /// Shows a message with its content and history.
    GetMessage {
        get_message: GET "/messages/{id}",
        access: KeyOrUser(Grant::READ, Viewer),
        path: [id: u64 = (about::MESSAGE)],
        returns: MessageDetail,
        reference: "Messages" [200 = "The message."],
    }

    /// Shows the status of a message.
    GetMessageStatus {
        get_message_status: GET "/messages/{id}/status",
        access: KeyOrUser(Grant::SEND_OR_READ, Viewer),
        path: [id: u64 = (about::MESSAGE)],
        returns: MessageStatus,
        reference: "Messages" [200 = "The status of the message."],
    }

    /// Cancels a message that is not being sent yet.
    CancelMessage {
        cancel_message: POST "/messages/{id}/cancel",
        access: KeyOrUser(Grant::SEND, Sender),
        no_audit: Message,
        path: [id: u64 = (about::MESSAGE)],
        returns: MessageStatus,
        reference: "Messages" [200 = "The message is cancelled."],
    }
}
