//! The opt-outs and marks that follow from a turn. They are entered before its contacts are stored.

use zajil_actors_runtime::EngineError;
use zajil_model::contacts::import::ImportRow;
use zajil_model::contacts::{Block, Change};
use zajil_model::id::AccountId;
use zajil_model::opt_outs::suppression::OptOutRequest;
use zajil_tasks::boxed;

use super::Key;
use crate::Contacts;

impl Contacts {
    /// Applies the answers of imported rows to the opt-outs, and adds the noes in force to the rows.
    #[boxed]
    pub(super) async fn obey_answers(
        &self,
        account: AccountId,
        changes: &mut [(Change, Option<Key>)],
        block: &Block,
    ) -> Result<(), EngineError> {
        let mut imported = Vec::<&mut ImportRow>::new();
        for (change, _) in changes {
            if let Change::Import(options, rows) = change {
                for row in rows {
                    row.answers
                        .date_noes(options.import, block.names.last_import);
                    imported.push(row);
                }
            }
        }
        if imported.is_empty() {
            return Ok(());
        }
        let rows = imported.iter();
        let rows = Vec::from_iter(
            rows.map(|row| (row.contact.phone.into(), &row.answers, &row.take_back)),
        );
        let weighed = self.0.opt_outs.weigh_answers(account, &rows).await?;
        self.0.opt_outs.apply_answers(account, &weighed).await?;
        for row in imported {
            let person = row.contact.phone.into();
            row.is_lifted |= weighed.is_lifted(&person);
            if let Some(refusals) = weighed.refusals_of(&person) {
                row.answers.include(refusals);
            }
        }
        Ok(())
    }

    /// Enters the new marks of a block, and returns the requests that end its old ones.
    #[boxed]
    pub(super) async fn add_marks(
        &self,
        account: AccountId,
        block: &Block,
    ) -> Result<Vec<OptOutRequest>, EngineError> {
        if !block.has_marks() {
            return Ok(Vec::new());
        }
        let (opt_outs, list) = (&self.0.opt_outs, self.0.opt_outs.list());
        let set = list.suppressions(account).await?;
        let plan = block.plan_marks(&|person| set.consent(person));
        if !plan.renewed.is_empty() {
            list.store_requests(account, &plan.renewed).await?;
        }
        opt_outs.enter(account, plan.added).await?;
        Ok(plan.ended)
    }
}
