//! Finds out what the other messages of its person say about a row.
//!
//! At their turn, the few people who are next are searched. A check of all rows reads each earlier
//! batch once instead.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rustc_hash::FxHashSet;
use zajil_actors_reading::BLOCK_ROWS;
use zajil_actors_runtime::read_cache::{Lifetime, ReadCache};
use zajil_actors_runtime::rows::read_all;
use zajil_model::batch::audience::{Audience, EarlierRows, SourceKind};
use zajil_model::batch::auto_retry::{PastMessage, is_overtaken};
use zajil_model::batch::turn::{EarlierOutcome, History};
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::message::MessageRef;
use zajil_model::people::address::Address;
use zajil_storage::{ListFilter, ListRequest, MessageRecord};

use super::RowJudge;
use crate::attempts::Campaign;
use crate::rows::people::Person;
use crate::types::{BatchError, BatchPorts};

/// How many of a person's newest messages an automatic retry reads. It comes about a day after its
/// row, and even a long conversation has fewer messages in that time.
const MAX_RECENT: usize = 200;

/// By how much a row may be dated before its batch, if a clock was wrong.
const CLOCK_ERROR: Duration = Duration::from_hours(24);

/// More accounts than have an automatic retry running on one node.
const CACHED_ACCOUNTS: usize = 1_000;

/// The instances of each account, each with whether it is simulated. All instances of a retry ask
/// for them about once a second, and there may be thousands.
#[derive(Debug)]
pub(crate) struct AccountInstances(ReadCache<AccountId, Arc<[(InstanceId, bool)]>, BatchError>);

/// The people who have the outcomes that a batch takes or excludes.
#[derive(Debug, Default)]
pub(crate) struct EarlierPeople {
    wanted: Selected,
    excluded: Selected,
}

#[derive(Debug, Default)]
struct Selected {
    /// The people, each listed by their [key](Person::key).
    people: FxHashSet<u64>,
    /// Whether retention has deleted rows of the earlier batches.
    has_gaps: bool,
}

impl AccountInstances {
    pub(crate) fn new(ports: &BatchPorts) -> Self {
        Self(ReadCache::new(
            CACHED_ACCOUNTS,
            Lifetime::SETTINGS,
            &ports.clock,
            &ports.tracker,
        ))
    }
}

impl EarlierPeople {
    pub(crate) fn history(&self, person: &Person) -> History {
        let has = |set: &Selected| person.keys().any(|key| set.people.contains(&key));
        History {
            outcome: match (has(&self.wanted), self.wanted.has_gaps) {
                (true, _) => EarlierOutcome::Wanted,
                (false, false) => EarlierOutcome::Other,
                (false, true) => EarlierOutcome::Missing,
            },
            is_excluded: has(&self.excluded),
            is_overtaken: false,
        }
    }

    /// Whether anybody without a row may be one of the excluded people whom retention has deleted.
    pub(crate) const fn has_lost_exclusions(&self) -> bool {
        self.excluded.has_gaps
    }
}

impl RowJudge<'_> {
    /// `on_rows` gets the number of rows after each read.
    pub(crate) async fn read_earlier(
        &mut self,
        on_rows: &(dyn Fn(usize) + Sync),
    ) -> Result<(), BatchError> {
        self.earlier = Some(EarlierPeople {
            wanted: self.select(self.rules.audience(), on_rows).await?,
            excluded: self.select(self.rules.exclude(), on_rows).await?,
        });
        Ok(())
    }

    pub(super) async fn histories(
        &self,
        rows: &[MessageRef],
        people: &[Vec<Address>],
    ) -> Result<Vec<History>, BatchError> {
        let (audience, exclude) = (self.rules.audience(), self.rules.exclude());
        let mut histories = vec![History::default(); rows.len()];
        // Only a reaction can end. Nobody leaves the other outcomes.
        let has_reactions = audience.can_lose(SourceKind::Batch);
        if let Some(earlier) = &self.earlier {
            if has_reactions || !exclude.batches.is_empty() {
                let own = Vec::from_iter(people.iter().map(|person| person[0].clone()));
                let people = self.batches.people(self.record.account, &own).await?;
                for (person, history) in people.iter().zip(&mut histories) {
                    *history = earlier.history(person);
                    if !has_reactions {
                        history.outcome = EarlierOutcome::Missing;
                    }
                }
            }
        } else {
            let wanted = if has_reactions {
                &audience.batches[..]
            } else {
                &[]
            };
            self.search_outcomes((wanted, &exclude.batches), people, &mut histories)
                .await?;
            if self.record.is_automatic_retry() {
                self.search_marketing(rows, &mut histories).await?;
            }
        }
        Ok(histories)
    }

    async fn select(
        &self,
        sources: &Audience,
        on_rows: &(dyn Fn(usize) + Sync),
    ) -> Result<Selected, BatchError> {
        let (account, sources) = (self.record.account, sources.only_batches());
        let reader = self.batches.read_audience(account, &sources);
        let mut reader = reader.for_batch(self.record).for_exclusion();
        let mut people = FxHashSet::default();
        while let Some(rows) = reader.next_block().await? {
            on_rows(rows.len());
            let block = self.batches.people_of(account, &rows).await?;
            people.extend(block.iter().flat_map(Person::keys));
        }
        let has_gaps = !reader.gaps.deleted.is_empty();
        Ok(Selected { people, has_gaps })
    }

    pub(super) async fn search_outcomes(
        &self,
        (wanted, excluded): (&[EarlierRows], &[EarlierRows]),
        people: &[Vec<Address>],
        histories: &mut [History],
    ) -> Result<(), BatchError> {
        let sources = Vec::from_iter(wanted.iter().chain(excluded));
        if sources.is_empty() {
            return Ok(());
        }
        let mut campaigns = read_all(sources.iter().map(|rows| self.campaign_of(rows))).await?;
        let found = self.messages_in(&campaigns, people).await?;
        let ignored = Vec::from_iter(
            [Some(self.record.id), self.record.replaces()]
                .into_iter()
                .flatten(),
        );
        for (index, (source, campaign)) in sources.iter().zip(&mut campaigns).enumerate() {
            let (mut owners, mut own) = (Vec::new(), Vec::new());
            for (person, messages) in found.iter().enumerate() {
                own.extend(campaign.add_found(messages, &ignored));
                owners.resize(own.len(), person);
            }
            let best = campaign.best_of(&own).await?;
            for ((person, row), best) in owners.into_iter().zip(&own).zip(&best) {
                let history = &mut histories[person];
                let has_outcome = source.selects_among(&row.state, &best.state);
                if index >= wanted.len() {
                    history.is_excluded |= has_outcome;
                } else if has_outcome {
                    history.outcome = EarlierOutcome::Wanted;
                } else if history.outcome == EarlierOutcome::Missing {
                    history.outcome = EarlierOutcome::Other;
                }
            }
        }
        Ok(())
    }

    async fn campaign_of(&self, rows: &EarlierRows) -> Result<Campaign, BatchError> {
        let source = self
            .batches
            .current_record(self.record.account, rows.batch)
            .await?;
        if rows.with_attempts {
            return Ok(self.batches.members(&source).await?);
        }
        Ok(Campaign::alone(source, &self.batches.0.ports.queries))
    }

    /// Returns the messages of each person that the instances of the campaigns have.
    async fn messages_in(
        &self,
        campaigns: &[Campaign],
        people: &[Vec<Address>],
    ) -> Result<Vec<Vec<MessageRecord>>, BatchError> {
        let batches = || campaigns.iter().flat_map(|campaign| &campaign.members);
        let instances = BTreeSet::from_iter(batches().flat_map(|batch| batch.instances()));
        let mut ids = BTreeSet::from_iter(batches().map(|batch| batch.id));
        let filter = &ListFilter {
            instances: Vec::from_iter(instances),
            account: Some(self.record.account),
            from: batches()
                .map(|batch| batch.life().created_at - CLOCK_ERROR)
                .min(),
            batch: ids.pop_first().filter(|_| ids.is_empty()),
            ..ListFilter::default()
        };
        let search = async |person: &Vec<Address>| {
            let mut messages = Vec::new();
            for address in person {
                let mut request = ListRequest::new(filter.clone(), None, BLOCK_ROWS);
                request.filter.recipient = Some(address.clone());
                loop {
                    let page = self.batches.0.ports.queries.list(request.clone()).await?;
                    messages.extend(page.messages);
                    let Some(next) = page.next else { break };
                    request.before = Some(next);
                }
            }
            Ok::<_, BatchError>(messages)
        };
        read_all(Vec::from_iter(people.iter().map(&search))).await
    }

    /// Meta counts attempts for each person. Without this search, the retries of a daily offer would
    /// come hours after the person's last refusal, and finally deliver several days' offers at once.
    async fn search_marketing(
        &self,
        rows: &[MessageRef],
        histories: &mut [History],
    ) -> Result<(), BatchError> {
        let instances = self.similar_instances().await?;
        let searches = Vec::from_iter(rows.iter().map(|row| {
            let person = row.message().recipient.clone();
            let filter = ListFilter::of_person(self.record.account, instances.clone(), person);
            self.batches
                .0
                .ports
                .queries
                .list(ListRequest::new(filter, None, MAX_RECENT))
        }));
        for ((row, page), history) in rows.iter().zip(read_all(searches).await?).zip(histories) {
            let original = row.message().copy_of.unwrap_or(row.id());
            let past = page.messages.iter().filter_map(|other| {
                // A message that was prepared and then cancelled has a time, but no attempt that counts.
                let state = &other.state;
                let tried_at = state
                    .first_attempt_at
                    .filter(|_| state.counted_attempts() > 0);
                Some(PastMessage {
                    attempted_at: state.sent_at.or(tried_at)?,
                    purpose: other.to_ref().purpose(),
                    is_of_row: other.original() == original,
                })
            });
            history.is_overtaken = is_overtaken(past);
        }
        Ok(())
    }

    /// A message of a simulated number has not reached a real person.
    async fn similar_instances(&self) -> Result<Vec<InstanceId>, BatchError> {
        let (directory, account) = (&self.batches.0.ports.directory, self.record.account);
        let read = || {
            let directory = directory.clone();
            async move {
                let ids = directory.instance_ids(account).await?;
                let all = directory.instances_at(account, &ids).await?;
                Ok(all
                    .iter()
                    .map(|instance| (instance.id, instance.is_simulated()))
                    .collect())
            }
        };
        let all = self.batches.0.instances.0.get(&account, read).await?;
        let similar = all
            .iter()
            .filter(|(_, is_simulated)| *is_simulated == self.record.is_simulated());
        Ok(similar.map(|(id, _)| *id).collect())
    }
}
