//! The fields in which a filter is edited.

use askama::Template;
use zajil_contract::causes::code;
use zajil_contract::lists::{ColumnSummary, value_key};

use super::{Comparison, Filter, Operand, Rule};
use crate::failure::Failure;
use crate::view::counts::Quantity;
use crate::view::field::Field;
use crate::visit::Visit;

/// So many checkboxes take about 10 kB of a page. Rarer values are typed.
const OFFERED_VALUES: usize = 50;

#[derive(Template)]
#[template(path = "parts/filter.html")]
pub(crate) struct FilterEditor<'a> {
    pub(crate) visit: &'a Visit,
    pub(crate) filter: &'a Filter,
    pub(crate) columns: &'a [String],
    pub(crate) summaries: &'a [ColumnSummary],
    /// Whether the summaries cover too few rows for their counts to be shown.
    pub(crate) is_partial: bool,
    /// Why the API has refused the filter. It may be the question about dates.
    pub(crate) failure: Option<&'a Failure>,
}

/// The checkbox of a value.
struct Choice<'a> {
    value: &'a str,
    rows: Option<u64>,
    is_ticked: bool,
}

impl Choice<'_> {
    /// Lets a script add up steps that spell a value differently, such as `50` and `50.00`.
    fn key(&self) -> String {
        value_key(self.value, None)
    }
}

impl askama::filters::HtmlSafe for FilterEditor<'_> {}

impl FilterEditor<'_> {
    /// The empty rule at the end, with which the user adds one.
    fn blank(&self) -> Rule {
        Rule::new(self.filter.next_number(), "")
    }

    fn column_field(&self, rule: &Rule) -> Field {
        let (visit, first) = (self.visit, self.filter.rules.first());
        let label = if first.is_none_or(|first| first.number == rule.number) {
            visit.translate("Filter by column")
        } else if self.filter.is_alternative(rule) {
            visit.translate("Or")
        } else {
            visit.translate("And")
        };
        Field::new(rule.field("column"), label)
            .option("", visit.translate("Choose a column"))
            .options(self.columns)
            .value(&rule.column)
    }

    fn comparison_field(&self, rule: &Rule) -> Field {
        let codes = Comparison::ALL.map(|known| known.code);
        Field::new(rule.field("comparison"), self.visit.translate("Condition"))
            .words(self.visit, "comparison", &codes)
            .value(rule.comparison.code)
    }

    fn typed_field(&self, rule: &Rule) -> Option<Field> {
        let (visit, typed) = (self.visit, &rule.typed);
        // The browser's date field would drop a date that the API got in another form.
        let date = typed.parse::<jiff::civil::Date>();
        let is_iso = typed.is_empty() || date.is_ok_and(|date| date.to_string() == *typed);
        let (label, kind) = match rule.comparison.operand {
            Operand::Date => (
                visit.translate("Date"),
                if is_iso { "date" } else { "code" },
            ),
            Operand::Number => (visit.translate("Value"), "code"),
            Operand::List => (visit.translate("One value per line"), "textarea"),
            Operand::Fixed(_) => return None,
        };
        Some(
            Field::new(rule.typed_field(), label)
                .kind(kind)
                .value(typed),
        )
    }

    /// The ticked values are always among them, or else the next input would drop them.
    fn choices<'c>(&'c self, rule: &'c Rule) -> Vec<Choice<'c>> {
        let counted = self.summary(rule).into_iter().flat_map(|it| &it.values);
        // These two values would mean "is empty" and "has any value".
        let counted = counted.filter(|count| !matches!(&*count.value, "" | "*"));
        let mut all = Vec::from_iter(counted.take(OFFERED_VALUES).map(|count| Choice {
            value: &count.value,
            rows: (!self.is_partial).then_some(count.rows),
            is_ticked: rule.ticked.contains(&count.value),
        }));
        for value in &rule.ticked {
            if all.iter().all(|choice| choice.value != value) {
                all.push(Choice {
                    value,
                    rows: None,
                    is_ticked: true,
                });
            }
        }
        all
    }

    fn has_more(&self, rule: &Rule) -> bool {
        self.summary(rule)
            .is_some_and(|summary| summary.has_more || summary.values.len() > OFFERED_VALUES)
    }

    fn summary(&self, rule: &Rule) -> Option<&ColumnSummary> {
        self.summaries.iter().find(|it| it.column == rule.column)
    }

    fn date_question(&self) -> Option<String> {
        let cause = self.failure?.cause(code::DATE_ORDER_NEEDED)?;
        Some(self.visit.tell(cause).text)
    }

    fn date_order_field(&self) -> Field {
        Field::new(
            "date_order",
            self.visit.translate("Date format in your list"),
        )
        .option("", self.visit.translate("Choose a format"))
        .words(self.visit, "date_order", &["day_first", "month_first"])
        .kept(self.visit)
    }
}
