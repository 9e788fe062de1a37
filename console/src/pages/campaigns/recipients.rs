//! The second step of a new campaign: the columns of its list, and what would be sent to whom.

use askama::Template;
use axum::body::Body;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use serde::Deserialize;
use serde_json::{Value, json};

use super::create::with_message;
use super::detail::Cost;
use crate::api::Reply;
use crate::failure::{Failure, Outcome};
use crate::pages::composer::Composer;
use crate::view::counts::Count;
use crate::view::preview::Preview;
use crate::view::trouble::RefusedRow;
use crate::visit::Visit;

#[derive(Deserialize)]
struct List {
    columns: Vec<String>,
    #[serde(default)]
    recipient_column: String,
    counts: Rows,
    refused: Vec<RefusedRow>,
    samples: Vec<Sample>,
    cost: Option<Cost>,
}

#[derive(Deserialize)]
struct Rows {
    taken: Count,
    duplicates: Count,
    suppressed: Count,
    refused: Count,
}

#[derive(Deserialize)]
struct Sample {
    recipient: String,
    text: String,
}

#[derive(Template)]
#[template(path = "campaigns/checked.html")]
struct Checked<'a> {
    v: &'a Visit,
    composer: Composer,
    columns: Vec<String>,
    list: Option<List>,
    warnings: Vec<String>,
}

pub(crate) async fn check(v: &Visit) -> Outcome {
    let composer = Composer::submitted(v).await?;
    let mut checked = Checked {
        v,
        composer,
        columns: Vec::new(),
        list: None,
        warnings: Vec::new(),
    };
    if let Some(file) = v.form.take_file() {
        let reply = preview(v, &with_message(v, &checked.composer, json!({})), file).await?;
        let list: List = reply.read()?;
        checked.columns.clone_from(&list.columns);
        (checked.list, checked.warnings) = (Some(list), reply.warnings);
    } else if v.form.has("group_id") {
        checked.columns = vec!["name".to_owned(), "label".to_owned()];
    }
    v.render(&checked)
}

impl List {
    /// The label of the choice that leaves the phone column to the API.
    fn found_column(&self, v: &Visit) -> String {
        if v.form.has("recipient_column") {
            v.t("Automatic").to_owned()
        } else {
            v.with("{} (automatic)", &self.recipient_column)
        }
    }
}

impl Checked<'_> {
    /// Recipients with their messages.
    fn samples(&self) -> Vec<(&str, Preview)> {
        let blank = self.composer.preview(self.v);
        let filled = |text: &str| blank.with_sample(&text.replace('⟦', "{{").replace('⟧', "}}"));
        self.list
            .iter()
            .flat_map(|list| &list.samples)
            .map(|it| (&*it.recipient, filled(&it.text)))
            .collect()
    }
}

async fn preview(v: &Visit, batch: &Value, file: Body) -> Result<Reply, Failure> {
    let boundary = crate::form::random_text();
    let part =
        |name| format!("--{boundary}\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n");
    let text = |text: String| stream::iter([Ok(Bytes::from(text))]);
    let fields = format!(
        "{}{batch}\r\n{}{}\r\n{}",
        part("batch"),
        part("worksheet"),
        v.form.text("worksheet"),
        part("file")
    );
    let form = text(fields)
        .chain(file.into_data_stream())
        .chain(text(format!("\r\n--{boundary}--\r\n")));
    v.upload(
        "/batches/preview",
        &format!("multipart/form-data; boundary={boundary}"),
        Body::from_stream(form),
    )
    .await
}
