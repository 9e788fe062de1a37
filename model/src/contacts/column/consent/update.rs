//! Applies the answers of an imported row to those that a person has given before.

use super::{Answer, Answers, Question, Reply};

impl Answers {
    /// An empty cell or an unclear answer counts only if the person is new, because others keep the consent that
    /// they have.
    pub fn update(&mut self, row: &Self, is_new: bool) {
        let is_replaced = |earlier: &mut Answer| row.iter().any(|answer| replaces(answer, earlier));
        let replaced = Self(self.0.extract_if(.., is_replaced).collect());
        for answer in row.iter().filter(|answer| answer.reply != Reply::No) {
            if let Some(reply) = self.stored_reply(answer, is_new) {
                let mut stored = Answer::in_column(answer.question, &answer.column, reply);
                let before = replaced.to_question_of(answer);
                let lifted = before.map(|no| no.origins.lifted()).unwrap_or_default();
                stored.set_origins(lifted.merged(&answer.all_origins()));
                self.add(stored);
            }
        }
        for no in row.iter().filter(|answer| answer.reply == Reply::No) {
            self.add(no.clone());
        }
    }

    /// Returns the recorded names of the columns whose yes, among these answers, ends one of `noes`.
    /// Without `noes`, which a deleted contact no longer has, these are all that say yes.
    pub fn columns_that_lift(&self, noes: &Self) -> Vec<String> {
        let ends = |yes: &Answer, no: &Answer| {
            yes.asks_again(no) || (no.question.yields_to_whatsapp() && yes.settles(no))
        };
        let lifts = |yes: &&Answer| noes.is_empty() || noes.iter().any(|no| ends(yes, no));
        let columns = self.iter().filter(lifts).flat_map(Answer::columns);
        columns.map(|(column, _)| column).collect()
    }

    /// Returns `None` if an answer that is not a no changes nothing.
    fn stored_reply(&self, answer: &Answer, is_new: bool) -> Option<Reply> {
        let known = self.to_question_of(answer).map(|known| known.reply);
        match answer.reply {
            _ if answer.question.is_mark() || answer.question == Question::Assumed => None,
            Reply::NoObjection => known.is_none().then_some(Reply::NoObjection),
            Reply::Yes | Reply::EarlierYes => {
                // The yes in an export only repeats a stored one, and so is no further origin.
                let is_news = known == Some(Reply::Yes) && !answer.origins.is_empty();
                (is_news || known < Some(Reply::Yes)).then_some(Reply::Yes)
            }
            Reply::Unanswered | Reply::Unclear if !is_new => None,
            Reply::Unanswered | Reply::NeverAsked => {
                let is_settled = self.iter().any(|known| known.settles(answer));
                (!is_settled).then_some(Reply::NeverAsked)
            }
            _ => Some(Reply::Unclear),
        }
    }
}

/// Whether an answer that is not a no takes the place of an earlier one.
fn replaces(answer: &Answer, earlier: &Answer) -> bool {
    // The marks that an import cannot end are added to its rows.
    let is_later = answer.import.follows(earlier.import) || earlier.question.is_mark();
    match earlier.reply {
        Reply::No => answer.asks_again(earlier) && answer.reply == Reply::Yes && is_later,
        Reply::NeverAsked => answer.settles(earlier),
        Reply::Unclear => answer.asks_again(earlier) && answer.is_yes(),
        _ => answer.asks_again(earlier) && answer.reply == Reply::Other,
    }
}
