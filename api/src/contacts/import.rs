//! Routes that add all people of a list as contacts, or show what that would do.

use zajil_actors::directory::{ContactImport, ImportOptions, ImportOutcome, NewContact};
use zajil_contract::contacts::{ImportContacts, ImportedContacts, PreviewContactImport};
use zajil_contract::lists::{Conditions, Imported};
use zajil_lists::ListOptions;
use zajil_model::address::Address;
use zajil_model::column::{ContactColumn, are_same};
use zajil_model::phone::Country;

use super::group_column::{self, GroupIds};
use super::row::{ContactReader, group_names};
use crate::accounts::country::default_country;
use crate::call::{Call, Context};
use crate::error::Answer;
use crate::lists::import::{Import, Mode, Subject};
use crate::lists::list_options;
use crate::lists::source::ListSource;

pub(super) async fn import_contacts(call: &Call<ImportContacts>) -> Answer<Imported> {
    let query = &call.query;
    let reading = list_options(
        query.recipient_column.as_deref(),
        query.worksheet.as_deref(),
        query.hidden_rows.is_some_and(|included| included.0),
    );
    let now = call.now().to_string();
    let imported = run(
        call,
        reading,
        query.country,
        query.only.as_ref(),
        query.group_id,
        query.update_names,
        Some(query.import_id.as_deref().unwrap_or(&now)),
    )
    .await?;
    call.changed(format!("{} contacts", imported.added), None);
    Ok(imported)
}

pub(super) async fn preview_contact_import(call: &Call<PreviewContactImport>) -> Answer<Imported> {
    let query = &call.query;
    let reading = list_options(
        query.recipient_column.as_deref(),
        query.worksheet.as_deref(),
        query.hidden_rows.is_some_and(|included| included.0),
    );
    run(
        call,
        reading,
        query.country,
        query.only.as_ref(),
        query.group_id,
        query.update_names,
        None,
    )
    .await
}

/// A preview has no `import_id`.
async fn run(
    call: &Context,
    reading: ListOptions,
    country: Option<Country>,
    only: Option<&Conditions>,
    group: Option<i64>,
    update_names: Option<bool>,
    import_id: Option<&str>,
) -> Answer<Imported> {
    let mode = import_id.map_or(Mode::Preview, |_| Mode::Store);
    let country = country.or(default_country(call).await?);
    let options = ImportOptions {
        updates_names: update_names == Some(true),
    };
    let mut list = ListSource::open(call, call.upload(), reading).await?;
    let reads =
        |name: &str| ContactColumn::named(name).is_some() || are_same(name, group_column::NAME);
    let mut import = Import::new(Subject::Contacts, country, only, reads);
    let mut contacts = call.directory().import_contacts(call.account, options);
    let (mut reader, mut counts) = (ContactReader::default(), ImportedContacts::default());
    let mut group_ids = GroupIds::new(mode);
    while let Some(block) = list.next_block().await? {
        let (mut read, mut agreed) = (Vec::new(), Vec::new());
        for row in block {
            if let Some((contact, groups)) =
                import.read(row, |row| Ok((reader.read(&row)?, group_names(&row)?)))
            {
                agreed.extend(
                    import
                        .reader
                        .consent
                        .has_agreed
                        .then(|| Address::from(contact.phone)),
                );
                read.push((contact, groups));
            }
        }
        import.reader.check_only()?;
        let declined = std::mem::take(&mut import.declined);
        counts.declined += declined.len() as u64;
        counts.agreed_again += apply_answers(call, import_id, &declined, &agreed).await?;
        // Each further group of a row is imported like a row of its own, after the contact exists.
        let (mut rows, mut memberships) = (Vec::new(), Vec::new());
        for (mut row, names) in read {
            row.group_id = row.group_id.or(group);
            counts.other_group += u64::from(group.is_some() && row.group_id != group);
            for name in names {
                let group_id = Some(Box::pin(group_ids.of(call, name)).await?);
                match row.group_id {
                    None => row.group_id = group_id,
                    Some(_) => memberships.push(NewContact {
                        group_id,
                        name: None,
                        ..row.clone()
                    }),
                }
            }
            rows.push(row);
        }
        for outcome in apply(call, &mut contacts, rows, mode).await? {
            import.result.added += u64::from(outcome.is_new);
            import.result.existing += u64::from(!outcome.is_new);
            count(&mut counts, outcome, options);
        }
        if !memberships.is_empty() {
            let outcomes = Box::pin(apply(call, &mut contacts, memberships, mode)).await?;
            counts.not_joined += outcomes
                .iter()
                .filter(|outcome| outcome.cannot_join)
                .count() as u64;
        }
        if import.result.added
            + counts.joined
            + counts.renamed
            + counts.declined
            + counts.agreed_again
            > 0
        {
            call.changed(format!("{} contacts", import.result.added), None);
        }
    }
    import.result.contacts = Some(counts);
    import.result.ignored_columns = reader.passed_over;
    let (imported, warnings) = import.finish(&list)?;
    call.warn(warnings);
    call.warn(counts.warnings());
    Ok(imported)
}

/// Returns the number of people who get marketing again.
async fn apply_answers(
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

async fn apply(
    call: &Context,
    contacts: &mut ContactImport<'_>,
    rows: Vec<NewContact>,
    mode: Mode,
) -> Answer<Vec<ImportOutcome>> {
    Ok(match mode {
        Mode::Store => contacts
            .store(rows)
            .await
            .inspect_err(|_| call.may_have_changed())?,
        Mode::Preview => contacts.preview(rows).await?,
    })
}

fn count(counts: &mut ImportedContacts, outcome: ImportOutcome, options: ImportOptions) {
    counts.joined += u64::from(outcome.has_joined);
    counts.not_joined += u64::from(outcome.cannot_join);
    counts.renamed += u64::from(outcome.has_other_name && options.updates_names);
    counts.not_renamed += u64::from(outcome.has_other_name && !options.updates_names);
}
