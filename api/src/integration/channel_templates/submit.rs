//! Routes that submit a new or edited template to the review of its channel.

use std::slice::from_ref;
use std::sync::Arc;

use axum::extract::{Request, State};
use http::StatusCode;
use utoipa::ToSchema;
use zajil_actors::channel_management::ExampleFile;
use zajil_model::channel_template::{MAX_NAME, TemplateCategory, TemplateCommand, TemplateDraft};
use zajil_model::instance::Instance;

use super::ListedChannelTemplate;
use super::change::{apply, current};
use crate::auth::{Authorized, Caller, SharedTemplatesGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::instances::find_in_field;
use crate::integration::media::choice::MediaChoice;
use crate::integration::sends::template::Components;
use crate::integration::sends::values::Parameters;
use crate::json::JsonValue;
use crate::request::WriteRequest;
use crate::state::ApiState;
use crate::validate::typed::{FromValue, request_body};
use crate::validate::values::{IdOrName, Text};
use crate::validate::{FieldError, ValidationReport, field};

request_body! {
    /// A template for WhatsApp to review.
    #[derive(ToSchema)]
    #[schema(example = json!({
        "instance": "my-instance",
        "name": "spring_sale",
        "language": "en_US",
        "category": "marketing",
        "components": [{ "type": "BODY", "text": "Hello {{name}}, our spring sale begins today." }],
        "examples": { "name": "Sara" },
    }))]
    pub(crate) struct NewChannelTemplate {
        /// Id or name of an instance of the business account.
        #[schema(value_type = String, format = "InstanceIdOrName", example = "my-instance")]
        instance: IdOrName,
        /// Name of the template: lower-case letters, digits and `_`.
        name: String,
        /// Meta's code of the language, such as `ar` or `en_US`.
        language: String,
        /// `marketing`, `utility` or `authentication`. The review may assign another.
        #[schema(value_type = String, format = "TemplateCategory")]
        category: Option<TemplateCategory>,
        /// Parts of the template in Meta's own format. A header with a picture, video or document
        /// takes the id of a stored file as `media_id`, which is its example for the review.
        #[schema(value_type = Vec<Object>)]
        components: Components,
        /// An example of each variable, by the names that `parameters` of a message has. Not needed
        /// for parts that have an `example` in Meta's format.
        #[schema(value_type = Option<std::collections::BTreeMap<String, String>>)]
        examples: Option<Parameters>,
    }
}

request_body! {
    /// The new content of a template.
    #[derive(ToSchema)]
    #[schema(example = json!({
        "instance": "my-instance",
        "name": "order_update",
        "components": [{ "type": "BODY", "text": "Good news: your order {{1}} is on its way." }],
        "examples": { "1": "4711" },
    }))]
    pub(crate) struct EditChannelTemplate {
        /// Id or name of an instance of the business account.
        #[schema(value_type = String, format = "InstanceIdOrName", example = "my-instance")]
        instance: IdOrName,
        /// Name of the template.
        #[schema(value_type = String)]
        name: Text<1, MAX_NAME>,
        /// Language of the template. May be left out if the template has only one.
        language: Option<String>,
        /// Another category, for a template that is rejected or paused.
        #[schema(value_type = Option<String>, format = "TemplateCategory")]
        category: Option<TemplateCategory>,
        /// All parts, as for a new template. They replace the present ones.
        #[schema(value_type = Vec<Object>)]
        components: Components,
        /// An example of each variable, as for a new template.
        #[schema(value_type = Option<std::collections::BTreeMap<String, String>>)]
        examples: Option<Parameters>,
    }
}

impl FromValue for TemplateCategory {
    /// Meta's own examples have capitals.
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        let word = field::any_text(value)?.to_ascii_lowercase();
        let found = Self::ALL.into_iter().find(|it| it.label() == word);
        found.ok_or_else(|| "must be marketing, utility or authentication.".into())
    }
}

/// Creates a template at the channel of an instance.
///
/// Zajil checks Meta's rules first. The template can be sent when its `status` is `approved`.
#[utoipa::path(
    post, path = "", operation_id = "create_channel_template", tag = "Templates",
    request_body = NewChannelTemplate,
    responses((status = 201, body = Data<ListedChannelTemplate>, description = "The new template."))
)]
pub(crate) async fn create_channel_template(
    State(api): State<ApiState>,
    caller: Authorized<SharedTemplatesGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<NewChannelTemplate>()?;
    let category = report.check("category", body.category.ok_or("is required.".into()));
    let (warnings, category) = (report.into_warnings()?, category.ok_or(ApiError::Internal)?);
    let work = Box::pin(async {
        let instance = find_in_field(&api, &caller, &body.instance.0).await?;
        let mut draft =
            TemplateDraft::new(&body.name, &body.language, category, &body.components.0);
        let files = prepare(&api, &caller, &instance, &mut draft, body.examples).await?;
        let others = api
            .engine
            .channel_templates()
            .current(&instance, &draft.name)
            .await?;
        if others.iter().any(|it| it.language == draft.language) {
            let error = "is taken in this language: edit that template, or choose another name.";
            return Err(ApiError::field("name", error));
        }
        let created = apply(
            &api,
            &caller,
            &instance,
            TemplateCommand::Create(draft),
            files,
        )
        .await?;
        envelope::data(created)
            .status(StatusCode::CREATED)
            .warnings(warnings)
            .answer()
    });
    request.run_once(&api, &caller, work).await
}

/// Replaces the content of a template at its channel.
///
/// Meta reviews it again. It allows one edit of an approved template a day, and ten in 30 days.
#[utoipa::path(
    post, path = "/edit", operation_id = "edit_channel_template", tag = "Templates",
    request_body = EditChannelTemplate,
    responses((status = 200, body = Data<ListedChannelTemplate>, description = "The edited template."))
)]
pub(crate) async fn edit_channel_template(
    State(api): State<ApiState>,
    caller: Authorized<SharedTemplatesGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.parse::<EditChannelTemplate>()?;
    let warnings = report.into_warnings()?;
    let work = Box::pin(async {
        let instance = find_in_field(&api, &caller, &body.instance.0).await?;
        let old = current(&api, &instance, &body.name.0, body.language.as_deref()).await?;
        let category = body.category.unwrap_or(old.category);
        let mut draft = TemplateDraft::new(&old.name, &old.language, category, &body.components.0);
        let files = prepare(&api, &caller, &instance, &mut draft, body.examples).await?;
        let edited = apply(
            &api,
            &caller,
            &instance,
            TemplateCommand::Edit(old, draft),
            files,
        )
        .await?;
        envelope::data(edited).warnings(warnings).answer()
    });
    request.run_once(&api, &caller, work).await
}

/// Completes and checks a draft. Returns the stored files of its headers.
async fn prepare(
    api: &ApiState,
    caller: &Caller,
    instance: &Arc<Instance>,
    draft: &mut TemplateDraft,
    examples: Option<Parameters>,
) -> Result<Vec<ExampleFile>, ApiError> {
    draft.add_examples(&examples.unwrap_or_default().0);
    let (mut report, mut files) = (ValidationReport::default(), Vec::new());
    report.add_model_errors(draft.check());
    std::mem::take(&mut report).into_warnings()?;
    for header in draft.header_files() {
        let choice = MediaChoice {
            r#type: Some(header.kind),
            media_id: Some(header.id),
            ..MediaChoice::default()
        };
        let choice = choice.at(&format!("{}.", header.path));
        if let Some(chosen) = choice.find(api, caller, &mut report).await? {
            let file = Box::pin(chosen.take(api, caller, from_ref(instance), None))
                .await?
                .file;
            let bytes = api.engine.media().read(caller.account, &file).await?;
            let bytes = bytes.ok_or(ApiError::NotFound)?;
            files.push(ExampleFile {
                header,
                file,
                bytes,
            });
        }
    }
    report.into_warnings().map(|_| files)
}
