//! Signing in and out, the user's own password, and their preferences.

use askama::Template;
use http::StatusCode;
use zajil_contract::sso::{GetSignInMethods, SignInMethods};
use zajil_contract::users::{ChangePassword, Credentials, Login, Logout, PasswordChange};

use crate::failure::{Failure, Outcome};
use crate::visit::Visit;

/// A year: browsers keep no cookie much longer.
pub(super) const LASTING_SECONDS: u32 = 365 * 86_400;

#[derive(Template)]
#[template(path = "login.html")]
struct LoginPage<'a> {
    visit: &'a Visit,
    methods: SignInMethods,
    /// Why a single sign-on has failed.
    failure: Option<Failure>,
    next: &'a str,
}

#[derive(Template)]
#[template(path = "settings/profile.html")]
struct ProfilePage<'a> {
    visit: &'a Visit,
}

pub(crate) async fn login_page(visit: &Visit) -> Outcome {
    login_page_after(visit, None, visit.form.text("next")).await
}

pub(super) async fn login_page_after(
    visit: &Visit,
    failure: Option<Failure>,
    next: &str,
) -> Outcome {
    let status = failure
        .as_ref()
        .map_or(StatusCode::OK, |failure| failure.status);
    let methods = visit.get(GetSignInMethods::call()).await?;
    let mut response = visit.render(&LoginPage {
        visit,
        methods,
        failure,
        next,
    })?;
    *response.status_mut() = status;
    Ok(response)
}

pub(crate) async fn login(visit: &Visit) -> Outcome {
    let credentials = Credentials::fields()
        .email(visit.form.text("email"))
        .password(visit.form.text("password"));
    let session = visit.get(Login::call(credentials)).await?;
    visit.redirect_with_session(visit.form.text("next"), Some(&session.token))
}

/// Also works if the session has ended or its account is suspended, because the session at the
/// sign-in provider may still be open.
pub(crate) async fn logout(visit: &Visit) -> Outcome {
    if let Err(failure) = visit.get(Logout::call()).await
        && ![StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN].contains(&failure.status)
    {
        return Err(failure);
    }
    let response = visit.redirect_with_session("/console/login", None)?;
    super::sso::demand_new_login(visit, response)
}

pub(crate) async fn profile(visit: &Visit) -> Outcome {
    visit.render(&ProfilePage { visit })
}

pub(crate) async fn change_password(visit: &Visit) -> Outcome {
    let change = PasswordChange::fields()
        .current_password(visit.form.text("current_password"))
        .password(super::users::new_password(visit));
    // A new password ends all sessions, so the browser needs the new one.
    let session = visit.get(ChangePassword::call(change)).await?;
    visit.redirect_with_session("/console/settings?done=change", Some(&session.token))
}

pub(crate) async fn set_preference(visit: &Visit) -> Outcome {
    let (name, value) = match visit.form.text("choice") {
        value @ ("en" | "ar") => ("zajil_language", value),
        value @ ("light" | "dark" | "system") => ("zajil_theme", value),
        "hide_steps" => ("zajil_steps", "hidden"),
        _ => return Err(Failure::malformed()),
    };
    visit.redirect_with_cookie(
        visit.page(),
        &format!("{name}={value}; Max-Age={LASTING_SECONDS}"),
    )
}
