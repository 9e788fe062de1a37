//! Route that opts out all recipients of a list.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::opt_outs::Suppression;
use zajil_actors::runtime::Barrier;

use super::{MAX_REASON, SCOPES, status};
use crate::auth::{Authorized, Caller, ContactsGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::send_common;
use crate::integration::upload::import::Imported;
use crate::integration::upload::list_options;
use crate::integration::upload::rows::RowReader;
use crate::integration::upload::source::ListSource;
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate::{self, field};

/// Number of opt-outs that are stored together, and share a barrier: about 500 kB for each node.
const GROUP: usize = 5_000;

/// Opts out all recipients of a list.
///
/// The list is read like that of a batch, and may have 64 MiB. Recipients whom you have entered
/// before keep their entry, so an interrupted import can be repeated. After a 201 response, none of
/// the recipients gets a message of the given `scope` any more.
#[utoipa::path(
    post, path = "/import", operation_id = "import_suppressions", tag = "Suppressions",
    params(
        ("scope" = Option<String>, Query, format = "OptOutScope", description = "What the recipients opt out of. Default: all"),
        ("reason" = Option<String>, Query, description = "Reason for the opt-outs, for your records"),
        ("recipient_column" = Option<String>, Query, description = "Column with the phone numbers. Default: the only one with a usual name"),
        ("worksheet" = Option<String>, Query, description = "Name of the worksheet, if several have phone numbers"),
        ("country" = Option<String>, Query, description = "Country (ISO 3166) of phone numbers without a country code. Default: the account's country"),
        ("hidden_rows" = Option<String>, Query, format = "HiddenRows", description = "What happens to hidden and filtered rows of a workbook. Default: include")
    ),
    request_body(content(
        (String = "application/x-ndjson", example = "{\"recipient\": \"+966507654321\"}"),
        (String = "text/csv", example = "phone\n+966507654321"),
        (String = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet")
    ), description = "Rows as JSON objects (one per line), as CSV with a header row, or as a workbook (.xlsx, .xls, .ods)"),
    responses(
        (status = 201, body = Data<Imported>, description = "The opt-outs are active."),
        (status = 202, body = Data<Imported>, description = "The opt-outs are stored. The instances and nodes in `missing` have not confirmed them yet.")
    )
)]
pub(crate) async fn import_suppressions(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
    url: RequestUrl,
    request: Request,
) -> HandlerResult {
    let country = send_common::default_country(&api, &caller).await?;
    let (scope, reason, country, options) = validate::query(url.uri(), |form| {
        let scope = form.optional("scope", field::choice(SCOPES));
        let reason = form.optional("reason", field::text(0, MAX_REASON));
        (
            scope,
            reason,
            send_common::country(form, country),
            // A filter that somebody forgot must not lose opt-outs.
            list_options(form, true),
        )
    })?;
    let mut list = ListSource::open(&api, request, options).await?;
    let (mut imported, mut group) = (Imported::default(), Vec::new());
    let mut reader = RowReader::new(country, None);
    while let Some(block) = list.next_block().await? {
        let rows = block
            .into_iter()
            .filter_map(|row| imported.read(row, &mut reader, Ok));
        group.extend(rows.map(|row| Suppression {
            recipient: row.recipient,
            scope: scope.unwrap_or_default(),
            reason: reason.clone(),
            source: caller.source().to_owned(),
            created_at: api.now(),
        }));
        if group.len() >= GROUP {
            store(&api, &caller, &std::mem::take(&mut group), &mut imported).await?;
        }
    }
    store(&api, &caller, &group, &mut imported).await?;
    let subject = format!("{} recipients", imported.added);
    caller
        .audit(&api, "suppression.created", subject, None)
        .await;
    let missing = imported.missing.clone();
    imported.hidden = list.hidden();
    envelope::data(imported)
        .status(status(&Barrier { missing }, StatusCode::CREATED))
        .message("Recipients suppressed")
        .warnings(list.warnings())
        .answer()
}

async fn store(
    api: &ApiState,
    caller: &Caller,
    group: &[Suppression],
    imported: &mut Imported,
) -> Result<(), ApiError> {
    let opt_outs = api.engine.opt_outs();
    let (added, barrier) = opt_outs.suppress_many(caller.account, group).await?;
    imported.added += added as u64;
    imported.existing += (group.len() - added) as u64;
    imported.missing.extend(barrier.missing);
    imported.missing.sort_unstable();
    imported.missing.dedup();
    Ok(())
}
