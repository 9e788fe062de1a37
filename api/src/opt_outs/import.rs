//! Routes that opt out all recipients of a list, or show what that would do.

use std::collections::HashSet;

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::opt_outs::Suppression;
use zajil_actors::runtime::Barrier;
use zajil_contract::lists::Imported;
use zajil_contract::opt_outs::{ImportSuppressions, MAX_REASON, PreviewSuppressionImport};
use zajil_contract::validate::field;
use zajil_contract::words::OptOutScope;
use zajil_model::problem::Problem;

use crate::accounts::country::{self, default_country};
use crate::auth::{Authorized, Caller};
use crate::envelope::{self, HandlerResult, status};
use crate::error::ApiError;
use crate::lists::import::{Import, Mode, Subject};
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
    let (imported, warnings) = run(&api, &caller, &url, request, Mode::Store).await?;
    let missing = imported.missing.clone();
    envelope::data(imported)
        .status(status(&Barrier { missing }, StatusCode::CREATED))
        .message("Recipients suppressed")
        .warnings(warnings)
        .answer()
}

pub(super) async fn preview_suppression_import(
    State(api): State<ApiState>,
    caller: Authorized<PreviewSuppressionImport>,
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
    let mut list = ListSource::open(api, request, options).await?;
    let mut import = Import::new(Subject::OptOuts(scope), country, |_| false);
    let (mut group, mut seen) = (Vec::new(), HashSet::new());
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
            take(api, caller, &group, mode, &mut seen, &mut import.result).await?;
            group.clear();
        }
    }
    let (mut imported, warnings) = import.finish(&list)?;
    take(api, caller, &group, mode, &mut seen, &mut imported).await?;
    Ok((imported, warnings))
}

/// `seen` has a hash of each recipient whom a preview would add: about the size of their row.
async fn take(
    api: &ApiState,
    caller: &Caller,
    group: &[Suppression],
    mode: Mode,
    seen: &mut HashSet<u64>,
    imported: &mut Imported,
) -> Result<(), ApiError> {
    let opt_outs = api.engine.opt_outs();
    let added = match mode {
        Mode::Store => {
            let (added, barrier) = opt_outs.suppress_many(caller.account, group).await?;
            imported.missing.extend(barrier.missing);
            imported.missing.sort_unstable();
            imported.missing.dedup();
            let total = imported.added + added as u64;
            caller.changed(format!("{total} recipients"), None);
            added
        }
        Mode::Preview => {
            let new = opt_outs.not_entered(caller.account, group).await?;
            new.iter()
                .filter(|recipient| seen.insert(recipient.stable_hash()))
                .count()
        }
    };
    imported.added += added as u64;
    imported.existing += (group.len() - added) as u64;
    Ok(())
}
