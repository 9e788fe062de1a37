//! Routes that add all people of a list as contacts, or show what that would do.

use zajil_actors::contacts::{Decisions, ImportEffect, ListRow, Mode, RowContent};
use zajil_actors::reading::contacts::ContactReader;
use zajil_contract::contacts::{
    ImportContacts, ImportedContacts, MAX_WORDS, PreviewContactImport, SkippedColumns,
};
use zajil_contract::lists::{Conditions, Imported};
use zajil_lists::{ListOptions, Row};
use zajil_model::contacts::column::consent::{AskedColumns, Meaning};
use zajil_model::contacts::column::{DateOrder, are_same};
use zajil_model::contacts::import::{ImportCounts, ImportOptions};
use zajil_model::people::phone::Country;
use zajil_model::problem::{self, Problem};

use super::noes;
use crate::accounts::country::default_country;
use crate::call::{Call, Context};
use crate::edge::error::Answer;
use crate::lists::import::Import;
use crate::lists::source::ListSource;
use crate::lists::{filter, list_options, show_answer_columns};

/// The parameters that an import and its preview share.
struct Request {
    reading: ListOptions,
    country: Option<Country>,
    only: Conditions,
    consent: Conditions,
    no_means: Conditions,
    unrecorded_noes: Option<u64>,
    date_order: Option<DateOrder>,
    group: Option<i64>,
    update_names: Option<bool>,
    skip_columns: Option<SkippedColumns>,
}

/// Reads a [`Request`] from the query of either route.
macro_rules! request_of {
    ($query:expr) => {
        Request {
            reading: list_options!($query, hidden_rows = false),
            country: $query.country,
            only: $query.only.clone().unwrap_or_default(),
            consent: $query.consent.clone().unwrap_or_default(),
            no_means: $query.no_means.clone().unwrap_or_default(),
            unrecorded_noes: $query.unrecorded_noes.map(|people| people.0),
            date_order: $query.date_order,
            group: $query.group_id,
            update_names: $query.update_names,
            skip_columns: $query.skip_columns.clone(),
        }
    };
}

pub(super) async fn import_contacts(call: &Call<ImportContacts>) -> Answer<Imported> {
    let request = request_of!(call.query);
    let import_id = call.query.import_id.as_deref();
    let detail = noes::audited(&request.no_means, request.unrecorded_noes);
    let imported = Box::pin(run(call, request, Mode::Store, import_id)).await?;
    call.changed(format!("{} contacts", imported.added), detail);
    Ok(imported)
}

pub(super) async fn preview_contact_import(call: &Call<PreviewContactImport>) -> Answer<Imported> {
    Box::pin(run(call, request_of!(call.query), Mode::Preview, None)).await
}

async fn run(
    call: &Context,
    request: Request,
    mode: Mode,
    import_id: Option<&str>,
) -> Answer<Imported> {
    let (contacts, account) = (call.contacts(), call.account);
    let country = request.country.or(default_country(call).await?);
    let mut decided = AskedColumns::decided(&request.consent.0, &request.only.0)?;
    let mut asked = contacts.asked_columns(account).await?;
    asked.include(&decided);
    decided.include(&asked.decided_noes(&request.no_means.0)?);
    asked.include(&decided);
    call.warn(noes::declared_as_yes(&request.consent));
    let reading = ListOptions {
        clarifies_values: true,
        ..request.reading
    };
    let mut list = ListSource::open(call, call.upload(), reading).await?;
    let number = contacts.begin_import(account, import_id, mode).await?;
    let only = filter(Some(&request.only), request.date_order);
    let mut import = Import::of_contacts(country, only, number, asked.clone());
    let skip_columns = request.skip_columns.unwrap_or_default().0;
    let mut reader = ContactReader::new(skip_columns, request.date_order, MAX_WORDS);
    let options = ImportOptions {
        import: number,
        has_all_marks: request.only.0.is_empty(),
        updates_names: request.update_names == Some(true),
    };
    let detail = noes::audited(&request.no_means, request.unrecorded_noes);
    let report = |effect| match effect {
        ImportEffect::Changed { added } => {
            call.changed(format!("{added} contacts"), detail.clone())
        }
        ImportEffect::Unknown => call.may_have_changed(),
    };
    let mut rows = contacts.import_rows(account, options, mode);
    rows.decided.clone_from(&decided);
    let being_erased = call.people().being_erased(account).await?;
    let mut writer = rows.of_list(being_erased, request.group, &report);
    writer.decisions = Decisions::new(&asked, request.unrecorded_noes);
    while let Some(block) = list.next_block().await? {
        let read = |row| read_row(row, &mut import, &mut reader);
        let rows = Vec::from_iter(block.into_iter().filter_map(read));
        import.reader.check_only()?;
        reader.layout.check_skipped()?;
        if reader.layout.has_rows {
            check_named("consent", &request.consent, &import.columns)?;
            check_named("no_means", &request.no_means, &import.columns)?;
        }
        let imported = writer.import(rows).await;
        imported.map_err(|error| call.interrupted_import(error))?;
    }
    // The sender gets the warnings only now, so an interrupted import has asked nothing.
    if matches!(mode, Mode::Store) && reader.layout.has_rows {
        for column in import.reader.tally.survey.filled_columns() {
            decided.note(column, Meaning::Undecided);
        }
        contacts.note_asked_columns(account, decided).await?;
    }
    let is_confirmed = request.unrecorded_noes.is_some();
    let answers = noes::show(&writer.counts, &asked, &import.columns, is_confirmed);
    finish(call, mode, import, reader, writer.counts, answers, &list)
}

/// Fails if a parameter names a column that the list lacks. With a misspelt name, the import would
/// store people who said no as if they had said nothing.
fn check_named(field: &str, named: &Conditions, columns: &[String]) -> Result<(), Problem> {
    let mut declared = named.0.iter().map(|condition| &condition.column);
    match declared.find(|own| !columns.iter().any(|name| are_same(name, own))) {
        Some(unknown) => Err(problem::consent_column_unknown(unknown).in_field(field)),
        None => Ok(()),
    }
}

/// Returns `None` for a row that is not taken and refuses nothing.
fn read_row(row: Row, import: &mut Import, reader: &mut ContactReader) -> Option<ListRow> {
    reader.prepare(&row);
    let taken = import.read(row, |row| {
        let content = RowContent::Taken(reader.read(&row)?, reader.group_names(&row)?);
        Ok((content, reader.skipped_texts(&row)))
    });
    let (person, mut answers) = import.take_answers()?;
    let content = if let Some((content, skipped)) = taken {
        for column in skipped {
            answers.note_unstored_text(&column);
        }
        content
    } else {
        let cells = reader.declining_cells(&import.left_out_cells);
        answers = answers.of_untaken_row();
        if answers.is_empty() && cells.is_empty() {
            return None;
        }
        RowContent::NotTaken(cells)
    };
    Some(ListRow {
        person,
        answers,
        content,
    })
}

fn finish(
    call: &Context,
    mode: Mode,
    mut import: Import,
    reader: ContactReader,
    counted: ImportCounts,
    answers: ImportedContacts,
    list: &ListSource<'_>,
) -> Answer<Imported> {
    let changes = &counted.changes;
    let mut counts = ImportedContacts {
        joined: counted.joined,
        not_joined: counted.not_joined,
        moved: counted.moved,
        other_group: counted.other_group,
        renamed: counted.renamed,
        not_renamed: counted.not_renamed,
        can_get_marketing: (mode == Mode::Preview).then_some(counted.can_get_marketing),
        columns: reader.layout.kept,
        updated: counted.updated,
        over_limit: counted.over_limit,
        dropped_columns: counted.dropped_columns,
        faulty_columns: reader.faulty,
        changed_columns: changes.columns().map(Into::into).collect(),
        first_differing: changes.first_differing.map(|phone| phone.to_string()),
        answer_columns: show_answer_columns(&import.reader),
        ..answers
    };
    let place = |name: &str| counts.columns.iter().position(|kept| are_same(kept, name));
    counts
        .changed_columns
        .sort_by_cached_key(|changed| place(&changed.column));
    (import.result.added, import.result.existing) = (counted.added, counted.existing);
    import.result.ignored_columns = reader.layout.ignored;
    let (mut imported, warnings) = import.finish(list)?;
    call.warn(warnings);
    call.warn(reader.cells.warnings());
    call.warn(counted.has_left_number.then(problem::new_contacts_moved));
    call.warn(counts.warnings(matches!(mode, Mode::Preview)));
    imported.ignored_columns.extend(reader.layout.skipped);
    imported.contacts = Some(counts);
    Ok(imported)
}
