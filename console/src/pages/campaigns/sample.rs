//! A campaign for invented people. Their numbers may exist, so only a simulator may take it.

use serde_json::json;
use zajil_client::Client;
use zajil_contract::batches::{
    BatchContent, CreateBatch, GetBatch, NewBatch, SealBatch, UploadRecipients,
};
use zajil_contract::channel_templates::{
    BatchTemplate, CreateChannelTemplate, NewChannelTemplate, SyncChannelTemplates, SyncTemplates,
};
use zajil_contract::media::UploadMedia;

use crate::failure::{Failure, Outcome};
use crate::pages::numbers::{SIMULATOR, transport_of};
use crate::visit::Visit;

/// At the rate of a new simulated number, enough to watch the bar fill.
const ROWS: usize = 100;

/// Two more digits make a phone number that is reserved for fiction.
const PHONE_PREFIX: &str = "+120255501";

/// The simulator lets the invented people answer the template with this name.
const TEMPLATE: &str = "sample_offer";

/// The language, the text and the buttons of each translation.
const TRANSLATIONS: [(&str, &str, [&str; 2]); 2] = [
    (
        "en_US",
        "Hello {{1}}, our winter collection is {{2}} off this week.",
        ["Show me", "Stop offers"],
    ),
    (
        "ar",
        "مرحباً {{1}}، خصم {{2}} على تشكيلة الشتاء هذا الأسبوع.",
        ["أرني العروض", "إيقاف العروض"],
    ),
];

const PICTURE: &[u8] = include_bytes!("../../../assets/sample.png");

/// Names and languages.
const PEOPLE: [&str; 3] = ["Sara,en", "عمر,ar", "Lina,en"];

pub(crate) async fn create(visit: &Visit) -> Outcome {
    let (api, number) = (visit.api(), visit.form.text("instance"));
    if transport_of(visit, number).await? != SIMULATOR {
        let text = visit.translate("A sample campaign needs a simulated number.");
        return Err(Failure::field("instance", text));
    }
    create_template(visit, number).await?;
    let template = BatchTemplate::fields()
        .name(TEMPLATE)
        .language("en_US")
        .language_column("language")
        .use_samples(true)
        .parameters(json!({ "1": "{{name}}", "2": "20%" }));
    let batch = NewBatch::fields()
        .name(visit.translate("Sample campaign"))
        .instance(number)
        .channel_template(template)
        .account_rules(false);
    let rows =
        (0..ROWS).map(|row| format!("{PHONE_PREFIX}{row:02},{}\n", PEOPLE[row % PEOPLE.len()]));
    let list = format!("phone,name,language\n{}", String::from_iter(rows));
    let id = api.get(CreateBatch::call(batch)).await?.batch.id;
    // A repeated request gets the first response again, in which the batch is still open.
    if !api.get(GetBatch::call(id)).await?.batch.sealed {
        api.upload(UploadRecipients::call(id), "text/csv", list.into())
            .await?;
        api.call(SealBatch::call(id)).await?;
    }
    visit.redirect(&format!("/console/campaigns/{id}"))
}

/// Whether a message of a campaign is one of the sample. A user can also send the sample's template
/// to a list of their own.
pub(super) fn includes(content: &BatchContent, recipient: &str) -> bool {
    content.template.as_deref() == Some(TEMPLATE) && recipient.starts_with(PHONE_PREFIX)
}

/// Creates the translations that the number lacks. A simulated number approves them at once.
async fn create_template(visit: &Visit, number: &str) -> Result<(), Failure> {
    // The key of the form belongs to the campaign, and fits only one request to each route.
    let api = visit.api().without_key();
    let sync = SyncChannelTemplates::call(SyncTemplates::fields().instance(number));
    let present = api.get(sync).await?;
    for (language, text, labels) in TRANSLATIONS {
        let mut all = present.iter();
        if all.any(|one| *one.name == *TEMPLATE && *one.language == *language) {
            continue;
        }
        let upload = UploadMedia::call().filename("winter.png");
        let picture = api.upload(upload, "image/png", PICTURE.into()).await?.data;
        let buttons = labels.map(|label| json!({ "type": "QUICK_REPLY", "text": label }));
        let template = NewChannelTemplate::fields()
            .instance(number)
            .name(TEMPLATE)
            .language(language)
            .category("marketing")
            .components(json!([
                { "type": "HEADER", "format": "IMAGE", "media_id": picture.id },
                { "type": "BODY", "text": text },
                { "type": "BUTTONS", "buttons": buttons },
            ]))
            .examples(json!({ "1": "Sara", "2": "20%" }));
        api.call(CreateChannelTemplate::call(template)).await?;
    }
    Ok(())
}
