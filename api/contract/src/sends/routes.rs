//! Routes for sends.

use zajil_model::access::Role::Sender;
use zajil_model::id::MessageId;

use super::readers::{read_bulk, read_send, read_send_to_one, read_text};
use super::{
    BulkRequest, BulkSent, ButtonsRequest, ContactRequest, ListRequest, LocationRequest,
    MediaRequest, MessageEdit, PollRequest, RawRequest, ReactionRequest, Sent, SentPoll,
    SentReaction, SentShort, TemplateRequest, TextRequest,
};
use crate::route::Access::KeyOrUser;
use crate::route::{Grant, routes};

routes! {
    /// Sends up to 100 messages.
    ///
    /// They are texts, templates, or one file for many people.
    ///
    /// Valid messages are stored durably, invalid ones are listed in `results`. With
    /// `"on_invalid": "reject"`, a single invalid message refuses them all.
    SendBulk {
        send_bulk: POST "/messages/send-bulk",
        access: KeyOrUser(Grant::SEND, Sender),
        class: AcceptsMessages,
        timing: OfMessage,
        no_audit: Message,
        body: BulkRequest<'a>,
        body_kind: BulkJson,
        read_with: read_bulk,
        returns: BulkSent,
        message: "Bulk messages queued for sending",
        reference: "Messages" [200 = "The valid messages are stored durably."],
    }

    /// Replaces a text that was sent in the last 15 minutes.
    ///
    /// The number needs the channel `web` or `simulator`: others refuse this with
    /// `unsupported_by_channel`.
    EditMessage {
        edit_message: POST "/messages/{id}/edit",
        access: KeyOrUser(Grant::SEND, Sender),
        class: AcceptsMessages,
        timing: AtOnce,
        no_audit: Message,
        path: [id: MessageId],
        body: MessageEdit,
        returns: SentShort,
        message: "Message queued successfully",
        reference: "Messages" [201 = "A new message of type `edit` is stored durably."],
    }

    /// Deletes a sent message for everyone.
    ///
    /// This also works after an opt-out. WhatsApp ignores a deletion after about two days. The
    /// number needs the channel `web` or `simulator`: others refuse this with
    /// `unsupported_by_channel`.
    DeleteMessage {
        delete_message: POST "/messages/{id}/delete",
        access: KeyOrUser(Grant::SEND, Sender),
        class: AcceptsMessages,
        timing: AtOnce,
        no_audit: Message,
        path: [id: MessageId],
        returns: SentShort,
        message: "Message queued successfully",
        reference: "Messages" [201 = "A new message of type `delete` is stored durably."],
    }

    /// Sends a menu from which the recipient chooses a row.
    ///
    /// A 201 response means the list is stored durably.
    SendList {
        send_list: POST "/messages/send-list",
        access: KeyOrUser(Grant::SEND, Sender),
        class: AcceptsMessages,
        timing: OfMessage,
        no_audit: Message,
        body: ListRequest,
        read_with: read_send_to_one,
        returns: SentShort,
        message: "List message queued successfully",
        reference: "Messages" [201 = "The list is stored durably."],
    }

    /// Sends a file.
    ///
    /// `POST /media` stores a file and returns its id for `media_id`. A 201 response means the message
    /// is stored durably.
    SendMedia {
        send_media: POST "/messages/send-media",
        access: KeyOrUser(Grant::SEND, Sender),
        class: AcceptsMessages,
        timing: OfMessage,
        no_audit: Message,
        body: MediaRequest,
        read_with: read_send,
        returns: SentShort,
        message: "Message queued successfully",
        reference: "Messages" [201 = "The message is stored durably."],
    }

    /// Sends a poll.
    ///
    /// A 201 response means the poll is stored durably.
    SendPoll {
        send_poll: POST "/messages/send-poll",
        access: KeyOrUser(Grant::SEND, Sender),
        class: AcceptsMessages,
        timing: OfMessage,
        no_audit: Message,
        body: PollRequest,
        read_with: read_send_to_one,
        returns: SentPoll,
        message: "Poll message queued successfully",
        reference: "Messages" [201 = "The poll is stored durably."],
    }

    /// Reacts to an earlier message with an emoji.
    ///
    /// An empty `reaction` removes the earlier one. A 201 response means the reaction is stored
    /// durably.
    SendReaction {
        send_reaction: POST "/messages/send-reaction",
        access: KeyOrUser(Grant::SEND, Sender),
        class: AcceptsMessages,
        timing: OfMessage,
        no_audit: Message,
        body: ReactionRequest,
        read_with: read_send,
        returns: SentReaction,
        message: "Reaction queued successfully",
        reference: "Messages" [201 = "The reaction is stored durably."],
    }

    /// Sends a text message with buttons.
    ///
    /// A 201 response means the message is stored durably.
    SendButtons {
        send_buttons: POST "/messages/send-buttons",
        access: KeyOrUser(Grant::SEND, Sender),
        class: AcceptsMessages,
        timing: OfMessage,
        no_audit: Message,
        body: ButtonsRequest,
        read_with: read_send,
        returns: SentShort,
        message: "Message queued successfully",
        reference: "Messages" [201 = "The message is stored durably."],
    }

    /// Sends a location.
    ///
    /// A 201 response means the message is stored durably.
    SendLocation {
        send_location: POST "/messages/send-location",
        access: KeyOrUser(Grant::SEND, Sender),
        class: AcceptsMessages,
        timing: OfMessage,
        no_audit: Message,
        body: LocationRequest,
        read_with: read_send,
        returns: SentShort,
        message: "Message queued successfully",
        reference: "Messages" [201 = "The message is stored durably."],
    }

    /// Sends contacts that the recipient can save.
    ///
    /// A 201 response means the message is stored durably.
    SendContact {
        send_contact: POST "/messages/send-contact",
        access: KeyOrUser(Grant::SEND, Sender),
        class: AcceptsMessages,
        timing: OfMessage,
        no_audit: Message,
        body: ContactRequest,
        read_with: read_send,
        returns: SentShort,
        message: "Message queued successfully",
        reference: "Messages" [201 = "The message is stored durably."],
    }

    /// Sends content in Meta's format.
    ///
    /// For types without a route of their own, such as Flows and products. A 201 response means
    /// the message is stored durably.
    SendRaw {
        send_raw: POST "/messages/send-raw",
        access: KeyOrUser(Grant::SEND, Sender),
        class: AcceptsMessages,
        timing: OfMessage,
        no_audit: Message,
        body: RawRequest,
        read_with: read_send,
        returns: SentShort,
        message: "Message queued successfully",
        reference: "Messages" [201 = "The message is stored durably."],
    }

    /// Sends a template that WhatsApp approved.
    ///
    /// A 201 response means the message is stored durably. The number needs the channel `cloud` or
    /// `simulator`.
    SendTemplate {
        send_template: POST "/messages/send-template",
        access: KeyOrUser(Grant::SEND, Sender),
        class: AcceptsMessages,
        timing: OfMessage,
        no_audit: Message,
        body: TemplateRequest,
        read_with: read_send,
        returns: SentShort,
        message: "Message queued successfully",
        reference: "Messages" [201 = "The message is stored durably."],
    }

    /// Sends a text message.
    ///
    /// A 201 response means the message is stored durably.
    SendMessage {
        send_message: POST "/messages/send",
        access: KeyOrUser(Grant::SEND, Sender),
        class: AcceptsMessages,
        timing: OfMessage,
        no_audit: Message,
        body: TextRequest,
        read_with: read_text,
        returns: Sent,
        message: "Message queued for sending",
        reference: "Messages" [201 = "The message is stored durably."],
    }
}
