//! Routes for inbound messages.

use zajil_model::access::Role::{Sender, Viewer};
use zajil_model::id::MessageId;
use zajil_model::time::Day;

use super::{Inbound, Votes};
use crate::page::{Paged, Position};
use crate::route::Access::KeyOrUser;
use crate::route::{Grant, Nothing, about, routes};

routes! {
    /// Lists messages that people wrote to you, newest first.
    ListInbound {
        list_inbound: GET "/messages/inbound",
        access: KeyOrUser(Grant::READ, Viewer),
        paged_by: Position,
        query: [
            instance: String = (about::ONE_INSTANCE),
            from: Day = "Received on this UTC day or later. Default: 7 days ago",
            to: Day = "Received before this UTC day",
        ],
        query_rule: |query, form| form.check_period(query.from, query.to),
        returns: Paged<Inbound>,
        reference: "Messages" [200 = "A page of messages."],
    }

    /// Shows a message that a person wrote.
    GetInbound {
        get_inbound: GET "/messages/inbound/{id}",
        access: KeyOrUser(Grant::READ, Viewer),
        path: [id: MessageId],
        returns: Inbound,
        reference: "Messages" [200 = "The message."],
    }

    /// Marks a message as read, so that its sender sees blue ticks.
    ReadInbound {
        read_inbound: POST "/messages/inbound/{id}/read",
        access: KeyOrUser(Grant::SEND, Sender),
        no_audit: Message,
        path: [id: MessageId],
        returns: Nothing,
        message: "Message marked as read",
        reference: "Messages" [200 = "The message is marked as read."],
    }

    /// Counts the votes of a poll.
    GetMessageVotes {
        get_message_votes: GET "/messages/{id}/votes",
        access: KeyOrUser(Grant::READ, Viewer),
        path: [id: MessageId = "The id of the poll"],
        returns: Votes,
        reference: "Messages" [200 = "The votes so far."],
    }
}
