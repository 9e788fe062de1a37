//! Single sign-on: sends the browser to the identity provider, and receives it back.

use axum::response::Response;
use zajil_contract::route::encoded;
use zajil_contract::sso::{FinishSso, SignInMethods, SsoCallback, StartSso};

use super::session::{LASTING_SECONDS, login_page_after};
use crate::failure::{Failure, Outcome};
use crate::form::Form;
use crate::visit::Visit;

/// The cookie with the verifier of an attempt, and the page to which the sign-in leads.
const COOKIE: &str = "zajil_sign_in";

/// The cookie that makes the next attempt demand a new login. The provider's own session outlives
/// a sign-out or a refusal, and would let the next person at this browser in with one click.
const NEW_LOGIN_COOKIE: &str = "zajil_new_login";

/// Long enough to reset a password or to set up a second factor at the provider.
const ATTEMPT_SECONDS: u32 = 30 * 60;

/// Browsers drop a cookie of more than 4,096 bytes, so a longer address is not remembered.
const MAX_NEXT: usize = 3_000;

/// A link leads here, because the content policy lets no form end at another site.
pub(crate) async fn start(visit: &Visit) -> Outcome {
    let next = visit.form.text("next");
    let new_login = visit.cookie(&visit.host_cookie(NEW_LOGIN_COOKIE));
    let call = StartSso::call().new_login(new_login.is_some());
    let attempt = match visit.get(call).await {
        Ok(attempt) => attempt,
        Err(failure) => return login_page_after(visit, Some(failure), next).await,
    };
    let next = Some(encoded(next)).filter(|next| next.len() <= MAX_NEXT);
    let cookie = format!(
        "{}=verifier={}&next={}; Max-Age={ATTEMPT_SECONDS}",
        visit.host_cookie(COOKIE),
        attempt.verifier,
        next.unwrap_or_default()
    );
    let mut response = visit.redirect_with_cookie("", &cookie)?;
    let provider = attempt.url.parse().map_err(Failure::defect)?;
    response.headers_mut().insert("location", provider);
    Ok(response)
}

pub(crate) async fn finish(visit: &Visit) -> Outcome {
    let (name, query) = (visit.host_cookie(COOKIE), &visit.form);
    let attempt = Form::parse(visit.cookie(&name).unwrap_or_default().as_bytes());
    let callback = SsoCallback::fields()
        .verifier(attempt.optional("verifier"))
        .state(query.optional("state"))
        .code(query.optional("code"))
        .error(
            query
                .optional("error_description")
                .or(query.optional("error")),
        );
    let next = attempt.text("next");
    match visit.get(FinishSso::call(callback)).await {
        Ok(session) => {
            let response = visit.redirect_with_session(next, Some(&session.token))?;
            let response = visit.with_cookie(response, &format!("{name}=; Max-Age=0"))?;
            let new_login = visit.host_cookie(NEW_LOGIN_COOKIE);
            visit.with_cookie(response, &format!("{new_login}=; Max-Age=0"))
        }
        Err(failure) => {
            let response = login_page_after(visit, Some(failure), next).await?;
            demand_new_login(visit, response)
        }
    }
}

/// Also ends an open attempt, which the browser's history could finish without a new login.
pub(super) fn demand_new_login(visit: &Visit, response: Response) -> Outcome {
    let attempt = visit.host_cookie(COOKIE);
    let response = visit.with_cookie(response, &format!("{attempt}=; Max-Age=0"))?;
    let name = visit.host_cookie(NEW_LOGIN_COOKIE);
    visit.with_cookie(response, &format!("{name}=1; Max-Age={LASTING_SECONDS}"))
}

impl Visit {
    pub(crate) fn sign_in_methods(&self) -> SignInMethods {
        let session = self.session.as_ref();
        session.map_or_default(|session| session.sign_in_methods)
    }

    /// The link begins with the public origin, because the callback needs the cookie there.
    pub(crate) fn sso_link(&self, next: &str) -> String {
        format!("{}/console/login/sso?next={}", self.origin(), encoded(next))
    }
}
