//! API reference at `/docs`: Swagger UI, whose files are embedded in the program.

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::Path;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use http::header::CONTENT_TYPE;
use utoipa_swagger_ui::{Config, Url};
use zajil_contract::openapi::{DASHBOARD, INTEGRATION};

use crate::edge::error::ApiError;
use crate::state::ApiState;

/// Page that lists all operations.
const PAGE: &str = "/docs/";

const FILES: &str = "/docs/{*file}";

pub(crate) const PATHS: [&str; 4] = ["/", "/docs", PAGE, FILES];

pub(crate) fn router() -> Router<ApiState> {
    let documents = [
        Url::new("Integration API", INTEGRATION),
        Url::new("Dashboard API", DASHBOARD),
    ];
    let config = Config::new(documents)
        .doc_expansion("none")
        .filter(true)
        .persist_authorization(true)
        .try_it_out_enabled(true)
        // Without this line, the page sends the address of the OpenAPI document to a validator on
        // the internet.
        .validator_url("none");
    let config = Arc::new(config);
    let page = Arc::clone(&config);
    Router::new()
        .route("/", get(lead_to_page))
        .route("/docs", get(lead_to_page))
        .route(PAGE, get(move || serve(page, "index.html".to_owned())))
        .route(
            FILES,
            get(move |Path(name): Path<String>| serve(config, name)),
        )
}

async fn lead_to_page() -> Redirect {
    Redirect::to(PAGE)
}

async fn serve(config: Arc<Config<'static>>, name: String) -> Result<Response, ApiError> {
    let file = utoipa_swagger_ui::serve(&name, config).ok().flatten();
    let file = file.ok_or(ApiError::NOT_FOUND)?;
    let body = if name == "index.html" {
        let page = String::from_utf8_lossy(&file.bytes);
        Body::from(page.replace("<title>Swagger UI</title>", "<title>Zajil API</title>"))
    } else {
        Body::from(file.bytes)
    };
    Ok(([(CONTENT_TYPE, file.content_type)], body).into_response())
}
