//! Routes that add all people of a list as contacts, or show what that would do.

use zajil_actors::directory::ImportOptions;
use zajil_contract::contacts::{ImportContacts, PreviewContactImport, SkippedColumns};
use zajil_contract::lists::{Conditions, Imported};
use zajil_lists::{ListOptions, Row};
use zajil_model::column::consent::{AskedColumns, ImportTag, Meaning};
use zajil_model::column::{DateOrder, are_same};
use zajil_model::phone::Country;
use zajil_model::problem::{self, Problem};

use super::block::{BlockWriter, Content, ReadRow};
use super::cells::CellReview;
use super::layout::Layout;
use super::row::ContactReader;
use crate::accounts::country::default_country;
use crate::call::{Call, Context};
use crate::error::Answer;
use crate::lists::import::{Import, Mode};
use crate::lists::source::ListSource;
use crate::lists::{filter, list_options, show_answer_columns};

/// The parameters that an import and its preview share.
struct Request {
    reading: ListOptions,
    country: Option<Country>,
    only: Conditions,
    consent: Conditions,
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
    let request = Request {
        reading,
        country: query.country,
        only: query.only.clone().unwrap_or_default(),
        consent: query.consent.clone().unwrap_or_default(),
        date_order: query.date_order,
        group: query.group_id,
        update_names: query.update_names,
        skip_columns: query.skip_columns.clone(),
    };
    let import_id = query.import_id.as_deref();
    let imported = Box::pin(run(call, request, Mode::Store, import_id)).await?;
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
        only: query.only.clone().unwrap_or_default(),
        consent: query.consent.clone().unwrap_or_default(),
        date_order: query.date_order,
        group: query.group_id,
        update_names: query.update_names,
        skip_columns: query.skip_columns.clone(),
    };
    Box::pin(run(call, request, Mode::Preview, None)).await
}

async fn run(
    call: &Context,
    request: Request,
    mode: Mode,
    import_id: Option<&str>,
) -> Answer<Imported> {
    let (directory, account) = (call.directory(), call.account);
    let country = request.country.or(default_country(call).await?);
    let mut decided = AskedColumns::decided(&request.consent.0, &request.only.0)?;
    let mut asked = directory.asked_columns(account).await?;
    asked.include(&decided);
    let reading = ListOptions {
        clarifies_values: true,
        ..request.reading
    };
    let mut list = ListSource::open(call, call.upload(), reading).await?;
    let tag = ImportTag::of(import_id.unwrap_or(&call.now().to_string()));
    let only = filter(Some(&request.only), request.date_order);
    let mut import = Import::of_contacts(country, only, tag, asked);
    let mut reader = ContactReader {
        layout: Layout::new(request.skip_columns.unwrap_or_default().0),
        cells: CellReview::new(request.date_order),
        faulty: Vec::new(),
    };
    let options = ImportOptions {
        updates_names: request.update_names == Some(true),
    };
    let mut writer = BlockWriter::new(call, mode, options, request.group).await;
    while let Some(block) = list.next_block().await? {
        let read = |row| read_row(row, &mut import, &mut reader, writer.keeps_refusals);
        let rows = Vec::from_iter(block.into_iter().filter_map(read));
        import.reader.check_only()?;
        reader.layout.check_skipped()?;
        if reader.layout.has_rows {
            check_declared(&request.consent, &import.columns)?;
        }
        Box::pin(writer.write(rows)).await?;
    }
    // The sender gets the warnings only now, so an interrupted import has asked nothing.
    if matches!(mode, Mode::Store) && reader.layout.has_rows {
        for column in import.reader.tally.survey.filled_columns() {
            decided.note(column, Meaning::Undecided);
        }
        directory.note_asked_columns(account, &decided).await?;
    }
    let changes = writer.contacts.changes();
    let changed = changes
        .columns()
        .filter(|column| column.emptied + column.replaced > 0);
    let renamed = (writer.counts.renamed > 0).then_some("name");
    let changed = Vec::from_iter(changed.map(|column| column.name.as_str()).chain(renamed));
    call.warn(
        call.batches()
            .warn_of_changed_columns(account, &changed)
            .await?,
    );
    finish(call, mode, import, reader, writer, &list)
}

/// Fails if `consent` names a column that the list lacks. With a misspelt name, the import would
/// store people who said no as if they had said nothing.
fn check_declared(consent: &Conditions, columns: &[String]) -> Result<(), Problem> {
    let mut declared = consent.0.iter().map(|condition| &condition.column);
    match declared.find(|own| !columns.iter().any(|name| are_same(name, own))) {
        Some(unknown) => Err(problem::consent_column_unknown(unknown).in_field("consent")),
        None => Ok(()),
    }
}

/// Returns `None` for a row that is not taken and refuses nothing.
fn read_row(
    row: Row,
    import: &mut Import,
    reader: &mut ContactReader,
    keeps_refusals: bool,
) -> Option<ReadRow> {
    reader.prepare(&row);
    let taken = import.read(row, |row, answers| {
        if !keeps_refusals && answers.is_some_and(|said| said.obstacle().is_some()) {
            return Err(vec![problem::answers_await_upgrade().at("row")]);
        }
        let content = Content::Taken(reader.read(&row)?, reader.group_names(&row)?);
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
        Content::NotTaken(cells)
    };
    Some(ReadRow {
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
    writer: BlockWriter<'_>,
    list: &ListSource<'_>,
) -> Answer<Imported> {
    let (mut counts, changes) = (writer.counts, writer.contacts.changes());
    (counts.columns, counts.faulty_columns) = (reader.layout.kept, reader.faulty);
    counts.dropped_columns = writer.contacts.dropped_columns().to_vec();
    counts.changed_columns = changes.columns().map(Into::into).collect();
    let place = |name: &str| counts.columns.iter().position(|kept| are_same(kept, name));
    counts
        .changed_columns
        .sort_by_cached_key(|changed| place(&changed.column));
    counts.first_differing = changes.first_differing.map(|phone| phone.to_string());
    counts.answer_columns = show_answer_columns(&import.reader);
    (import.result.added, import.result.existing) = (writer.added, writer.existing);
    import.result.ignored_columns = reader.layout.ignored;
    let (mut imported, warnings) = import.finish(list)?;
    call.warn(warnings);
    call.warn(reader.cells.warnings());
    call.warn(counts.warnings(matches!(mode, Mode::Preview)));
    imported.ignored_columns.extend(reader.layout.skipped);
    imported.contacts = Some(counts);
    Ok(imported)
}
