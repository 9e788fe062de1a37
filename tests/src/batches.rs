//! Generates CSV recipient files for batches, with the expected outcome of their rows.

use std::collections::{BTreeSet, HashMap};
use std::fmt::Write as _;
use std::ops::Range;

use anyhow::Result;
use http::Method;
use zajil_model::message::Lane;

use crate::Customer;
use crate::checker::Evidence;
use crate::http::RequestOptions;
use crate::ledger::Accepted;
use crate::load::phone_number;
use crate::wait::seconds;

/// CSV file with the expected outcome of its rows.
#[derive(Clone, Debug, Default)]
pub struct RecipientFile {
    /// Content, with a header row.
    pub text: String,
    /// Number of rows without the header.
    pub rows: u64,
    /// Recipients who must get a message.
    pub recipients: BTreeSet<String>,
    /// Rows with the recipient of an earlier row.
    pub duplicates: u64,
    /// Rows without a phone number.
    pub refused: u64,
    /// Rows whose recipient opted out.
    pub suppressed: u64,
}

impl RecipientFile {
    /// Creates a file with this number of valid recipients. Adds duplicates, invalid rows and
    /// recipients who opted out.
    pub fn mixed(valid: u32, optouts: &[String]) -> Self {
        let mut file = Self::empty();
        for n in 0..valid {
            let phone = phone_number(1_000 + n);
            file.push_row(&phone);
            if n % 50 == 7 {
                file.push_row(&phone);
                file.duplicates += 1;
            }
            if n % 100 == 11 {
                file.push_row("none at all");
                file.refused += 1;
            }
            if n % 100 == 13
                && let Some(gone) = optouts.get(n as usize / 100)
            {
                file.push_row(gone);
                file.suppressed += 1;
            }
            file.recipients.insert(phone);
        }
        file
    }

    /// Creates a file with only valid rows: one for each phone number that [`phone_number`] returns
    /// for these indexes. The recipients of [`RecipientFile::mixed`] have the indexes from 1,000
    /// on.
    pub fn valid(indexes: Range<u32>) -> Self {
        let mut file = Self::empty();
        for phone in indexes.map(phone_number) {
            file.push_row(&phone);
            file.recipients.insert(phone);
        }
        file
    }

    fn empty() -> Self {
        Self {
            text: "\u{feff}phone;name\r\n".to_owned(),
            ..Self::default()
        }
    }

    fn push_row(&mut self, phone: &str) {
        self.rows += 1;
        writeln!(self.text, "{phone};\"Name; {}\"\r", self.rows)
            .expect("writing to a string cannot fail");
    }

    /// Returns the file without the rows before `row`.
    pub fn from_row(&self, row: u64) -> String {
        let mut lines = self.text.split_inclusive('\n');
        let header = lines.next().unwrap_or_default();
        let skipped = usize::try_from(row).unwrap_or(usize::MAX);
        std::iter::once(header).chain(lines.skip(skipped)).collect()
    }
}

/// Imports the recipients of a list as contacts of group 1.
pub async fn import_group(customer: &Customer, list: &RecipientFile) -> Result<()> {
    let body = RequestOptions::bytes("text/csv", list.text.clone()).timeout(seconds(600));
    let imported = customer.call(Method::POST, "/contacts/import?group_id=1", body);
    imported.await?.expect_status(201);
    Ok(())
}

/// Adds the messages of batches to the evidence for the checker. Each recipient counts as an
/// accepted message, with the phone number as its client reference.
pub fn with_batch_messages(
    mut evidence: Evidence,
    recipients: &BTreeSet<String>,
    instance: u64,
) -> Evidence {
    // Only messages of batches have no client reference.
    let of_batches = evidence.final_messages.iter_mut();
    for message in of_batches.filter(|message| message.client_ref.is_empty()) {
        message.client_ref.clone_from(&message.recipient);
    }
    let final_messages = evidence.final_messages.iter();
    let ids: HashMap<&str, u64> = final_messages
        .map(|message| (&*message.client_ref, message.id))
        .collect();
    let accepted = recipients
        .iter()
        .enumerate()
        .map(|(n, recipient)| Accepted {
            id: ids.get(&**recipient).copied().unwrap_or(0),
            client_ref: recipient.clone(),
            recipient: recipient.clone(),
            instance,
            lane: Lane::Bulk,
            request: (0, n),
            request_period: (0, 0),
        });
    evidence.request_log.accepted.extend(accepted);
    evidence
}
