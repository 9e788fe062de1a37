//! Reads an audience as the rows of a list: first its batches, then its contacts.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::{slice, vec};

use rustc_hash::FxHashMap;
use zajil_actors_reading::{BLOCK_BYTES, BLOCK_ROWS, NewRow, RowSource, UploadRow};
use zajil_model::batch::BatchRecord;
use zajil_model::batch::attempts::Standing;
use zajil_model::batch::audience::{Audience, EarlierRows, RowOutcome, SourceKind};
use zajil_model::batch::order::Bookmark;
use zajil_model::id::{AccountId, BatchId, ContactId};
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::time::Timestamp;
use zajil_storage::{MessageRecord, StoreError};

use crate::Batches;
use crate::attempts::{Campaign, inherits_definition, is_attempt, is_in_audiences};
use crate::definition::store;
use crate::rows::cells::CellReader;
use crate::rows::list_order::{Cursor, ListOrder};
use crate::types::BatchError;
use contacts::{ContactHeader, ContactTest, GroupSource};
use kept_rows::KeptRows;

mod answers;
pub(super) mod contacts;
pub(crate) mod excluded;
pub(crate) mod kept_rows;

/// A person who is in several sources comes several times.
#[derive(Debug)]
pub struct AudienceReader<'a> {
    batches: &'a Batches,
    account: AccountId,
    unread_batches: slice::Iter<'a, EarlierRows>,
    unread_groups: vec::IntoIter<Option<i64>>,
    source: Option<Source<'a>>,
    /// An exclusion needs no columns, and also covers rows that another attempt has.
    is_exclusion: bool,
    /// The batch that takes the rows.
    target: Option<Box<BatchRecord>>,
    rows: u64,
    /// The number of the present source, as a [`Bookmark`] counts.
    source_number: usize,
    /// Where the next source goes on, if an earlier attempt has read a part of it.
    position: Option<u64>,
    pub gaps: Gaps,
}

/// What the sender should know about the batches that were read so far.
#[derive(Debug, Default)]
pub struct Gaps {
    /// Number of refused rows that were taken from a replaced draft, with their errors.
    pub kept_refusals: u64,
    /// Batches with rows whose columns are not stored.
    pub without_cells: BTreeSet<BatchId>,
    /// Numbers of rows that retention has deleted, whatever their outcome was.
    pub deleted: BTreeMap<BatchId, u64>,
    /// Numbers of unsent rows that were left out, because another attempt has them.
    pub in_other_attempts: BTreeMap<BatchId, u64>,
    /// Numbers of rows that were taken although their people have the campaign, or are going to.
    pub repeated: BTreeMap<BatchId, u64>,
}

#[derive(Debug)]
enum Source<'a> {
    Batch(Box<BatchSource<'a>>),
    Group(Box<GroupSource<'a>>),
    Kept(Box<KeptRows>),
}

#[derive(Debug)]
struct BatchSource<'a> {
    wanted: &'a EarlierRows,
    messages: ListOrder,
    cursor: Cursor,
    cells: Option<CellReader>,
    /// Rows that are read, each with the message that counts for it.
    ahead: VecDeque<(MessageRecord, MessageRecord)>,
    /// `None` if the other attempts make no difference.
    campaign: Option<Campaign>,
    /// Whether unsent rows are left out if another attempt has them.
    skips_held_rows: bool,
    /// Whether the rows that nobody has are taken as copies, of which only one is sent.
    is_attempt: bool,
    /// The audience of the batch, if the copies are checked against it.
    inherited: Option<Audience>,
    accepted: u64,
    is_to_contacts: bool,
    /// Set if the rows that were made from contacts get the current values of those.
    header: Option<ContactHeader>,
    /// To what the lists of the batch say no, by the hash of a consent key.
    declined: FxHashMap<u64, OptOutScope>,
}

impl Batches {
    pub fn read_audience<'a>(
        &'a self,
        account: AccountId,
        audience: &'a Audience,
    ) -> AudienceReader<'a> {
        AudienceReader {
            batches: self,
            account,
            unread_batches: audience.batches.iter(),
            unread_groups: audience.groups_to_read().into_iter(),
            source: None,
            is_exclusion: false,
            target: None,
            rows: 0,
            source_number: 0,
            position: None,
            gaps: Gaps::default(),
        }
    }
}

impl<'a> AudienceReader<'a> {
    /// Returns rows of one source, or `None` after the last source.
    pub async fn next_block(&mut self) -> Result<Option<Vec<UploadRow>>, BatchError> {
        self.next_block_with(&mut |_, _| true).await
    }

    /// Like [`Self::next_block`], but a contact that fails the test becomes a blank row.
    pub async fn next_block_with(
        &mut self,
        takes: &mut ContactTest<'_>,
    ) -> Result<Option<Vec<UploadRow>>, BatchError> {
        loop {
            let mut block = match &mut self.source {
                Some(Source::Batch(batch)) => {
                    let mut rows = batch.next_block(&mut self.gaps).await?;
                    if !self.is_exclusion {
                        Box::pin(batch.follow_contacts(self.batches, self.account, &mut rows))
                            .await?;
                    }
                    rows
                }
                Some(Source::Group(group)) => group.next_block(takes).await?,
                Some(Source::Kept(kept)) => kept.next_block(&mut self.gaps).await?,
                None => Vec::new(),
            };
            // Kept rows have their lines, and the rows behind them get the same ones as before.
            if !matches!(self.source, Some(Source::Kept(_))) {
                for row in &mut block {
                    self.rows += 1;
                    row.source.line = Some(self.rows);
                }
            }
            if !block.is_empty() {
                return Ok(Some(block));
            }
            self.source = self.next_source().await?;
            if self.source.is_none() {
                return Ok(None);
            }
        }
    }

    /// Lets the rows that a replacement keeps come before those of the audience.
    pub(super) fn begin_with(&mut self, kept: Box<KeptRows>) {
        self.source = Some(Source::Kept(kept));
    }

    /// Skips the rows up to a bookmark. Call it before the first block.
    pub(super) fn continue_at(&mut self, bookmark: Bookmark) {
        self.rows = bookmark.rows;
        let Some(finished) = bookmark.source.checked_sub(1) else {
            if let Some(Source::Kept(kept)) = &mut self.source {
                kept.cursor.from = bookmark.position;
            }
            return;
        };
        for _ in 0..finished {
            if self.unread_batches.next().is_none() {
                self.unread_groups.next();
            }
        }
        (self.source, self.source_number) = (None, finished);
        self.position = Some(bookmark.position);
    }

    /// Returns the place behind the last block.
    pub(super) fn bookmark(&self) -> Bookmark {
        Bookmark {
            copy: 0,
            source: self.source_number,
            position: match &self.source {
                Some(Source::Batch(batch)) => batch.cursor.next,
                Some(Source::Group(group)) => group.last_read,
                Some(Source::Kept(kept)) => kept.cursor.next,
                None => 0,
            },
            rows: self.rows,
        }
    }

    pub const fn rows(&self) -> u64 {
        self.rows
    }

    /// Reads the rows for a batch that takes them, and that thereby may become an attempt.
    #[must_use]
    pub fn for_batch(mut self, record: &BatchRecord) -> Self {
        self.target = Some(Box::new(record.clone()));
        self
    }

    pub(super) const fn for_exclusion(mut self) -> Self {
        self.is_exclusion = true;
        self
    }

    async fn contact_header(&self) -> Result<ContactHeader, StoreError> {
        let defaults = self
            .target
            .as_ref()
            .map(|target| &target.text.variables[..]);
        self.batches
            .contact_header(self.account, defaults.unwrap_or_default())
            .await
    }

    async fn next_source(&mut self) -> Result<Option<Source<'a>>, BatchError> {
        let (batches, account, position) = (self.batches, self.account, self.position.take());
        self.source_number += 1;
        if let Some(wanted) = self.unread_batches.next() {
            let record = batches.current_record(account, wanted.batch).await?;
            let progress = store::PROGRESS
                .row(record.id, ())
                .get(batches.store())
                .await?;
            let cells = batches.cells(&record).await?;
            let taker = self.target.as_deref().filter(|_| !self.is_exclusion);
            let has_unsent_rows = wanted.outcome.is_unsent() || wanted.outcome == RowOutcome::All;
            let mut campaign = None;
            if wanted.with_attempts || (taker.is_some() && has_unsent_rows) {
                let own = self
                    .target
                    .iter()
                    .flat_map(|target| [Some(target.id), target.replaces()]);
                let own = Vec::from_iter(own.flatten());
                campaign = Some(Box::pin(batches.campaign(&record, &own)).await?);
            }
            let mut declined = FxHashMap::default();
            if taker.is_some() {
                let mut rows = batches
                    .receipt_pages(&batches.first_attempt(record.clone()).await?)
                    .await?;
                while let Some(page) = rows.next().await? {
                    for row in page.receipts.into_iter().flat_map(|own| own.declined) {
                        let scope = declined
                            .entry(row.recipient.consent_key().stable_hash())
                            .or_insert(row.scope);
                        *scope = row.scope.max(*scope);
                    }
                }
            }
            let mut header = None;
            if !self.is_exclusion {
                header = Some(self.contact_header().await?);
            }
            return Ok(Some(Source::Batch(Box::new(BatchSource {
                header,
                wanted,
                messages: batches.in_list_order(&record),
                cursor: Cursor {
                    from: position.unwrap_or(0),
                    next: 0,
                },
                cells: (!self.is_exclusion).then_some(cells),
                ahead: VecDeque::new(),
                campaign,
                skips_held_rows: taker.is_some() && wanted.outcome.is_unsent() && !wanted.again,
                is_attempt: taker.is_some_and(|taker| is_attempt(taker, wanted, &record)),
                inherited: taker
                    .filter(|taker| inherits_definition(taker, wanted, &record))
                    .map(|_| record.checked_audience()),
                accepted: progress.unwrap_or_default().accepted,
                is_to_contacts: record.checked_audience().has_contacts(),
                declined,
            }))));
        }
        let Some(group) = self.unread_groups.next() else {
            return Ok(None);
        };
        let members = batches
            .0
            .ports
            .contacts
            .scan(account, group, position.and_then(ContactId::new))
            .await?;
        let mut header = ContactHeader::default();
        if !self.is_exclusion {
            header = self.contact_header().await?;
        }
        Ok(Some(Source::Group(Box::new(GroupSource::new(
            members, header,
        )))))
    }
}

impl BatchSource<'_> {
    async fn next_block(&mut self, gaps: &mut Gaps) -> Result<Vec<UploadRow>, BatchError> {
        let (mut block, mut bytes, batch) = (Vec::new(), 0, self.wanted.batch);
        while block.len() < BLOCK_ROWS && bytes < BLOCK_BYTES {
            let Some((record, best)) = self.next_row().await? else {
                let deleted = self.accepted.saturating_sub(self.messages.found);
                gaps.deleted
                    .extend((deleted > 0).then_some((batch, deleted)));
                break;
            };
            if !self.cursor.pass(&record) || !is_in_audiences(&record) {
                continue;
            }
            let is_free = Standing::of(&best.state).is_free();
            if self.skips_held_rows && !is_free && self.wanted.selects(&record.state) {
                *gaps.in_other_attempts.entry(batch).or_default() += 1;
                continue;
            }
            if !self.wanted.selects_among(&record.state, &best.state) {
                continue;
            }
            // A follow-up is meant for people who have got the campaign.
            if !is_free && !self.wanted.outcome.is_reaction() {
                *gaps.repeated.entry(batch).or_default() += 1;
            }
            let (message, mut variables) = (record.message(), Vec::new());
            if let Some(reader) = &mut self.cells {
                match reader.take(message).await? {
                    Some(cells) => variables = cells,
                    None => gaps.without_cells.extend([batch]),
                }
            }
            bytes += variables
                .iter()
                .map(|(name, text)| name.len() + text.len())
                .sum::<usize>();
            let row = NewRow {
                recipient: message.recipient.clone(),
                variables,
                content: None,
                client_ref: message.client_ref.as_deref().map(str::to_owned),
            };
            let is_of_contact =
                self.header.is_some() && message.copied_from.is_some_and(SourceKind::is_contact);
            let from = match &self.inherited {
                Some(audience) => message
                    .copied_from
                    .filter(|kind| is_of_contact || audience.can_lose(*kind)),
                None if is_of_contact => Some(SourceKind::BatchOfContacts),
                None => Some(SourceKind::Batch),
            };
            let mut row = copied(row, record.stored_since(), from);
            row.source.copy_of = (self.is_attempt && is_free).then(|| record.original());
            let no = self
                .declined
                .get(&message.recipient.consent_key().stable_hash());
            row.source.says_no = no.map(|scope| (message.recipient.clone(), *scope));
            block.push(row);
        }
        Ok(block)
    }

    async fn next_row(&mut self) -> Result<Option<(MessageRecord, MessageRecord)>, BatchError> {
        if self.ahead.is_empty() {
            let rows = self.messages.next_rows(BLOCK_ROWS).await?;
            let best = match &self.campaign {
                Some(campaign) => campaign.best_of(&rows).await?,
                None => rows.clone(),
            };
            self.ahead = rows.into_iter().zip(best).collect();
        }
        Ok(self.ahead.pop_front())
    }
}

pub(super) fn copied(row: NewRow, origin_at: Timestamp, from: Option<SourceKind>) -> UploadRow {
    let source = RowSource {
        copied_from: from,
        origin_at: Some(origin_at),
        ..RowSource::default()
    };
    UploadRow {
        row: Ok(row),
        source,
    }
}
