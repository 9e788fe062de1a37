//! Lists, exports and counts the contacts that match a filter.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Result;
use clap::Args;
use serde_json::json;
use zajil_client::Reply;
use zajil_contract::contacts::{Contact, ExportContacts, ListContacts, ScanContacts};
use zajil_contract::lists::{DateOrder, ValueCount};
use zajil_model::contacts::column::value_key;

use super::group;
use crate::client::{Client, NodeClient};
use crate::command::download::{Readers, download};
use crate::command::filter::FilterArgs;
use crate::command::list_file::warnings::BlockWarnings;
use crate::output::{self, Column, columns};
use crate::progress::Progress;

const VALUE_COLUMNS: &[Column<ValueCount>] = columns! { |count|
    "value" => count.value,
    "contacts" => count.rows,
};

/// The options that choose contacts.
#[derive(Args, Debug)]
pub struct Choice {
    /// Only contacts with this text in their name, phone number or label.
    #[arg(long, value_name = "TEXT")]
    pub search: Option<String>,
    /// Only contacts of this group.
    #[arg(long, allow_negative_numbers = true)]
    pub group: Option<String>,
    /// Conditions on the columns.
    #[command(flatten)]
    pub filter: FilterArgs,
    /// Whether a count also finds the contacts whose deletion would forget a stop.
    #[arg(skip)]
    pub counts_stops: bool,
}

#[derive(Default)]
pub(super) struct Counts {
    pub(super) matched: u64,
    pub(super) stops: u64,
    /// By the key of the value, because each step has its own spelling of it.
    values: BTreeMap<String, ValueCount>,
    has_more_values: bool,
    /// Numbers of cells by their column.
    uncompared: BTreeMap<String, u64>,
}

impl Choice {
    pub(super) async fn list(
        mut self,
        client: &NodeClient,
        limit: usize,
    ) -> Result<Reply<Vec<Contact>>> {
        let group = group::find(client, self.group.as_deref()).await?;
        loop {
            let call = ListContacts::call()
                .search(&self.search)
                .group_id(group)
                .only(&self.filter.only)
                .date_order(&self.filter.date_order);
            match client.list(call, limit).await {
                Err(error) => self.filter.ask_date_order(error.into())?,
                Ok(contacts) => return Ok(contacts),
            }
        }
    }

    pub(super) async fn export(mut self, client: &NodeClient, file: Option<&Path>) -> Result<()> {
        self.check_filter(client).await?;
        let call = ExportContacts::call()
            .search(&self.search)
            .group_id(group::find(client, self.group.as_deref()).await?)
            .only(&self.filter.only)
            .date_order(&self.filter.date_order);
        download(client, call, file, Readers::Owner).await
    }

    /// Prints the warnings of the filter and asks its question, before a command acts on it.
    pub(super) async fn check_filter(&mut self, client: &NodeClient) -> Result<()> {
        if !self.filter.only.is_empty() {
            self.count(client, None).await?;
        }
        Ok(())
    }

    pub(super) async fn print_count(
        mut self,
        client: &NodeClient,
        by: Option<&str>,
        json: bool,
    ) -> Result<()> {
        let counts = self.count(client, by).await?;
        let mut values = Vec::from_iter(counts.values.into_values());
        values.sort_by_key(|count| Reverse(count.rows));
        if counts.has_more_values {
            output::warning(
                "The column has too many different values, so not all contacts are counted here.",
            );
        }
        let text = match by {
            Some(_) => output::table(&values, VALUE_COLUMNS),
            None => format!("{}\n", counts.matched),
        };
        let result = json!({
            "matched": counts.matched, "values": values,
            "has_more_values": counts.has_more_values, "uncompared": counts.uncompared,
        });
        output::print_either(&result, &text, json)
    }

    pub(super) async fn count(&mut self, client: &NodeClient, by: Option<&str>) -> Result<Counts> {
        loop {
            match self.scan(client, by).await {
                Err(error) => self.filter.ask_date_order(error)?,
                counts => return counts,
            }
        }
    }

    async fn scan(&self, client: &NodeClient, by: Option<&str>) -> Result<Counts> {
        let call = ScanContacts::call()
            .search(&self.search)
            .group_id(group::find(client, self.group.as_deref()).await?)
            .only(&self.filter.only)
            .date_order(&self.filter.date_order)
            .count_stops(self.counts_stops.then_some(true))
            .column(by);
        let is_given = |order: &DateOrder| self.filter.date_order == Some((*order).into());
        let order = DateOrder::ALL.into_iter().find(is_given);
        let (mut counts, mut checked, mut before) = (Counts::default(), 0, None::<u64>);
        let (mut progress, mut warnings) = (
            Progress::new(Some(0), "contacts read"),
            BlockWarnings::default(),
        );
        loop {
            let reply = client.call(call.clone().before(before)).await?;
            warnings.add(&reply.causes);
            let step = reply.data;
            counts.matched += step.matched;
            counts.stops += step.stops.unwrap_or_default();
            counts.has_more_values |= step.has_more_values;
            for count in step.values {
                let known = counts.values.entry(value_key(&count.value, order));
                known
                    .and_modify(|known| known.rows += count.rows)
                    .or_insert(count);
            }
            for cells in step.uncompared {
                *counts.uncompared.entry(cells.column).or_default() += cells.cells;
            }
            (checked, before) = (checked + step.checked, step.next_before);
            if before.is_none() {
                break;
            }
            progress.set_total(step.total);
            progress.set(checked, "");
        }
        drop(progress);
        warnings.print();
        Ok(counts)
    }
}
