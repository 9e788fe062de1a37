//! What a campaign sends, to whom, and who made it. This takes several requests, so an open page
//! reads it again only when its [version](About::version) changes.

use zajil_client::Client;
use zajil_contract::batches::{BatchContent, BatchDetail, Exclusion, GetBatch, GetBatchContent};
use zajil_contract::causes::Cause;
use zajil_contract::contacts::{ContactGroup, ListContactGroups};
use zajil_contract::messages::{GetMessage, ListMessages, MessageDetail};
use zajil_contract::words::BatchState;

use super::{is_copying, sample};
use crate::failure::Failure;
use crate::pages::contacts::group_name;
use crate::view::OrEmpty;
use crate::view::preview::Preview;
use crate::visit::Visit;

/// Number of groups, and of earlier campaigns, that an audience is described with. The API allows
/// up to 1,000, and each campaign needs a request for its name.
const SHOWN_SOURCES: usize = 20;

/// Number of rows that one request lists for the preview. The preview looks for the user's language
/// in the first and the last of these rows.
const PREVIEW_ROWS: usize = 100;

pub(super) struct About {
    pub(super) version: String,
    pub(super) content: BatchContent,
    pub(super) preview: Preview,
    /// Whether it sends the sample's template to the sample's people.
    pub(super) is_sample: bool,
    pub(super) audience: Vec<Source>,
    pub(super) excluded: Vec<Source>,
    /// What to know before the start of the campaign, or of its retry.
    pub(super) warnings: Vec<Cause>,
}

/// A group, all contacts, a file or a part of an earlier campaign.
pub(super) struct Source {
    pub(super) name: String,
    /// Empty if there is no page to show.
    pub(super) link: String,
}

impl About {
    /// Changes when the campaign, or its open retry, has got its rows, and when it starts.
    pub(super) fn version(current: &BatchDetail) -> String {
        let id = current.batch.id;
        if is_copying(&current.batch) {
            format!("{id}-copying")
        } else if current.batch.state == BatchState::Draft {
            format!("{id}-draft-{}", current.rows_received)
        } else {
            format!("{id}-started")
        }
    }

    /// `current` is the campaign itself, or its open retry.
    pub(super) async fn read(
        visit: &Visit,
        campaign: &BatchDetail,
        current: &BatchDetail,
    ) -> Result<Self, Failure> {
        let (api, batch) = (visit.api(), &campaign.batch);
        let reply = api.call(GetBatchContent::call(batch.id)).await?;
        let (mut content, mut warnings) = (reply.data, reply.causes);
        if current.batch.id != batch.id {
            let retry = api.call(GetBatchContent::call(current.batch.id)).await?;
            (content.expected_cost, warnings) = (retry.data.expected_cost, retry.causes);
        }
        let groups = api.get(ListContactGroups::call()).await?;
        let audience = match (&content.list_name, &batch.audience) {
            (None, Some(audience)) => sources(visit, audience, &groups).await?,
            (name, _) => vec![Source {
                name: name
                    .as_deref()
                    .filter(|name| !name.is_empty())
                    .unwrap_or(visit.translate("Uploaded list"))
                    .to_owned(),
                link: String::new(),
            }],
        };
        let excluded = match &batch.exclude {
            Some(excluded) => sources(visit, excluded, &groups).await?,
            None => Vec::new(),
        };
        let example = read_example(visit, campaign, &content).await?;
        Ok(Self {
            version: Self::version(current),
            preview: preview(example.as_ref(), &content),
            is_sample: example.is_some_and(|it| sample::includes(&content, &it.recipient_number)),
            content,
            audience,
            excluded,
            warnings,
        })
    }

    /// Whether the template opens a Flow in any of its languages.
    pub(super) fn has_flow(&self) -> bool {
        let translated = self.content.translations.iter().map(|one| &one.components);
        let mut all = self.content.components.iter().chain(translated);
        all.any(|components| components.has_flow())
    }
}

async fn sources(
    visit: &Visit,
    audience: &Exclusion,
    groups: &[ContactGroup],
) -> Result<Vec<Source>, Failure> {
    let group = |id: &i64| Source {
        name: group_name(id, groups),
        link: format!("/console/contacts?group_id={id}"),
    };
    let mut all = Vec::from_iter(audience.group_ids.iter().take(SHOWN_SOURCES).map(group));
    for rows in audience.batches.iter().take(SHOWN_SOURCES) {
        let earlier = visit.api().find(GetBatch::call(rows.batch_id)).await?;
        let name = earlier.map_or_else(|| rows.batch_id.to_string(), |found| found.batch.name);
        let outcome = visit.word("outcome", rows.outcome.as_str());
        all.push(Source {
            name: format!(
                "\u{2068}{name}\u{2069}: {outcome} {}",
                rows.button.or_empty()
            ),
            link: format!("/console/campaigns/{}", rows.batch_id),
        });
    }
    let others = audience.group_ids.len() + audience.batches.len() - all.len();
    all.extend(audience.all_contacts.then(|| Source {
        name: visit.translate("All contacts").to_owned(),
        link: "/console/contacts".to_owned(),
    }));
    all.extend((others > 0).then(|| Source {
        name: visit.translate_with("and {} more", others),
        link: String::new(),
    }));
    Ok(all)
}

/// Returns the message of one of its rows, if possible in the user's language.
async fn read_example(
    visit: &Visit,
    campaign: &BatchDetail,
    content: &BatchContent,
) -> Result<Option<MessageDetail>, Failure> {
    let api = visit.api();
    // After a retry through another number, the figures may name only that one.
    let own = &campaign.batch.instances;
    let mut used = campaign.per_instance.iter().map(|part| part.instance.id);
    let used = used.find(|id| own.iter().any(|number| number.id == *id));
    let number = used
        .or(own.first().map(|number| number.id))
        .unwrap_or_default();
    let call = ListMessages::call()
        .instance(number)
        .batch_id(campaign.batch.id);
    let is_users = |language: &str| language.split('_').next() == Some(visit.language.code());
    let has_choice = !content.translations.is_empty()
        && (content.language.as_deref().is_some_and(is_users)
            || content.translations.iter().any(|it| is_users(&it.language)));
    let count = if has_choice { PREVIEW_ROWS } else { 1 };
    let rows = api.find(call.per_page(count)).await?;
    let mut rows = rows.map_or_default(|page| page.data).into_iter();
    let mut chosen = None;
    // Rows are listed in groups of one language, and only a further request tells a row's language.
    for row in [rows.next(), rows.next_back()].into_iter().flatten() {
        let message = api.get(GetMessage::call(row.id)).await?;
        if message.payload["language"].as_str().is_some_and(is_users) {
            return Ok(Some(message));
        }
        chosen.get_or_insert(message);
    }
    Ok(chosen)
}

/// Without a message, the preview shows the campaign's text with its placeholders.
fn preview(message: Option<&MessageDetail>, content: &BatchContent) -> Preview {
    let components = content.components.as_ref();
    let Some(message) = message else {
        return components.map_or_else(|| Preview::of_text(&content.content), Preview::of_template);
    };
    let mut translations = content.translations.iter();
    let translation = translations.find(|it| message.payload["language"] == it.language);
    let components = translation.map(|it| &it.components).or(components);
    let kind = message.message_type.as_str();
    Preview::of_message(kind, &message.payload, components).with_file_of(message)
}
