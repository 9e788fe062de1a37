//! Routes of single sign-on. The crate `zajil-oidc` speaks with the provider.

use zajil_actors::directory::{DirectoryError, User};
use zajil_contract::sso::{FinishSso, GetSignInMethods, SignInMethods, SsoAttempt, StartSso};
use zajil_contract::users::Session;
use zajil_contract::words::AuditAction;
use zajil_model::access::sso::{Claimant, Subject};
use zajil_model::id::UserId;
use zajil_model::problem::{self, ErrorCode, Problem, code};

use super::sessions::{audit_failed_login, audit_login, show_session};
use crate::auth::account::find_account;
use crate::auth::{Caller, Identity, Visitor};
use crate::call::Call;
use crate::config::sso::{ProvenClaims, SingleSignOn};
use crate::edge::error::Answer;
use crate::state::ApiState;

/// Characters of a provider's reason in the log. Anybody can write that part of a callback.
const MAX_LOGGED_REASON: usize = 300;

pub(super) async fn list_methods(call: &Call<GetSignInMethods, Visitor>) -> Answer<SignInMethods> {
    Ok(methods(call))
}

pub(super) async fn start(call: &Call<StartSso, Visitor>) -> Answer<SsoAttempt> {
    let new_login_at = (call.query.new_login == Some(true)).then(|| call.now());
    Ok(configured(call)?.provider.start(new_login_at).await?)
}

pub(super) async fn finish(call: &Call<FinishSso, Visitor>) -> Answer<Session> {
    let (sso, directory) = (configured(call)?, call.directory());
    let ProvenClaims {
        claimant,
        lacks_user_info,
    } = identify(call, sso).await?;
    let known = directory.user_of_claimant(&claimant).await?;
    if lacks_user_info && needs_user_info(call, &claimant, known.as_ref()) {
        return Err(problem::sso_provider_unavailable().into());
    }
    let user = match &known {
        Some(known) => admit(call, sso, &claimant, known).await?,
        None => create(call, sso, &claimant).await?,
    };
    let login = directory.begin_session(user).await?;
    let caller = audit_login(call, &login, Some("single sign-on")).await?;
    let user = &login.user;
    let record = |action, detail| caller.changed_as(action, &user.email, Some(detail));
    let claimed_role = || format!("role {}, from the sign-in provider", user.role.label());
    match &known {
        None => record(AuditAction::UserCreated, claimed_role()),
        Some(known) if known.role != user.role => record(AuditAction::UserUpdated, claimed_role()),
        Some(_) => {}
    }
    if !user.manages_accounts && known.as_ref().is_some_and(|known| known.manages_accounts) {
        record(
            AuditAction::UserUpdated,
            "no longer manages all accounts".to_owned(),
        );
    }
    if known.is_some_and(|known| known.subject.is_none()) {
        let link = format!("linked to {}", claimant.subject.issuer);
        record(AuditAction::UserUpdated, link);
    }
    Ok(show_session(login))
}

pub(super) fn methods(api: &ApiState) -> SignInMethods {
    let sso = api.config.sso.as_ref();
    SignInMethods {
        password: sso.is_none_or(|sso| sso.allows_passwords),
        sso: sso.is_some(),
    }
}

pub(super) fn require_passwords(api: &ApiState) -> Answer<()> {
    if !methods(api).password {
        return Err(problem::passwords_off().into());
    }
    Ok(())
}

/// Links a user to the subject that the operator names.
pub(super) async fn link(caller: &Caller, id: UserId, subject: &str) -> Answer<()> {
    if !matches!(caller.identity, Identity::Operator) {
        return Err(problem::link_needs_token().into());
    }
    if subject.trim().is_empty() {
        return Err(problem::required().in_field("sso_subject").into());
    }
    let subject = Subject {
        issuer: configured(caller)?.issuer.clone(),
        id: subject.trim().to_owned(),
    };
    let directory = caller.directory();
    let user = directory.link_user(caller.account, id, &subject).await?;
    let detail = format!("linked to {} as {}", subject.issuer, subject.id);
    caller.changed_as(AuditAction::UserUpdated, user.email, Some(detail));
    Ok(())
}

/// Warns the operator who gives rights beyond one account to a user whose link may rest on trust.
pub(super) fn unchecked_link(api: &ApiState, user: &User) -> Option<Problem> {
    api.config.sso.as_ref().filter(|sso| sso.trusts_domains)?;
    Some(problem::sso_link_unchecked(&user.subject.as_ref()?.id))
}

/// Whether the provider sets this user's role at every sign-in.
pub(super) fn has_claimed_role(api: &ApiState, user: &User) -> bool {
    let sso = api.config.sso.as_ref();
    user.has_claimed_role && sso.is_some_and(|sso| sso.account.is_some())
}

fn configured(api: &ApiState) -> Answer<&SingleSignOn> {
    Ok(api.config.sso.as_ref().ok_or_else(problem::sso_off)?)
}

async fn identify(call: &Call<FinishSso, Visitor>, sso: &SingleSignOn) -> Answer<ProvenClaims> {
    let body = call.body()?;
    let attempt = body.state.as_deref().zip(body.verifier.as_deref());
    let attempt = attempt.filter(|(state, verifier)| sso.provider.is_state_of(state, verifier));
    let (_, verifier) = attempt.ok_or_else(problem::sso_attempt_unknown)?;
    let Some(code) = body.code.as_deref() else {
        let reason = body.error.as_deref().unwrap_or("no code");
        let shown = String::from_iter(reason.chars().take(MAX_LOGGED_REASON));
        tracing::info!(reason = shown, "the sign-in provider has refused a sign-in");
        return Err(problem::sso_provider_refused(reason).into());
    };
    Ok(sso.provider.finish(code, verifier, call.now()).await?)
}

/// Whether the claims so far fail to find the user, or lack a role that the provider must give.
fn needs_user_info(api: &ApiState, claimant: &Claimant, user: Option<&User>) -> bool {
    user.is_none_or(|user| has_claimed_role(api, user) && claimant.role.is_none())
}

async fn admit(
    visitor: &Visitor,
    sso: &SingleSignOn,
    claimant: &Claimant,
    user: &User,
) -> Answer<User> {
    let (directory, reads_roles) = (visitor.directory(), sso.account.is_some());
    let admitted = directory.admit_claimant(claimant, user, reads_roles).await;
    if let Err(DirectoryError::Field(refusal)) = &admitted {
        log_refusal(claimant, Some(user), refusal);
        audit_failed_login(visitor, user, visitor.address, &refusal.to_string());
    }
    Ok(admitted?)
}

async fn create(api: &ApiState, sso: &SingleSignOn, claimant: &Claimant) -> Answer<User> {
    let admitted = claimant.admit_as_new(sso.account.is_some());
    let (email, role) = admitted.inspect_err(|refusal| log_refusal(claimant, None, refusal))?;
    let account = match find_account(api, sso.account.as_deref(), "sso.account").await {
        Ok(account) => account.id,
        // That error lists the names of the accounts.
        Err(error) if error.error_code() == ErrorCode::Validation => {
            return Err(problem::sso_no_account().into());
        }
        Err(error) => return Err(error),
    };
    let directory = api.directory();
    let created = directory
        .create_claimant(claimant, account, email, role)
        .await;
    Ok(created.inspect_err(|error| {
        if let DirectoryError::Field(refusal) = error {
            log_refusal(claimant, None, refusal);
        }
    })?)
}

/// Only the log says what the provider has sent, and what the operator can do about it.
fn log_refusal(claimant: &Claimant, user: Option<&User>, refusal: &Problem) {
    let (subject, claims) = (&claimant.subject.id, &claimant.evidence);
    let advice = match (refusal.code(), user) {
        (code::SSO_EMAIL_UNVERIFIED, _) => problem::advice_unverified(),
        (code::SSO_NO_ROLE, _) => problem::advice_no_role(),
        (code::SSO_LINK_NEEDED, Some(user)) => problem::advice_link(user.account),
        (code::SSO_OTHER_IDENTITY, Some(user)) => problem::advice_other_identity(user.account),
        _ => refusal.clone(),
    };
    tracing::info!(
        subject,
        reason = refusal.code(),
        address_claims = %claims.address,
        role_claim = %claims.role,
        advice = advice.to_string(),
        "a single sign-on was refused"
    );
}
