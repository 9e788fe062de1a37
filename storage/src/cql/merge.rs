//! Merges message lists and totals of several shards into one result.

use std::collections::BTreeMap;

use zajil_model::id::{InstanceId, MessageId, Shard};

use crate::query::{ListPage, ListRequest, MessageRecord, Totals, TotalsFilter};

/// Groups instances by shard.
pub(super) fn by_shard(instances: &[InstanceId]) -> BTreeMap<Shard, Vec<InstanceId>> {
    let mut shards: BTreeMap<Shard, Vec<InstanceId>> = BTreeMap::new();
    for instance in instances {
        shards.entry(instance.shard()).or_default().push(*instance);
    }
    shards
}

/// Adds up the counts of several shards. The instances keep the order of the request.
pub(super) fn totals(filter: &TotalsFilter, parts: Vec<Totals>) -> Totals {
    let mut all = Totals::default();
    for part in parts {
        all.add(part);
    }
    all.order_by(&filter.instances);
    all
}

/// Merges the message lists of several shards, reading one page of a shard at a time.
#[derive(Debug)]
pub(super) struct ListMerge {
    request: ListRequest,
    skipped: u64,
    messages: Vec<MessageRecord>,
    /// Messages of each shard that are not in the result yet, newest last, and the id before which
    /// the next page of the shard begins (`None` after its last page).
    pages: BTreeMap<Shard, (Vec<MessageRecord>, Option<MessageId>)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct PageQuery {
    pub(super) shard: Shard,
    pub(super) request: ListRequest,
}

impl ListMerge {
    /// Returns the merge with its first queries.
    pub(super) fn new(request: ListRequest) -> (Self, Vec<PageQuery>) {
        let queries = by_shard(&request.filter.instances)
            .into_keys()
            .map(|shard| PageQuery {
                shard,
                request: part(&request, shard, request.before),
            });
        let queries = queries.collect();
        let merge = Self {
            request,
            skipped: 0,
            messages: Vec::new(),
            pages: BTreeMap::new(),
        };
        (merge, queries)
    }

    /// Adds the page of a shard.
    pub(super) fn add_page(&mut self, shard: Shard, page: ListPage) {
        let mut messages = page.messages;
        messages.reverse();
        self.pages.insert(shard, (messages, page.next));
    }

    /// Moves the newest messages to the result. Returns a query if another page of a shard is
    /// needed, and `None` when the result is complete.
    pub(super) fn next_query(&mut self) -> Option<PageQuery> {
        let newest = |pages: &BTreeMap<Shard, (Vec<MessageRecord>, Option<MessageId>)>| {
            let heads = pages
                .iter()
                .filter_map(|(shard, (messages, _))| Some((messages.last()?.id(), *shard)));
            heads.max()
        };
        while self.messages.len() <= self.request.limit {
            let empty = self
                .pages
                .iter()
                .find(|(_, (messages, next))| messages.is_empty() && next.is_some());
            if let Some((shard, (_, next))) = empty {
                let (shard, next) = (*shard, *next);
                return Some(PageQuery {
                    shard,
                    request: part(&self.request, shard, next),
                });
            }
            let (_, shard) = newest(&self.pages)?;
            let record = self
                .pages
                .get_mut(&shard)
                .and_then(|(messages, _)| messages.pop());
            if self.skipped < self.request.skip {
                self.skipped += 1;
            } else {
                self.messages.extend(record);
            }
        }
        None
    }

    pub(super) fn page(mut self) -> ListPage {
        // One message above the limit shows that there is a next page.
        let is_full = self.messages.len() > self.request.limit;
        self.messages.truncate(self.request.limit);
        let next = self.messages.last().filter(|_| is_full);
        ListPage {
            next: next.map(MessageRecord::id),
            messages: self.messages,
        }
    }
}

/// Restricts a request to the instances of one shard.
fn part(request: &ListRequest, shard: Shard, before: Option<MessageId>) -> ListRequest {
    let mut filter = request.filter.clone();
    filter
        .instances
        .retain(|instance| instance.shard() == shard);
    ListRequest::new(filter, before, request.limit.max(1))
}
