//! What the routes that take a list or change many rows cost the database, for each of their items.
//!
//! With the embedded store, a route that handles its items one by one is fast, so no other test
//! notices it. In a cluster, each item then takes a round trip, and its conditional writes compete
//! for their partition until they time out. Each measurement also checks that the work was done.

mod campaigns;
mod contacts;
mod meter;

use std::ops::Range;

use anyhow::Result;
use serde_json::Value;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::load::phone_number;
use zajil_tests::operator::Pace;

use meter::{Cost, Meter};

/// Enough items that what a request costs only once does not decide.
const ITEMS: u32 = 1_000;

/// The budget of a route that reads and writes in blocks. A single request or Paxos round for each
/// item exceeds it.
const IN_BLOCKS: (u32, Cost) = (
    ITEMS,
    Cost {
        requests: 0.8,
        paxos_rounds: 0.05,
    },
);

/// Routes whose list is part of one setting, template or message, or has at most five people.
const SHORT_LISTS: [&str; 16] = [
    "create_api_key",
    "create_channel_template",
    "create_webhook",
    "edit_channel_template",
    "send_buttons",
    "send_contact",
    "send_list",
    "send_poll",
    "send_template",
    "test_batch",
    "test_draft",
    "update_account",
    "update_api_key",
    "update_webhook",
    // A file without items.
    "upload_media",
    // Asks WhatsApp through a linked phone.
    "check_numbers",
];

#[tokio::test(flavor = "multi_thread")]
async fn routes_with_many_items_keep_their_budgets() -> Result<()> {
    let builder = ClusterBuilder::new().paces(vec![Pace::new(1_000.0, 1_000)]);
    let meter = Meter::new(builder.start("budgets").await?).await?;

    Box::pin(contacts::import(&meter)).await?;
    Box::pin(campaigns::send(&meter)).await?;
    Box::pin(campaigns::upload(&meter)).await?;
    Box::pin(campaigns::copy_audiences(&meter)).await?;
    Box::pin(campaigns::fill_from_draft(&meter)).await?;
    Box::pin(contacts::change_members(&meter)).await?;
    Box::pin(contacts::opt_out(&meter)).await?;
    Box::pin(contacts::delete(&meter)).await?;

    meter.finish(&SHORT_LISTS)
}

/// Returns a list with one further column, which has the same cell in every row.
fn list(people: Range<u32>, column: &str, cell: &str) -> String {
    let rows = people.map(|person| format!("{},{cell}", phone_number(person)));
    format!("phone,{column}\n{}\n", Vec::from_iter(rows).join("\n"))
}

/// Returns a list in which only the first row has a phone number. That row changes no contact.
fn invalid_list() -> String {
    let rows = Vec::from_iter((0..ITEMS).map(|row| format!("unknown {row},Abha")));
    list(0..1, "City", "Abha") + &rows.join("\n")
}

/// Counts the rows of a downloaded file, without its header.
fn rows_of(file: &Value) -> u32 {
    file.as_str().unwrap_or_default().lines().skip(1).count() as u32
}
