//! Signing in and out, the user's own password, and their language and theme.

use askama::Template;
use http::StatusCode;
use serde_json::{Value, json};

use crate::failure::{Failure, Outcome};
use crate::visit::Visit;

/// A year: browsers keep no cookie much longer.
const PREFERENCE_SECONDS: u32 = 365 * 86_400;

#[derive(Template)]
#[template(path = "login.html")]
struct LoginPage<'a> {
    v: &'a Visit,
}

#[derive(Template)]
#[template(path = "settings/profile.html")]
struct ProfilePage<'a> {
    v: &'a Visit,
}

pub(crate) async fn login_page(v: &Visit) -> Outcome {
    v.render(&LoginPage { v })
}

pub(crate) async fn login(v: &Visit) -> Outcome {
    let body = json!({ "email": v.form.text("email"), "password": v.form.text("password") });
    let reply = v.post("/auth/login", body).await?;
    v.redirect_with_session(v.form.text("next"), reply.data["token"].as_str())
}

pub(crate) async fn logout(v: &Visit) -> Outcome {
    v.post("/auth/logout", json!({})).await?;
    v.redirect_with_session("/console/login", None)
}

pub(crate) async fn profile(v: &Visit) -> Outcome {
    v.render(&ProfilePage { v })
}

pub(crate) async fn change_password(v: &Visit) -> Outcome {
    let body = ["current_password", "password"].map(|name| (name, v.form.text(name)));
    let reply = v.post("/auth/password", Value::from_iter(body)).await?;
    v.redirect_with_session(
        "/console/settings?done=change",
        reply.data["token"].as_str(),
    )
}

pub(crate) async fn set_preference(v: &Visit) -> Outcome {
    let (name, value) = match v.form.text("choice") {
        value @ ("en" | "ar") => ("zajil_language", value),
        value @ ("light" | "dark" | "system") => ("zajil_theme", value),
        _ => return Err(Failure::new(StatusCode::BAD_REQUEST, "malformed")),
    };
    v.redirect_with_cookie(
        v.page(),
        &format!("{name}={value}; Max-Age={PREFERENCE_SECONDS}"),
    )
}
