//! Routes that show and change the default rules and the prices of an account.

use axum::extract::{Request, State};
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::directory::CampaignSettings;

use crate::auth::{AnyKeyGrant, Authorized};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, HandlerResult};
use crate::integration::batches::auto_pause::AutoPauseRules;
use crate::integration::batches::hours::SendingHours;
use crate::integration::batches::rules::RuleFields;
use crate::integration::instances::pacing::Rate;
use crate::request::WriteRequest;
use crate::state::ApiState;
use crate::validate::typed::{Setting, read_strictly, request_body};
use prices::Prices;

mod prices;

/// The rules that new batches get, and the prices by which their cost is estimated.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct AccountSettings {
    /// Local times at which rows are sent.
    sending_hours: Option<SendingHours>,
    /// Highest rate of each batch.
    rate: Option<Rate>,
    /// Your own rules for pausing a batch.
    auto_pause: Option<AutoPauseRules>,
    /// What you pay for a message.
    prices: Option<Prices>,
}

request_body! {
    /// Settings to change. `null` removes one. Existing batches keep their rules.
    #[derive(ToSchema)]
    #[schema(example = json!({
        "prices": {
            "currency": "USD",
            "rates": [{ "category": "marketing", "country": "SA", "price": "0.05" }],
        },
    }))]
    pub(crate) struct AccountSettingsChange {
        /// Local times at which rows are sent.
        #[schema(value_type = Option<SendingHours>)]
        sending_hours: Setting<SendingHours>,
        /// Highest rate of each batch.
        #[schema(value_type = Option<Rate>)]
        rate: Setting<Rate>,
        /// Your own rules for pausing a batch.
        #[schema(value_type = Option<AutoPauseRules>)]
        auto_pause: Setting<AutoPauseRules>,
        /// Replaces all prices. Estimates of existing batches follow.
        #[schema(value_type = Option<Prices>)]
        prices: Setting<Prices>,
    }
}

/// Shows the default rules and the prices of the account.
#[utoipa::path(
    get,
    path = "/account",
    operation_id = "get_account",
    tag = "Account",
    responses((status = 200, body = Data<AccountSettings>, description = "The settings."))
)]
pub(crate) async fn get_account(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
) -> HandlerResult {
    let settings = api
        .engine
        .directory()
        .campaign_settings(caller.account)
        .await?;
    envelope::data(AccountSettings::from(settings)).answer()
}

/// Changes the default rules or the prices of the account.
#[utoipa::path(
    patch,
    path = "/account",
    operation_id = "update_account",
    tag = "Account",
    request_body = AccountSettingsChange,
    responses((status = 200, body = Data<AccountSettings>, description = "The settings."))
)]
pub(crate) async fn update_account(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.read(read_strictly::<AccountSettingsChange>)?;
    let directory = api.engine.directory();
    let before = directory.campaign_settings(caller.account).await?.rules;
    let fields = RuleFields {
        sending_hours: body.sending_hours,
        end_at: None,
        rate: body.rate,
        auto_pause: body.auto_pause,
    };
    let rules = fields.applied_to(before.clone(), &mut report);
    let prices = body
        .prices
        .0
        .map(|prices| prices.map(|it| it.check(&mut report)));
    report.into_warnings()?;
    let change = |settings: &mut CampaignSettings| {
        if rules != before {
            settings.rules = rules.clone();
        }
        if let Some(prices) = &prices {
            settings.prices.clone_from(prices);
        }
    };
    let settings = directory
        .change_campaign_settings(caller.account, change)
        .await?;
    caller
        .audit(
            &api,
            "account.updated",
            caller.account,
            request.field_names(),
        )
        .await;
    envelope::data(AccountSettings::from(settings))
        .message("Account updated successfully")
        .answer()
}

impl From<CampaignSettings> for AccountSettings {
    fn from(CampaignSettings { rules, prices }: CampaignSettings) -> Self {
        Self {
            sending_hours: rules.hours.as_deref().map(SendingHours::from),
            rate: rules.rate.map(Rate::from),
            auto_pause: AutoPauseRules::of(&rules.auto_pause),
            prices: prices.map(Prices::from),
        }
    }
}
