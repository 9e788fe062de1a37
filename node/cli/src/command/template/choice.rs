//! The option `--template`, which selects a template of Meta by name or a saved text by id.

use anyhow::{Result, ensure};
use clap::Args;

use crate::exit::UsageError;

#[derive(Args, Debug)]
pub struct TemplateChoice {
    /// Name of a template that Meta has approved. A value with only digits is the id of a saved
    /// text.
    #[arg(long, value_name = "NAME|ID")]
    template: Option<String>,
}

impl TemplateChoice {
    /// Returns the name of Meta's template, if one was chosen.
    pub fn name(&self) -> Option<&str> {
        let name = self.template.as_deref();
        name.filter(|_| self.saved_text().is_none())
    }

    /// Returns the id of the saved text, if one was chosen.
    pub fn saved_text(&self) -> Option<u64> {
        self.template.as_ref()?.parse().ok()
    }

    /// Refuses options that a saved text would ignore. Each comes with whether it was given.
    pub fn refuse_for_saved_text(&self, options: &[(&str, bool)]) -> Result<()> {
        for (option, is_given) in options {
            ensure!(
                !is_given || self.saved_text().is_none(),
                UsageError(format!(
                    "{option} needs the name of a template, but --template has the id of a saved \
                     text"
                ))
            );
        }
        Ok(())
    }
}
