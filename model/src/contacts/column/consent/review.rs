//! Compares the noes of an imported row with the person's stored answers. It finds those that
//! overrule a yes, and applies the sender's decision that a no in some column means "never asked".

use serde::{Deserialize, Serialize};

use super::answer::mark_name;
use super::origins::Given;
use super::{Answer, Answers, AskedColumns, NoMeaning, Reply};

/// The decisions that hold for one import.
#[derive(Clone, Debug, Default)]
pub struct NoReview {
    /// By the recorded names of their columns.
    decisions: Vec<(String, NoMeaning)>,
    includes_unrecorded: bool,
}

/// What the noes of a row do to a person.
#[derive(Debug, Default)]
pub struct Reviewed {
    pub take_back: TakeBack,
    /// What that does to the person's contact.
    pub taken: TakenBack,
    pub overruling: Vec<Overruling>,
}

/// A column whose no stops the marketing of a person who had said yes.
#[derive(Debug)]
pub struct Overruling {
    /// Find the column with [`is_recorded_name`].
    pub column: String,
    /// Whether the sender can still decide that this no means "never asked".
    pub is_undecided: bool,
}

/// The noes of a row that mean "never asked". They remove what their columns have stored before.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct TakeBack {
    noes: Answers,
    /// Whether the sender has confirmed that the answers without a recorded column hide no refusal.
    includes_unrecorded: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TakenBack {
    pub has_ended_no: bool,
    /// Whether a no was met that ends only with the confirmation.
    pub has_met_unrecorded: bool,
}

impl NoReview {
    pub fn new(asked: &AskedColumns, includes_unrecorded: bool) -> Self {
        let recorded = |(column, meaning)| (mark_name(column), meaning);
        Self {
            decisions: asked.no_meanings().map(recorded).collect(),
            includes_unrecorded,
        }
    }

    /// Turns the decided noes of `row` into "never asked", and applies the row to `known`, so that
    /// the person's next row finds it there.
    pub fn review(&self, row: &mut Answers, known: &mut Answers) -> Reviewed {
        let had_agreed = known.iter().any(Answer::has_had_yes);
        let is_news = known.obstacle().is_none();
        let (take_back, mut taken) = self.apply_decisions(row, known);
        taken.include(take_back.apply(known));
        known.update(row, false);
        let obstacle = known.without_marks().obstacle().filter(|_| had_agreed);
        let counts = |no: &&Answer| {
            let is_obstacle = |first: &Answer| no.question.opts_out() || first.has_subject_of(no);
            no.reply == Reply::No && obstacle.as_ref().is_some_and(is_obstacle)
        };
        let columns = row.iter().filter(counts).flat_map(Answer::columns);
        let overruling = columns.filter(|(_, given)| *given != Given::Yes);
        let overruling = overruling.map(|(column, given)| Overruling {
            is_undecided: given == Given::No && self.decision(&column).is_none(),
            column,
        });
        // A shop that has imported the file already is asked until it decides.
        let overruling = overruling.filter(|no| is_news || no.is_undecided);
        Reviewed {
            overruling: overruling.collect(),
            take_back,
            taken,
        }
    }

    fn apply_decisions(&self, row: &mut Answers, known: &Answers) -> (TakeBack, TakenBack) {
        let is_never_asked = |column: &str| self.decision(column) == Some(NoMeaning::NeverAsked);
        let (mut noes, mut taken) = (Answers::default(), TakenBack::default());
        for no in row.0.iter_mut().filter(|answer| answer.reply == Reply::No) {
            let earlier = known.to_question_of(no).map(Answer::all_origins);
            let earlier = earlier.unwrap_or_default();
            no.origins.follow(&earlier);
            let mut rest = no.origins.clone();
            let origins = rest.take_noes(&is_never_asked);
            let is_in_doubt = !origins.is_empty() && earlier.has_unrecorded_yes();
            taken.has_met_unrecorded |= is_in_doubt;
            if origins.is_empty() || (is_in_doubt && !self.includes_unrecorded) {
                continue;
            }
            no.origins = rest;
            noes.add(Answer {
                origins,
                ..Answer::new(no.question, Reply::No)
            });
            if no.origins.is_empty() {
                no.reply = Reply::NeverAsked;
            } else if !no.origins.has_no() {
                no.reply = Reply::EarlierYes;
            }
        }
        if !noes.is_empty() {
            let yeses = row.yeses();
            let is_settled = |open: &Answer| yeses.iter().any(|yes| yes.settles(open));
            row.0
                .retain(|answer| answer.reply != Reply::NeverAsked || !is_settled(answer));
        }
        let take_back = TakeBack {
            noes,
            includes_unrecorded: self.includes_unrecorded,
        };
        (take_back, taken)
    }

    fn decision(&self, column: &str) -> Option<NoMeaning> {
        let decided = self.decisions.iter().find(|(name, _)| name == column);
        decided.map(|(_, meaning)| *meaning)
    }
}

impl TakeBack {
    pub const fn is_empty(&self) -> bool {
        self.noes.is_empty()
    }

    /// A no ends only if no other column has given it. A yes that it had overruled counts again.
    pub fn apply(&self, answers: &mut Answers) -> TakenBack {
        let mut taken = TakenBack::default();
        answers.0.retain_mut(|stored| {
            let Some(decided) = self.noes.to_question_of(stored) else {
                return true;
            };
            let mut origins = stored.all_origins();
            if self.includes_unrecorded {
                origins.confirm_unrecorded_yes();
            }
            if stored.reply != Reply::No {
                stored.set_origins(origins);
                return true;
            }
            origins.take_noes(&|column| decided.origins.iter().any(|(own, _)| own == column));
            if origins.has_only_unrecorded_no() {
                taken.has_met_unrecorded = true;
                origins.take_noes(&|_| self.includes_unrecorded);
            }
            if !origins.has_no() {
                taken.has_ended_no = true;
                *stored = Answer::new(stored.question, Reply::Yes);
            }
            let is_kept = !origins.is_empty();
            stored.set_origins(origins);
            is_kept
        });
        taken
    }
}

impl TakenBack {
    pub const fn include(&mut self, other: Self) {
        self.has_ended_no |= other.has_ended_no;
        self.has_met_unrecorded |= other.has_met_unrecorded;
    }
}

impl Answers {
    /// Whether a row with these answers needs a [`NoReview`].
    pub fn has_clear_no(&self) -> bool {
        self.iter()
            .any(|answer| answer.reply == Reply::No && !answer.question.is_mark())
    }
}

/// Whether a column of a list has the name that an answer has recorded.
pub fn is_recorded_name(recorded: &str, column: &str) -> bool {
    mark_name(column) == recorded
}
