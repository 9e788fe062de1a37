//! Links between hidden ids and numbers, and the queue of those that the engine has not got yet.
//!
//! The library looks links up in its cache only, which would have to hold all of them. So the store
//! takes the place of that cache.

use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use whatsapp_rust::lid_pn_cache::{LearningSource, LidPnEntry};
use whatsapp_rust::wacore::store::error::Result;
use whatsapp_rust::wacore::store::traits::LidPnMappingEntry;
use whatsapp_rust::{CacheStore, Jid, anyhow};
use zajil_transport::device::DeviceWrite;

use super::{Store, Table};
use crate::person::Person;

/// Key of the queue's first and next position. The other keys of its table are positions.
const QUEUE: &str = "queue";

/// The hidden id, the number, when the link was learned, and from what. Every message reads
/// several, so the fields have no names.
#[derive(Serialize, Deserialize)]
struct Link(String, String, i64, String);

impl Store {
    /// Adds the address that is missing, if it is known.
    pub(crate) async fn complete(&self, person: Person) -> Result<Person> {
        let link = match (&person.hidden, &person.number) {
            (Some(jid), None) => self.link(Table::LinksByHiddenId, &jid.user).await?,
            (None, Some(jid)) => self.link(Table::LinksByNumber, &jid.user).await?,
            _ => None,
        };
        Ok(link.map_or(person, person_of))
    }

    pub(crate) async fn until_new_link(&self) {
        self.common.new_links.notified().await;
    }

    /// Returns the oldest links of the queue.
    pub(crate) async fn unreported_links(&self, limit: usize) -> Result<Vec<Person>> {
        let (first, next) = self.link_queue().await?;
        let mut people = Vec::new();
        for position in (first..next).take(limit) {
            let link = self
                .link(Table::UnreportedLinks, &position.to_string())
                .await?;
            people.push(link.map_or_default(person_of));
        }
        Ok(people)
    }

    pub(crate) async fn on_links_reported(&self, count: usize) -> Result<()> {
        let _changing = self.common.changing.lock().await;
        let (first, next) = self.link_queue().await?;
        let (table, end) = (Table::UnreportedLinks, first + count as u64);
        let mut writes = vec![table.record(QUEUE, &(end, next))?];
        writes.extend((first..end).map(|position| table.deletion(position.to_string())));
        self.write(writes)
    }

    /// Returns the deletions of the queued links that have one of these addresses.
    pub(super) async fn unreported_links_of(&self, jids: &[Jid]) -> Result<Vec<DeviceWrite>> {
        let (table, (first, next)) = (Table::UnreportedLinks, self.link_queue().await?);
        if first == next {
            return Ok(Vec::new());
        }
        let mut rows = self.scan(table).await?;
        rows.retain(|(_, row)| {
            zajil_msgpack::from_slice(row).is_ok_and(|Link(hidden, number, ..)| {
                jids.iter()
                    .any(|jid| jid.user == hidden || jid.user == number)
            })
        });
        Ok(rows
            .into_iter()
            .map(|(key, _)| table.deletion(key))
            .collect())
    }

    /// Returns the number of a hidden id, or the hidden id of a number.
    pub(super) async fn linked_user(&self, user: &str) -> Result<Option<String>> {
        match self.link(Table::LinksByHiddenId, user).await? {
            Some(link) => Ok(Some(link.phone_number)),
            None => Ok(self
                .link(Table::LinksByNumber, user)
                .await?
                .map(|link| link.lid)),
        }
    }

    pub(super) async fn link(&self, table: Table, key: &str) -> Result<Option<LidPnMappingEntry>> {
        let entry = |Link(lid, phone_number, at, learning_source)| LidPnMappingEntry {
            lid,
            phone_number,
            created_at: at,
            updated_at: at,
            learning_source,
        };
        Ok(self.read(table, key).await?.map(entry))
    }

    pub(super) async fn put_link(
        &self,
        hidden: &str,
        number: &str,
        at: i64,
        source: &str,
    ) -> Result<()> {
        let _changing = self.common.changing.lock().await;
        let link = Link(hidden.into(), number.into(), at, source.into());
        let mut writes = Vec::new();
        let before = self.link(Table::LinksByHiddenId, hidden).await?;
        let old_number = before.map(|link| link.phone_number);
        let is_new = old_number.as_deref() != Some(number);
        if is_new {
            let (first, next) = self.link_queue().await?;
            writes.push(Table::UnreportedLinks.record(next.to_string(), &link)?);
            writes.push(Table::UnreportedLinks.record(QUEUE, &(first, next + 1))?);
            writes.push(Table::LinksByHiddenId.record(hidden, &link)?);
            if let Some(old) = old_number
                && let Some(stale) = self.link(Table::LinksByNumber, &old).await?
                && stale.lid == hidden
            {
                writes.push(Table::LinksByNumber.deletion(old));
            }
        }
        let current = self.link(Table::LinksByNumber, number).await?;
        if current.is_none_or(|link| link.lid != hidden && link.created_at <= at) {
            writes.push(Table::LinksByNumber.record(number, &link)?);
        }
        self.write(writes)?;
        if is_new {
            self.common.new_links.notify_one();
        }
        Ok(())
    }

    async fn link_queue(&self) -> Result<(u64, u64)> {
        let ends = self.read(Table::UnreportedLinks, QUEUE).await?;
        Ok(ends.unwrap_or_default())
    }
}

#[async_trait]
impl CacheStore for Store {
    async fn get(&self, namespace: &str, key: &str) -> anyhow::Result<Option<Vec<u8>>> {
        let table = match namespace {
            "lid_pn_by_lid" => Table::LinksByHiddenId,
            "lid_pn_by_pn" => Table::LinksByNumber,
            _ => anyhow::bail!("unknown cache {namespace}"),
        };
        let Some(Link(hidden, number, at, source)) = self.read(table, key).await? else {
            return Ok(None);
        };
        let entry = LidPnEntry::with_timestamp(hidden, number, at, LearningSource::parse(&source));
        Ok(Some(serde_json::to_vec(&entry)?))
    }

    async fn set(
        &self,
        _namespace: &str,
        _key: &str,
        value: &[u8],
        _ttl: Option<Duration>,
    ) -> anyhow::Result<()> {
        let entry: LidPnEntry = serde_json::from_slice(value)?;
        let source = entry.learning_source.as_str();
        let put = self.put_link(&entry.lid, &entry.phone_number, entry.created_at, source);
        Ok(put.await?)
    }

    /// A link that leaves the cache stays true.
    async fn delete(&self, _namespace: &str, _key: &str) -> anyhow::Result<()> {
        Ok(())
    }

    async fn clear(&self, _namespace: &str) -> anyhow::Result<()> {
        Ok(())
    }
}

fn person_of(link: LidPnMappingEntry) -> Person {
    Person {
        number: Some(Jid::pn(link.phone_number)),
        hidden: Some(Jid::lid(link.lid)),
    }
}
