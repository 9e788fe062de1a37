//! Routes that create, list and show the templates of an account: message texts with variables.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::directory;
use zajil_contract::page::Paged;
use zajil_contract::templates::{
    CreateTemplate, GetTemplate, ListTemplates, NewTemplate, Template,
};
use zajil_contract::time::ApiTime;
use zajil_model::id::TemplateId;
use zajil_model::message::limits;
use zajil_model::problem;

use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::page::{self, PageQuery};
use crate::request::{PathParam, RequestUrl, WriteRequest};
use crate::router::Router;
use crate::state::ApiState;
use crate::validate;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    router.serve(create_template);
    router.serve(list_templates);
    router.serve(get_template);
}

fn show_template(template: &directory::StoredTemplate) -> Template {
    let parsed = zajil_model::template::Template::parse(&template.content);
    Template {
        id: template.id.get(),
        name: template.name.clone(),
        message_type: "text".to_owned(),
        content: template.content.clone(),
        variables: parsed.variables().map(str::to_owned).collect(),
        created_at: ApiTime(template.created_at),
    }
}

async fn create_template(
    State(api): State<ApiState>,
    caller: Authorized<CreateTemplate>,
    request: Request,
) -> HandlerResult<Template> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<NewTemplate>()?;
    if body
        .message_type
        .as_deref()
        .is_some_and(|kind| kind != "text")
    {
        report.add_error("message_type", problem::not_text());
    }
    let error = limits::check_template(&body.content).err();
    report.add_model_errors(error);
    let warnings = report.into_warnings()?;
    request
        .run_once(&api, &caller, async {
            let template = api
                .engine
                .directory()
                .create_template(caller.account, &body.name.0, &body.content)
                .await?;
            caller.changed(template.id, Some(template.name.clone()));
            envelope::data(show_template(&template))
                .status(StatusCode::CREATED)
                .message("Template created successfully")
                .warnings(warnings)
                .answer()
        })
        .await
}

async fn list_templates(
    State(api): State<ApiState>,
    caller: Authorized<ListTemplates>,
    url: RequestUrl,
) -> HandlerResult<Paged<Template>> {
    let query = validate::query(url.uri(), PageQuery::read)?;
    let page = api
        .engine
        .directory()
        .templates(caller.account, query.request())
        .await?;
    page::answer_stored(&url, query, page, |template| Some(show_template(&template)))
}

async fn get_template(
    State(api): State<ApiState>,
    caller: Authorized<GetTemplate>,
    PathParam(id): PathParam,
) -> HandlerResult<Template> {
    let id: TemplateId = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    let template = api.engine.directory().template(caller.account, id).await?;
    envelope::data(show_template(&*template.ok_or(ApiError::NOT_FOUND)?)).answer()
}
