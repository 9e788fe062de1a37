//! The import of contacts or opt-outs, with a preview that follows each choice.

mod consent;

use askama::Template;
use zajil_client::{Client, Reply};
use zajil_contract::accounts::GetAccount;
use zajil_contract::causes::code;
use zajil_contract::contacts::{
    ChangedColumn, ContactGroup, ContactGroupName, CreateContactGroup, ImportContacts,
    ImportedContacts, ListContactGroups, PreviewContactImport,
};
use zajil_contract::lists::Imported;
use zajil_contract::opt_outs::{ImportSuppressions, PreviewSuppressionImport};
use zajil_contract::route::{Call, Route};
use zajil_contract::words::{DateOrder, OptOutScope};

use crate::failure::{Failure, Outcome};
use crate::view::counts::Quantity;
use crate::view::field::Field;
use crate::view::notice::Notice;
use crate::view::trouble::refusals;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "contacts/import.html")]
struct ImportPage<'a> {
    visit: &'a Visit,
    country: Option<String>,
    groups: Vec<ContactGroup>,
    preview: Option<Result<Reply<Imported>, Failure>>,
}

/// A call with the choices for reading the list. Each route has its own methods for them.
macro_rules! reading {
    ($route:ident, $visit:ident) => {
        $route::call()
            .country($visit.form.optional("country"))
            .hidden_rows($visit.form.optional("hidden_rows"))
            .worksheet(choice($visit, "worksheet"))
            .recipient_column(choice($visit, "recipient_column"))
    };
}

/// Like `reading!`, with the choices that only a list of contacts has.
macro_rules! reading_contacts {
    ($route:ident, $visit:ident) => {
        reading!($route, $visit)
            .date_order(choice($visit, "date_order"))
            .skip_columns(skipped_columns($visit))
            .consent(consent::declared($visit))
            .only(consent::ignored($visit))
            .no_means(consent::no_meanings($visit))
            .update_names($visit.form.has("update_names"))
    };
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let country = visit.get(GetAccount::call()).await?.country;
    let groups = visit.get(ListContactGroups::call()).await?;
    visit.render(&ImportPage {
        visit,
        country,
        groups,
        preview: None,
    })
}

pub(crate) async fn preview_contacts(visit: &Visit) -> Outcome {
    let call =
        reading_contacts!(PreviewContactImport, visit).group_id(visit.form.optional("group_id"));
    preview(visit, call).await
}

pub(crate) async fn preview_opt_outs(visit: &Visit) -> Outcome {
    let call = reading!(PreviewSuppressionImport, visit);
    preview(visit, call.scope(visit.form.optional("scope"))).await
}

pub(crate) async fn contacts(visit: &Visit) -> Outcome {
    let group = match visit.form.optional("new_group") {
        Some(name) => named_group(visit, name).await?.id.into(),
        None => visit.form.number("group_id"),
    };
    let call = reading_contacts!(ImportContacts, visit)
        .group_id(group)
        .unrecorded_noes(choice(visit, "unrecorded_noes"));
    import(visit, call, "/console/contacts").await
}

pub(crate) async fn opt_outs(visit: &Visit) -> Outcome {
    let call = reading!(ImportSuppressions, visit).scope(visit.form.optional("scope"));
    import(visit, call, "/console/opt-outs").await
}

impl ImportPage<'_> {
    fn has_contacts(&self) -> bool {
        self.visit.path().starts_with("/console/contacts")
    }

    const fn has_failed(&self) -> bool {
        matches!(self.preview, Some(Err(_)))
    }

    fn has_ambiguous_dates(&self) -> bool {
        let mut causes = self
            .preview
            .iter()
            .flatten()
            .flat_map(|reply| &reply.causes);
        causes.any(|cause| cause.code == code::CONTACT_DATES_AMBIGUOUS)
    }

    fn worksheets(&self) -> Vec<String> {
        self.offered("worksheet_needed", "worksheets")
    }

    fn columns(&self) -> Vec<String> {
        match &self.preview {
            Some(Ok(reply)) => [kept_columns(&reply.data), &reply.data.ignored_columns].concat(),
            _ => self.offered("recipient_column_needed", "columns"),
        }
    }

    /// Without a country of the account, local numbers would be refused, so the form asks first.
    fn country_field(&self) -> Field {
        let visit = self.visit;
        let field = Field::new("country", visit.translate("Country for local numbers"));
        let field = match &self.country {
            Some(country) => field.value(country),
            // A space answers the browser's question, and is read as no country.
            None => field
                .required()
                .option("", visit.translate("Choose country"))
                .option(
                    " ",
                    visit.translate("None: skip numbers without a country code"),
                ),
        };
        field.countries(visit).remembered(visit)
    }

    /// The columns that contacts can keep, and whether each is ticked. They stay in their order.
    fn column_choices(&self) -> Vec<(&str, bool)> {
        let (mut all, skipped) = (offered_columns(self.visit), skipped_columns(self.visit));
        if let Some(Ok(reply)) = &self.preview {
            let mut kept = Vec::from_iter(kept_columns(&reply.data).iter().map(String::as_str));
            let is_unused = |name: &str| reply.data.ignored_columns.iter().any(|it| it == name);
            all.retain(|name| kept.contains(name) || (skipped.contains(name) && is_unused(name)));
            kept.retain(|name| !all.contains(name));
            all.extend(kept);
        }
        all.into_iter()
            .map(|name| (name, !skipped.contains(&name)))
            .collect()
    }

    /// One choice for each column that is or may be about consent: either those that need a
    /// decision, or the others.
    fn consent_fields(&self, are_asked: bool) -> Vec<(String, Field)> {
        let Some(Ok(reply)) = &self.preview else {
            return Vec::new();
        };
        consent::fields(self.visit, reply, are_asked)
    }

    fn previewed_contacts(&self) -> Option<&ImportedContacts> {
        self.preview.as_ref()?.as_ref().ok()?.data.contacts.as_ref()
    }

    /// The names among which an error of the list asks to choose.
    fn offered(&self, code: &str, value: &str) -> Vec<String> {
        let failure = self.preview.as_ref().and_then(|read| read.as_ref().err());
        let cause = failure.and_then(|failure| failure.cause(code));
        let names = cause.into_iter().flat_map(|cause| cause.names(value));
        names.map(str::to_owned).collect()
    }
}

/// Scripts use only the parts of this page that depend on the list.
async fn preview<R: Route<Data = Imported>>(visit: &Visit, call: Call<R>) -> Outcome {
    let preview = upload(visit, call).await;
    visit.render(&ImportPage {
        visit,
        country: None,
        groups: Vec::new(),
        preview,
    })
}

async fn import<R: Route<Data = Imported>>(visit: &Visit, call: Call<R>, next: &str) -> Outcome {
    let no_file = || Failure::field("file", visit.translate("Choose a file."));
    let reply = upload(visit, call).await.ok_or_else(no_file)??;
    let has_seen_preview = visit.form.text("previewed") == visit.form.text("filename");
    if has_seen_preview && visit.is_scripted() {
        let notice = Notice::of_warnings(visit, Vec::new(), "import", next);
        return notice.unconfirmed(&reply.data.missing).answer();
    }
    let line = |(label, count)| format!("{label}: {count}");
    Notice::new(visit, &reply, "import", next)
        .unconfirmed(&reply.data.missing)
        .lines(figures(visit, &reply.data).into_iter().map(line))
        .lines(refusals(visit, &reply.data.first_refusals))
        .answer()
}

async fn upload<R: Route<Data = Imported>>(
    visit: &Visit,
    call: Call<R>,
) -> Option<Result<Reply<Imported>, Failure>> {
    let (file, content_type) = (visit.form.take_file()?, visit.form.list_type());
    Some(visit.api().upload(call, content_type, file).await)
}

/// An import that has failed may have created the group already.
async fn named_group(visit: &Visit, name: &str) -> Result<ContactGroup, Failure> {
    let mut groups = visit.get(ListContactGroups::call()).await?.into_iter();
    if let Some(group) = groups.find(|group| group.name == name) {
        return Ok(group);
    }
    let call = CreateContactGroup::call(ContactGroupName::fields().name(name));
    let created = visit.get(call).await;
    created.map_err(|failure| failure.at("name", "new_group"))
}

/// A worksheet or column holds only for the file for which it was chosen.
fn choice<'v>(visit: &'v Visit, name: &str) -> Option<&'v str> {
    let form = &visit.form;
    let is_current = form.text("chosen_for") == form.text("filename");
    Some(form.text(name)).filter(|chosen| is_current && !chosen.is_empty())
}

/// The columns for which the form has a checkbox.
fn offered_columns(visit: &Visit) -> Vec<&str> {
    choice(visit, "offered").map_or_default(|_| visit.form.all("offered"))
}

fn skipped_columns(visit: &Visit) -> Vec<&str> {
    let (mut offered, kept) = (offered_columns(visit), visit.form.all("kept"));
    offered.retain(|name| !kept.contains(name));
    offered
}

fn changed_columns(rows: &Imported) -> &[ChangedColumn] {
    rows.contacts
        .as_ref()
        .map_or(&[], |contacts| &contacts.changed_columns)
}

fn kept_columns(rows: &Imported) -> &[String] {
    rows.contacts
        .as_ref()
        .map_or(&[], |contacts| &contacts.columns)
}

/// The new entries, and all other counts that are not zero.
fn figures(visit: &Visit, rows: &Imported) -> Vec<(&'static str, String)> {
    let contacts = rows.contacts.clone().unwrap_or_default();
    let others = [
        (visit.translate("Existing"), rows.existing),
        (visit.translate("Existing, added to group"), contacts.joined),
        (visit.translate("Existing, name updated"), contacts.renamed),
        (
            visit.translate("Existing, columns updated"),
            contacts.updated,
        ),
        (visit.translate("Filtered out"), rows.left_out + rows.hidden),
        (visit.translate("Invalid rows"), rows.refused),
    ];
    let others = others.into_iter().filter(|(_, count)| *count > 0);
    let all = [(visit.translate("New"), rows.added)]
        .into_iter()
        .chain(others);
    all.map(|(label, count)| (label, count.grouped())).collect()
}

/// What the rows say about consent, and how many people can then get marketing.
fn consent_figures(visit: &Visit, contacts: &ImportedContacts) -> Vec<(&'static str, String)> {
    let mut all = Vec::new();
    if contacts.said_yes + contacts.said_no + contacts.unclear > 0 {
        all.extend([
            (visit.translate("Agree"), contacts.said_yes),
            (visit.translate("Said no"), contacts.said_no),
            (visit.translate("Gave no answer"), contacts.said_nothing),
        ]);
    }
    let taken_back = (
        visit.translate("Saved refusals removed"),
        contacts.taken_back,
    );
    all.extend(Some(taken_back).filter(|(_, count)| *count > 0));
    let label = visit.translate("Can get marketing");
    all.extend(contacts.can_get_marketing.map(|count| (label, count)));
    let show = |(label, count): (_, u64)| (label, count.grouped());
    all.into_iter().map(show).collect()
}
