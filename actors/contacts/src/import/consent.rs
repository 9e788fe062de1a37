//! What the answers in a block of an import do to the stored answers and opt-outs of their people.

use rustc_hash::FxHashMap;
use zajil_actors_limits::opt_outs::ImportedAnswers;
use zajil_model::contacts::column::consent::{
    Answers, AskedColumns, NoReview, TakeBack, TakenBack,
};
use zajil_model::people::address::Address;
use zajil_model::problem;
use zajil_tasks::boxed;

use super::{ListImport, ListRow, Mode};
use crate::ContactError;

/// What the sender has decided about the noes of an import.
#[derive(Debug, Default)]
pub struct Decisions {
    review: NoReview,
    /// How many people may lose a no whose column is not recorded.
    confirmed: Option<u64>,
}

impl Decisions {
    pub fn new(asked: &AskedColumns, confirmed: Option<u64>) -> Self {
        Self {
            review: NoReview::new(asked, confirmed.is_some()),
            confirmed,
        }
    }
}

impl ListImport<'_> {
    /// Reviews the noes of a block, and changes nothing yet. Returns what each row takes back, and
    /// the changes of opt-outs.
    ///
    /// # Errors
    /// The block would remove more unrecorded noes than the sender has confirmed.
    #[boxed]
    pub(super) async fn weigh(
        &mut self,
        block: &mut [ListRow],
    ) -> Result<(Vec<TakeBack>, ImportedAnswers), ContactError> {
        let mut stored = self.stored_answers(block).await?;
        let mut take_backs = vec![TakeBack::default(); block.len()];
        let mut taken = FxHashMap::<Address, TakenBack>::default();
        for (row, take_back) in block.iter_mut().zip(&mut take_backs) {
            let key = row.person.consent_key();
            let Some((known, phone)) = stored.get_mut(&key).zip(row.person.phone()) else {
                continue;
            };
            let reviewed = self.decisions.review.review(&mut row.answers, known);
            for no in reviewed.overruling {
                let overruled = &mut self.counts.overruled;
                overruled.add_no(no.column, phone, no.is_undecided);
            }
            taken.entry(key).or_default().include(reviewed.taken);
            *take_back = reviewed.take_back;
        }
        let weighed = self.weigh_opt_outs(block, &take_backs).await?;
        for (person, of_opt_out) in &weighed.taken_back {
            let of_person = taken.entry(person.clone()).or_default();
            of_person.include(*of_opt_out);
        }
        for of_person in taken.values() {
            self.counts.taken_back += u64::from(of_person.has_ended_no);
            self.counts.unrecorded_noes += u64::from(of_person.has_met_unrecorded);
        }
        let (confirmed, found) = (self.decisions.confirmed, self.counts.unrecorded_noes);
        if confirmed.is_some_and(|confirmed| found > confirmed) {
            let problem = problem::more_unrecorded_noes();
            return Err(problem.in_field("unrecorded_noes").into());
        }
        Ok((take_backs, weighed))
    }

    /// Reads only the contacts of the people who say no, by [`Address::consent_key`].
    async fn stored_answers(
        &self,
        block: &[ListRow],
    ) -> Result<FxHashMap<Address, Answers>, ContactError> {
        let refusing = block.iter().filter(|row| row.answers.has_clear_no());
        let (keys, phones): (Vec<_>, Vec<_>) = refusing
            .filter_map(|row| Some((row.person.consent_key(), row.person.phone()?)))
            .unzip();
        let found = self.rows.contacts.by_phone(self.rows.account, phones);
        let contacts = found.await?.into_iter();
        let answers = contacts.map(|contact| contact.map(|own| own.answers).unwrap_or_default());
        Ok(keys.into_iter().zip(answers).collect())
    }

    /// The writer weighs the rows that it stores, so this is only for what it never sees or counts.
    async fn weigh_opt_outs(
        &self,
        block: &[ListRow],
        take_backs: &[TakeBack],
    ) -> Result<ImportedAnswers, ContactError> {
        let needs_all =
            self.rows.mode == Mode::Preview || !take_backs.iter().all(TakeBack::is_empty);
        let rows = block.iter().zip(take_backs);
        let rows = rows.filter(|(row, _)| needs_all || row.person.phone().is_none());
        let rows = rows.map(|(row, taken)| (row.person.clone(), &row.answers, taken));
        let (account, rows) = (self.rows.account, Vec::from_iter(rows));
        let opt_outs = &self.rows.contacts.0.opt_outs;
        Ok(opt_outs.weigh_answers(account, &rows).await?)
    }
}
