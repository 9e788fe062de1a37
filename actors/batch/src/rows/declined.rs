//! The people for whom a row of a batch's lists says no. None of their rows is sent.
//!
//! A no is stored with its scope even if it does not cover the batch, because a draft can get a
//! template of another category. A replacement reads those of the drafts before it.

use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use zajil_actors_reading::UploadRow;
use zajil_model::batch::BatchRecord;
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;

use super::people::Person;
use crate::Batches;

/// A row that says no.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct DeclinedRow {
    pub(crate) recipient: Address,
    pub(crate) scope: OptOutScope,
    pub(crate) row: u64,
    pub(crate) line: Option<u64>,
    /// Whether an earlier row of the person had become a message of this batch.
    pub(crate) has_message: bool,
    pub(crate) origin_at: Option<Timestamp>,
}

/// The row of each person's first no, by [`Person::consent_keys`]. A million take about 36 MB, as
/// they would if they were recipients.
#[derive(Debug, Default)]
pub(crate) struct DeclinedPeople(FxHashMap<u64, u64>);

impl DeclinedRow {
    /// `from` is the number of the first row.
    pub(crate) fn among(from: u64, rows: &[UploadRow]) -> Vec<Self> {
        let declined = |(number, UploadRow { source, .. }): (u64, &UploadRow)| {
            let (recipient, scope) = source.says_no.clone()?;
            Some(Self {
                recipient,
                scope,
                row: number,
                line: source.line,
                has_message: false,
                origin_at: source.origin_at,
            })
        };
        (from..).zip(rows).filter_map(declined).collect()
    }
}

impl DeclinedPeople {
    pub(crate) fn add(&mut self, people: &[(u64, Person)]) {
        for (row, person) in people {
            for key in person.consent_keys() {
                self.0.entry(key).or_insert(*row);
            }
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn first_row(&self, person: &Person) -> Option<u64> {
        let keys = (!self.0.is_empty()).then(|| person.consent_keys())?;
        keys.iter().filter_map(|key| self.0.get(key)).min().copied()
    }
}

impl Batches {
    /// Returns everybody whose stored no covers the batch.
    pub(crate) async fn declined_people(
        &self,
        record: &BatchRecord,
    ) -> Result<DeclinedPeople, StoreError> {
        let (mut pages, mut people) =
            (self.receipt_pages(record).await?, DeclinedPeople::default());
        while let Some(page) = pages.next().await? {
            let mut rows = Vec::from_iter(page.receipts.into_iter().flat_map(|own| own.declined));
            if !page.is_own {
                // The no of an earlier draft comes before all rows of this batch.
                rows.iter_mut().for_each(|no| no.row = 0);
            }
            people.add(&self.declining(record, &rows).await?);
        }
        Ok(people)
    }

    /// Returns the people whose no covers the batch, each with the number of their row.
    pub(crate) async fn declining(
        &self,
        record: &BatchRecord,
        rows: &[DeclinedRow],
    ) -> Result<Vec<(u64, Person)>, StoreError> {
        let (numbers, addresses): (Vec<_>, Vec<_>) = rows
            .iter()
            .filter(|row| row.scope.suppresses(record.text.purpose()))
            .map(|row| (row.row, row.recipient.clone()))
            .unzip();
        if addresses.is_empty() {
            return Ok(Vec::new());
        }
        let people = self.people(record.account, &addresses).await?;
        Ok(numbers.into_iter().zip(people).collect())
    }
}
