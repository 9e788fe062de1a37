//! Pauses a batch once when the channel has moved its template from utility to marketing.

use futures_util::future::try_join_all;
use zajil_model::batch::BatchState;
use zajil_model::batch::auto_pause::PauseCause;
use zajil_model::channel_template::TemplateCategory::{Marketing, Utility};

use super::record::BatchRecord;
use super::{BatchError, BatchPorts};

pub(super) async fn check(
    ports: &BatchPorts,
    record: &BatchRecord,
) -> Result<Option<PauseCause>, BatchError> {
    let is_watched =
        record.rules.auto_pause.on_restriction && record.life.state == BatchState::Running;
    let chosen = record
        .text
        .channel_template
        .as_ref()
        .map(|chosen| &chosen.template);
    let Some(chosen) = chosen.filter(|chosen| is_watched && chosen.category == Utility) else {
        return Ok(None);
    };
    let senders = record.senders.iter();
    let reads = senders.map(|sender| {
        ports
            .directory
            .channel_templates(sender.instance, Some(&*chosen.name))
    });
    let mut stored = try_join_all(reads).await?.into_iter().flatten();
    let is_price_raised =
        stored.any(|now| now.language == chosen.language && now.category == Marketing);
    Ok(is_price_raised.then_some(PauseCause {
        is_price_raised,
        ..PauseCause::restriction(None)
    }))
}

/// Stores the new category with the pause, so that a resume accepts the price for good.
pub(super) fn on_pause(record: &mut BatchRecord, cause: PauseCause) {
    if cause.is_price_raised
        && let Some(chosen) = &mut record.text.channel_template
    {
        chosen.template.category = Marketing;
    }
}
