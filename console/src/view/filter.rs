//! The filter of an audience or of the contact list: the API's `only`, as rules that a form edits.

mod comparison;
mod editor;
#[cfg(test)]
mod tests;

use zajil_contract::causes::Cause;
use zajil_contract::lists::{Condition, Operator};

use crate::failure::Failure;
use crate::form::Form;
use crate::visit::Visit;
use comparison::{Comparison, Operand};
pub(crate) use editor::FilterEditor;

/// The API takes no more conditions than this, and each rule has at least one.
const MAX_RULES: usize = 50;

#[derive(Default)]
pub(crate) struct Filter {
    rules: Vec<Rule>,
    /// Texts of `only` that are no conditions. The API refuses them, and says why.
    unread: Vec<String>,
}

/// One line of a filter, such as "City is one of Jeddah, Dubai".
struct Rule {
    /// Part of the names of its fields. It stays when another rule is removed.
    number: u16,
    column: String,
    comparison: Comparison,
    ticked: Vec<String>,
    /// A date, a number, or further values with one on each line.
    typed: String,
}

impl Filter {
    /// Reads the fields of the editor, and the `only` of a link or of a copied campaign.
    pub(crate) fn read(form: &Form) -> Self {
        let rules = form.prefixed("filter.").filter_map(|(name, column)| {
            let number = name.strip_suffix(".column")?.parse().ok()?;
            (!column.is_empty()).then(|| Rule::read(form, number, column))
        });
        let mut filter = Self {
            // One too many is kept, so that the filter is refused and not widened.
            rules: rules.take(MAX_RULES + 1).collect(),
            unread: Vec::new(),
        };
        for text in form.all("only").into_iter().take(MAX_RULES + 1) {
            filter.add(text);
        }
        filter
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rules.is_empty() && self.unread.is_empty()
    }

    /// The texts for the API. Call `check` before acting on them: an unfinished rule has none.
    pub(crate) fn only(&self) -> Vec<String> {
        let conditions = self.rules.iter().filter_map(Rule::conditions).flatten();
        conditions.chain(self.unread.clone()).collect()
    }

    /// Refuses an unfinished rule, which would otherwise select everybody.
    pub(crate) fn check(&self, visit: &Visit) -> Result<(), Failure> {
        let Some(rule) = self.rules.iter().find(|rule| rule.conditions().is_none()) else {
            return Ok(());
        };
        let text = match rule.fault() {
            Some(cause) => visit.say(&cause),
            None => visit.translate_with(
                "Choose a valid value for “{}”, or remove this filter.",
                &rule.column,
            ),
        };
        Err(Failure::field(&rule.field("column"), &text))
    }

    /// The columns of all rules, also of those that have no value yet.
    pub(crate) fn columns(&self) -> Vec<&str> {
        Vec::from_iter(self.rules.iter().map(|rule| rule.column.as_str()))
    }

    pub(crate) fn has_column(&self, column: &str) -> bool {
        self.rules.iter().any(|rule| rule.column == column)
    }

    fn add(&mut self, text: &str) {
        let Ok(condition) = Condition::parse(text) else {
            return self.unread.push(text.to_owned());
        };
        let mut rule = Rule::new(self.next_number(), &condition.column);
        rule.comparison = Comparison::of(&condition);
        let is_same = |it: &&mut Rule| it.column == rule.column && it.comparison == rule.comparison;
        if !rule.has_list() {
            rule.typed = condition.value;
        } else if let Some(earlier) = self.rules.iter_mut().find(is_same) {
            return earlier.ticked.push(condition.value);
        } else {
            rule.ticked.push(condition.value);
        }
        self.rules.push(rule);
    }

    fn next_number(&self) -> u16 {
        let last = self.rules.iter().map(|rule| rule.number).max();
        last.map_or(0, |number| number.wrapping_add(1))
    }

    /// Whether a rule widens an earlier one: the `=` of one column are alternatives.
    fn is_alternative(&self, rule: &Rule) -> bool {
        let is_equality =
            |it: &Rule| it.column == rule.column && it.comparison.operator == Operator::Is;
        let mut earlier = self.rules.iter().take_while(|it| it.number != rule.number);
        is_equality(rule) && earlier.any(is_equality)
    }
}

impl Visit {
    /// Describes the conditions of `only`, with one line for each rule.
    pub(crate) fn describe_filter(&self, only: &[String]) -> Vec<String> {
        let mut filter = Filter::default();
        for text in only {
            filter.add(text);
        }
        let isolated = |text: &str| format!("\u{2068}{text}\u{2069}");
        let line = |rule: &Rule| {
            let mut words = Vec::new();
            if filter.is_alternative(rule) {
                words.push(self.translate("Or").to_owned());
            }
            words.push(isolated(&rule.column));
            words.push(self.word("comparison", rule.comparison.code).to_owned());
            if !matches!(rule.comparison.operand, Operand::Fixed(_)) {
                let values = Vec::from_iter(rule.values().into_iter().map(isolated));
                words.push(values.join(self.translate(", ")));
            }
            words.join(" ")
        };
        let lines = filter.rules.iter().map(line);
        lines.chain(filter.unread.clone()).collect()
    }
}

impl Rule {
    fn new(number: u16, column: &str) -> Self {
        Self {
            number,
            column: column.to_owned(),
            comparison: Comparison::ALL[0],
            ticked: Vec::new(),
            typed: String::new(),
        }
    }

    fn read(form: &Form, number: u16, column: &str) -> Self {
        let mut rule = Self::new(number, column);
        rule.comparison = Comparison::named(form.text(&rule.field("comparison")));
        let ticked = form.all(&rule.ticked_field());
        rule.ticked = ticked.into_iter().map(str::to_owned).collect();
        form.text(&rule.typed_field()).clone_into(&mut rule.typed);
        rule
    }

    fn field(&self, part: &str) -> String {
        format!("filter.{}.{part}", self.number)
    }

    /// The fields of values name the column, so that choosing another column drops the values.
    fn ticked_field(&self) -> String {
        self.field(&format!("value.{}", self.column))
    }

    fn typed_field(&self) -> String {
        let kind = match self.comparison.operand {
            Operand::Date => "date",
            Operand::Number => "number",
            Operand::List | Operand::Fixed(_) => "others",
        };
        self.field(&format!("{kind}.{}", self.column))
    }

    fn has_list(&self) -> bool {
        self.comparison.operand == Operand::List
    }

    fn values(&self) -> Vec<&str> {
        let lines = self.typed.lines().map(str::trim);
        let typed = lines.filter(|line| !line.is_empty());
        match self.comparison.operand {
            Operand::Fixed(value) => vec![value],
            Operand::Date | Operand::Number => typed.collect(),
            Operand::List => self
                .ticked
                .iter()
                .map(String::as_str)
                .chain(typed)
                .collect(),
        }
    }

    /// Says why a value is invalid, such as `2,500`, which can be read as two numbers.
    fn fault(&self) -> Option<Cause> {
        let problem = |value| Condition::new(&self.column, self.comparison.operator, value).err();
        Some(Cause::from(&self.values().into_iter().find_map(problem)?))
    }

    /// `None` if the rule has no value, or an invalid one.
    fn conditions(&self) -> Option<Vec<String>> {
        let text = |value| {
            let condition = Condition::new(&self.column, self.comparison.operator, value);
            Some(condition.ok()?.to_string())
        };
        let texts: Option<Vec<_>> = self.values().into_iter().map(text).collect();
        texts.filter(|texts| !texts.is_empty())
    }
}
