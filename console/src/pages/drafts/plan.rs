//! What the forms of a draft mean: the batch that it would become, and its people.

use std::collections::{BTreeMap, BTreeSet};

use zajil_client::{Client, Reply};
use zajil_contract::batches::drafts::{
    Draft, DraftColumns, DraftPreview, DraftTrial, GetDraftColumns, PreviewDraft,
};
use zajil_contract::batches::{Audience, EarlierRows, GetBatch, NewBatch};
use zajil_contract::causes::{Cause, code};
use zajil_contract::channel_templates::BatchTemplate;
use zajil_contract::media::{Media, MediaChoice};
use zajil_contract::route::Fields;

use super::clicks::with_token;
use super::edit::Edited;
use super::files::{self, MAIN_FILE, USES_LINKS, file_field};
use super::languages::{LANGUAGE_COLUMN, NO_COLUMN, own_names};
use super::schedule::Schedule;
use super::{Step, saved_text};
use crate::failure::Failure;
use crate::form::Form;
use crate::pages::composer::{Composer, parameter};
use crate::pages::contacts;
use crate::view::filter::Filter;
use crate::visit::Visit;

/// Stands for a link that is not chosen yet. A preview does not open it.
const NO_LINK: &str = "https://link.invalid/";

/// The source of a campaign that is being edited, and keeps the rows of its file.
pub(super) const KEPT_LIST: &str = "kept";

/// The source of a campaign to every contact of the account.
pub(super) const ALL_CONTACTS: &str = "all_contacts";

pub(super) struct Plan {
    /// Has the stored forms in place of the fields of the request.
    pub(super) visit: Visit,
    pub(super) draft: Draft,
    pub(super) composer: Composer,
    /// The files of the other translations, by their language.
    pub(super) files: BTreeMap<Box<str>, Media>,
    pub(super) schedule: Schedule,
    pub(super) edited: Option<Edited>,
    pub(super) filter: Filter,
    pub(super) names: DraftColumns,
    /// `None` with a file, or if nobody is chosen.
    pub(super) audience: Option<Fields<Audience>>,
    exclude: Option<Fields<Audience>>,
    /// Whether the earlier campaign has no such rows, and so no columns to choose from.
    finds_nobody: bool,
}

impl Plan {
    /// Reads as much as the step needs.
    pub(super) async fn read(request: &Visit, draft: Draft, step: Step) -> Result<Self, Failure> {
        let forms = [Step::Message, Step::Recipients].map(|step| saved_text(&draft, step.word()));
        let mut visit = request.with_form(Form::parse(forms.join("&").as_bytes()));
        let mut composer = Composer::of_draft(&visit).await?;
        let files = files::read(&mut visit, &mut composer).await?;
        let mut plan = Self {
            schedule: Schedule::of(&draft),
            edited: Edited::of(&draft),
            filter: Filter::read(&visit.form),
            names: DraftColumns::default(),
            audience: None,
            exclude: None,
            finds_nobody: false,
            visit,
            draft,
            composer,
            files,
        };
        if step == Step::Message {
            return Ok(plan);
        }
        plan.exclude = plan.read_audience(&plan.exclusions(), "").await?;
        if plan.source() == ALL_CONTACTS {
            plan.audience = Some(Audience::fields().all_contacts(true));
        } else if !matches!(plan.source(), "file" | KEPT_LIST) {
            plan.audience = plan.read_audience(&[String::new()], plan.source()).await?;
        }
        if plan.has_people() && !request.form.has("typing") {
            plan.names = plan.read_names().await?.unwrap_or_default();
            plan.match_columns();
        }
        Ok(plan)
    }

    /// `file`, `groups`, `campaign`, [`ALL_CONTACTS`] or [`KEPT_LIST`].
    pub(super) fn source(&self) -> &str {
        self.visit.form.optional("source").unwrap_or("file")
    }

    /// Whether the chosen outcome of an earlier campaign is one that a reminder can have.
    pub(super) fn is_reminder(&self) -> bool {
        !matches!(
            self.visit.form.text("outcome"),
            "cancelled" | "failed" | "expired"
        )
    }

    /// The name of the file from which the rows come.
    pub(super) fn list_name(&self) -> Option<&str> {
        let name = match self.source() {
            "file" => self.draft.list.as_ref()?.filename.trim(),
            KEPT_LIST => self.edited.as_ref()?.list_name.as_deref()?,
            _ => return None,
        };
        Some(if name.is_empty() {
            self.visit.translate("Uploaded list")
        } else {
            name
        })
    }

    pub(super) fn has_people(&self) -> bool {
        match self.source() {
            "file" => self.draft.list.is_some(),
            KEPT_LIST => self.edited.is_some(),
            _ => self.audience.is_some(),
        }
    }

    /// Whether every variable has a value. Until then, the links of a preview are only stand-ins.
    pub(super) fn is_filled(&self) -> bool {
        let mut variables = self.composer.variables().into_iter();
        variables.all(|name| self.value_of(name).is_some())
    }

    fn value_of(&self, variable: &str) -> Option<String> {
        let value = parameter(&self.visit, variable);
        if value.is_none() && !self.takes_bare_token(variable) {
            return None;
        }
        with_token(&self.visit.form, variable, value)
    }

    /// Finds what is missing in a step. The API checks the rest.
    pub(super) fn check(&self, step: Step) -> Result<(), Failure> {
        let (visit, form, composer) = (&self.visit, &self.visit.form, &self.composer);
        let mut variables = composer.variables().into_iter();
        let unfilled = variables.find(|name| self.value_of(name).is_none());
        let unfilled = unfilled.map(|name| format!("parameters.{name}"));
        let has_message = form.has("template") || form.has("content") || composer.file.is_some();
        let lacks_file = composer.takes_file() && composer.file.is_none();
        let mut translations = composer.translations_with_file().into_iter();
        let lost_file = translations
            .find(|one| {
                form.has(&file_field(&one.language)) && !self.files.contains_key(&one.language)
            })
            .map(|one| file_field(&one.language))
            .or_else(|| (lacks_file && form.has(MAIN_FILE)).then(|| MAIN_FILE.to_owned()));
        let has_passed = self.schedule.start_at.is_some_and(|at| at <= visit.now());
        let (field, text) = match (step, unfilled.as_deref()) {
            (Step::Message, _) if !form.has("name") => {
                ("name", visit.translate("Enter a campaign name."))
            }
            (Step::Message, _) if lost_file.is_some() => (
                lost_file.as_deref().unwrap_or_default(),
                visit.translate("The attached file is no longer stored. Upload it again."),
            ),
            (Step::Message, _) if !has_message => (
                "content",
                visit.translate("Choose a template or write a message."),
            ),
            (Step::Message, _) if lacks_file && composer.template.is_some() && !form.has(USES_LINKS) => (
                MAIN_FILE,
                visit.translate("This template has an image, video or document in its header. Choose the file."),
            ),
            (Step::Message, _) => return composer.check_template(visit),
            (Step::Recipients, _) if !self.has_people() => (
                "source",
                visit.translate("Choose a file, a group or a campaign."),
            ),
            (Step::Recipients, _) if self.finds_nobody => (
                "outcome",
                visit.translate("No one on this list can receive the message."),
            ),
            (Step::Recipients, Some(field)) => (
                field,
                visit.translate("Choose a column or enter a default value."),
            ),
            (Step::Recipients, None) => return self.filter.check(visit),
            (Step::Schedule, _) if has_passed => {
                ("start_at", visit.translate("Choose a time in the future."))
            }
            _ => return Ok(()),
        };
        Err(Failure::field(field, text))
    }

    pub(super) async fn preview(
        &self,
        step: Step,
        is_quick: bool,
    ) -> Result<Reply<DraftPreview>, Failure> {
        let call = PreviewDraft::call(self.draft.id, self.trial(step).quick(is_quick));
        self.visit.api().call(call).await
    }

    /// A wrong schedule must not block the step before it.
    pub(super) fn trial(&self, step: Step) -> Fields<DraftTrial> {
        match step {
            Step::Recipients => self.with_people(self.batch()),
            _ => self.campaign(None),
        }
    }

    /// Describes the whole campaign.
    pub(super) fn campaign(&self, max_people: Option<u64>) -> Fields<DraftTrial> {
        self.with_people(self.schedule.apply(self.batch()).max_people(max_people))
    }

    fn with_people(&self, batch: Fields<NewBatch>) -> Fields<DraftTrial> {
        DraftTrial::fields()
            .batch(batch)
            .audience(&self.audience)
            .replaces(self.edited.as_ref().map(|edited| edited.batch_id))
            .same_people(self.source() == KEPT_LIST)
            .filter_columns(self.filter.columns())
            .worksheet(self.visit.form.optional("worksheet"))
            .with_hidden_rows(self.visit.form.has("hidden_rows"))
    }

    /// Has no schedule. A variable without a value becomes `⟦name⟧`, so that a list can be previewed
    /// before its columns are chosen.
    pub(super) fn batch(&self) -> Fields<NewBatch> {
        let (form, composer) = (&self.visit.form, &self.composer);
        let file = composer.file.as_ref();
        let batch = NewBatch::fields()
            .name(super::name(&self.visit, &self.draft))
            .account_rules(false)
            .country(form.optional("country"))
            .list_language(form.optional("list_language"))
            .recipient_column(form.optional("recipient_column"))
            .only(self.filter.only())
            .date_order(form.optional("date_order"))
            .duplicates(form.optional("duplicates"))
            .skip_identical(form.has("duplicates"))
            .exclude(&self.exclude)
            .instances([vec![&*composer.numbers.chosen], form.list("instances")].concat())
            .media(file.map(|file| MediaChoice::fields().media_id(file.id)));
        let Some(template) = &composer.template else {
            return batch.content(form.optional("content"));
        };
        let value = |name: &str| match self.value_of(name) {
            Some(value) => value,
            None if composer.is_link(name) => NO_LINK.to_owned(),
            None => format!("⟦{name}⟧"),
        };
        let names = composer.variables().into_iter();
        let template = BatchTemplate::fields()
            .name(&template.name)
            .language(&template.language)
            .language_column(self.language_column())
            .translations(self.own_values())
            .parameters(BTreeMap::from_iter(names.map(|name| (name, value(name)))))
            .replace_line_breaks(true);
        batch.channel_template(template)
    }

    /// The prefixes of the excluded campaigns. Only the copy of a campaign has several.
    pub(super) fn exclusions(&self) -> Vec<String> {
        let mut all = exclusion_prefixes();
        let is_used = |prefix: &String| self.visit.form.contains(&format!("{prefix}batch_id"));
        all.next()
            .into_iter()
            .chain(all.take_while(is_used))
            .collect()
    }

    /// Reads the fields that begin with `prefixes`: those of one `source`, or with none, of all.
    async fn read_audience(
        &self,
        prefixes: &[String],
        source: &str,
    ) -> Result<Option<Fields<Audience>>, Failure> {
        let form = &self.visit.form;
        let (mut groups, mut rows, mut seen) = (Vec::new(), Vec::new(), BTreeSet::new());
        for prefix in prefixes {
            let name = |field: &str| format!("{prefix}{field}");
            groups.extend(form.list(&name("group_ids")));
            let first = form.number(&name("batch_id")).as_u64();
            let outcome = form.optional(&name("outcome")).unwrap_or("all");
            let button = form
                .optional(&name("button"))
                .filter(|_| outcome.ends_with("tapped"));
            if let Some(id) = first.filter(|_| source != "groups")
                && seen.insert((id, outcome, button))
            {
                // To the user, the attempts are a part of their campaign.
                let found = self.visit.api().find(GetBatch::call(id)).await?;
                let has_attempts = found.is_some_and(|batch| !batch.attempts.is_empty());
                let named = EarlierRows::fields().batch_id(id).outcome(outcome);
                let again = source == "campaign" && self.is_reminder() && form.has("again");
                let named = named.button(button).again(again.then_some(true));
                rows.push(
                    named
                        .with_attempts(has_attempts.then_some(true))
                        .without_nulls(),
                );
            }
        }
        let groups = Some(groups).filter(|ids| source != "campaign" && !ids.is_empty());
        let rows = Some(rows).filter(|rows| !rows.is_empty());
        let audience = Audience::fields()
            .group_ids(groups)
            .batches(rows)
            .without_nulls();
        Ok(Some(audience).filter(|audience| !audience.is_empty()))
    }

    async fn read_names(&mut self) -> Result<Option<DraftColumns>, Failure> {
        let (api, form) = (self.visit.api(), &self.visit.form);
        let columns = match self.source() {
            "file" => {
                let call =
                    GetDraftColumns::call(self.draft.id).worksheet(form.optional("worksheet"));
                return api
                    .find(call.recipient_column(form.optional("recipient_column")))
                    .await;
            }
            "groups" | ALL_CONTACTS => Some(contacts::columns::names(&self.visit).await?),
            _ => {
                // A text without placeholders fits all rows. The real preview reports any error.
                let batch = NewBatch::fields().name("-").content("-");
                let trial = self
                    .with_people(batch.instance(&self.composer.numbers.chosen))
                    .quick(true);
                let read = api.call(PreviewDraft::call(self.draft.id, trial)).await;
                let is_empty = |warning: &Cause| warning.code == code::AUDIENCE_EMPTY;
                self.finds_nobody = read
                    .as_ref()
                    .is_ok_and(|read| read.causes.iter().any(is_empty));
                read.ok().map(|read| read.data.preview.columns)
            }
        };
        Ok(columns.map(|columns| DraftColumns {
            columns,
            worksheets: Vec::new(),
        }))
    }

    /// Forgets columns that the list does not have, and gives the variables and the language the
    /// columns of their names.
    fn match_columns(&mut self) {
        if !self.visit.form.has(LANGUAGE_COLUMN)
            && let Some(column) = self.proposed_language_column().cloned()
        {
            self.visit.form.set(LANGUAGE_COLUMN, column);
        }
        let (form, columns) = (&mut self.visit.form, &self.names.columns);
        if columns.is_empty() {
            return;
        }
        let phones = column_like(columns, form.text("recipient_column"));
        form.set("recipient_column", phones.unwrap_or_default());
        for name in self.composer.variables() {
            let field = format!("column.{name}");
            let wants_column = form.has(&field) || !form.has(&format!("parameters.{name}"));
            let own = column_like(columns, name).filter(|_| wants_column);
            let column = column_like(columns, form.text(&field)).or(own);
            form.set(&field, column.unwrap_or_default());
            for translation in self.composer.other_languages() {
                let [field, _] = own_names(&translation.language, name);
                if form.text(&field) != NO_COLUMN {
                    let column = column_like(columns, form.text(&field));
                    form.set(&field, column.unwrap_or_default());
                }
            }
        }
    }
}

pub(super) fn exclusion_prefixes() -> impl Iterator<Item = String> {
    let further = (2_u32..).map(|place| format!("exclude_{place}_"));
    std::iter::once("exclude_".to_owned()).chain(further)
}

/// The column of this name, or else the only one that differs just in case, spaces and signs.
/// Meta allows no Arabic names for variables, so `name` also finds its translation.
fn column_like<'a>(columns: &'a [String], name: &str) -> Option<&'a str> {
    let plain = |text: &str| {
        let letters = text.replace(|sign: char| !sign.is_alphanumeric(), "");
        letters.to_lowercase().replace("الاسم", "name")
    };
    let mut similar = columns
        .iter()
        .filter(|column| !name.is_empty() && plain(column) == plain(name));
    let only = similar.next().filter(|_| similar.next().is_none());
    columns
        .iter()
        .find(|column| *column == name)
        .or(only)
        .map(String::as_str)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variable_finds_only_a_clear_column() {
        let columns = ["First Name", "الاسم", "City", "CITY", "#"].map(str::to_owned);
        let found =
            ["first_name", "name", "CITY", "city", ""].map(|name| column_like(&columns, name));
        assert_eq!(
            found,
            [Some("First Name"), Some("الاسم"), Some("CITY"), None, None]
        );
    }
}
