//! Imports rows as contacts, or tells what that would do. An import can be repeated.

use zajil_model::contacts::column::consent::{AskedColumns, StoredConsent};
use zajil_model::contacts::import::{ImportOptions, ImportRow, RowOutcome};
use zajil_model::contacts::{Block, BlockLimits, Change};
use zajil_model::id::AccountId;
use zajil_tasks::boxed;

use crate::{ContactError, Contacts};

mod consent;
mod list;
pub mod number;

pub use consent::Decisions;
pub use list::{ImportEffect, ListImport, ListRow, RowContent};

/// What a preview remembers to recognise the further rows of its people: about 100,000 people with
/// ten columns, in 80 MB of memory.
const PREVIEW_LIMITS: BlockLimits = BlockLimits {
    rows: 400_000,
    bytes: 30 << 20,
};

/// In the API, a preview has its own route, so that a mistyped parameter cannot store anything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    Store,
    Preview,
}

/// Imports rows. [`ListImport`] also finds their groups, and counts what they do.
#[derive(derive_more::Debug)]
#[debug("RowImport({mode:?})")]
pub struct RowImport<'a> {
    contacts: &'a Contacts,
    account: AccountId,
    options: ImportOptions,
    mode: Mode,
    /// The contacts as a preview has changed them so far.
    previewed: Option<Block>,
    /// What the import decides about its columns, which a preview does not store.
    pub decided: AskedColumns,
}

impl Contacts {
    pub fn import_rows(
        &self,
        account: AccountId,
        options: ImportOptions,
        mode: Mode,
    ) -> RowImport<'_> {
        RowImport {
            contacts: self,
            account,
            options,
            mode,
            previewed: None,
            decided: AskedColumns::default(),
        }
    }
}

impl RowImport<'_> {
    /// Returns an outcome for each row. After an error, some rows may be stored.
    #[boxed]
    pub async fn import(&mut self, rows: Vec<ImportRow>) -> Result<Vec<RowOutcome>, ContactError> {
        let (contacts, account) = (self.contacts, self.account);
        if self.mode == Mode::Preview {
            return self.preview(rows).await;
        }
        contacts.store().disk_pressure().require_none()?;
        let columns = Vec::from_iter(rows.iter().map(|row| &row.contact.columns));
        contacts.make_room(account, &columns).await?;
        let change = Change::Import(self.options, rows);
        Ok(contacts.change(account, change).await?.rows)
    }

    /// Applies the rows to a block that is never stored, and so needs no writer.
    async fn preview(&mut self, rows: Vec<ImportRow>) -> Result<Vec<RowOutcome>, ContactError> {
        let (contacts, account) = (self.contacts, self.account);
        let mut phones = Vec::from_iter(rows.iter().map(|row| row.contact.phone)).into_iter();
        let (mut rest, mut outcomes) = (Some(Change::Import(self.options, rows)), Vec::new());
        while let Some(change) = rest {
            let mut block = match self.previewed.take() {
                Some(block) if !block.is_full() => block,
                full => {
                    let mut block = Block::new(contacts.0.node.clock.now(), PREVIEW_LIMITS);
                    block.names = match full {
                        Some(full) => full.names,
                        None => contacts.column_names(account).await?,
                    };
                    block
                }
            };
            contacts.load(account, &[&change], &mut block).await?;
            let mut done = block.apply(change)?;
            block.names.asked.include(&self.decided);
            let consent = StoredConsent::of_account(&block.names);
            for (outcome, phone) in done.rows.iter_mut().zip(&mut phones) {
                let contact = block.contact_of(phone);
                outcome.agrees_to_marketing =
                    contact.is_some_and(|contact| consent.agrees_to_marketing(contact));
            }
            block.forget_unchanged();
            outcomes.extend(done.rows);
            (rest, self.previewed) = (done.rest, Some(block));
        }
        Ok(outcomes)
    }
}
