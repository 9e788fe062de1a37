//! Reads the table `rows` directly, for effects that the API does not show at once.

use anyhow::Result;
use futures_util::TryStreamExt as _;
use scylla::client::session_builder::SessionBuilder;

use super::setup::Journey;

/// Whether the value of any row contains a text.
pub(super) async fn contain(journey: &Journey, text: &str) -> Result<bool> {
    Ok(count(journey, "value", text).await? > 0)
}

/// Counts the places of the daily limit that the nodes have written to their journals.
pub(super) async fn spent_places(journey: &Journey) -> Result<usize> {
    count(journey, "part", "spent places").await
}

async fn count(journey: &Journey, column: &str, text: &str) -> Result<usize> {
    let config = journey.cluster().config();
    let builder = SessionBuilder::new().known_nodes(config.cql().contact_points());
    let builder = builder.fetch_schema_metadata(false);
    let session = Box::pin(builder.build()).await?;
    let query = format!("SELECT {column} FROM {}.rows", config.keyspace());
    let pages = Box::pin(session.query_iter(query, ())).await?;
    let (mut rows, mut count) = (pages.rows_stream::<(Vec<u8>,)>()?, 0);
    while let Some((bytes,)) = rows.try_next().await? {
        count += usize::from(String::from_utf8_lossy(&bytes).contains(text));
    }
    Ok(count)
}
