//! The choice of the messages that a retry sends again.

use askama::Template;
use zajil_client::Client;
use zajil_contract::batches::{
    BatchDetail, FailedRows, GetBatch, NewRetry, PreviewBatchRetry, RetryBatch,
};
use zajil_contract::causes::{Cause, code};
use zajil_contract::overview::{CampaignDetail, GetCampaign};
use zajil_contract::time::ApiTime;
use zajil_contract::words::{BatchState, ErrorCode, Status};

use crate::failure::{Failure, Outcome};
use crate::pages::numbers::NumberChoice;
use crate::view::counts::Quantity;
use crate::view::trouble::AsTrouble;
use crate::visit::Visit;

/// To count what is left, the API reads rows. The page of a larger campaign must not wait for that.
const COUNTED_ROWS: u64 = 5_000;

#[derive(Template)]
#[template(path = "campaigns/retry.html")]
struct RetryPage<'a> {
    visit: &'a Visit,
    name: String,
    numbers: NumberChoice,
    /// A message that has failed again belongs to its retry, so each attempt has a form of its own.
    attempts: Vec<Attempt>,
}

/// The first batch of a campaign or one of its retries, with what can be sent again.
struct Attempt {
    detail: BatchDetail,
    endings: Vec<Ending>,
    warnings: Vec<Cause>,
    /// Why the API would refuse a retry now.
    problem: Option<Failure>,
}

/// A way in which messages have ended.
struct Ending {
    /// Its word among `reasons` of the API.
    reason: String,
    /// Its key in the lists `cause` and `remedy`.
    cause: String,
    count: u64,
    is_possible: bool,
    is_proposed: bool,
    /// Whether WhatsApp still asks for a wait.
    must_wait: bool,
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let campaign = visit.get(GetCampaign::call(&visit.id)).await?;
    let mut numbers = NumberChoice::read(visit).await?;
    numbers.keep_channels_of(&campaign.batch.batch.instances);
    let name = campaign.batch.batch.name.clone();
    let mut details = retries_to_repeat(visit, &campaign).await?;
    if details.is_empty() || is_possible(&campaign.batch) {
        details.insert(0, campaign.batch);
    }
    let mut attempts = Vec::new();
    for detail in details {
        attempts.push(Box::pin(Attempt::read(visit, detail)).await);
    }
    visit.render(&RetryPage {
        visit,
        name,
        numbers,
        attempts,
    })
}

/// Returns the retries of a campaign that have messages to send once more. Unless the figures are
/// merged, each retry has a page of its own, which offers that.
pub(super) async fn retries_to_repeat(
    visit: &Visit,
    campaign: &CampaignDetail,
) -> Result<Vec<BatchDetail>, Failure> {
    let mut found = Vec::new();
    for retry in campaign.retries.iter().filter(|_| campaign.is_merged) {
        let has_ended = matches!(
            retry.batch.state,
            BatchState::Finished | BatchState::Cancelled
        );
        let unsent = [
            Status::Failed,
            Status::Expired,
            Status::Cancelled,
            Status::Unknown,
        ];
        if has_ended && unsent.iter().any(|status| retry.by_status.of(status) > 0) {
            found.push(visit.get(GetBatch::call(retry.batch.id)).await?);
        }
    }
    found.retain(is_possible);
    Ok(found)
}

pub(super) const fn is_possible(batch: &BatchDetail) -> bool {
    !batch.retry_options.is_empty() || batch.retryable_unknown > 0
}

pub(crate) async fn create(visit: &Visit) -> Outcome {
    let id = match visit.form.number("attempt").as_u64() {
        Some(id) => id,
        None => {
            let campaign = visit.get(GetCampaign::call(&visit.id)).await?;
            campaign.batch.batch.id
        }
    };
    if !visit.form.has("reasons") {
        return Err(Failure::field(
            "reasons",
            visit.translate("Choose which messages to retry."),
        ));
    }
    let retry = NewRetry::fields()
        .reasons(visit.form.list("reasons"))
        .instances(visit.form.optional("instances").map(|name| [name]));
    super::command(visit, RetryBatch::call(id, retry), "retry").await
}

impl Attempt {
    async fn read(visit: &Visit, detail: BatchDetail) -> Self {
        let mut attempt = Self {
            endings: endings(&detail, visit.now()),
            detail,
            warnings: Vec::new(),
            problem: None,
        };
        if attempt.is_counted() {
            attempt.problem = attempt.count_what_is_left(visit).await.err();
        }
        // A retry that can start at once would leave out the messages that must wait.
        let is_due = |ending: &Ending| ending.is_proposed && !ending.must_wait;
        if attempt.endings.iter().any(is_due) {
            for ending in &mut attempt.endings {
                ending.is_proposed = is_due(ending);
            }
        }
        attempt
    }

    const fn is_counted(&self) -> bool {
        self.detail.taken <= COUNTED_ROWS
    }

    fn has_choice(&self) -> bool {
        self.endings.iter().any(|ending| ending.is_possible)
    }

    async fn count_what_is_left(&mut self, visit: &Visit) -> Result<(), Failure> {
        for ending in &mut self.endings {
            if !ending.is_possible {
                continue;
            }
            let retry = NewRetry::fields().reasons(vec![ending.reason.as_str()]);
            let call = PreviewBatchRetry::call(self.detail.batch.id, retry);
            let mut left = match visit.api().call(call).await {
                // Their number was deleted. The form offers others.
                Err(failure) if failure.error_code == ErrorCode::Validation => continue,
                left => left?,
            };
            ending.count = ending.count.min(left.data.rows + left.data.waiting_rows);
            left.causes
                .retain(|warning| warning.code == code::RETRY_FOLLOWED_UP);
            self.warnings.extend(left.causes);
        }
        self.endings.retain(|ending| ending.count > 0);
        Ok(())
    }
}

fn endings(campaign: &BatchDetail, now: ApiTime) -> Vec<Ending> {
    let waited = now.0.since(campaign.batch.ended_at.unwrap_or(now).0);
    let mut all = of_failures(&campaign.failures, waited.as_secs());
    all.extend(
        [Status::Expired, Status::Cancelled, Status::Unknown].map(|status| Ending {
            reason: status.to_string(),
            cause: status.to_string(),
            count: campaign.by_status.of(&status),
            is_possible: status != Status::Unknown || campaign.retryable_unknown > 0,
            is_proposed: status == Status::Expired,
            must_wait: false,
        }),
    );
    all.retain(|ending| ending.count > 0);
    all.sort_by_key(|ending| (!ending.is_possible, !ending.is_proposed));
    all
}

/// Rows without a code are named by their reason. That takes all its codes, so they are one choice.
fn of_failures(failures: &[FailedRows], waited_seconds: u64) -> Vec<Ending> {
    let mut all: Vec<Ending> = Vec::new();
    for rows in failures {
        let lacks_code =
            |other: &FailedRows| other.reason == rows.reason && other.channel_code.is_none();
        let code = rows
            .channel_code
            .filter(|_| !failures.iter().any(lacks_code));
        let new = Ending {
            reason: code.map_or_else(|| rows.reason.to_string(), |code| code.to_string()),
            cause: rows.trouble().key(),
            count: rows.count,
            is_possible: rows.retryable || rows.retryable_on_request,
            is_proposed: rows.retryable,
            must_wait: rows.retry_wait_seconds > Some(waited_seconds),
        };
        let is_same = |known: &&mut Ending| {
            known.reason == new.reason && known.is_possible == new.is_possible
        };
        match all.iter_mut().find(is_same) {
            Some(known) => {
                known.count += new.count;
                known.is_proposed &= new.is_proposed;
                known.must_wait &= new.must_wait;
            }
            None => all.push(new),
        }
    }
    all
}
