//! Route that sends a list: a menu from which the recipient chooses a row.

use axum::extract::{Request, State};
use zajil_contract::sends::{ListRequest, ListRow, ListSection, SendList, SentShort};
use zajil_model::message::{self, List, Payload, Section, limits};

use super::request::require_one_recipient;
use super::typed::TypedSend;
use super::{DraftBody, show_sent};
use crate::auth::Authorized;
use crate::envelope::HandlerResult;
use crate::state::ApiState;

pub(super) async fn send_list(
    State(api): State<ApiState>,
    caller: Authorized<SendList>,
    request: Request,
) -> HandlerResult<SentShort> {
    let read =
        TypedSend::read_checked::<ListRequest>(&api, &caller, request, require_one_recipient);
    let (body, mut message) = read.await?;
    let list = List {
        title: body.title.0,
        description: body.description.0,
        button_text: body.button_text.0,
        footer_text: body.footer_text,
        sections: body.sections.0.into_iter().map(section).collect(),
    };
    message.report.add_model_errors(limits::check_list(&list));
    let sending = message.send_with(DraftBody::Other(Payload::List(Box::new(list))), |sent| {
        sent.to_json("List message queued successfully", show_sent(&sent))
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
