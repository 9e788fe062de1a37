//! `zajil restore release` and `zajil restore confirm`: the decisions about what may be sent.

use anyhow::{Context, Result, ensure};
use clap::Args;
use serde_json::json;
use zajil_contract::operations::{
    BatchConfirmation, ConfirmRestoredBatch, PreviewRestore, Release, ReleasePlan, ReleaseRestore,
    RestorePreview, UnconfirmedBatch,
};
use zajil_contract::route::Fields;
use zajil_contract::words::BatchState;
use zajil_model::id::BatchId;
use zajil_node_cli::client::{Client, NodeOptions};
use zajil_node_cli::command::connect;
use zajil_node_cli::input;
use zajil_node_cli::output::{self, Column, columns, shown, shown_time};
use zajil_node_cli::settings::Settings;

use super::what_is_missing;

const COLUMNS: &[Column<UnconfirmedBatch>] = columns! { |batch|
    "campaign" => batch.id,
    "account" => batch.account_id,
    "name" => batch.name,
    "state" => batch.state,
    "start" => shown_time(batch.start_at),
    "may have left" => {
        if is_uncounted(batch) {
            "unknown".to_owned()
        } else {
            shown(&batch.due)
        }
    },
    "kept" => batch.kept,
    "note" => batch.retried.then_some("was retried"),
};

const UNCONFIRMED: &str = "These campaigns send nothing, and cannot be retried, \
    until you confirm them.\n\
    For each campaign: did anybody start, resume, cancel or retry it after the backup?\n\
    After the release, do one of the following:\n  \
    no:  repeat any changes and pauses since the backup, then run `zajil restore confirm ID`\n  \
    yes: run `zajil campaign cancel ID`, unless it has ended. Its messages become unknown.\n";

const BEFORE_RELEASE: &str = "A campaign that was scheduled to start while the node was down \
    has sent nothing.\n\
    To send it, run this BEFORE the release:\n  \
    zajil restore confirm ID --resend\n";

const IMPORTED: &str = "The data was imported. If the old node has not run since the export, \
    nothing is missing, and --resend sends the waiting messages only once.";

#[derive(Args, Debug)]
pub struct ReleaseArgs {
    /// Node to connect to.
    #[command(flatten)]
    target: NodeOptions,
    /// Also send the messages that were waiting in the backup, although they may have been sent
    /// since then. Some people may get them twice.
    #[arg(long)]
    resend: bool,
    /// Show what the command would do and which campaigns need a confirmation, without changing
    /// anything.
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation, and allow sending even if `zajil restore carry-over` has not
    /// finished.
    #[arg(long, short)]
    yes: bool,
}

#[derive(Args, Debug)]
pub struct ConfirmArgs {
    /// Ids of the campaigns, as `zajil restore release --dry-run` lists them. They can belong to
    /// any account.
    #[arg(required = true, value_name = "ID")]
    batches: Vec<u64>,
    /// Also send the campaigns' messages that were waiting in the backup, although they may have
    /// been sent since then. Some people may get them twice. This works only before
    /// `zajil restore release`.
    #[arg(long)]
    resend: bool,
    /// Node to connect to.
    #[command(flatten)]
    target: NodeOptions,
}

pub(super) async fn run(settings: &Settings, args: ReleaseArgs) -> Result<()> {
    let ReleaseArgs {
        target,
        resend,
        dry_run,
        yes,
    } = args;
    let (client, body) = (
        connect(settings, &target)?,
        Release::fields().resend(resend),
    );
    let preview = client.call(PreviewRestore::call(body.clone())).await?;
    let (state, is_held) = (&preview.data, preview.data.held);
    let [complete, incomplete] = [true, false].map(|wanted| {
        let sources = state
            .carried_over
            .iter()
            .filter(|(_, is_complete)| **is_complete == wanted);
        Vec::from_iter(sources.map(|(name, _)| name.as_str()))
    });
    if is_held && !target.json {
        if state.imported && state.carried_over.is_empty() {
            eprintln!("{IMPORTED}");
        } else {
            eprintln!("{}", what_is_missing(state.backup_at, &complete));
        }
    }
    ensure!(
        !is_held || yes || incomplete.is_empty() || complete.contains(&"folder"),
        "the carry-over of the {} is incomplete: repeat it, or release without it with --yes",
        incomplete.join(" and ")
    );
    let (mut result, mut plan) = (preview.json(), state.plan.clone());
    if !dry_run {
        let may_ask = !yes && !target.json && input::has_person();
        if let Some(question) = question(state, resend).filter(|_| may_ask) {
            ensure!(input::confirm(&question)?, "nothing was released");
        }
        let released = client.call(ReleaseRestore::call(body)).await?;
        let now = json!({ "held": false, "waiting": resend.then_some(&state.waiting) });
        result = output::merged(output::merged(result, released.json()), now);
        plan = released.data.plan;
    }
    warn(&plan, !dry_run && !resend);
    let mut text = describe(&plan, is_held && dry_run);
    if dry_run {
        result["settled"] = plan.tally.unknown.into();
        if !resend && plan.batches.iter().any(|batch| batch.due > 0) {
            text.push_str(BEFORE_RELEASE);
        }
    }
    output::print_either(&result, &text, target.json)
}

pub(super) async fn confirm(settings: &Settings, args: ConfirmArgs) -> Result<()> {
    let (client, resend) = (connect(settings, &args.target)?, args.resend);
    for id in &args.batches {
        let stopped = || format!("stopped at campaign {id}; those before it are confirmed");
        let batch_id = BatchId::new(*id)
            .context("no such campaign")
            .with_context(stopped)?;
        let body = Fields::of_body(&BatchConfirmation { batch_id, resend });
        client
            .call(ConfirmRestoredBatch::call(body))
            .await
            .with_context(stopped)?;
    }
    output::print_done(
        &format!("confirmed {}", shown(&args.batches)),
        args.target.json,
    )
}

/// Returns what a person is asked before the release repeats messages, or gives up some that were
/// probably never sent.
fn question(state: &RestorePreview, resend: bool) -> Option<String> {
    let plan = &state.plan;
    if resend {
        let repeated = plan.tally.repeated;
        return (repeated > 0)
            .then(|| format!("Send {repeated} messages that people may have received already?"));
    }
    let (unknown, scheduled) = (plan.tally.unknown, ids_where(plan, has_missed_start));
    if state.imported && unknown > 0 {
        return Some(format!(
            "Without --resend, {unknown} waiting messages are not sent. Release anyway?"
        ));
    }
    scheduled.map(|ids| {
        format!(
            "These campaigns were scheduled to start after the backup: {ids}.\n\
             {BEFORE_RELEASE}Release without sending them?"
        )
    })
}

fn warn(plan: &ReleasePlan, has_settled: bool) {
    for warning in plan.missing.iter().flat_map(|missing| &missing.warnings) {
        output::warning(warning);
    }
    for limit in &plan.unknown_limits {
        output::warning(&limit.message);
    }
    if let Some(ids) = ids_where(plan, is_uncounted) {
        output::warning(&format!(
            "the backup cannot show whether somebody started or resumed these campaigns later, so \
             all of their messages may have been sent: {ids}"
        ));
    }
    if let Some(ids) = ids_where(plan, has_missed_start).filter(|_| has_settled) {
        output::warning(&format!(
            "these campaigns were scheduled to start after the backup, so their messages are now \
             unknown: {ids}. If the node was down by then, send them with \
             `zajil restore confirm ID` and `zajil campaign retry ID --reason unknown`"
        ));
    }
}

fn ids_where(plan: &ReleasePlan, is_wanted: fn(&UnconfirmedBatch) -> bool) -> Option<String> {
    let wanted = plan.batches.iter().filter(|batch| is_wanted(batch));
    let ids = Vec::from_iter(wanted.map(|batch| batch.id));
    (!ids.is_empty()).then(|| shown(&ids))
}

/// Whether only a command can have made the batch send, of which the backup knows nothing.
const fn is_uncounted(batch: &UnconfirmedBatch) -> bool {
    batch.due == 0 && matches!(batch.state, BatchState::Draft | BatchState::Paused)
}

/// Whether the batch was scheduled to start between the backup and the restore.
const fn has_missed_start(batch: &UnconfirmedBatch) -> bool {
    batch.due > 0 && matches!(batch.state, BatchState::Draft)
}

fn describe(plan: &ReleasePlan, is_held: bool) -> String {
    let tally = plan.tally;
    let mut settled = shown(&tally.unknown);
    if tally.unknown > 0 {
        settled.push_str(" (marked unknown and not sent, because they may have been sent already)");
    }
    let figures = output::aligned(&[
        ("settled", settled),
        ("to send", shown(&tally.to_send)),
        ("people", shown(&tally.people)),
        ("repeats", shown(&tally.repeated)),
        ("on hold", shown(&is_held)),
    ]);
    if plan.batches.is_empty() {
        return figures;
    }
    let campaigns = output::table(&plan.batches, COLUMNS);
    format!("{figures}\n{campaigns}\n{UNCONFIRMED}")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Has one batch, whose five rows become unknown.
    fn preview(state: &str, imported: bool) -> RestorePreview {
        let batch = json!({
            "id": 7, "account_id": 1, "name": "sale", "state": state,
            "due": 5, "kept": 0, "retried": false,
        });
        let preview = json!({
            "held": true, "imported": imported, "carried_over": {},
            "waiting": { "messages": 5, "people": 5 },
            "plan": { "unknown": 5, "to_send": 0, "people": 0, "repeated": 0, "batches": [batch] },
        });
        serde_json::from_value(preview).unwrap()
    }

    #[test]
    fn release_asks_before_it_gives_up_unsent_messages() {
        let asked = |state, imported| question(&preview(state, imported), false);

        assert!(asked("draft", false).unwrap().contains("backup: 7."));
        assert!(asked("running", true).unwrap().contains("5 waiting"));
        assert_eq!(asked("running", false), None);
        assert_eq!(question(&preview("draft", true), true), None);
    }
}
