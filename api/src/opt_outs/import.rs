//! Routes that opt out all recipients of a list, or show what that would do.

use std::collections::HashSet;

use http::StatusCode;
use zajil_actors::batch::NewRow;
use zajil_actors::opt_outs::Suppression;
use zajil_contract::lists::Imported;
use zajil_contract::opt_outs::{ImportSuppressions, PreviewSuppressionImport};
use zajil_lists::ListOptions;
use zajil_model::contacts::column::Filter;
use zajil_model::contacts::column::are_same;
use zajil_model::opt_outs::suppression::{OptOutRequest, OptOutScope, OptOutState};
use zajil_model::people::phone::Country;

use super::export::{self, ExportedRow};
use super::storable;
use crate::accounts::country::default_country;
use crate::auth::Caller;
use crate::call::{Call, Context};
use crate::edge::error::Answer;
use crate::lists::import::{Import, Mode};
use crate::lists::source::ListSource;
use crate::lists::{filter, list_options};

/// Number of opt-outs that are stored together, and share a barrier: about 500 kB for each node.
const GROUP: usize = 5_000;

#[derive(Default)]
struct Group {
    entries: Vec<Suppression>,
    /// The rows of an export that people have asked for themselves.
    own: Vec<OptOutRequest>,
}

pub(super) async fn import_suppressions(call: &Call<ImportSuppressions>) -> Answer<Imported> {
    let query = &call.query;
    // Hidden rows are read by default: a filter that somebody forgot must not lose opt-outs.
    let options = list_options!(query, hidden_rows = true);
    let imported = run(
        call,
        options,
        query.country,
        filter(query.only.as_ref(), query.date_order),
        query.scope,
        query.reason.as_deref(),
        Mode::Store,
    )
    .await?;
    if !imported.missing.is_empty() {
        call.set_status(StatusCode::ACCEPTED);
    }
    Ok(imported)
}

pub(super) async fn preview_suppression_import(
    call: &Call<PreviewSuppressionImport>,
) -> Answer<Imported> {
    let query = &call.query;
    let options = list_options!(query, hidden_rows = true);
    run(
        call,
        options,
        query.country,
        filter(query.only.as_ref(), query.date_order),
        query.scope,
        query.reason.as_deref(),
        Mode::Preview,
    )
    .await
}

async fn run(
    call: &Context,
    options: ListOptions,
    country: Option<Country>,
    only: Filter,
    scope: Option<OptOutScope>,
    reason: Option<&str>,
    mode: Mode,
) -> Answer<Imported> {
    let country = country.or(default_country(call).await?);
    let mut list = ListSource::open(call, call.upload(), options).await?;
    let mut import = Import::of_opt_outs(country, only);
    let (mut group, mut seen) = (Group::default(), HashSet::new());
    let mut is_export = false;
    while let Some(block) = list.next_block().await? {
        for row in block {
            let read = |row: NewRow| {
                let exported = ExportedRow::read(&row)?;
                let recipient =
                    storable(row.recipient).map_err(|rule| vec![rule.in_field("recipient")])?;
                Ok((exported, recipient))
            };
            let Some((exported, recipient)) = import.read(row, read) else {
                continue;
            };
            is_export |= exported.is_some();
            if let Some(row) = &exported
                && let Some(own) = row.own_request(&recipient, call.now())
            {
                group.own.push(own);
                continue;
            }
            let source = exported.as_ref().and_then(ExportedRow::kept_source);
            let (own_scope, own_reason) = exported.map(|row| (row.scope, row.reason)).unzip();
            group.entries.push(Suppression {
                recipient,
                scope: own_scope
                    .or(scope)
                    .or(import.refused_scope)
                    .unwrap_or_default(),
                reason: own_reason.flatten().or_else(|| reason.map(str::to_owned)),
                source: source.unwrap_or(call.source()).to_owned(),
                created_at: call.now(),
            });
        }
        import.reader.check_only()?;
        if group.entries.len() + group.own.len() >= GROUP {
            let full = std::mem::take(&mut group);
            take(call, full, mode, &mut seen, &mut import.result).await?;
        }
    }
    if is_export {
        import.reads = |name| export::COLUMNS.iter().any(|own| are_same(name, own));
    }
    let (mut imported, warnings) = import.finish(&list)?;
    take(call, group, mode, &mut seen, &mut imported).await?;
    call.warn(warnings);
    Ok(imported)
}

/// `seen` has a hash of each recipient whom a preview would add: about the size of their row.
async fn take(
    caller: &Caller,
    Group { entries, mut own }: Group,
    mode: Mode,
    seen: &mut HashSet<u64>,
    imported: &mut Imported,
) -> Answer<()> {
    let opt_outs = caller.opt_outs();
    let rows = entries.len() + own.len();
    let in_force = opt_outs.list().suppressions(caller.account).await?;
    own.retain(|request| adds_stop(in_force.consent(&request.recipient), request));
    imported.added += own.len() as u64;
    imported.existing += (rows - own.len()) as u64;
    let added = match mode {
        Mode::Store => {
            imported
                .missing
                .extend(opt_outs.enter(caller.account, own).await?.missing);
            opt_outs.replace_imported(caller.account, &entries).await?;
            let (added, barrier) = opt_outs.suppress_many(caller.account, &entries).await?;
            imported.missing.extend(barrier.missing);
            imported.missing.sort_unstable();
            imported.missing.dedup();
            let total = imported.added + added as u64;
            caller.changed(format!("{total} recipients"), None);
            added
        }
        Mode::Preview => {
            let new = opt_outs.not_entered(caller.account, &entries).await?;
            new.iter()
                .filter(|recipient| seen.insert(recipient.stable_hash()))
                .count()
        }
    };
    imported.added += added as u64;
    imported.existing -= added as u64;
    Ok(())
}

/// False if the person has stopped as much already, or has written START since.
fn adds_stop(known: OptOutState, request: &OptOutRequest) -> bool {
    let stopped =
        |consent: OptOutState| (consent.person.scope(), consent.undecided_since().is_some());
    stopped(known.merged(OptOutState::of(request))) > stopped(known)
}
