//! Says why a person gets no marketing.

use zajil_actors::directory::sends_while_undecided;
use zajil_contract::causes::Cause;
use zajil_model::contacts::Contact;
use zajil_model::contacts::column::consent::{Question, Reply, StoredConsent, is_recorded_name};
use zajil_model::opt_outs::suppression::{OptOutScope, Wishes};
use zajil_model::people::address::Address;
use zajil_model::problem::{self, Problem};

use crate::auth::Caller;
use crate::edge::error::Answer;

/// With `without_entry`, returns the reasons that stay if the account removes its opt-out.
pub(crate) async fn reasons(
    caller: &Caller,
    address: &Address,
    contact: Option<&Contact>,
    without_entry: bool,
) -> Answer<Vec<Cause>> {
    let (list, account) = (caller.opt_outs().list(), caller.account);
    let mut state = list.suppressions(account).await?.consent(address);
    if without_entry {
        state.account = Wishes::default();
    }
    let mut reasons = Vec::from_iter(state.person.scope().map(|scope| match scope {
        OptOutScope::All => problem::stopped_by_person(),
        OptOutScope::Marketing => problem::marketing_stopped_by_person(),
    }));
    reasons.extend(state.account.scope().map(|_| problem::stopped_by_account()));
    if state.undecided_since().is_some() && !sends_while_undecided(caller.rows(), account).await? {
        reasons.push(problem::stopped_until_decision());
    }
    if state.is_marked() {
        let marks = list.marks(account, address).await?;
        let columns = marks.mark_columns().map(|recorded| {
            let mut names = contact.into_iter().flat_map(Contact::cells);
            let written = names.find(|(name, _)| is_recorded_name(recorded, name));
            format!("`{}`", written.map_or(recorded, |(name, _)| name))
        });
        reasons.push(problem::stopped_by_mark(Vec::from_iter(columns).join(", ")));
    }
    if let Some(mut contact) = contact.cloned() {
        let asked = caller.contacts().asked_columns(account).await?;
        if without_entry && !contact.answers.opt_outs().is_empty() {
            contact.lift_answers(&asked);
        }
        if StoredConsent::of_contact(&contact, &asked).stops_without_opt_out(&contact) {
            reasons.push(own_answer(&contact));
        }
    }
    Ok(Cause::of_warnings(&reasons))
}

fn own_answer(contact: &Contact) -> Problem {
    let own = contact.answers.without_opt_outs().without_marks();
    match own.obstacle().map(|answer| (answer.question, answer.reply)) {
        Some((_, Reply::NeverAsked | Reply::Unanswered)) => problem::contact_never_asked(),
        Some((Question::Sms | Question::SmsMarketing, Reply::No)) => {
            problem::contact_declined_sms()
        }
        _ => problem::contact_has_not_agreed(),
    }
}
