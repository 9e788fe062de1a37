//! Route that gives a draft another text, audience, filter or exclusion, by replacing it.

use zajil_actors::batch::{BatchError, BatchRecord, BatchText, BatchUpdate, BatchView, Revision};
use zajil_contract::batches::{
    self as contract, BatchDetail, BatchReplacement, InstanceList, NewBatch, ReplaceBatch,
};
use zajil_contract::validate::ValidationReport;
use zajil_contract::validate::values::IdOrName;
use zajil_model::batch::audience::Audience;
use zajil_model::batch::{BatchCommand, MAX_BATCH_AGE};
use zajil_model::message::Purpose;
use zajil_model::problem;

use super::audience::copy_rows;
use super::create::{complete_batch, note_author};
use super::find_record;
use super::sources::{SourceLookup, require_contacts};
use super::start::warnings_of_audience;
use super::view::show_batch_detail;
use crate::call::{Call, Context, Reply};
use crate::error::{Answer, ApiError};

/// Where the people of a replacement come from. Rows of earlier batches are always read again.
#[derive(Clone, Copy, PartialEq, Eq)]
enum People {
    /// Only the text changes, so nobody who has joined a group since is added.
    Same,
    /// The exclusions or the filter change. The groups are read again, for those who now belong.
    SameLists,
    NewAudience,
}

pub(super) async fn replace_batch(call: &Call<ReplaceBatch>) -> Answer<Reply<BatchDetail>> {
    let record = find_record(call, call.id).await?;
    let body = call.body()?;
    call.run_once(Box::pin(replace(call, &record, body))).await
}

async fn replace(
    call: &Context,
    record: &BatchRecord,
    body: BatchReplacement,
) -> Answer<BatchDetail> {
    let batches = call.batches();
    let old = batches.replaceable(record).await?;
    let (revision, people) = Box::pin(revise(call, &old.record, body)).await?;
    let to_read = if people == People::Same {
        revision.audience.only_batches()
    } else {
        revision.audience.clone()
    };
    if !to_read.is_empty() {
        require_contacts(call)?;
    }
    let new = batches.begin_replacement(&old.record, revision).await?;
    if let Err(error) = Box::pin(fill(call, &old, &new, &to_read, people)).await {
        discard(call, &new).await;
        return Err(error);
    }
    let ended = batches.end_replacement(&old, new.id).await;
    // After any other error, the old batch may have given way already.
    if matches!(
        ended,
        Err(BatchError::Outdated | BatchError::NotPossible(_))
    ) {
        discard(call, &new).await;
    }
    let BatchUpdate { view, barrier } = ended.map_err(|error| call.doubting(error))?;
    call.changed(old.record.id, Some(new.id.to_string()));
    note_author(call, new.id).await;
    call.set_message("Batch replaced successfully");
    let (before, after) = (
        old.progress.without_withdrawn().accepted,
        view.progress.accepted,
    );
    call.warn((before != after).then(|| problem::people_changed(before, after)));
    call.warn(warnings_of_audience(&view));
    Ok(show_batch_detail(call, &view, barrier.missing).await)
}

async fn revise(
    call: &Context,
    old: &BatchRecord,
    mut body: BatchReplacement,
) -> Answer<(Revision, People)> {
    let mut people = People::Same;
    let (mut audience, mut exclude) = (old.audience.clone(), old.exclude.clone());
    let mut deleted_groups = old.deleted_groups;
    if let Some(named) = body.exclude.0.take() {
        deleted_groups.of_exclusion = None;
        people = People::SameLists;
        exclude = match named {
            Some(named) => find_sources(call, old, named, "exclude.").await?,
            None => Audience::default(),
        };
    }
    if let Some(named) = body.audience.0.take().flatten() {
        deleted_groups.of_audience = None;
        people = People::NewAudience;
        audience = find_sources(call, old, named, "audience.").await?;
    }
    if people == People::SameLists && !old.exclude.is_empty() {
        let uploads = call.batches().uploads_of(old).await?;
        let has_list =
            audience.is_empty() || uploads.iter().any(|(_, rows)| rows.has_excluded_list);
        call.warn(has_list.then(problem::excluded_rows_stay_out));
    }
    let only = body
        .only
        .take()
        .map_or_else(|| old.text.only.clone(), |only| only.0);
    let date_order = body.date_order.or(old.text.date_order);
    if people != People::NewAudience && (only != old.text.only || date_order != old.text.date_order)
    {
        people = People::SameLists;
        let uploads = call.batches().uploads_of(old).await?;
        // Version 0.5 has counted such rows only as suppressed.
        let is_filtered = !old.text.only.is_empty();
        let has_lost_rows = uploads.iter().any(|(_, rows)| {
            rows.has_filtered_list || (is_filtered && audience.is_empty() && rows.suppressed > 0)
        });
        call.warn(has_lost_rows.then(problem::filtered_rows_stay_out));
    }
    let mut text = if body.has_text() {
        Box::pin(find_text(call, old, body)).await?
    } else {
        old.text.clone()
    };
    (text.only, text.date_order) = (only, date_order);
    text.filter().check()?;
    let revision = Revision {
        text,
        audience,
        exclude,
        deleted_groups,
    };
    Ok((revision, people))
}

async fn find_sources(
    call: &Context,
    old: &BatchRecord,
    named: contract::Audience,
    path: &'static str,
) -> Answer<Audience> {
    let mut warnings = Vec::new();
    let lookup = SourceLookup {
        caller: call,
        path,
        warnings: &mut warnings,
    };
    let audience = Box::pin(lookup.find(named)).await?;
    if audience.batches.iter().any(|rows| rows.batch == old.id) {
        let field = format!("{path}batches");
        return Err(ApiError::field(&field, problem::audience_is_own_batch()));
    }
    call.warn(warnings);
    Ok(audience)
}

/// Looks up the new text as that of a new batch with the same instances, so that the same rules
/// apply to it.
async fn find_text(call: &Context, old: &BatchRecord, body: BatchReplacement) -> Answer<BatchText> {
    let deleted = call.batches().deleted_senders(old).await?;
    if deleted.len() == old.senders.len() {
        return Err(problem::no_sender().at("instances").into());
    }
    let senders = old
        .senders
        .iter()
        .filter(|sender| !deleted.contains(sender));
    let names = senders
        .map(|sender| IdOrName(sender.instance.to_string()))
        .collect();
    let batch = NewBatch {
        instances: Some(InstanceList(names)),
        content: body.content,
        template_id: body.template_id,
        channel_template: body.channel_template,
        media: body.media,
        ..NewBatch::default()
    };
    let last_attempt = Some(call.now() + MAX_BATCH_AGE);
    let found = complete_batch(call, batch, ValidationReport::default(), last_attempt);
    let (found, warnings) = Box::pin(found).await?;
    call.warn(warnings);
    let mut text = old.text.clone();
    let stays_text = text.channel_template.is_none() && found.text.channel_template.is_none();
    text.media = found.text.media.or(text.media.filter(|_| stays_text));
    (text.content, text.template) = (found.text.content, found.text.template);
    text.channel_template = found.text.channel_template;
    let dropped = old
        .text
        .language_column()
        .filter(|_| text.language_column().is_none());
    call.warn(dropped.map(problem::language_column_dropped));
    Ok(text)
}

async fn fill(
    call: &Context,
    old: &BatchView,
    new: &BatchRecord,
    audience: &Audience,
    people: People,
) -> Answer<()> {
    let kept = match people {
        People::NewAudience => None,
        _ => Some(
            call.batches()
                .kept_rows(&old.record, people == People::Same)
                .await?,
        ),
    };
    let copied = Box::pin(copy_rows(call, new, audience, kept)).await?;
    if copied.taken == 0 && old.progress.accepted > 0 {
        return Err(problem::nobody_left().into());
    }
    let is_marketing = |batch: &BatchRecord| batch.text.purpose() == Purpose::Marketing;
    if people != People::NewAudience && is_marketing(&old.record) && !is_marketing(new) {
        let uploads = call.batches().uploads_of(&old.record).await?;
        let rows: u64 = uploads
            .iter()
            .map(|(_, progress)| progress.without_withdrawn().suppressed - progress.not_in_filter)
            .sum();
        call.warn((rows > 0).then(|| problem::marketing_rows_stay_out(rows)));
    }
    Ok(())
}

/// Cancels a replacement that is given up. If that fails, it stays as a draft that cannot start.
async fn discard(call: &Context, new: &BatchRecord) {
    let batches = call.batches();
    let cancelled = batches.command(new.account, new.id, BatchCommand::Cancel);
    if let Err(error) = Box::pin(cancelled).await {
        tracing::warn!(batch = %new.id, %error, "cannot cancel an unfinished replacement");
    }
}
