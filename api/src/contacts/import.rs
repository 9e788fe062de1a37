//! Routes that add all people of a list as contacts, or show what that would do.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::directory::{ImportOptions, ImportOutcome};
use zajil_contract::contacts::{ImportContacts, ImportedContacts, PreviewContactImport};
use zajil_contract::lists::Imported;
use zajil_contract::validate::field;
use zajil_model::column::ContactColumn;
use zajil_model::problem::Problem;

use super::row::ContactReader;
use crate::accounts::country::{self, default_country};
use crate::auth::{Authorized, Caller};
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::lists::import::{Import, Mode, Subject};
use crate::lists::list_options;
use crate::lists::source::ListSource;
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate;

pub(super) async fn import_contacts(
    State(api): State<ApiState>,
    caller: Authorized<ImportContacts>,
    url: RequestUrl,
    request: Request,
) -> HandlerResult<Imported> {
    let (imported, warnings) = run(&api, &caller, &url, request, Mode::Store).await?;
    caller.changed(format!("{} contacts", imported.added), None);
    envelope::data(imported)
        .status(StatusCode::CREATED)
        .message("Contacts imported")
        .warnings(warnings)
        .answer()
}

pub(super) async fn preview_contact_import(
    State(api): State<ApiState>,
    caller: Authorized<PreviewContactImport>,
    url: RequestUrl,
    request: Request,
) -> HandlerResult<Imported> {
    let (imported, warnings) = run(&api, &caller, &url, request, Mode::Preview).await?;
    envelope::data(imported).warnings(warnings).answer()
}

async fn run(
    api: &ApiState,
    caller: &Caller,
    url: &RequestUrl,
    request: Request,
    mode: Mode,
) -> Result<(Imported, Vec<Problem>), ApiError> {
    let country = default_country(api, caller).await?;
    let (group, options, country, reading) = validate::query(url.uri(), |form| {
        let group = form.optional("group_id", field::whole(i64::MIN, i64::MAX));
        let options = ImportOptions {
            updates_names: form.optional("update_names", field::boolean) == Some(true),
        };
        (
            group,
            options,
            country::country(form, country),
            list_options(form, false),
        )
    })?;
    let mut list = ListSource::open(api, request, reading).await?;
    let reads = |name: &str| ContactColumn::named(name).is_some();
    let mut import = Import::new(Subject::Contacts, country, reads);
    let mut contacts = api
        .engine
        .directory()
        .import_contacts(caller.account, options);
    let (mut reader, mut counts) = (ContactReader::default(), ImportedContacts::default());
    while let Some(block) = list.next_block().await? {
        let read = |row| import.read(row, |row| reader.read(&row));
        let mut rows: Vec<_> = block.into_iter().filter_map(read).collect();
        for row in &mut rows {
            row.group_id = row.group_id.or(group);
            counts.other_group += u64::from(group.is_some() && row.group_id != group);
        }
        let outcomes = match mode {
            Mode::Store => contacts
                .store(rows)
                .await
                .inspect_err(|_| caller.may_have_changed())?,
            Mode::Preview => contacts.preview(rows).await?,
        };
        for outcome in outcomes {
            import.result.added += u64::from(outcome.is_new);
            import.result.existing += u64::from(!outcome.is_new);
            count(&mut counts, outcome, options);
        }
        if import.result.added + counts.joined + counts.renamed > 0 {
            caller.changed(format!("{} contacts", import.result.added), None);
        }
    }
    import.result.contacts = Some(counts);
    import.result.ignored_columns = reader.passed_over;
    let (imported, mut warnings) = import.finish(&list)?;
    warnings.extend(counts.warnings());
    Ok((imported, warnings))
}

fn count(counts: &mut ImportedContacts, outcome: ImportOutcome, options: ImportOptions) {
    counts.joined += u64::from(outcome.has_joined);
    counts.not_joined += u64::from(outcome.cannot_join);
    counts.renamed += u64::from(outcome.has_other_name && options.updates_names);
    counts.not_renamed += u64::from(outcome.has_other_name && !options.updates_names);
}
