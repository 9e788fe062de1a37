//! The page of one step. It is also the answer to an input, of which a script takes the parts.

use askama::Template;
use zajil_contract::batches::drafts::{Draft, DraftPreview};
use zajil_contract::batches::{BatchSummary, ListBatches, PreviewLanguage, Sample};
use zajil_contract::causes::{Cause, code};
use zajil_contract::contacts::ListContactGroups;
use zajil_contract::instances::{GetInstance, InstanceDetail};
use zajil_contract::words::RowOutcome;

use super::edit::Overtaken;
use super::files::{FILES_OF, USES_LINKS, file_field};
use super::plan::{ALL_CONTACTS, KEPT_LIST, Plan};
use super::{Step, tabs};
use crate::failure::{Failure, Outcome};
use crate::pages::campaigns::shown_cost;
use crate::pages::composer::Composer;
use crate::view::OrEmpty;
use crate::view::counts::Quantity;
use crate::view::field::{Field, group_label};
use crate::view::filter::FilterEditor;
use crate::view::preview::Preview;
use crate::view::trouble::{AsTrouble, Trouble};
use crate::visit::Visit;

/// An older campaign is followed up from its own page.
const OFFERED_CAMPAIGNS: u64 = 30;

#[derive(Template)]
#[template(path = "drafts/page.html")]
struct StepPage<'a> {
    request: &'a Visit,
    visit: &'a Visit,
    plan: &'a Plan,
    composer: &'a Composer,
    step: Step,
    /// Ids and labels.
    groups: Vec<(String, String)>,
    campaigns: Vec<BatchSummary>,
    tried: Option<DraftPreview>,
    warnings: Vec<Cause>,
    /// The warning that other campaigns leave too little of the daily limit.
    used_limit: Option<Cause>,
    /// The first number of the campaign.
    sender: Option<Box<InstanceDetail>>,
    /// What prevents a preview, and the step that can correct it.
    problem: Option<(Failure, Step)>,
}

/// The warnings that rows would expire before they are sent.
const ROWS_EXPIRE: [&str; 3] = [
    code::ROWS_EXPIRE,
    code::ROWS_EXPIRE_BY_RULES,
    code::SOME_ROWS_EXPIRE,
];

/// The warnings that rows would wait for their template.
const ROWS_WAIT: [&str; 2] = [code::TEMPLATE_NOT_SENDABLE, code::TRANSLATION_NOT_SENDABLE];

/// Refused rows with the same cause.
struct Refused {
    rows: u64,
    words: String,
    line: Option<u64>,
    cell: String,
    /// The name of the field that can repair them, and the label of the way there.
    remedy: Option<(String, &'static str)>,
}

pub(super) async fn render(request: &Visit, draft: Draft, step: Step) -> Outcome {
    if let Some(id) = draft.batch_id {
        return request.redirect(&format!("/console/campaigns/{id}"));
    }
    if let Some(page) = Box::pin(Overtaken::read(request, &draft)).await? {
        return request.render(&page);
    }
    let has_rows = matches!(step, Step::Recipients | Step::Review);
    let needed = if has_rows { step } else { Step::Message };
    let mut plan = Box::pin(Plan::read(request, draft, needed)).await?;
    plan.visit.form.set("done", request.form.text("done"));
    let mut page = StepPage {
        request,
        visit: &plan.visit,
        plan: &plan,
        composer: &plan.composer,
        step,
        groups: Vec::new(),
        campaigns: Vec::new(),
        tried: None,
        warnings: Vec::new(),
        used_limit: None,
        sender: None,
        problem: None,
    };
    if has_rows {
        Box::pin(page.read_rows()).await?;
    }
    if step == Step::Review && page.tried.is_some() {
        Box::pin(page.read_review()).await?;
    }
    request.render(&page)
}

impl StepPage<'_> {
    async fn read_rows(&mut self) -> Result<(), Failure> {
        let (api, plan) = (self.visit.api(), self.plan);
        for group in api.get(ListContactGroups::call()).await? {
            self.groups
                .push((group.id.to_string(), group_label(&group)));
        }
        let call = ListBatches::call().per_page(OFFERED_CAMPAIGNS);
        self.campaigns = api.get(call).await?.data;
        let mut earlier = Step::ALL.into_iter().take(self.step as usize);
        self.problem = earlier.find_map(|step| Some((plan.check(step).err()?, step)));
        if self.problem.is_none() && plan.has_people() {
            match plan.preview(self.step, self.is_quick()).await {
                Ok(reply) => (self.tried, self.warnings) = (Some(reply.data), reply.causes),
                Err(failure) => self.problem = Some((failure, self.step.previous())),
            }
        }
        // A template refuses rows with empty cells, so they are listed already.
        if self.composer.template.is_some() {
            self.warnings
                .retain(|warning| warning.code != code::EMPTY_CELLS);
        }
        // The page says that the draft waits for the review. None of its messages would wait.
        if self.composer.awaits_approval() {
            self.warnings
                .retain(|warning| !ROWS_WAIT.contains(&warning.code.as_str()));
        }
        // The forecast needs the schedule, and the review has its own place for the daily limit.
        let is_used_limit = |warning: &mut Cause| warning.code == code::DAILY_LIMIT_USED;
        self.used_limit = self.warnings.extract_if(.., is_used_limit).next();
        if self.step == Step::Recipients || self.binding_limit().is_some() {
            self.warnings
                .retain(|warning| !ROWS_EXPIRE.contains(&warning.code.as_str()));
        }
        Ok(())
    }

    async fn read_review(&mut self) -> Result<(), Failure> {
        let api = self.visit.api();
        self.sender = api
            .find(GetInstance::call(&self.composer.numbers.chosen))
            .await?
            .map(Box::new);
        Ok(())
    }

    /// Faults and holds of the number, except those of other templates.
    fn troubles(&self) -> Vec<Trouble<'_>> {
        let Some(sender) = &self.sender else {
            return Vec::new();
        };
        let mut used = vec![self.visit.form.text("template").to_owned()];
        if let Some(template) = &self.composer.template {
            let label = |part: &PreviewLanguage| format!("{} ({})", template.name, part.language);
            used.extend(self.languages().iter().map(label));
        }
        let faults = sender.faults.iter().map(AsTrouble::trouble);
        let all = faults.chain(sender.holds.iter().map(AsTrouble::trouble));
        all.filter(|trouble| trouble.template.is_empty() || used.contains(&trouble.template))
            .collect()
    }

    /// Only a choice waits until all rows are counted. A script adds the figures to a page that was
    /// opened without them.
    fn is_quick(&self) -> bool {
        let is_opened = self.request.head.method == "GET" && !self.request.is_scripted();
        self.request.form.has("typing") || is_opened
    }

    /// Meta's daily limit, if the campaign has more people than other campaigns leave of it.
    fn binding_limit(&self) -> Option<u32> {
        let tried = self.tried.as_ref()?;
        let is_binding = |limit: &u32| {
            self.used_limit.is_some() || u64::from(*limit) < tried.preview.counts.taken
        };
        tried.daily_limit.filter(is_binding)
    }

    fn editor(&self) -> FilterEditor<'_> {
        let tried = self.tried.as_ref();
        FilterEditor {
            visit: self.visit,
            filter: &self.plan.filter,
            columns: &self.plan.names.columns,
            summaries: tried.map_or(&[], |tried| &tried.preview.column_values),
            is_partial: self.is_partial(),
            failure: self.problem.as_ref().map(|(failure, _)| failure),
        }
    }

    fn is_partial(&self) -> bool {
        self.tried.as_ref().is_some_and(|tried| tried.partial)
    }

    fn languages(&self) -> &[PreviewLanguage] {
        self.tried
            .as_ref()
            .map_or(&[], |tried| &tried.preview.languages)
    }

    /// How the first message in a language looks.
    fn look_of(&self, part: &PreviewLanguage) -> Preview {
        filled(&self.plan.preview_in(&part.language), &part.sample)
    }

    /// Changes with the file, so that a script drops the choices for the earlier one.
    fn file_key(&self) -> String {
        let list = self.plan.draft.list.as_ref();
        list.map_or_default(|list| list.expires_at.to_string())
    }

    fn version(&self) -> &str {
        tabs::version(&self.plan.draft, self.step)
    }

    fn source_field(&self) -> Field {
        let visit = self.visit;
        let mut field = Field::new("source", visit.translate("Send to"));
        if let Some(name) = self
            .plan
            .edited
            .as_ref()
            .and_then(|edited| edited.list_name.as_ref())
        {
            field = field.option(KEPT_LIST, visit.translate_with("Current list: {}", name));
        }
        field
            .option("file", visit.translate("A list from a file"))
            .option("groups", visit.translate("Contact groups"))
            .option(ALL_CONTACTS, visit.translate("All contacts"))
            .option(
                "campaign",
                visit.translate("Recipients of a previous campaign"),
            )
            .value(self.plan.source())
    }

    fn column_field(&self) -> Field {
        let visit = self.visit;
        let automatic = match &self.tried {
            Some(tried) if !visit.form.has("recipient_column") => {
                visit.translate_with("{} (automatic)", &tried.preview.recipient_column)
            }
            _ => visit.translate("Automatic").to_owned(),
        };
        let label = visit.translate("Phone number column");
        let field = Field::new("recipient_column", label).option("", automatic);
        field.options(&self.plan.names.columns).kept(visit)
    }

    fn campaign_field(&self, prefix: &str) -> Field {
        let (visit, name) = (self.visit, &format!("{prefix}batch_id"));
        let mut field =
            Field::new(name, visit.translate("Campaign")).option("", visit.translate("None"));
        for batch in &self.campaigns {
            let is_offered = batch.started_at.is_some() && batch.retry_of.is_none();
            if is_offered || visit.form.number(name) == batch.id {
                field = field.option(batch.id, &batch.name);
            }
        }
        field.kept(visit)
    }

    fn outcome_field(&self, prefix: &str) -> Field {
        let (visit, name) = (self.visit, format!("{prefix}outcome"));
        let field = Field::new(name, visit.translate("Which recipients"));
        field.words(visit, "outcome", RowOutcome::WORDS).kept(visit)
    }

    /// The name and the value of the field that narrows taps to one button.
    fn button(&self, prefix: &str) -> Option<(String, &str)> {
        let (form, name) = (&self.visit.form, format!("{prefix}button"));
        let label = form.optional(&name)?;
        let outcome = form.text(&format!("{prefix}outcome"));
        outcome.ends_with("tapped").then_some((name, label))
    }

    /// A form may still have the fields of a source that was chosen before.
    fn chosen_audience(&self) -> Vec<String> {
        if self.plan.source() == ALL_CONTACTS {
            return vec![self.visit.translate("All contacts").to_owned()];
        }
        let mut all = self.chosen("");
        if self.visit.form.has("batch_id") {
            let campaign = all.split_off(all.len() - 1);
            if self.plan.source() == "campaign" {
                return campaign;
            }
        }
        all
    }

    fn excluded(&self) -> Vec<String> {
        let prefixes = self.plan.exclusions().into_iter();
        prefixes.flat_map(|prefix| self.chosen(&prefix)).collect()
    }

    /// The groups and the campaign in the fields that begin with `prefix`.
    fn chosen(&self, prefix: &str) -> Vec<String> {
        let (form, name) = (&self.visit.form, |field: &str| format!("{prefix}{field}"));
        let groups = self
            .groups
            .iter()
            .filter(|group| form.lists(&name("group_ids"), &group.0));
        let campaign = form.optional(&name("batch_id")).map(|id| {
            let batch = self
                .campaigns
                .iter()
                .find(|batch| batch.id.to_string() == id);
            let outcome = self
                .visit
                .word("outcome", form.optional(&name("outcome")).unwrap_or("all"));
            format!(
                "{}: {outcome} {}",
                batch.map_or(id, |batch| &batch.name),
                form.text(&name("button"))
            )
        });
        groups
            .map(|group| group.1.clone())
            .chain(campaign)
            .collect()
    }

    fn refused(&self) -> Vec<Refused> {
        let (visit, mut all) = (self.visit, Vec::new());
        for equal in self.tried.iter().flat_map(|tried| &tried.refusals) {
            let Some(cause) = &equal.cause else { continue };
            let remedy = match (&*cause.code, cause.values.get("name")) {
                (code::PHONE_NEEDS_COUNTRY | code::PHONE_OTHER_COUNTRY, _) => {
                    Some(("country".to_owned(), visit.translate("Choose country")))
                }
                (code::VALUE_MISSING, Some(name)) if self.composer.template.is_some() => Some((
                    format!("parameters.{name}"),
                    visit.translate("Set a default value"),
                )),
                _ => None,
            };
            all.push(Refused {
                rows: equal.rows,
                line: equal.first.line,
                cell: equal.first.recipient.or_empty().to_owned(),
                words: visit.say(cause),
                remedy,
            });
        }
        all
    }

    /// The first messages, each with how it looks.
    fn samples(&self) -> Vec<(&Sample, Preview)> {
        let blank = self.composer.preview(self.visit);
        let samples = self.tried.iter().flat_map(|tried| &tried.preview.samples);
        samples
            .map(|sample| (sample, filled(&blank, sample)))
            .collect()
    }
}

fn filled(blank: &Preview, sample: &Sample) -> Preview {
    blank.with_sample(&sample.text.replace('⟦', "{{").replace('⟧', "}}"))
}
