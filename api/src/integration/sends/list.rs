//! Route that sends a list: a menu from which the recipient chooses a row.

use axum::extract::{Request, State};
use utoipa::ToSchema;
use zajil_model::id::ContactId;
use zajil_model::message::{self, Lane, List, OnAmbiguous, Payload, Purpose, Section, limits};
use zajil_model::phone::Country;
use zajil_model::time::Timestamp;

use super::request::{require_one_recipient, send_body};
use super::typed::TypedSend;
use super::values::{ClientRef, PlainTtl, ReplyTo};
use super::{DraftBody, SentShort};
use crate::auth::{Authorized, SendGrant};
use crate::envelope::{Data, HandlerResult};
use crate::state::ApiState;
use crate::validate::typed::{ListOrEmpty, request_body};
use crate::validate::values::{IdOrName, Scalar, TextOrEmpty, WrittenAddress};

request_body! {
    /// A menu from which the recipient chooses a row.
    #[derive(ToSchema)]
    #[schema(example = json!({
        "instance": "my-instance",
        "recipient": "+966501234567",
        "title": "Choose a Service",
        "description": "Select from our services",
        "button_text": "View Options",
        "sections": [{
            "title": "Customer Services",
            "rows": [
                { "title": "Technical Support", "rowId": "tech_support" },
                { "title": "Sales Inquiry", "rowId": "sales" },
            ],
        }],
    }))]
    struct SendList {
        /// Id or name of the instance that sends the list.
        #[schema(value_type = String, format = "InstanceIdOrName", example = "my-instance")]
        instance: IdOrName,
        /// Phone number or user id. Set either `recipient` or `contact_id`.
        #[schema(value_type = Option<String>)]
        recipient: Option<WrittenAddress>,
        /// Country (ISO 3166) of a `recipient` without a country code. Default: the account's country.
        #[schema(value_type = Option<String>, example = "SA")]
        country: Option<Country>,
        /// Id of a contact to send to.
        #[schema(value_type = Option<u64>)]
        contact_id: Option<ContactId>,
        /// Title above the description.
        #[schema(value_type = String, max_length = 255)]
        title: TextOrEmpty,
        /// Text of the message.
        #[schema(value_type = String, max_length = 1024)]
        description: TextOrEmpty,
        /// Label of the button that opens the menu.
        #[schema(value_type = String, max_length = 20)]
        button_text: TextOrEmpty,
        /// Text at the end of the message.
        #[schema(max_length = 60)]
        footer_text: Option<String>,
        /// Groups of rows.
        #[schema(value_type = Vec<ListSection>, min_items = 1)]
        sections: ListOrEmpty<ListSection>,
        /// `normal` (default) or `high`.
        #[schema(value_type = Option<String>, format = "Priority")]
        priority: Option<Lane>,
        /// Earliest time at which the list is sent (RFC 3339), at most 30 days ahead.
        #[schema(value_type = Option<String>, format = DateTime)]
        send_at: Option<Timestamp>,
        /// Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
        #[schema(value_type = Option<u32>)]
        ttl: Option<PlainTtl>,
        /// What to do when the outcome of a send is unknown: `unknown` stops, `resend` sends again and
        /// may duplicate.
        #[schema(value_type = Option<String>, format = "OnAmbiguous")]
        on_ambiguous: Option<OnAmbiguous>,
        /// What the list is for: `service` (default) or `marketing`, which recipients can opt out of.
        #[schema(value_type = Option<String>, format = "Purpose", example = "service")]
        purpose: Option<Purpose>,
        /// The `message_key` of the message to quote, or the `id` in it.
        #[schema(value_type = Option<String>)]
        reply_to: Option<ReplyTo>,
        /// Your reference for this message. Returned in every response about it.
        #[schema(value_type = Option<String>)]
        client_ref: Option<ClientRef>,
    }
}

send_body!(SendList);

request_body! {
    /// A group of rows with a title.
    #[derive(ToSchema)]
    struct ListSection {
        /// Title above the rows.
        #[schema(value_type = String)]
        title: TextOrEmpty,
        /// Rows to choose from.
        #[schema(value_type = Vec<ListRow>, min_items = 1)]
        rows: ListOrEmpty<ListRow>,
    }
}

request_body! {
    /// A row that the recipient can choose.
    #[derive(ToSchema)]
    struct ListRow {
        /// Text of the row.
        #[schema(value_type = String)]
        title: TextOrEmpty,
        /// Text below the title.
        description: Option<String>,
        /// Returned when the recipient chooses the row. Unique in the list.
        #[schema(value_type = String)]
        row_id as "rowId": Option<Scalar>,
    }
}

/// Sends a menu from which the recipient chooses a row.
///
/// A 201 response means the list is stored durably.
#[utoipa::path(
    post, path = "/send-list", operation_id = "send_list", tag = "Messages",
    request_body = SendList,
    responses((status = 201, body = Data<SentShort>, description = "The list is stored durably."))
)]
pub(crate) async fn send_list(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    request: Request,
) -> HandlerResult {
    let read = TypedSend::read_checked::<SendList>(&api, &caller, request, require_one_recipient);
    let (body, mut message) = read.await?;
    message.purpose = body.purpose;
    let list = List {
        title: body.title.0,
        description: body.description.0,
        button_text: body.button_text.0,
        footer_text: body.footer_text,
        sections: body.sections.0.into_iter().map(section).collect(),
    };
    message.report.add_model_errors(limits::check_list(&list));
    let sending = message.send_with(DraftBody::Other(Payload::List(Box::new(list))), |sent| {
        sent.to_json("List message queued successfully", &SentShort::from(&sent))
    });
    sending.await
}

fn section(section: ListSection) -> Section {
    let row = |row: ListRow| message::ListRow {
        title: row.title.0,
        description: row.description,
        row_id: row.row_id.unwrap_or_default().0,
    };
    Section {
        title: section.title.0,
        rows: section.rows.0.into_iter().map(row).collect(),
    }
}
