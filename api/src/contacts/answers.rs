//! Applies the answers about consent that the rows of an import give.

use zajil_actors::directory::{Contact, ContactChange};
use zajil_model::address::Address;
use zajil_model::column::{Columns, ConsentColumn, are_same, declines_offers};

use crate::call::Context;
use crate::error::Answer;
use crate::lists::import::{DecliningRow, Mode};

/// Returns the number of people who get marketing again.
pub(super) async fn apply_answers(
    call: &Context,
    import_id: Option<&str>,
    declined: &[Address],
    agreed: &[Address],
) -> Answer<u64> {
    let (opt_outs, account) = (call.opt_outs(), call.account);
    if let Some(id) = import_id.filter(|_| !declined.is_empty()) {
        opt_outs
            .import_declined(account, id, declined)
            .await
            .inspect_err(|_| call.may_have_changed())?;
    }
    let lifts = opt_outs
        .lifts_by_import(account, import_id.unwrap_or_default(), agreed)
        .await?;
    let people = lifts.len() as u64;
    if import_id.is_some() && people > 0 {
        opt_outs
            .enter(account, lifts)
            .await
            .inspect_err(|_| call.may_have_changed())?;
    }
    Ok(people)
}

/// Removes the earlier yes from the contacts whose rows are left out with a no, and returns the
/// number of these contacts. A filter would otherwise still find them by that yes.
pub(super) async fn correct_contacts(
    call: &Context,
    rows: Vec<DecliningRow>,
    mode: Mode,
) -> Answer<u64> {
    let (directory, account) = (call.directory(), call.account);
    let phones = Vec::from_iter(rows.iter().map(|row| row.phone));
    let contacts = directory.contacts_by_phone(account, phones).await?;
    let mut corrected = 0;
    for (row, contact) in rows.into_iter().zip(contacts) {
        let Some(contact) = contact else { continue };
        let columns = corrections(&contact, &row);
        if columns.is_empty() {
            continue;
        }
        corrected += 1;
        if matches!(mode, Mode::Store) {
            let change = ContactChange {
                columns,
                ..ContactChange::default()
            };
            call.may_have_changed();
            directory
                .update_contact(account, contact.id, change)
                .await?;
        }
    }
    Ok(corrected)
}

/// The answer to a question is replaced. A status is only removed, because the opt-out keeps the
/// no, and a stored `unsubscribed` would still stop marketing after that opt-out has ended.
fn corrections(contact: &Contact, row: &DecliningRow) -> Columns {
    let mut changes = Columns::default();
    for (name, stored) in contact.columns.iter() {
        let cell = row.cells.iter().find(|(own, _)| are_same(own, name));
        let other = cell
            .map(|(_, text)| text.trim())
            .filter(|text| *text != stored);
        let is_outdated = |kind: ConsentColumn| other.is_some() || kind.is_agreement(stored);
        if let Some(no) = other.filter(|text| declines_offers(name, text)) {
            changes.push(name, no);
        } else if row.opts_out && ConsentColumn::named(name).is_some_and(is_outdated) {
            changes.push(name, "");
        }
    }
    changes
}
