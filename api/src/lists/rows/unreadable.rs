//! Obeys a no in a row that is refused because its cells cannot be told apart.

use zajil_actors::batch::RowSource;
use zajil_lists::RowContent;
use zajil_model::column::Consent;
use zajil_model::problem::{self, Problem};
use zajil_model::suppression::OptOutScope;

use super::RowReader;
use crate::lists::consent::Wanted;

impl RowReader {
    /// A batch obeys a no in any reading. An import stores a lasting opt-out, so there no other
    /// reading may allow messages. Returns the error that tells the sender.
    pub(super) fn obey_unreadable(
        &mut self,
        readings: &[RowContent],
        source: &mut RowSource,
    ) -> Option<Problem> {
        if readings.is_empty() || self.consent.wants_opt_outs() {
            return None;
        }
        // Guesses must not change the counts and warnings of the list.
        let (mut reader, wanted) = (
            Self::new(self.country, self.only.clone()),
            self.consent.wanted,
        );
        reader.consent.wanted = wanted;
        let (mut person, mut widest, mut may_allow) = (None, None, false);
        for row in readings {
            reader
                .columns
                .adopt(row, self.wording.as_ref(), &mut reader.only);
            person = person.or_else(|| reader.recipient(row).ok());
            let cells = reader.columns.with_cells(row);
            let named = cells
                .clone()
                .map(|(column, text)| (column.name.as_str(), text));
            let is_in_filter = reader.only.takes(named);
            let (_, no) = reader
                .consent
                .check(cells.clone(), &reader.only, is_in_filter, None);
            let mut answers = cells.filter_map(|(column, text)| column.consent?.read(text));
            may_allow |= no.is_none() && answers.any(|answer| answer != Consent::Unclear);
            widest = widest.max(no);
        }
        let scope = widest.filter(|_| wanted != Wanted::Contacts || !may_allow)?;
        source.says_no = Some((person?, scope));
        (wanted != Wanted::ForService || scope == OptOutScope::All)
            .then(|| problem::unreadable_row_says_no().at("row"))
    }
}
