//! A new campaign. Its steps are one page, so that the browser keeps the file. The last step shows a
//! draft, which sends nothing until it is started.

use std::collections::BTreeMap;

use askama::Template;
use axum::body::Body;
use zajil_client::{Client, Reply};
use zajil_contract::accounts::{AccountSettings, GetAccount};
use zajil_contract::batches::{
    AddBatchAudience, Audience, BatchDetail, CancelBatch, CreateBatch, GetBatch, NewBatch,
    SealBatch, UploadRecipients,
};
use zajil_contract::channel_templates::BatchTemplate;
use zajil_contract::contacts::{ContactGroup, ListContactGroups};
use zajil_contract::media::MediaChoice;
use zajil_contract::route::Fields;
use zajil_contract::words::{BatchState, ErrorCode};

use crate::failure::{Failure, Outcome};
use crate::pages::composer::{Composer, parameter};
use crate::pages::numbers::{SIMULATOR, transport_of};
use crate::pages::rules::{self, Rules};
use crate::view::OrEmpty;
use crate::view::counts::Quantity;
use crate::visit::Visit;

/// At the rate of a new simulated number, enough to watch the bar fill.
const SAMPLE_ROWS: usize = 100;

#[derive(Template)]
#[template(path = "campaigns/new.html")]
struct NewPage<'a> {
    visit: &'a Visit,
    composer: Composer,
    groups: Vec<ContactGroup>,
    account: AccountSettings,
}

#[derive(Template)]
#[template(path = "campaigns/drafted.html")]
struct Drafted<'a> {
    visit: &'a Visit,
    campaign: BatchDetail,
    warnings: Vec<String>,
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let composer = Composer::read(visit, None).await?;
    let groups = visit.api().get(ListContactGroups::call()).await?;
    let account = visit.api().get(GetAccount::call()).await?;
    visit.render(&NewPage {
        visit,
        composer,
        groups,
        account,
    })
}

pub(crate) async fn draft(visit: &Visit) -> Outcome {
    let composer = Composer::submitted(visit).await?;
    let file = visit.form.take_file();
    if file.is_none() && !visit.form.has("group_id") {
        return Err(Failure::field("file", visit.translate("Choose a file.")));
    }
    if let Some(name) = composer
        .variables()
        .into_iter()
        .find(|name| parameter(visit, name).is_none())
    {
        return Err(Failure::field(
            &format!("parameters.{name}"),
            visit.translate("Choose a column, or write a text."),
        ));
    }
    // The form began with the rules of the account, and the user may have removed some.
    let batch = entered_message(visit, &composer)
        .account_rules(false)
        .end_at(visit.entered_time("end_at"))
        .sending_hours(rules::entered_hours(&visit.form))
        .rate(rules::entered_rate(&visit.form))
        .auto_pause(rules::entered_pause(&visit.form));
    if let Some(earlier) = visit.form.number("replaces").as_u64() {
        discard(visit, earlier).await?;
    }
    let reply = create(visit, batch, file).await?;
    visit.render(&Drafted {
        visit,
        campaign: reply.data,
        warnings: reply.warnings,
    })
}

/// Makes a draft for invented people. Their numbers may exist, so only a simulator may take it.
pub(crate) async fn sample(visit: &Visit) -> Outcome {
    let number = visit.form.text("instance");
    if transport_of(visit, number).await? != SIMULATOR {
        return Err(Failure::field(
            "instance",
            visit.translate("A sample needs a simulated number."),
        ));
    }
    let names = [visit.translate("Sara"), visit.translate("Omar")]
        .into_iter()
        .cycle()
        .take(SAMPLE_ROWS);
    // These numbers are reserved for fiction.
    let rows = names
        .enumerate()
        .map(|(row, name)| format!("+120255501{row:02},{name}\n"));
    let list = format!("phone,name\n{}", String::from_iter(rows));
    let batch = NewBatch::fields()
        .name(visit.translate("Sample campaign"))
        .instance(number)
        .content(visit.translate("Hello {{name}}, everything is *20% off* this week."))
        .account_rules(false);
    let reply = create(visit, batch, Some(list.into())).await?;
    visit.redirect(&format!("/console/campaigns/{}", reply.data.batch.id))
}

/// The first two steps as a new batch. A variable without a value becomes `⟦name⟧`, so that a list
/// can be previewed before its columns are chosen.
pub(super) fn entered_message(visit: &Visit, composer: &Composer) -> Fields<NewBatch> {
    let form = &visit.form;
    let file = composer.file.as_ref();
    let batch = NewBatch::fields()
        .name(form.optional("name"))
        .country(form.optional("country"))
        .recipient_column(form.optional("recipient_column"))
        .instances([vec![&*composer.numbers.chosen], form.list("instances")].concat())
        .media(file.map(|file| MediaChoice::fields().media_id(file.id)));
    let Some(template) = &composer.template else {
        return batch.content(form.optional("content"));
    };
    let value = |name| parameter(visit, name).unwrap_or_else(|| format!("⟦{name}⟧"));
    let names = composer.variables().into_iter();
    let template = BatchTemplate::fields()
        .name(&template.name)
        .language(&template.language)
        .parameters(BTreeMap::from_iter(names.map(|name| (name, value(name)))))
        .replace_line_breaks(true);
    batch.channel_template(template)
}

/// Creates, fills and seals a draft. If the form is repeated, each step finds its work done.
async fn create(
    visit: &Visit,
    batch: Fields<NewBatch>,
    file: Option<Body>,
) -> Result<Reply<BatchDetail>, Failure> {
    let (api, form) = (visit.api(), &visit.form);
    let created = api.call(CreateBatch::call(batch)).await?;
    let id = created.data.batch.id;
    // A repeated request gets the first response again, in which the batch is still open.
    if api.get(GetBatch::call(id)).await?.batch.sealed {
        return api.call(SealBatch::call(id)).await;
    }
    let filled = match file {
        Some(file) => {
            let call = UploadRecipients::call(id).from_row(0);
            let call = call.worksheet(form.optional("worksheet"));
            api.upload(call, form.list_type(), file).await
        }
        None => {
            let audience = Audience::fields().group_id(form.number("group_id"));
            api.call(AddBatchAudience::call(id, audience)).await
        }
    };
    // After any other failure, the same form can still continue this draft.
    if matches!(&filled, Err(failure) if failure.error_code == ErrorCode::Validation) {
        discard(visit, id).await?;
    }
    let warnings = [created.warnings, filled?.warnings].concat();
    let mut sealed = api.call(SealBatch::call(id)).await?;
    sealed.warnings = warnings;
    Ok(sealed)
}

/// Cancels a draft of this form, unless somebody has started or scheduled it.
async fn discard(visit: &Visit, id: u64) -> Result<(), Failure> {
    let earlier = visit.api().get(GetBatch::call(id)).await?.batch;
    if earlier.state == BatchState::Draft && earlier.start_at.is_none() {
        visit.api().call(CancelBatch::call(id)).await?;
    }
    Ok(())
}
