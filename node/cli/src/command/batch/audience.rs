//! The options of `zajil campaign send` and `update` for contacts and earlier batches, and the
//! copy with its progress.

use anyhow::Result;
use clap::Args;
use tokio::time::Instant;
use zajil_contract::batches::{AddBatchAudience, Audience, BatchDetail, EarlierRows, GetBatch};
use zajil_contract::route::Fields;
use zajil_contract::words::RowOutcome;

use super::refusals::Refusals;
use super::rules::{OrNone, count_or_none};
use crate::client::{Client, NodeClient, with_options};
use crate::command::contact::group;
use crate::command::lookup;
use crate::exit::Refused;
use crate::output;
use crate::progress::Progress;

/// Whom a batch takes instead of a file, and whom it leaves out.
#[derive(Args, Debug)]
pub struct AudienceOptions {
    /// Send to this group of contacts instead of a file. The message can use their columns, such
    /// as {{name}}. Can be repeated.
    #[arg(long, value_name = "NAME|ID", allow_negative_numbers = true)]
    group: Vec<String>,
    /// Send to every contact of the account instead of a file. This works like a group that has all
    /// contacts, so --only and the exclusions apply.
    #[arg(long, conflicts_with = "group")]
    all_contacts: bool,
    /// Take the recipients from an earlier campaign instead of a file. For example, sale:not-read
    /// selects the people who have not read their message from campaign `sale`. The message can use
    /// the columns of the earlier list. OUTCOME is all, delivered, read, not-read, replied, tapped,
    /// tapped=LABEL, last-tapped=LABEL, clicked, converted, cancelled, failed or expired. If a
    /// person tapped several buttons, tapped=LABEL looks only at the first tap, and
    /// last-tapped=LABEL only at the last. Can be repeated.
    #[arg(long = "from-campaign", alias = "from-batch")]
    #[arg(value_name = "CAMPAIGN:OUTCOME", value_parser = earlier_rows)]
    from_batch: Vec<NamedRows>,
    /// Skip the members of this group of contacts, even if they are in the file. Can be repeated.
    /// When you update a campaign, the exclusions that you give replace all earlier ones.
    #[arg(long, value_name = "NAME|ID", allow_negative_numbers = true)]
    exclude_group: Vec<String>,
    /// Skip the people who had this outcome in an earlier campaign, such as sale:replied. The value
    /// has the same form as for --from-campaign. Can be repeated.
    #[arg(long = "exclude-campaign", alias = "exclude-batch")]
    #[arg(value_name = "CAMPAIGN:OUTCOME", value_parser = earlier_rows)]
    exclude_batch: Vec<NamedRows>,
    /// Make --from-campaign and --exclude-campaign use each person's best result from the earlier
    /// campaign, its retries and its follow-ups. For example, if a message failed but its retry was
    /// delivered, the person counts as delivered [default: true, except for the outcomes all,
    /// cancelled, failed and expired, with --again, and for the id of a retry or follow-up. The name of
    /// a campaign with retries includes them for every outcome].
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true", hide_short_help = true)]
    with_attempts: Option<bool>,
    /// When --from-campaign selects cancelled, failed or expired messages, also send to the people
    /// whom a retry or follow-up already covers. With other outcomes, also send to those who got the
    /// same message from another reminder in the last 24 hours. With --exclude-campaign, send to
    /// everybody who is not excluded. Some recipients then get the message twice.
    #[arg(long)]
    again: bool,
    /// What happens when contacts change after you have created the campaign. With `checked`, each
    /// message gets the current values of its contact, and Zajil skips anyone who has left the
    /// audience or is excluded when their turn comes. `growing` also adds people who join the group
    /// before the start. `fixed` ignores all changes [default: the mode `checked`].
    #[arg(long, value_name = "MODE", value_parser = ["checked", "growing", "fixed"])]
    pub(super) audience_mode: Option<String>,
    /// Refuse to start if the campaign has more recipients than this. `none` removes the limit.
    #[arg(long, value_name = "COUNT", value_parser = count_or_none)]
    pub(super) max_people: Option<OrNone<u64>>,
}

#[derive(Clone, Debug)]
struct NamedRows {
    batch: String,
    outcome: String,
    button: Option<String>,
}

impl AudienceOptions {
    pub(super) async fn taken(&self, client: &NodeClient) -> Result<Option<Fields<Audience>>> {
        let rows = self.rows(client, &self.from_batch).await?;
        let audience = fields(client, &self.group, rows).await?;
        if !self.all_contacts {
            return Ok(audience);
        }
        Ok(Some(
            audience.unwrap_or_else(Audience::fields).all_contacts(true),
        ))
    }

    pub(super) async fn excluded(&self, client: &NodeClient) -> Result<Option<Fields<Audience>>> {
        let rows = self.rows(client, &self.exclude_batch).await?;
        fields(client, &self.exclude_group, rows).await
    }

    /// Returns a name for the batch, after its first source.
    pub(super) fn name(&self) -> Option<String> {
        let rows = self.from_batch.first();
        let rows = rows.map(|rows| format!("campaign {}: {}", rows.batch, rows.outcome));
        rows.or_else(|| self.group.first().cloned())
            .or_else(|| self.all_contacts.then(|| "All contacts".to_owned()))
    }

    /// Returns what a command must repeat to resume the upload.
    pub(super) fn options(&self) -> impl Iterator<Item = String> {
        let groups = self.group.iter().map(|name| format!("--group={name}"));
        let batches = self.from_batch.iter().map(|rows| {
            let button = rows.button.as_ref().map(|label| format!("={label}"));
            let (outcome, button) = (rows.outcome.replace('_', "-"), button.unwrap_or_default());
            format!("--from-campaign={}:{outcome}{button}", rows.batch)
        });
        let flags = [
            ("--all-contacts", self.all_contacts),
            ("--with-attempts", self.with_attempts == Some(true)),
            ("--with-attempts=false", self.with_attempts == Some(false)),
            ("--again", self.again),
        ];
        let flags = flags.into_iter().filter(|(_, is_set)| *is_set);
        groups
            .chain(batches)
            .chain(flags.map(|(flag, _)| flag.to_owned()))
    }

    async fn rows(
        &self,
        client: &NodeClient,
        batches: &[NamedRows],
    ) -> Result<Vec<Fields<EarlierRows>>> {
        let mut all = Vec::new();
        for rows in batches {
            let campaign = lookup::campaign(client, &rows.batch).await?;
            let fields = EarlierRows::fields()
                .batch_id(campaign.first)
                .outcome(&rows.outcome)
                .button(&rows.button)
                .with_attempts(
                    self.with_attempts
                        .or(campaign.has_retries().then_some(true)),
                )
                .again(self.again.then_some(true));
            all.push(fields.without_nulls());
        }
        Ok(all)
    }
}

/// Shows the progress while the node copies the audience of a new batch. Returns the refused rows.
pub(super) async fn watch_copy(client: &NodeClient, mut batch: BatchDetail) -> Result<Refusals> {
    let (id, began) = (batch.batch.id, Instant::now());
    let mut progress = Progress::new(None, "rows copied");
    while batch
        .batch
        .copy
        .as_ref()
        .is_some_and(|copy| copy.failure.is_none())
    {
        let error = batch.copy_error.map(|error| error.message);
        progress.set(batch.rows_received, &output::shown(&error));
        tokio::time::sleep(client.poll_delay(began.elapsed())).await;
        let reply = super::progress::read(client, id).await?;
        output::warnings(&reply);
        batch = reply.data;
    }
    progress.set(batch.rows_received, "");
    progress.finish();
    if let Some(failure) = batch.batch.copy.and_then(|copy| copy.failure) {
        return Err(Refused(format!(
            "campaign {id} was cancelled: {}",
            with_options(&failure.message)
        ))
        .into());
    }
    let copied = batch
        .copied
        .map(|rows| Refusals::of(&rows.refusals, &rows.first_refusals));
    Ok(copied.unwrap_or_default())
}

/// Adds the audience to a batch that exists, and returns the rows that were refused.
pub(super) async fn copy(
    client: &NodeClient,
    id: u64,
    audience: Fields<Audience>,
) -> Result<Refusals> {
    let mut copying = Box::pin(client.call(AddBatchAudience::call(id, audience)));
    let mut progress = Progress::new(None, "rows copied");
    let began = Instant::now();
    let copied = loop {
        let delay = client.poll_delay(began.elapsed());
        if let Ok(copied) = tokio::time::timeout(delay, &mut copying).await {
            break copied?;
        }
        if let Ok(batch) = client.call(GetBatch::call(id)).await {
            progress.set(batch.data.rows_received, "");
        }
    };
    progress.set(copied.data.rows_received, "");
    progress.finish();
    output::warnings(&copied);
    Ok(Refusals::of(
        &copied.data.refusals,
        &copied.data.first_refusals,
    ))
}

async fn fields(
    client: &NodeClient,
    groups: &[String],
    batches: Vec<Fields<EarlierRows>>,
) -> Result<Option<Fields<Audience>>> {
    let mut ids = Vec::new();
    for name in groups {
        ids.extend(group::find(client, Some(name)).await?);
    }
    let mut audience = Audience::fields();
    if !ids.is_empty() {
        audience = audience.group_ids(ids);
    }
    if !batches.is_empty() {
        audience = audience.batches(batches);
    }
    Ok((!audience.is_empty()).then_some(audience))
}

fn earlier_rows(text: &str) -> Result<NamedRows, String> {
    let wrong = || {
        let outcomes = RowOutcome::WORDS.join(", ").replace('_', "-");
        format!(
            "write the name or id of a campaign, a colon, and one of: {outcomes}, tapped=LABEL, \
             last-tapped=LABEL"
        )
    };
    let (batch, rest) = text.split_once(':').ok_or_else(wrong)?;
    let (outcome, button) = match rest.split_once('=') {
        Some((outcome, label)) if outcome.ends_with("tapped") && !label.trim().is_empty() => {
            (outcome, Some(label.to_owned()))
        }
        _ => (rest, None),
    };
    let outcome = outcome.replace('-', "_");
    let batch = batch.to_owned();
    let is_known = RowOutcome::WORDS.contains(&outcome.as_str());
    is_known
        .then_some(NamedRows {
            batch,
            outcome,
            button,
        })
        .ok_or_else(wrong)
}
