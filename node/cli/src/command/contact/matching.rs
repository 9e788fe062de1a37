//! Changes all contacts that match a filter, and shows the progress.

use anyhow::{Result, ensure};
use clap::{ArgGroup, Args};
use serde_json::json;
use zajil_contract::contacts::{
    ContactProgress, DeleteMatchingContacts, MatchingContacts, stops_forgotten,
};
use zajil_contract::route::{Call, Fields, JsonRoute};

use super::choice::{Choice, Counts};
use super::group;
use crate::client::{Client, NodeClient};
use crate::input;
use crate::output::{self, shown};
use crate::progress::Progress;

/// The contacts that a command changes.
#[derive(Args, Debug)]
#[command(group(
    ArgGroup::new("contacts").args(["only", "search", "group", "all"]).required(true).multiple(true)
))]
pub struct Matching {
    #[command(flatten)]
    choice: Choice,
    /// Take every contact of the account.
    #[arg(long, conflicts_with_all = ["search", "group", "only"])]
    all: bool,
    /// Change nothing unless exactly so many contacts match.
    #[arg(long, value_name = "COUNT")]
    expect: Option<u64>,
}

impl Matching {
    pub(super) async fn delete(mut self, client: &NodeClient, json: bool) -> Result<()> {
        self.choice.counts_stops = true;
        let Counts { matched, stops, .. } = self.choice.count(client, None).await?;
        if let Some(warning) = stops_forgotten(stops) {
            output::warning(&warning.message);
        }
        if self.expect.is_none() {
            let question =
                format!("Matching contacts: {matched}. Delete them? This cannot be undone.");
            ensure!(
                !json && input::has_person() && input::confirm(&question)?,
                "nothing was deleted. Matching contacts: {matched}. To delete them, add --expect {matched}"
            );
            self.expect = Some(matched);
        }
        self.run_steps(client, &DeleteMatchingContacts::call, json)
            .await
    }

    pub(super) async fn change<R: JsonRoute<Data = ContactProgress>>(
        mut self,
        client: &NodeClient,
        call: &dyn Fn(Fields<MatchingContacts>) -> Call<R>,
        json: bool,
    ) -> Result<()> {
        self.choice.check_filter(client).await?;
        self.run_steps(client, call, json).await
    }

    /// The caller has printed the warnings of the filter, which the steps only repeat.
    async fn run_steps<R: JsonRoute<Data = ContactProgress>>(
        self,
        client: &NodeClient,
        call: &dyn Fn(Fields<MatchingContacts>) -> Call<R>,
        json: bool,
    ) -> Result<()> {
        let mut body = MatchingContacts::fields()
            .search(self.choice.search)
            .group_id(group::find(client, self.choice.group.as_deref()).await?)
            .only(&self.choice.filter.only)
            .date_order(&self.choice.filter.date_order)
            .all(self.all)
            .expected(self.expect);
        let mut progress = Progress::new(Some(0), "contacts");
        let last = loop {
            let step = client.call(call(body.clone())).await?.data;
            let Some(cursor) = &step.next_cursor else {
                break step;
            };
            body = body.cursor(cursor);
            progress.set_total(step.total);
            progress.set(
                step.checked,
                if step.is_counting { "counted" } else { "done" },
            );
        };
        drop(progress);
        print_result(&last, json)
    }
}

/// Prints how many contacts have matched, and how many of them were changed.
pub(super) fn print_result(last: &ContactProgress, json: bool) -> Result<()> {
    let ContactProgress {
        matched, changed, ..
    } = last;
    let text = output::aligned(&[("matched", shown(matched)), ("changed", shown(changed))]);
    let result = json!({ "matched": matched, "changed": changed });
    output::print_either(&result, &text, json)
}
