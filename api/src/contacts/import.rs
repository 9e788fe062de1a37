//! Routes that add all people of a list as contacts, or show what that would do.

use zajil_actors::directory::{ContactImport, ImportOptions, ImportOutcome, NewContact};
use zajil_contract::contacts::{
    ImportContacts, ImportedContacts, PreviewContactImport, SkippedColumns,
};
use zajil_contract::lists::Imported;
use zajil_lists::ListOptions;
use zajil_model::address::Address;
use zajil_model::column::{Columns, DateOrder, Filter};
use zajil_model::phone::Country;

use super::answers::{apply_answers, correct_contacts};
use super::cells::CellReview;
use super::group_column::GroupIds;
use super::layout::Layout;
use super::row::ContactReader;
use crate::accounts::country::default_country;
use crate::call::{Call, Context};
use crate::error::Answer;
use crate::lists::import::{Import, Mode, Subject};
use crate::lists::source::ListSource;
use crate::lists::{filter, list_options};

/// The parameters that an import and its preview share.
struct Request {
    reading: ListOptions,
    country: Option<Country>,
    filter: Filter,
    date_order: Option<DateOrder>,
    group: Option<i64>,
    update_names: Option<bool>,
    skip_columns: Option<SkippedColumns>,
}

pub(super) async fn import_contacts(call: &Call<ImportContacts>) -> Answer<Imported> {
    let query = &call.query;
    let reading = list_options(
        query.recipient_column.as_deref(),
        query.worksheet.as_deref(),
        query.hidden_rows.is_some_and(|included| included.0),
    );
    let now = call.now().to_string();
    let request = Request {
        reading,
        country: query.country,
        filter: filter(query.only.as_ref(), query.date_order),
        date_order: query.date_order,
        group: query.group_id,
        update_names: query.update_names,
        skip_columns: query.skip_columns.clone(),
    };
    let import_id = query.import_id.as_deref().unwrap_or(&now);
    let imported = Box::pin(run(call, request, Some(import_id))).await?;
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
    let request = Request {
        reading,
        country: query.country,
        filter: filter(query.only.as_ref(), query.date_order),
        date_order: query.date_order,
        group: query.group_id,
        update_names: query.update_names,
        skip_columns: query.skip_columns.clone(),
    };
    Box::pin(run(call, request, None)).await
}

/// A preview has no `import_id`.
async fn run(call: &Context, request: Request, import_id: Option<&str>) -> Answer<Imported> {
    let (mode, group) = (
        import_id.map_or(Mode::Preview, |_| Mode::Store),
        request.group,
    );
    let country = request.country.or(default_country(call).await?);
    let options = ImportOptions {
        updates_names: request.update_names == Some(true),
    };
    let reading = ListOptions {
        clarifies_values: true,
        ..request.reading
    };
    let mut list = ListSource::open(call, call.upload(), reading).await?;
    // The layout names the columns that are not used.
    let mut import = Import::new(Subject::Contacts, country, request.filter, |_| true);
    let mut contacts = call.directory().import_contacts(call.account, options);
    let skip_columns = request.skip_columns.unwrap_or_default().0;
    import.reader.columns.are_all_kept = skip_columns.is_empty();
    let mut reader = ContactReader {
        layout: Layout::new(skip_columns),
        cells: CellReview::new(request.date_order, !import.reader.only.is_empty()),
        faulty: Vec::new(),
    };
    let mut counts = ImportedContacts::default();
    let mut group_ids = GroupIds::new(mode);
    while let Some(block) = list.next_block().await? {
        let (mut read, mut agreed) = (Vec::new(), Vec::new());
        for row in block {
            reader.prepare(&row);
            if let Some((contact, groups)) = import.read(row, |row| {
                Ok((reader.read(&row)?, reader.group_names(&row)?))
            }) {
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
        reader.layout.check_skipped()?;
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
                        label: None,
                        columns: Columns::default(),
                        phone: row.phone,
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
        let declining = std::mem::take(&mut import.declining_rows);
        counts.updated += Box::pin(correct_contacts(call, declining, mode)).await?;
        if import.result.added
            + counts.updated
            + counts.joined
            + counts.renamed
            + counts.declined
            + counts.agreed_again
            > 0
        {
            call.changed(format!("{} contacts", import.result.added), None);
        }
    }
    let Layout {
        kept,
        ignored,
        skipped,
        ..
    } = reader.layout;
    (counts.columns, counts.faulty_columns) = (kept, reader.faulty);
    counts.dropped_columns = contacts.dropped_columns().to_vec();
    import.result.ignored_columns = ignored;
    let (mut imported, warnings) = import.finish(&list)?;
    call.warn(warnings);
    call.warn(reader.cells.warnings());
    call.warn(counts.warnings());
    imported.ignored_columns.extend(skipped);
    imported.contacts = Some(counts);
    Ok(imported)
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
    counts.updated += u64::from(outcome.has_changed_columns);
    counts.over_limit += u64::from(outcome.has_dropped_columns);
    counts.joined += u64::from(outcome.has_joined);
    counts.not_joined += u64::from(outcome.cannot_join);
    counts.renamed += u64::from(outcome.has_other_name && options.updates_names);
    counts.not_renamed += u64::from(outcome.has_other_name && !options.updates_names);
}
