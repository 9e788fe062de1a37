//! `zajil restore release` and `zajil restore confirm`: the decisions about what may be sent.

use anyhow::{Context, Result, ensure};
use clap::Args;
use serde_json::json;
use zajil_contract::operations::{
    BatchConfirmation, ConfirmRestoredBatch, PreviewRestore, Release, ReleasePlan, ReleaseRestore,
    UnconfirmedBatch,
};
use zajil_contract::route::Fields;
use zajil_model::id::BatchId;
use zajil_node_cli::client::{Client, NodeOptions};
use zajil_node_cli::command::connect;
use zajil_node_cli::input;
use zajil_node_cli::output::{self, Column, shown, shown_time};
use zajil_node_cli::settings::Settings;

use super::what_is_missing;

const COLUMNS: &[Column<UnconfirmedBatch>] = &[
    ("batch", |batch| shown(&batch.id)),
    ("account", |batch| shown(&batch.account_id)),
    ("name", |batch| shown(&batch.name)),
    ("state", |batch| shown(&batch.state)),
    ("start", |batch| shown_time(batch.start_at)),
    ("may have left", |batch| shown(&batch.due)),
    ("kept", |batch| shown(&batch.kept)),
    ("note", |batch| {
        shown(&batch.retried.then_some("was retried"))
    }),
];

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
    /// Do not ask for confirmation of --resend, and allow sending even if `zajil restore
    /// carry-over` has not finished.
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
        eprintln!("{}", what_is_missing(state.backup_at, &complete));
    }
    ensure!(
        !is_held || yes || incomplete.is_empty() || complete.contains(&"folder"),
        "the carry-over of the {} is incomplete: repeat it, or release without it with --yes",
        incomplete.join(" and ")
    );
    let (mut result, mut plan) = (preview.json(), state.plan.clone());
    if !dry_run {
        let repeated = plan.map_or(state.waiting.messages as u64, |plan| plan.tally.repeated);
        let is_asked = resend && !yes && !target.json && repeated > 0 && input::has_person();
        let question = format!("Send {repeated} messages that people may have received already?");
        ensure!(
            !is_asked || input::confirm(&question)?,
            "nothing was released"
        );
        let released = client.call(ReleaseRestore::call(body)).await?;
        let now = json!({ "held": false, "waiting": resend.then_some(&state.waiting) });
        result = output::merged(output::merged(result, released.json()), now);
        plan = released.data.plan;
    }
    for limit in plan.iter().flat_map(|plan| &plan.unknown_limits) {
        output::warning(&limit.message);
    }
    let mut text = describe(plan.as_ref(), is_held && dry_run);
    if let Some(plan) = plan.filter(|_| dry_run) {
        result["settled"] = plan.tally.unknown.into();
        if !resend && plan.batches.iter().any(|batch| batch.due > 0) {
            text.push_str(BEFORE_RELEASE);
        }
    }
    Ok(output::print_either(&result, &text, target.json)?)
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
    Ok(output::print_done(
        &format!("confirmed {}", shown(&args.batches)),
        args.target.json,
    )?)
}

fn describe(plan: Option<&ReleasePlan>, is_held: bool) -> String {
    let tally = plan.map(|plan| plan.tally);
    let figures = output::aligned(&[
        ("settled", shown(&tally.map(|tally| tally.unknown))),
        ("to send", shown(&tally.map(|tally| tally.to_send))),
        ("people", shown(&tally.map(|tally| tally.people))),
        ("repeats", shown(&tally.map(|tally| tally.repeated))),
        ("on hold", shown(&is_held)),
    ]);
    match plan.filter(|plan| !plan.batches.is_empty()) {
        Some(plan) => format!(
            "{figures}\n{}\n{UNCONFIRMED}",
            output::table(&plan.batches, COLUMNS)
        ),
        None => figures,
    }
}
