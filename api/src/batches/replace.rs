//! Route that gives a draft another text, audience, filter or exclusion, by replacing it.

use zajil_actors::batch::{BatchRecord, BatchText, BatchView, KeptPeople, Provenance, Revision};
use zajil_contract::batches::{
    self as contract, BatchDetail, BatchReplacement, InstanceList, NewBatch, ReplaceBatch,
};
use zajil_contract::validate::ValidationReport;
use zajil_contract::validate::values::IdOrName;
use zajil_model::batch::MAX_BATCH_AGE;
use zajil_model::batch::audience::Audience;
use zajil_model::id::BatchId;
use zajil_model::message::Purpose;
use zajil_model::problem;

use super::create::{complete_batch, store_campaign};
use super::find_record;
use super::sources::{find_audience, require_contacts};
use super::start::warnings_of_audience;
use super::view::show_batch_detail;
use crate::call::{Call, Context, Creation, Reply};
use crate::channel_templates::shared::Approval;
use crate::edge::error::{Answer, ApiError};
use crate::messages::login_codes::require_copyable;

mod earlier;

pub(super) async fn replace_batch(call: &Call<ReplaceBatch>) -> Answer<Reply<BatchDetail>> {
    let (record, body) = (find_record(call, call.id).await?, call.body()?);
    require_copyable(call, &record)?;
    call.create_once(|creation| Box::pin(replace(call, creation, &record, body)))
        .await
}

async fn replace(
    call: &Context,
    creation: Creation,
    record: &BatchRecord,
    body: BatchReplacement,
) -> Answer<BatchDetail> {
    let batches = call.batches();
    let id = match creation {
        Creation::New(id) => Box::pin(create(call, id, record, body)).await?,
        Creation::Exists(id) => {
            call.warn(batches.await_order(call.account, id).await?.warnings);
            id
        }
    };
    call.changed(record.id, Some(id.to_string()));
    let view = batches.get(call.account, id).await?;
    call.warn(warnings_of_audience(&view));
    Ok(show_batch_detail(call, &view, Vec::new()).await)
}

async fn create(
    call: &Context,
    id: Option<BatchId>,
    record: &BatchRecord,
    body: BatchReplacement,
) -> Answer<BatchId> {
    let batches = call.batches();
    let old = batches.replaceable(record).await?;
    let revision = Box::pin(revise(call, &old.record, body)).await?;
    Box::pin(warn_of_purpose(call, &old, &revision)).await?;
    let planned = batches.plan_replacement(&old, id, revision).await?;
    if !planned.order.source.audience().is_empty() {
        require_contacts(call)?;
    }
    // The forms of the console can express a batch only as long as nothing else has changed it.
    let provenance = Provenance::default();
    let id = planned.record.id;
    store_campaign(call, planned, provenance, Vec::new()).await?;
    let report = batches.await_order(call.account, id).await?;
    let [before, after] =
        [old.progress, report.upload.progress].map(|rows| rows.without_withdrawn().accepted);
    call.warn(report.warnings);
    call.warn((before != after).then(|| problem::people_changed(before, after)));
    Ok(id)
}

async fn revise(call: &Context, old: &BatchRecord, mut body: BatchReplacement) -> Answer<Revision> {
    let mut people = KeptPeople::All;
    let (mut audience, mut exclude) = (old.audience.clone(), old.exclude.clone());
    let mut deleted_groups = old.deleted_groups();
    if let Some(named) = body.exclude.0.take() {
        deleted_groups.of_exclusion = None;
        people = KeptPeople::OfLists;
        exclude = match named {
            Some(named) => find_sources(call, old, named, "exclude.").await?,
            None => Audience::default(),
        };
    }
    if let Some(named) = body.audience.0.take().flatten() {
        deleted_groups.of_audience = None;
        people = KeptPeople::Nobody;
        audience = find_sources(call, old, named, "audience.").await?;
    }
    if people == KeptPeople::OfLists && !old.exclude.is_empty() {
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
    if people != KeptPeople::Nobody && (only != old.text.only || date_order != old.text.date_order)
    {
        people = KeptPeople::OfLists;
        let uploads = call.batches().uploads_of(old).await?;
        let has_lost_rows = uploads.iter().any(|(_, rows)| {
            rows.has_filtered_list || earlier::may_have_filtered(old, &audience, rows)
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
    Ok(Revision {
        people,
        text,
        audience,
        exclude,
        deleted_groups,
    })
}

async fn find_sources(
    call: &Context,
    old: &BatchRecord,
    named: contract::Audience,
    path: &'static str,
) -> Answer<Audience> {
    let mut warnings = Vec::new();
    let audience = find_audience(call, named, path, &mut warnings).await?;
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
    let found = complete_batch(
        call,
        batch,
        ValidationReport::default(),
        last_attempt,
        Approval::Needed,
    );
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

/// Rows that marketing has left out have no stored cells, so a service message cannot bring them back.
async fn warn_of_purpose(call: &Context, old: &BatchView, revision: &Revision) -> Answer<()> {
    let is_marketing = |text: &BatchText| text.purpose() == Purpose::Marketing;
    if revision.people != KeptPeople::Nobody
        && is_marketing(&old.record.text)
        && !is_marketing(&revision.text)
    {
        let uploads = call.batches().uploads_of(&old.record).await?;
        let rows = uploads
            .iter()
            .map(|(_, progress)| progress.without_withdrawn().suppressed - progress.not_in_filter)
            .fold(0, u64::max);
        call.warn((rows > 0).then(|| problem::marketing_rows_stay_out(rows)));
    }
    Ok(())
}
