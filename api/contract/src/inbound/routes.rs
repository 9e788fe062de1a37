//! Routes for inbound messages.

use zajil_model::access::Role::{Sender, Viewer};

use super::{Inbound, Votes};
use crate::page::Paged;
use crate::route::Access::KeyOrUser;
use crate::route::{Grant, Nothing, about, routes};
use crate::time::ApiDay;

routes! {
    /// Lists messages that people wrote to you, newest first.
    ListInbound {
        list_inbound: GET "/messages/inbound",
        access: KeyOrUser(Grant::READ, Viewer),
        query: [
            page: u64 = (about::PAGE),
            per_page: u64 = (about::PER_PAGE),
            cursor: String = (about::CURSOR),
            instance: String = (about::ONE_INSTANCE),
            from: ApiDay = "Received on this UTC day or later. Default: 7 days ago",
            to: ApiDay = "Received before this UTC day",
        ],
        returns: Paged<Inbound>,
        reference: "Messages" [200 = "A page of messages."],
    }

    /// Shows a message that a person wrote.
    GetInbound {
        get_inbound: GET "/messages/inbound/{id}",
        access: KeyOrUser(Grant::READ, Viewer),
        path: [id: u64 = (about::MESSAGE)],
        returns: Inbound,
        reference: "Messages" [200 = "The message."],
    }

    /// Marks a message as read, so that its sender sees blue ticks.
    ReadInbound {
        read_inbound: POST "/messages/inbound/{id}/read",
        access: KeyOrUser(Grant::SEND, Sender),
        no_audit: Message,
        path: [id: u64 = (about::MESSAGE)],
        returns: Nothing,
        reference: "Messages" [200 = "The message is marked as read."],
    }

    /// Counts the votes of a poll.
    GetMessageVotes {
        get_message_votes: GET "/messages/{id}/votes",
        access: KeyOrUser(Grant::READ, Viewer),
        path: [id: u64 = "The id of the poll"],
        returns: Votes,
        reference: "Messages" [200 = "The votes so far."],
    }
}
