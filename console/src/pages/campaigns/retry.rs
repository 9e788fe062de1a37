//! The choice of the messages that a retry sends again.

use askama::Template;
use zajil_client::Client;
use zajil_contract::batches::{BatchDetail, FailedRows, NewRetry, PreviewBatchRetry, RetryBatch};
use zajil_contract::causes::{Cause, code};
use zajil_contract::overview::GetCampaign;
use zajil_contract::words::{ErrorCode, Status};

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
    campaign: BatchDetail,
    numbers: NumberChoice,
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
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let campaign = visit.api().get(GetCampaign::call(&visit.id)).await?.batch;
    let mut numbers = NumberChoice::read(visit).await?;
    numbers.keep_channels_of(&campaign.batch.instances);
    let mut page = RetryPage {
        visit,
        endings: endings(&campaign),
        campaign,
        numbers,
        warnings: Vec::new(),
        problem: None,
    };
    if page.is_counted() {
        page.problem = Box::pin(page.count_what_is_left()).await.err();
    }
    visit.render(&page)
}

pub(crate) async fn create(visit: &Visit) -> Outcome {
    let id = visit
        .api()
        .get(GetCampaign::call(&visit.id))
        .await?
        .batch
        .batch
        .id;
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

impl RetryPage<'_> {
    const fn is_counted(&self) -> bool {
        self.campaign.taken <= COUNTED_ROWS
    }

    fn has_choice(&self) -> bool {
        self.endings.iter().any(|ending| ending.is_possible)
    }

    async fn count_what_is_left(&mut self) -> Result<(), Failure> {
        for ending in &mut self.endings {
            if !ending.is_possible {
                continue;
            }
            let retry = NewRetry::fields().reasons(vec![ending.reason.as_str()]);
            let call = PreviewBatchRetry::call(self.campaign.batch.id, retry);
            let mut left = match self.visit.api().call(call).await {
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

fn endings(campaign: &BatchDetail) -> Vec<Ending> {
    let mut all = of_failures(&campaign.failures);
    all.extend([Status::Expired, Status::Cancelled].map(|status| Ending {
        reason: status.to_string(),
        cause: status.to_string(),
        count: campaign.by_status.of(&status),
        is_possible: true,
        is_proposed: status == Status::Expired,
    }));
    all.retain(|ending| ending.count > 0);
    all.sort_by_key(|ending| (!ending.is_possible, !ending.is_proposed));
    all
}

/// Rows without a code are named by their reason. That takes all its codes, so they are one choice.
fn of_failures(failures: &[FailedRows]) -> Vec<Ending> {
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
        };
        let is_same = |known: &&mut Ending| {
            known.reason == new.reason && known.is_possible == new.is_possible
        };
        match all.iter_mut().find(is_same) {
            Some(known) => {
                known.count += new.count;
                known.is_proposed &= new.is_proposed;
            }
            None => all.push(new),
        }
    }
    all
}
