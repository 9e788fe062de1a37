//! Counts what the rows of an import do, for its response.

use super::{ImportOptions, Overruled, RowOutcome};
use crate::contacts::column::ColumnChanges;
use crate::contacts::column::consent::{Answers, Question, Reply};
use crate::people::phone::Phone;

/// Number of dropped columns that a warning can name and still be read.
const MAX_DROPPED_NAMES: usize = 20;

/// Numbers of rows. The API's description of an import says what each means.
#[derive(Debug, Default)]
pub struct ImportCounts {
    pub added: u64,
    pub existing: u64,
    pub updated: u64,
    pub joined: u64,
    pub not_joined: u64,
    pub moved: u64,
    pub has_left_number: bool,
    pub other_group: u64,
    pub renamed: u64,
    pub not_renamed: u64,
    pub declined: u64,
    pub declined_other_channel: u64,
    pub unclear: u64,
    pub still_declined: u64,
    pub kept_marks: u64,
    pub agreed_again: u64,
    pub lost_yes: u64,
    pub said_yes: u64,
    pub said_no: u64,
    pub said_nothing: u64,
    pub can_get_marketing: u64,
    pub taken_back: u64,
    /// The people with a no that a decision takes back only after a confirmation.
    pub unrecorded_noes: u64,
    pub overruled: Overruled,
    pub over_limit: u64,
    /// The first columns that some row has lost because of a limit.
    pub dropped_columns: Vec<String>,
    /// What the rows have done to stored values.
    pub changes: ColumnChanges,
}

/// What is counted of a row, beside its outcome.
#[derive(Debug)]
pub struct Said {
    phone: Phone,
    is_taken: bool,
    /// Empty if the row also has an obstacle.
    yeses: Answers,
    says_no: bool,
    says_no_to_other_channel: bool,
    is_unclear: bool,
}

impl Said {
    pub fn of(phone: Phone, answers: &Answers, is_taken: bool) -> Self {
        let obstacle = answers.without_marks().obstacle();
        let is_assumed = obstacle.iter().any(|no| no.question == Question::Assumed);
        let reply = obstacle.as_ref().map(|obstacle| obstacle.reply);
        Self {
            phone,
            is_taken,
            yeses: reply.map_or_else(|| answers.yeses(), |_| Answers::default()),
            says_no: is_assumed || !answers.opt_outs().is_empty(),
            says_no_to_other_channel: reply == Some(Reply::No)
                && obstacle.is_some_and(|own| own.question.is_about_other_channel()),
            is_unclear: reply.is_some_and(|reply| reply != Reply::No),
        }
    }
}

impl ImportCounts {
    /// Call this for every row, in the order of the list.
    pub fn count(&mut self, options: ImportOptions, said: &Said, outcome: RowOutcome) {
        self.added += u64::from(outcome.is_new);
        self.existing += u64::from(said.is_taken && !outcome.is_new);
        self.updated += u64::from(outcome.has_changed_columns);
        self.joined += u64::from(outcome.has_joined);
        self.not_joined += outcome.not_joined;
        self.has_left_number |= outcome.has_left_number;
        self.moved += u64::from(said.is_taken && outcome.has_moved);
        self.renamed += u64::from(outcome.has_other_name && options.updates_names);
        self.not_renamed += u64::from(outcome.has_other_name && !options.updates_names);
        self.kept_marks += u64::from(outcome.has_kept_mark);
        self.count_consent(said, &outcome);
        self.over_limit += u64::from(!outcome.dropped_columns.is_empty());
        if outcome.has_contact {
            self.changes
                .add(said.phone, outcome.is_new, &outcome.changes);
        }
        let dropped = &mut self.dropped_columns;
        for name in outcome.dropped_columns {
            if dropped.len() < MAX_DROPPED_NAMES && !dropped.contains(&name) {
                dropped.push(name);
            }
        }
    }

    /// Whether a contact has changed in a way that the response reports.
    pub const fn has_changed_contacts(&self) -> bool {
        let answered = self.agreed_again + self.declined_other_channel + self.taken_back;
        self.added + self.updated + self.joined + self.renamed + answered > 0
    }

    fn count_consent(&mut self, said: &Said, outcome: &RowOutcome) {
        let says_yes = !said.yeses.is_empty();
        let has_lifted = outcome.is_lifted || !outcome.earlier_noes.is_empty();
        let has_agreed_again = says_yes && has_lifted && !outcome.has_obstacle;
        let declines_other = said.says_no_to_other_channel && outcome.declines_other_channel;
        self.agreed_again += u64::from(has_agreed_again);
        self.declined_other_channel += u64::from(declines_other);
        self.unclear += u64::from(said.is_unclear);
        self.lost_yes += u64::from(outcome.has_lost_yes);
        self.still_declined += u64::from(says_yes && outcome.has_obstacle);
        if has_agreed_again || outcome.is_lifted {
            for column in said.yeses.columns_that_lift(&outcome.earlier_noes) {
                self.overruled.add_yes(column, said.phone);
            }
        }
        *match (says_yes, said.says_no || declines_other) {
            (true, _) => &mut self.said_yes,
            (_, true) => &mut self.said_no,
            _ => &mut self.said_nothing,
        } += u64::from(said.is_taken);
    }
}
