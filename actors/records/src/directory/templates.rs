//! Message templates that accounts write: texts with variables.
//!
//! They never change, so they can be cached. Templates that WhatsApp approves are in
//! `engine::channel_templates`.

use std::sync::Arc;

use zajil_actors_runtime::rows::{Kept, Personal, SCAN_ROWS, TypedTable};
use zajil_model::id::{AccountId, TemplateId};
use zajil_model::message::limits::MAX_CONTENT;
use zajil_model::problem;
use zajil_storage::{Table, WriteResult};
use zajil_tasks::boxed;

use super::records::{Page, PageRequest, StoredTemplate};
use super::{Directory, DirectoryError, check_length};
use crate::directory::already_taken;

/// Maximum number of cached templates. With texts of usual length, they take a few megabytes.
pub(super) const CACHE_CAPACITY: usize = 5_000;

/// Maximum number of templates of an account, because they are counted by reading all of them.
const MAX_TEMPLATES: u64 = 10_000;

/// Maximum length of a name, in characters.
const MAX_NAME: usize = 255;

pub const TEMPLATES: TypedTable<AccountId, TemplateId, StoredTemplate> = TypedTable::new(
    Table::Templates,
    "template",
    Kept::Forever("a template cannot be changed or deleted"),
    Personal::No,
);
pub const NAMES: TypedTable<(AccountId, String), (), TemplateId> = TypedTable::plain(
    Table::UniqueNames,
    "template name",
    Kept::With(&TEMPLATES.declaration),
    Personal::No,
)
.prefixed("template\0");

impl Directory {
    /// Creates a template. Its name is unique in its account.
    ///
    /// # Errors
    /// `Field` if the name or content is invalid, or the name is taken.
    #[boxed]
    pub async fn create_template(
        &self,
        account: AccountId,
        name: &str,
        content: &str,
    ) -> Result<Arc<StoredTemplate>, DirectoryError> {
        check_length("name", name, 1, MAX_NAME)?;
        check_length("content", content, 1, MAX_CONTENT)?;
        if self.template_count(account).await? >= MAX_TEMPLATES {
            return Err(problem::account_full(MAX_TEMPLATES, "templates")
                .at("name")
                .into());
        }
        let template = Arc::new(StoredTemplate {
            id: self.inner.ids.allocate().await?,
            name: name.to_owned(),
            content: content.to_owned(),
            created_at: self.now(),
        });
        let writes = vec![
            NAMES
                .row((account, name.to_owned()), ())
                .insert(&template.id),
            TEMPLATES.row(account, template.id).insert(&template),
        ];
        match self.store().write(writes).await? {
            WriteResult::Applied => Ok(template),
            WriteResult::Conflict { .. } => Err(already_taken("name")),
        }
    }

    #[boxed]
    pub async fn template(
        &self,
        account: AccountId,
        id: TemplateId,
    ) -> Result<Option<Arc<StoredTemplate>>, DirectoryError> {
        let read = || self.read_row(TEMPLATES.row(account, id), |row| row.map(Arc::new));
        Ok(self.inner.templates.find(&(account, id), read).await?)
    }

    /// Returns a page of the templates of an account, newest first, and how many there are in
    /// total.
    #[boxed]
    pub async fn templates(
        &self,
        account: AccountId,
        page: PageRequest,
    ) -> Result<Page<StoredTemplate>, DirectoryError> {
        let scan = TEMPLATES.scan(account).reversed();
        let items = scan.page_at(self.store(), page.skip, page.limit).await?;
        Ok(Page {
            items,
            total: self.template_count(account).await?,
        })
    }

    async fn template_count(&self, account: AccountId) -> Result<u64, DirectoryError> {
        let scan = TEMPLATES.scan(account);
        Ok(scan.count(self.store(), SCAN_ROWS).await?)
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let template = TEMPLATES.row(id(1), id(2)).key;
        assert_key(&template, Table::Templates, &[ONE], &[TWO]);
        let name = NAMES.row((id(1), "a".to_owned()), ()).key;
        assert_key(&name, Table::UniqueNames, &[b"template\0", ONE, b"a"], &[]);
    }
}
