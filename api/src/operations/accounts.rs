//! Operator commands that create and list accounts and users, and change accounts.

use axum::extract::{Request, State};
use http::StatusCode;
use serde_json::{Value, json};
use zajil_actors::directory::{Account, AccountDefaults, Role, check_user};
use zajil_model::message::OnAmbiguous;
use zajil_model::opt_out::{self, confirmation};
use zajil_model::phone::Country;
use zajil_model::suppression::OptOutScope;

use super::{MAX_WORDS, OperatorAuth, OpsState};
use crate::account::find_account;
use crate::api_time::ApiTime;
use crate::body::MAX_BODY;
use crate::dashboard::api_keys::HIGHEST_RATE_LIMIT;
use crate::dashboard::users::{self, AccountUser};
use crate::envelope::{self, HandlerResult};
use crate::integration::send_common::on_ambiguous_word;
use crate::json::JsonValue;
use crate::request::{RequestUrl, WriteRequest};
use crate::validate::typed::{FromValue, request_body};
use crate::validate::values::{IdOrName, Text, Whole};
use crate::validate::{self, FieldError, field};

/// Lists all accounts, oldest first.
pub(super) async fn list_accounts(
    State(ops): State<OpsState>,
    _operator: OperatorAuth,
) -> HandlerResult {
    let accounts = ops.api.engine.directory().accounts().await?;
    let accounts: Vec<Value> = accounts.iter().map(account_data).collect();
    envelope::data(accounts).answer()
}

request_body! {
    struct NewAccount {
        on_ambiguous: Option<OnAmbiguous>,
        country: Option<Country>,
        name: Text<1, MAX_WORDS>,
    }
}

pub(super) async fn create_account(
    State(ops): State<OpsState>,
    operator: OperatorAuth,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&ops.api, request, MAX_BODY).await?;
    let (body, report) = request.parse::<NewAccount>()?;
    let warnings = report.into_warnings()?;
    let defaults = AccountDefaults {
        on_ambiguous: body.on_ambiguous.unwrap_or_default(),
        country: body.country,
    };
    let directory = ops.api.engine.directory();
    let account = directory
        .create_account_with(&body.name.0, defaults)
        .await?;
    operator
        .acting_for(account.id)
        .audit(
            &ops.api,
            "account.created",
            account.id,
            Some(account.name.clone()),
        )
        .await;
    account_body(&account)
        .status(StatusCode::CREATED)
        .message("Account created successfully")
        .warnings(warnings)
        .answer()
}

request_body! {
    struct AccountChange {
        /// Default: the only account.
        account_id: Option<IdOrName>,
        on_ambiguous: Option<OnAmbiguous>,
        stop_words: Option<StopWords>,
        ambiguous_words_stop: Option<OptOutScope>,
        /// An empty text removes it.
        opt_out_confirmation: Option<Text<0, { confirmation::MAX_TEXT }>>,
        country: Option<CountryChange>,
        /// 0 removes it.
        max_rate_limit: Option<Whole<0, HIGHEST_RATE_LIMIT>>,
    }
}

/// Replies with which recipients opt out.
#[derive(Debug)]
struct StopWords(Vec<String>);

/// The country of an account. An empty text removes it.
#[derive(Debug)]
struct CountryChange(Option<Country>);

impl FromValue for StopWords {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        let words = field::list(value)?.into_iter().map(field::any_text);
        let words = words.collect::<Result<Vec<_>, _>>()?;
        opt_out::check_words(&words)?;
        Ok(Self(words))
    }
}

impl FromValue for CountryChange {
    const KEEPS_EMPTY: bool = true;

    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        match value {
            JsonValue::Text(text) if text.is_empty() => Ok(Self(None)),
            value => field::country(value).map(|country| Self(Some(country))),
        }
    }
}

impl AccountChange {
    const fn is_empty(&self) -> bool {
        self.on_ambiguous.is_none()
            && self.stop_words.is_none()
            && self.country.is_none()
            && self.ambiguous_words_stop.is_none()
            && self.opt_out_confirmation.is_none()
            && self.max_rate_limit.is_none()
    }

    fn apply(&self, account: &mut Account) {
        account.on_ambiguous = self.on_ambiguous.unwrap_or(account.on_ambiguous);
        if let Some(StopWords(words)) = &self.stop_words {
            account.stop_words.clone_from(words);
        }
        if let Some(scope) = self.ambiguous_words_stop {
            account.ambiguous_words_stop = scope;
        }
        if let Some(Text(text)) = &self.opt_out_confirmation {
            account.opt_out_confirmation = (!text.trim().is_empty()).then(|| text.clone());
        }
        if let Some(Whole(cap)) = self.max_rate_limit {
            account.max_rate_limit = (cap > 0).then_some(cap.unsigned_abs());
        }
        if let Some(CountryChange(country)) = self.country {
            account.country = country;
        }
    }
}

/// Changes the defaults for messages of an account, and its stop words.
pub(super) async fn change_account(
    State(ops): State<OpsState>,
    operator: OperatorAuth,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&ops.api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<AccountChange>()?;
    if body.is_empty() && report.is_clean() {
        report.add_error(
            "on_ambiguous",
            "is required when no other setting is present.",
        );
    }
    let warnings = report.into_warnings()?;
    let named = body.account_id.as_ref().map(|named| named.0.as_str());
    let named = find_account(&ops.api, named, "account_id").await?;
    let directory = ops.api.engine.directory();
    let change = |account: &mut Account| body.apply(account);
    let account = directory.change_account(named.id, change).await?;
    let (before, after) = (account_data(&named), account_data(&account));
    let changed = after
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(name, value)| before[name] != **value);
    let detail = Vec::from_iter(changed.map(|(name, value)| format!("{name} {value}"))).join(", ");
    operator
        .acting_for(account.id)
        .audit(&ops.api, "account.updated", account.id, Some(detail))
        .await;
    account_body(&account)
        .message("Account updated successfully")
        .warnings(warnings)
        .answer()
}

request_body! {
    struct Suspension {
        account_id: IdOrName,
        suspended: bool,
    }
}

/// Suspends an account, or ends that. A repetition completes an interrupted request.
pub(super) async fn suspend(
    State(ops): State<OpsState>,
    operator: OperatorAuth,
    request: Request,
) -> HandlerResult {
    let api = &ops.api;
    let (
        Suspension {
            account_id,
            suspended,
        },
        report,
    ) = WriteRequest::json(api, request, MAX_BODY).await?.parse()?;
    let mut warnings = report.into_warnings()?;
    let id = find_account(api, Some(&account_id.0), "account_id")
        .await?
        .id;
    let account = api
        .engine
        .directory()
        .change_account(id, |account| account.suspended = suspended)
        .await?;
    let action = if suspended {
        "account.suspended"
    } else {
        "account.resumed"
    };
    operator.acting_for(id).audit(api, action, id, None).await;
    let barrier = api.engine.instances().hold_account(id, suspended).await?;
    warnings.extend(
        barrier
            .missing
            .iter()
            .map(|name| format!("{name} has not confirmed this yet.")),
    );
    account_body(&account).warnings(warnings).answer()
}

fn account_body(account: &Account) -> envelope::Data<Value> {
    envelope::data(account_data(account))
}

fn account_data(account: &Account) -> Value {
    json!({
        "id": account.id,
        "name": account.name,
        "created_at": ApiTime(account.created_at),
        "on_ambiguous": on_ambiguous_word(account.on_ambiguous),
        "stop_words": account.stop_words,
        "ambiguous_words_stop": account.ambiguous_words_stop.label(),
        "opt_out_confirmation": account.opt_out_confirmation,
        "country": account.country,
        "suspended": account.suspended,
        "max_rate_limit": account.max_rate_limit,
    })
}

/// Lists the users of one account or of all, oldest first.
pub(super) async fn list_users(
    State(ops): State<OpsState>,
    _operator: OperatorAuth,
    url: RequestUrl,
) -> HandlerResult {
    let named = validate::query(url.uri(), |form| {
        form.optional("account_id", field::instance)
    })?;
    let directory = ops.api.engine.directory();
    let accounts = match named {
        Some(named) => vec![find_account(&ops.api, Some(&named), "account_id").await?],
        None => directory.accounts().await?,
    };
    let mut all = Vec::new();
    for account in accounts {
        let users = directory.users(account.id).await?;
        all.extend(users.into_iter().map(AccountUser::from));
    }
    envelope::data(all).answer()
}

request_body! {
    struct NewUser {
        email: Text<1, MAX_WORDS>,
        password: Text<1, MAX_WORDS>,
        /// Default: the email address.
        name: Option<Text<1, MAX_WORDS>>,
        /// Default: `admin`, which all users were before version 0.3.
        role: Option<Role>,
        /// Default: the only account.
        account_id: Option<IdOrName>,
    }
}

pub(super) async fn create_user(
    State(ops): State<OpsState>,
    operator: OperatorAuth,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&ops.api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<NewUser>()?;
    let given_name = body.name.as_ref().map(|name| name.0.as_str());
    report.add_directory_errors(check_user(&body.email.0, given_name, &body.password.0));
    let warnings = report.into_warnings()?;
    let named = body.account_id.as_ref().map(|named| named.0.as_str());
    let account = find_account(&ops.api, named, "account_id").await?;
    let name = given_name.unwrap_or(&body.email.0);
    let (caller, role) = (
        operator.acting_for(account.id),
        body.role.unwrap_or(Role::Admin),
    );
    users::create(
        &ops.api,
        &caller,
        (&body.email.0, name),
        &body.password.0,
        role,
    )
    .await?
    .warnings(warnings)
    .answer()
}
