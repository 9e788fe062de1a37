//! Routes that show and change the settings of an account.

use zajil_actors::directory::CampaignSettings;
use zajil_contract::accounts::{
    AccountSettings, EarlierPrice, GetAccount, Prices, UpcomingPrice, UpdateAccount,
};
use zajil_contract::batches::{AutoPauseRules, RuleFields, SendingHours};
use zajil_contract::instances::Rate;
use zajil_contract::operations::{AccountChange, CountryChange, StopWords};
use zajil_model::opt_outs::marketing_cap::MarketingCap;
use zajil_model::problem;

use crate::auth::Caller;
use crate::call::router::Router;
use crate::call::{Call, Context};
use crate::edge::error::{Answer, ApiError};
use prices::PriceChanges;

pub(crate) mod country;
pub(crate) mod declarations;
mod prices;
pub(crate) mod record;

/// The limits that a client may send back with the settings, but only the operator changes.
const OPERATOR_LIMITS: [&str; 3] = ["max_rate_limit", "max_instances", "max_daily_cap"];

pub(crate) fn serve(router: &mut Router) {
    router.serve(get_account).serve(update_account);
}

async fn get_account(call: &Call<GetAccount>) -> Answer<AccountSettings> {
    let settings = call.directory().campaign_settings(call.account).await?;
    show_account_settings(call, settings).await
}

async fn update_account(call: &Call<UpdateAccount>) -> Answer<AccountSettings> {
    let (body, mut report) = call.body_and_report()?;
    let directory = call.directory();
    let stored = directory.campaign_settings(call.account).await?;
    let before = stored.rules.clone();
    let fields = RuleFields {
        country: body
            .country
            .unwrap_or(country::default_country(call).await?),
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
    let prices = PriceChanges {
        all: prices,
        one: one_price,
        first_day: body.prices_from,
        today: call.now().day(),
    };
    prices.check(&stored, &mut report);
    if body.name.is_some() && !is_only_account(call).await? {
        report.add_error("name", problem::rename_needs_manager());
    }
    call.validate(report)?;
    call.warn(prices.warning(&stored));
    if let Some(cap) = body.marketing_cap.0 {
        set_marketing_cap(call, cap.map(Into::into)).await?;
        call.changed(call.account, Some("marketing_cap".to_owned()));
    }
    let of_record = AccountChange {
        name: body.name,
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
        record::change(call, call.account, &of_record).await?;
        audit_fields(call);
    }
    let change = |settings: &mut CampaignSettings| {
        if rules != before {
            settings.rules = rules.clone();
        }
        if let Some(language) = body.list_language {
            settings.list_language = language.map(|language| language.to_string());
        }
        prices.apply(settings);
    };
    let settings = directory
        .change_campaign_settings(call.account, change)
        .await?;
    audit_fields(call);
    call.warn(record::apply_stop_words(call, call.account, &of_record).await);
    let shown = show_account_settings(call, settings).await?;
    for (field, sent, limit) in [
        ("max_rate_limit", body.max_rate_limit, shown.max_rate_limit),
        ("max_instances", body.max_instances, shown.max_instances),
        ("max_daily_cap", body.max_daily_cap, shown.max_daily_cap),
    ] {
        let differs = sent.is_some_and(|sent| sent.map(|max| max.0) != limit);
        call.warn(differs.then(|| problem::limit_not_changed(field)));
    }
    Ok(shown)
}

/// Reports the changed fields to the audit log. A body with nothing but limits has changed nothing.
fn audit_fields(call: &Context) {
    let names = call.field_names_except(&OPERATOR_LIMITS);
    if names.as_deref() == Some("") && names != call.field_names() {
        call.unchanged();
    } else {
        call.changed(call.account, names);
    }
}

/// Sets the cap, and warns that it cannot count the messages that were sent before.
async fn set_marketing_cap(call: &Context, cap: Option<MarketingCap>) -> Answer<()> {
    let caps = call.marketing_caps();
    call.warn(match (caps.of(call.account), cap) {
        (None, Some(_)) => Some(problem::cap_begins()),
        (Some(before), Some(cap)) if cap.days > before.days => {
            Some(problem::cap_forgets(before.days))
        }
        _ => None,
    });
    if !caps.set(call.account, cap).await? {
        call.warn([problem::cap_unconfirmed()]);
    }
    Ok(())
}

async fn is_only_account(caller: &Caller) -> Answer<bool> {
    Ok(caller.directory().present_accounts().await?.len() == 1)
}

async fn show_account_settings(
    caller: &Caller,
    settings: CampaignSettings,
) -> Answer<AccountSettings> {
    let (prices, today) = (settings.all_prices(), caller.now().day());
    let CampaignSettings {
        rules,
        list_language,
        ..
    } = settings;
    let record = caller.directory().account(caller.account).await?;
    let record = record.ok_or(ApiError::NOT_FOUND)?;
    let ambiguous_scope = record.ambiguous_scope();
    Ok(AccountSettings {
        name: is_only_account(caller).await?.then_some(record.name),
        sending_hours: rules.hours.as_deref().map(SendingHours::from),
        rate: rules.rate.map(Rate::from),
        auto_pause: AutoPauseRules::of(&rules.auto_pause),
        list_language,
        prices: prices.list_on(today).map(Prices::from),
        earlier_prices: EarlierPrice::all(&prices.earlier, today),
        upcoming_prices: UpcomingPrice::all(&prices, today),
        marketing_cap: caller.marketing_caps().of(caller.account).map(Into::into),
        country: record.country.map(String::from),
        stop_words: record.stop_words,
        ambiguous_words_stop: Some(ambiguous_scope.into()),
        possible_opt_outs_stop_marketing: Some(!record.sends_while_undecided),
        opt_out_confirmation: record.opt_out_confirmation,
        max_rate_limit: record.max_rate_limit,
        max_instances: record.max_instances,
        max_daily_cap: record.max_daily_cap,
    })
}
