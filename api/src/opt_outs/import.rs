//! Route that opts out all recipients of a list.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::opt_outs::Suppression;
use zajil_actors::runtime::Barrier;
use zajil_contract::lists::Imported;
use zajil_contract::opt_outs::{ImportSuppressions, MAX_REASON};
use zajil_contract::validate::field;
use zajil_contract::words::OptOutScope;

use crate::accounts::country::{self, default_country};
use crate::auth::{Authorized, Caller};
use crate::envelope::{self, HandlerResult, status};
use crate::error::ApiError;
use crate::lists::import::{Import, Subject};
use crate::lists::list_options;
use crate::lists::source::ListSource;
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate;

/// Number of opt-outs that are stored together, and share a barrier: about 500 kB for each node.
const GROUP: usize = 5_000;

pub(super) async fn import_suppressions(
    State(api): State<ApiState>,
    caller: Authorized<ImportSuppressions>,
    url: RequestUrl,
    request: Request,
) -> HandlerResult<Imported> {
    let country = default_country(&api, &caller).await?;
    let (scope, reason, country, options) = validate::query(url.uri(), |form| {
        let scope = form.optional("scope", field::choice(OptOutScope::CHOICES));
        let reason = form.optional("reason", field::text(0, MAX_REASON));
        (
            scope.unwrap_or_default(),
            reason,
            country::country(form, country),
            // A filter that somebody forgot must not lose opt-outs.
            list_options(form, true),
        )
    })?;
    let mut list = ListSource::open(&api, request, options).await?;
    let mut import = Import::new(Subject::OptOuts(scope), country, |_| false);
    let mut group = Vec::new();
    while let Some(block) = list.next_block().await? {
        let rows = block.into_iter().filter_map(|row| import.read(row, Ok));
        group.extend(rows.map(|row| Suppression {
            recipient: row.recipient,
            scope,
            reason: reason.clone(),
            source: caller.source().to_owned(),
            created_at: api.now(),
        }));
        if group.len() >= GROUP {
            store(
                &api,
                &caller,
                &std::mem::take(&mut group),
                &mut import.result,
            )
            .await?;
        }
    }
    let (mut imported, warnings) = import.finish(&list)?;
    store(&api, &caller, &group, &mut imported).await?;
    let missing = imported.missing.clone();
    envelope::data(imported)
        .status(status(&Barrier { missing }, StatusCode::CREATED))
        .message("Recipients suppressed")
        .warnings(warnings)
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
    caller.changed(format!("{} recipients", imported.added), None);
    imported.existing += (group.len() - added) as u64;
    imported.missing.extend(barrier.missing);
    imported.missing.sort_unstable();
    imported.missing.dedup();
    Ok(())
}
