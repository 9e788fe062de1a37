//! Routes in the format of Meta's Graph API. Meta describes their bodies, so they are neither among
//! [`crate::ROUTES`] nor in the OpenAPI documents. Their paths leave out the version.

use crate::route::Access::Graph;
use crate::route::{File, Grant, routes};

mod post;

pub use post::*;

routes! {
    /// Describes a number or a file.
    GraphRead {
        graph_read: GET "/{id}",
        access: Graph(Grant::SEND_OR_READ),
        path: [id: String = "The number or file"],
        returns: File,
    }

    /// Lists the numbers of a business.
    GraphNumbers {
        graph_numbers: GET "/{id}/phone_numbers",
        access: Graph(Grant::SEND_OR_READ),
        path: [id: String = "The business"],
        returns: File,
    }

    /// Lists the templates of a business.
    GraphTemplates {
        graph_templates: GET "/{id}/message_templates",
        access: Graph(Grant::TEMPLATES),
        path: [id: String = "The business"],
        returns: File,
    }

    /// Stores an upload, which every number of the account can then send.
    GraphUpload {
        graph_upload: POST "/{id}/media",
        access: Graph(Grant::SEND),
        class: NoTimeout,
        adds_data: true,
        no_audit: Routine,
        path: [id: String = "The number"],
        returns: File,
    }

    /// Serves the `url` in the description of a file.
    GraphDownload {
        graph_download: GET "/{id}/content",
        access: Graph(Grant::READ),
        path: [id: String = "The file"],
        returns: File,
    }

    /// Deletes a file. Messages that were accepted with it are still sent.
    GraphDelete {
        graph_delete: DELETE "/{id}",
        access: Graph(Grant::SEND),
        audit: MediaDeleted,
        path: [id: String = "The file"],
        returns: File,
    }

    /// Sends a message, or marks one as read.
    GraphSend {
        graph_send: POST "/{id}/messages",
        access: Graph(Grant::SEND),
        class: AcceptsMessages,
        timing: AtOnce,
        no_audit: Message,
        path: [id: String = "The number"],
        body: GraphPost<'a>,
        returns: File,
    }

    /// Sends a template, through the Marketing Messages API if it is marketing.
    GraphSendMarketing {
        graph_send_marketing: POST "/{id}/marketing_messages",
        access: Graph(Grant::SEND),
        class: AcceptsMessages,
        timing: AtOnce,
        no_audit: Message,
        path: [id: String = "The number"],
        body: GraphPost<'a>,
        returns: File,
    }
}
