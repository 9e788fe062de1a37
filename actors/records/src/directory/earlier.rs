//! The scope of ambiguous words in accounts of version 0.4 or earlier, whose default was `all`.

use zajil_model::opt_outs::suppression::OptOutScope;

use super::records::Account;

impl Account {
    /// Whether the account has `all` from an earlier version, which may or may not be a choice.
    pub(crate) fn has_earlier_ambiguous_default(&self) -> bool {
        self.ambiguous_words_stop == OptOutScope::All && !self.has_chosen_ambiguous_scope
    }
}
