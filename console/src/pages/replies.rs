//! Replies that wait: for an answer, with the conversation beside the list, or for the decision whether
//! they are an opt-out.

use std::fmt::Display;

use askama::Template;
use zajil_client::Client;
use zajil_contract::opt_outs::{
    ConfirmPossibleOptOut, ConfirmedOptOut, DismissPossibleOptOut, DismissedOptOut,
    ListPossibleOptOuts, PossibleOptOut,
};
use zajil_contract::replies::{
    CountReplies, DismissReply, ListReplies, RecentReplies, RecentReply, ReplyCounts,
};
use zajil_contract::route::Call;
use zajil_contract::time::ApiTime;
use zajil_contract::words::ReplyState;

use super::people::Conversation;
use crate::failure::{Failure, Outcome};
use crate::security::own_page;
use crate::view::OrEmpty;
use crate::view::counts::Quantity;
use crate::view::field::Field;
use crate::view::notice::Notice;
use crate::view::paging::{Page, ROWS};
use crate::visit::Visit;

/// From here on, a window is marked: it would close during an afternoon away.
const URGENT_MINUTES: u64 = 4 * 60;

#[derive(Template)]
#[template(path = "replies/list.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    page: RecentReplies,
    conversation: Option<Conversation<'a>>,
}

#[derive(Template)]
#[template(path = "replies/opt_outs.html")]
struct OptOutsPage<'a> {
    visit: &'a Visit,
    page: Page<PossibleOptOut>,
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let call = ListReplies::call()
        .as_campaigns(true)
        .batch_id(visit.form.optional("batch_id"))
        .before(visit.form.optional("before"))
        .cursor(visit.form.optional("cursor"));
    let page = visit.list_replies(call.per_page(ROWS)).await?;
    let mut list = ListPage {
        visit,
        page,
        conversation: None,
    };
    // No conversation opens by itself, because an update could then change it while somebody types.
    if let Some(address) = visit.form.optional("person") {
        let mut conversation = Box::pin(Conversation::read(visit, address, None)).await?;
        conversation.after_done = list.link_to(list.next().map_or("", |row| &row.address));
        list.conversation = Some(conversation);
    }
    visit.render(&list)
}

/// Marks one reply as done, or all that are ticked.
pub(crate) async fn dismiss(visit: &Visit) -> Outcome {
    let ids = visit.form.all("id").into_iter().map(str::parse::<u64>);
    let ids: Vec<u64> = ids
        .collect::<Result<_, _>>()
        .map_err(|_| Failure::not_found())?;
    if !(1..=ROWS).contains(&ids.len()) {
        return Err(Failure::field(
            "id",
            visit.translate("Select at least one row."),
        ));
    }
    for id in ids {
        visit.get(DismissReply::call(id)).await?;
    }
    let next = own_page(visit.form.optional("next").unwrap_or(visit.page()));
    Notice::of_warnings(visit, Vec::new(), "reply_dismissed", next).answer()
}

pub(crate) async fn possible_opt_outs(visit: &Visit) -> Outcome {
    let page = visit.list(ListPossibleOptOuts::call()).await?;
    visit.render(&OptOutsPage { visit, page })
}

/// `decision` is `dismiss`, or the scope of the opt-out.
pub(crate) async fn decide(visit: &Visit) -> Outcome {
    let (api, person) = (visit.api(), visit.form.optional("phone_number"));
    let decision = visit
        .form
        .optional("decision")
        .ok_or_else(Failure::malformed)?;
    let (reply, done) = if decision == "dismiss" {
        let body = DismissedOptOut::fields().phone_number(person);
        (
            api.call(DismissPossibleOptOut::call(body)).await?,
            "opt_out_dismissed",
        )
    } else {
        let body = ConfirmedOptOut::fields()
            .phone_number(person)
            .scope(decision);
        (
            api.call(ConfirmPossibleOptOut::call(body)).await?,
            "opt_out_confirmed",
        )
    };
    // The text for a dismissal includes its warning, so that each decision takes one click.
    Notice::of_warnings(visit, Vec::new(), done, visit.page())
        .unconfirmed(&reply.data.missing)
        .answer()
}

impl Visit {
    /// A page about something else also works without the count.
    pub(crate) async fn count_replies(&self) {
        if let Ok(counts) = self.get(CountReplies::call()).await {
            *self.replies.lock() = counts;
        }
    }

    pub(crate) fn waiting_replies(&self) -> ReplyCounts {
        *self.replies.lock()
    }

    /// Marks a count that leaves out earlier messages.
    pub(crate) fn at_least(&self, count: impl Display) -> String {
        let sign = if self.waiting_replies().is_partial {
            "+"
        } else {
            ""
        };
        format!("{count}{sign}")
    }

    /// The latest list finds new answers, so the menu takes its counts.
    pub(super) async fn list_replies(
        &self,
        call: Call<ListReplies>,
    ) -> Result<RecentReplies, Failure> {
        let page = self.get(call).await?;
        if !self.form.has("before") {
            *self.replies.lock() = page.counts;
        }
        Ok(page)
    }
}

pub(super) const fn is_waiting(reply: &RecentReply) -> bool {
    matches!(reply.state, ReplyState::Unanswered | ReplyState::Missed)
}

/// Returns the tone and the words of a badge. Rounds down, so that nobody counts on too much.
pub(super) fn time_left(visit: &Visit, until: &ApiTime) -> (&'static str, String) {
    let minutes = until.0.since(visit.now().0).as_secs() / 60;
    let words = if minutes < 60 {
        visit.translate_count("{} minute left|{} minutes left", &minutes.max(1))
    } else {
        visit.translate_count("{} hour left|{} hours left", &(minutes / 60))
    };
    (
        if minutes < URGENT_MINUTES {
            "warn"
        } else {
            "info"
        },
        words,
    )
}

impl ListPage<'_> {
    fn has_taps(&self) -> bool {
        self.page
            .data
            .iter()
            .any(|row| row.state == ReplyState::Tapped)
    }

    /// The same list with the conversation of a person beside it, or with none.
    fn link_to(&self, address: &str) -> String {
        format!(
            "/console/replies?{}",
            self.visit.form.query_with("person", address)
        )
    }

    fn is_open(&self, row: &RecentReply) -> bool {
        self.visit.form.text("person") == row.address
    }

    /// The next person who waits: below the open conversation, or else from the top.
    fn next(&self) -> Option<&RecentReply> {
        let rows = &self.page.data;
        let below = rows
            .iter()
            .position(|row| self.is_open(row))
            .map_or(0, |at| at + 1);
        let mut in_turn = rows[below..].iter().chain(&rows[..below]);
        in_turn.find(|row| is_waiting(row) && !self.is_open(row))
    }

    fn has_waiting(&self) -> bool {
        self.page.data.iter().any(is_waiting)
    }

    fn campaigns(&self) -> Field {
        let visit = self.visit;
        let all =
            Field::new("batch_id", visit.translate("Campaign")).option("", visit.translate("All"));
        self.page
            .batches
            .iter()
            .fold(all.kept(visit), |field, batch| {
                field.option(
                    batch.id,
                    format_args!(
                        "\u{2068}{}\u{2069} ({})",
                        batch.name,
                        batch.unanswered.grouped()
                    ),
                )
            })
    }

    fn campaign_of(&self, reply: &RecentReply) -> &str {
        let mut batches = self.page.batches.iter();
        batches
            .find(|batch| Some(batch.id) == reply.batch_id)
            .map_or("", |batch| &batch.name)
    }
}
