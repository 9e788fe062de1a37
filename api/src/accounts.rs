//! Routes that show and change the settings of an account.

use axum::extract::{Request, State};
use zajil_actors::directory::CampaignSettings;
use zajil_contract::accounts::{
    AccountSettings, AccountSettingsChange, GetAccount, Prices, UpdateAccount,
};
use zajil_contract::batches::{AutoPauseRules, RuleFields, SendingHours};
use zajil_contract::instances::Rate;
use zajil_contract::operations::{AccountChange, CountryChange, StopWords};
use zajil_contract::validate::typed::read_strictly;
use zajil_model::id::AccountId;
use zajil_model::marketing_cap::MarketingCap;
use zajil_model::problem::{self, Problem};

use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::WriteRequest;
use crate::router::Router;
use crate::state::ApiState;

pub(crate) mod country;
pub(crate) mod record;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    router.serve(get_account);
    router.serve(update_account);
}

async fn get_account(
    State(api): State<ApiState>,
    caller: Authorized<GetAccount>,
) -> HandlerResult<AccountSettings> {
    let settings = api
        .engine
        .directory()
        .campaign_settings(caller.account)
        .await?;
    envelope::data(show_account_settings(&api, caller.account, settings).await?).answer()
}

async fn update_account(
    State(api): State<ApiState>,
    caller: Authorized<UpdateAccount>,
    request: Request,
) -> HandlerResult<AccountSettings> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.read(read_strictly::<AccountSettingsChange>)?;
    let directory = api.engine.directory();
    let before = directory.campaign_settings(caller.account).await?.rules;
    let fields = RuleFields {
        country: body
            .country
            .unwrap_or(country::default_country(&api, &caller).await?),
        sending_hours: body.sending_hours,
        end_at: None,
        rate: body.rate,
        auto_pause: body.auto_pause,
    };
    let rules = fields.applied_to(before.clone(), &mut report);
    let prices = body
        .prices
        .0
        .map(|prices| prices.map(|prices| prices.check(&mut report)));
    let mut one_price = body.one_price.0.flatten();
    if let Some(price) = &mut one_price {
        price.check(&mut report);
    }
    let mut warnings = report.into_warnings()?;
    if let Some(cap) = body.marketing_cap.0 {
        warnings.extend(set_marketing_cap(&api, caller.account, cap.map(Into::into)).await?);
        caller.changed(caller.account, Some("marketing_cap".to_owned()));
    }
    let of_record = AccountChange {
        country: body.country.map(CountryChange),
        stop_words: body
            .stop_words
            .map(|words| words.unwrap_or(StopWords(Vec::new()))),
        ambiguous_words_stop: body.ambiguous_words_stop,
        possible_opt_outs_stop_marketing: body.possible_opt_outs_stop_marketing,
        opt_out_confirmation: body.opt_out_confirmation.map(Option::unwrap_or_default),
        ..AccountChange::default()
    };
    if !record::is_empty(&of_record) {
        record::change(&api, caller.account, &of_record).await?;
        caller.changed(caller.account, request.field_names());
    }
    let change = |settings: &mut CampaignSettings| {
        if rules != before {
            settings.rules = rules.clone();
        }
        if let Some(language) = body.list_language {
            settings.list_language = language.map(|language| language.to_string());
        }
        if let Some(prices) = &prices {
            settings.prices.clone_from(prices);
        }
        if let Some(price) = &one_price {
            settings.prices = price.applied_to(settings.prices.take());
        }
    };
    let settings = directory
        .change_campaign_settings(caller.account, change)
        .await?;
    caller.changed(caller.account, request.field_names());
    envelope::data(show_account_settings(&api, caller.account, settings).await?)
        .warnings(warnings)
        .message("Account updated successfully")
        .answer()
}

/// Returns warnings.
async fn set_marketing_cap(
    api: &ApiState,
    account: AccountId,
    cap: Option<MarketingCap>,
) -> Result<Vec<Problem>, ApiError> {
    let (caps, mut warnings) = (api.engine.marketing_caps(), Vec::new());
    match (caps.of(account), cap) {
        (None, Some(_)) => warnings.push(problem::cap_begins()),
        (Some(before), Some(cap)) if cap.days > before.days => {
            warnings.push(problem::cap_forgets(before.days))
        }
        _ => {}
    }
    if !caps.set(account, cap).await? {
        warnings.push(problem::cap_unconfirmed());
    }
    Ok(warnings)
}

async fn show_account_settings(
    api: &ApiState,
    account: AccountId,
    CampaignSettings {
        rules,
        list_language,
        prices,
    }: CampaignSettings,
) -> Result<AccountSettings, ApiError> {
    let record = api.engine.directory().account(account).await?;
    let record = record.ok_or(ApiError::NOT_FOUND)?;
    Ok(AccountSettings {
        sending_hours: rules.hours.as_deref().map(SendingHours::from),
        rate: rules.rate.map(Rate::from),
        auto_pause: AutoPauseRules::of(&rules.auto_pause),
        list_language,
        prices: prices.map(Prices::from),
        marketing_cap: api.engine.marketing_caps().of(account).map(Into::into),
        country: record.country.map(String::from),
        stop_words: record.stop_words,
        ambiguous_words_stop: Some(record.ambiguous_words_stop.into()),
        possible_opt_outs_stop_marketing: Some(!record.sends_while_undecided),
        opt_out_confirmation: record.opt_out_confirmation,
    })
}
