//! Message templates of an instance, with the status that the channel last reported.

use std::collections::BTreeSet;

use zajil_model::channel_template::{ChannelTemplate, TemplateStatus};
use zajil_model::id::InstanceId;
use zajil_storage::{RowKey, RowWrite, Table};

use super::Directory;
use crate::rows::{Terminated, TypedRow, TypedTable};

/// Templates by name and language.
const TEMPLATES: TypedTable<InstanceId, (Terminated, String), ChannelTemplate> =
    TypedTable::new(Table::ChannelTemplates, "channel template");

/// Number of rows per write. A business account has up to 6,000 templates of several kilobytes
/// each, which is too much for one write.
const ROW_BATCH_SIZE: usize = 100;

fn template_row(instance: InstanceId, name: &str, language: &str) -> TypedRow<ChannelTemplate> {
    TEMPLATES.row(instance, (Terminated(name.to_owned()), language.to_owned()))
}

impl Directory {
    /// Returns the stored templates of an instance, whatever their status.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn channel_templates(
        &self,
        instance: InstanceId,
    ) -> Result<Vec<ChannelTemplate>, super::DirectoryError> {
        Ok(TEMPLATES.scan(instance).all(self.store()).await?)
    }

    /// Stores a template status that the channel reported. Ignores a template that is not stored
    /// yet: the engine reads it from the channel when a message uses it.
    pub(crate) async fn set_template_status(
        &self,
        instance: InstanceId,
        (name, language): (&str, &str),
        status: TemplateStatus,
    ) -> Result<(), super::DirectoryError> {
        let row = template_row(instance, name, language);
        if let Some(template) = row.get(self.store()).await? {
            let changed = ChannelTemplate { status, ..template };
            row.set(self.store(), &changed).await?;
        }
        Ok(())
    }

    /// Replaces the stored templates of an instance with the current ones of the channel.
    pub(crate) async fn put_channel_templates(
        &self,
        instance: InstanceId,
        templates: &[ChannelTemplate],
    ) -> Result<(), super::DirectoryError> {
        let stored = self.channel_templates(instance).await?;
        let row_of = |it: &ChannelTemplate| template_row(instance, &it.name, &it.language);
        let current: BTreeSet<RowKey> = templates.iter().map(|it| row_of(it).key).collect();
        let stored = stored.iter().map(|template| row_of(template).delete());
        let deletes = stored.filter(|delete| !current.contains(&delete.key));
        let puts = templates.iter().map(|it| row_of(it).put(it));
        let writes: Vec<RowWrite> = deletes.chain(puts).collect();
        for batch in writes.chunks(ROW_BATCH_SIZE) {
            self.store().write(batch.to_vec()).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let template = template_row(id(1), "hello", "en").key;
        assert_key(&template, Table::ChannelTemplates, &[ONE], &[b"hello\0en"]);
    }
}
