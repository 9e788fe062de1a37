//! The second step of a new campaign: the columns of its list, and what would be sent to whom.

use askama::Template;
use axum::body::Body;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use zajil_client::{Client, Reply};
use zajil_contract::batches::{Preview as ListPreview, PreviewBatch};

use super::create::entered_message;
use crate::failure::{Failure, Outcome};
use crate::pages::composer::Composer;
use crate::view::OrEmpty;
use crate::view::counts::Quantity;
use crate::view::preview::Preview;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "campaigns/checked.html")]
struct Checked<'a> {
    visit: &'a Visit,
    composer: Composer,
    columns: Vec<String>,
    list: Option<ListPreview>,
    warnings: Vec<String>,
}

pub(crate) async fn check(visit: &Visit) -> Outcome {
    let composer = Composer::submitted(visit).await?;
    let mut checked = Checked {
        visit,
        composer,
        columns: Vec::new(),
        list: None,
        warnings: Vec::new(),
    };
    if let Some(file) = visit.form.take_file() {
        let reply = preview(visit, &checked.composer, file).await?;
        checked.columns.clone_from(&reply.data.columns);
        (checked.list, checked.warnings) = (Some(reply.data), reply.warnings);
    } else if visit.form.has("group_id") {
        // The variables that a contact has.
        checked.columns = vec!["name".to_owned(), "label".to_owned()];
    }
    visit.render(&checked)
}

impl Checked<'_> {
    /// The label of the choice that leaves the phone column to the API.
    fn found_column(&self, list: &ListPreview) -> String {
        let visit = self.visit;
        if visit.form.has("recipient_column") {
            visit.translate("Automatic").to_owned()
        } else {
            visit.translate_with("{} (automatic)", &list.recipient_column)
        }
    }

    /// Recipients with their messages.
    fn samples(&self) -> Vec<(&str, Preview)> {
        let blank = self.composer.preview(self.visit);
        let filled = |text: &str| blank.with_sample(&text.replace('⟦', "{{").replace('⟧', "}}"));
        self.list
            .iter()
            .flat_map(|list| &list.samples)
            .map(|sample| (&*sample.recipient, filled(&sample.text)))
            .collect()
    }
}

/// The multipart form is written by hand, so that the file flows through it.
async fn preview(
    visit: &Visit,
    composer: &Composer,
    file: Body,
) -> Result<Reply<ListPreview>, Failure> {
    let batch = entered_message(visit, composer).into_json();
    let boundary = crate::form::random_text();
    let part =
        |name| format!("--{boundary}\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n");
    let text = |text: String| stream::iter([Ok(Bytes::from(text))]);
    let fields = format!(
        "{}{batch}\r\n{}{}\r\n{}",
        part("batch"),
        part("worksheet"),
        visit.form.text("worksheet"),
        part("file")
    );
    let form = text(fields)
        .chain(file.into_data_stream())
        .chain(text(format!("\r\n--{boundary}--\r\n")));
    let content_type = format!("multipart/form-data; boundary={boundary}");
    let (api, form) = (visit.api(), Body::from_stream(form));
    api.upload(PreviewBatch::call(), &content_type, form).await
}
