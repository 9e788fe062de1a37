//! The list of the columns that contacts have, and the deletion of one.

use askama::Template;
use zajil_client::Client;
use zajil_contract::contacts::{ColumnDeletion, DeleteContactColumn};

use super::columns::{BUILT_IN, names};
use super::selection::Unfinished;
use crate::failure::Outcome;
use crate::view::notice::Notice;
use crate::view::paging::{Page, ROWS};
use crate::visit::Visit;

const LIST: &str = "/console/contacts/columns";

#[derive(Template)]
#[template(path = "contacts/columns.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    page: Page<String>,
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let deletable = names(visit).await?.into_iter().skip(BUILT_IN).collect();
    // Each row has a dialog.
    let page = visit.page_of(deletable, ROWS / 2);
    visit.render(&ListPage { visit, page })
}

/// A script gets the progress after each step, and asks for the next one.
pub(crate) async fn delete(visit: &Visit) -> Outcome {
    // The steps are different requests, so they cannot share the key of the form.
    let api = visit.api().without_key();
    let mut cursor = visit.form.optional("cursor").map(str::to_owned);
    loop {
        let body = ColumnDeletion::fields()
            .column(visit.form.optional("column"))
            .cursor(&cursor);
        let reply = api.call(DeleteContactColumn::call(body)).await?;
        let Some(next) = reply.data.next_cursor.clone() else {
            return Notice::new(visit, &reply, "column_deleted", LIST).answer();
        };
        if visit.is_scripted() {
            return visit.render(&Unfinished {
                visit,
                progress: reply.data,
                fields: visit.form.query_at(&next),
            });
        }
        cursor = Some(next);
    }
}
