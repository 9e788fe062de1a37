//! Routes that create, list and show the templates of an account: message texts with variables.

use axum::extract::{Request, State};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::directory;
use zajil_model::id::TemplateId;
use zajil_model::message::limits;

use crate::api_time::ApiTime;
use crate::auth::{Authorized, TemplatesGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::page::{self, PageQuery, Paged};
use crate::request::{PathParam, RequestUrl, WriteRequest};
use crate::state::ApiState;
use crate::validate;
use crate::validate::typed::request_body;
use crate::validate::values::Text;

const MAX_NAME: usize = 255;

/// A message text with variables.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Template {
    /// Id of the template.
    id: u64,
    /// Name of the template.
    name: String,
    /// `text`.
    message_type: &'static str,
    /// Text of the message, with variables such as `{{name}}`.
    content: String,
    /// Names of the variables.
    variables: Vec<String>,
    /// Time at which the template was created.
    #[schema(value_type = String, format = DateTime)]
    created_at: ApiTime,
}

impl From<&directory::StoredTemplate> for Template {
    fn from(template: &directory::StoredTemplate) -> Self {
        let parsed = zajil_model::template::Template::parse(&template.content);
        Self {
            id: template.id.get(),
            name: template.name.clone(),
            message_type: "text",
            content: template.content.clone(),
            variables: parsed.variables().map(str::to_owned).collect(),
            created_at: ApiTime(template.created_at),
        }
    }
}

request_body! {
    /// A message text with variables.
    #[derive(ToSchema)]
    #[schema(example = json!({ "name": "greeting", "content": "Hello {{name}}" }))]
    pub(crate) struct NewTemplate {
        /// `text`.
        message_type: Option<String>,
        /// Name of the template. Unique in the account.
        #[schema(value_type = String)]
        name: Text<1, MAX_NAME>,
        /// Text of the message. `{{name}}` inserts the value of the variable `name`.
        #[schema(example = "Hello {{name}}")]
        content: String,
    }
}

/// Creates a template.
#[utoipa::path(
    post, path = "", operation_id = "create_template", tag = "Templates",
    request_body = NewTemplate,
    responses((status = 201, body = Data<Template>, description = "The new template."))
)]
pub(crate) async fn create_template(
    State(api): State<ApiState>,
    caller: Authorized<TemplatesGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<NewTemplate>()?;
    if body
        .message_type
        .as_deref()
        .is_some_and(|kind| kind != "text")
    {
        report.add_error("message_type", "must be text.");
    }
    let error = limits::check_template(&body.content).err();
    report.add_model_errors(error.map(|sentence| ("content".to_owned(), sentence)));
    let warnings = report.into_warnings()?;
    request
        .run_once(&api, &caller, async {
            let template = api
                .engine
                .directory()
                .create_template(caller.account, &body.name.0, &body.content)
                .await?;
            caller
                .audit(
                    &api,
                    "template.created",
                    template.id,
                    Some(template.name.clone()),
                )
                .await;
            envelope::data(Template::from(&*template))
                .status(StatusCode::CREATED)
                .message("Template created successfully")
                .warnings(warnings)
                .answer()
        })
        .await
}

/// Lists templates, newest first.
#[utoipa::path(
    get, path = "", operation_id = "list_templates", tag = "Templates",
    params(
        ("page" = Option<u64>, Query, description = "Page number, from 1"),
        ("per_page" = Option<u64>, Query, description = "Entries on a page: 50 by default, at most 200"),
        ("cursor" = Option<String>, Query, description = "The next_cursor of the previous page"),
    ),
    responses((status = 200, body = Data<Paged<Template>>, description = "A page of templates."))
)]
pub(crate) async fn list_templates(
    State(api): State<ApiState>,
    caller: Authorized<TemplatesGrant>,
    url: RequestUrl,
) -> HandlerResult {
    let query = validate::query(url.uri(), PageQuery::read)?;
    let page = api
        .engine
        .directory()
        .templates(caller.account, query.request())
        .await?;
    page::answer_stored(&url, query, page, |it| Some(Template::from(&it)))
}

/// Shows a template.
#[utoipa::path(
    get, path = "/{id}", operation_id = "get_template", tag = "Templates",
    params(("id" = u64, Path, description = "The id of the template")),
    responses((status = 200, body = Data<Template>, description = "The template."))
)]
pub(crate) async fn get_template(
    State(api): State<ApiState>,
    caller: Authorized<TemplatesGrant>,
    PathParam(id): PathParam,
) -> HandlerResult {
    let id: TemplateId = id.parse().map_err(|_| ApiError::NotFound)?;
    let template = api.engine.directory().template(caller.account, id).await?;
    envelope::data(Template::from(&*template.ok_or(ApiError::NotFound)?)).answer()
}
