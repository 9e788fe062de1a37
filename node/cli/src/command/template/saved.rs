//! Saved texts: messages with variables that only Zajil stores.

use anyhow::Result;
use zajil_contract::templates::{
    CreateTemplate, GetTemplate, ListTemplates, NewTemplate, Template,
};

use crate::client::{Client, NodeClient};
use crate::input;
use crate::output::{self, Column, columns, shown_time};

/// All but the content.
const LIST_COLUMNS: &[Column<Template>] = DETAIL_COLUMNS.split_at(DETAIL_COLUMNS.len() - 1).0;

const DETAIL_COLUMNS: &[Column<Template>] = columns! { |template|
    "id" => template.id,
    "name" => template.name,
    "variables" => template.variables,
    "created" => shown_time(template.created_at),
    "content" => template.content,
};

pub(super) async fn list(client: &NodeClient, limit: u32, json: bool) -> Result<()> {
    let texts = client.list(ListTemplates::call(), limit as usize).await?;
    output::print_table(&texts, LIST_COLUMNS, json)
}

pub(super) async fn find(client: &NodeClient, name: &str) -> Result<Option<u64>> {
    let texts = client.list(ListTemplates::call(), usize::MAX).await?.data;
    Ok(texts
        .iter()
        .find(|text| text.name == name)
        .map(|text| text.id))
}

pub(super) async fn show(client: &NodeClient, id: u64, json: bool) -> Result<()> {
    let text = client.call(GetTemplate::call(id)).await?;
    output::print_record(&text, DETAIL_COLUMNS, json)
}

pub(super) async fn create(
    client: &NodeClient,
    name: &str,
    content: String,
    json: bool,
) -> Result<()> {
    let body = NewTemplate::fields()
        .name(name)
        .content(input::text(content)?);
    let text = client.call(CreateTemplate::call(body)).await?;
    output::print_record(&text, DETAIL_COLUMNS, json)
}
