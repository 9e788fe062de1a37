//! What an account with a real number has prepared for its first campaign.

use zajil_contract::accounts::GetAccount;
use zajil_contract::contacts::ListContacts;
use zajil_contract::overview::Overview;

use crate::failure::Failure;
use crate::pages::numbers::{CLOUD, NumberChoice};
use crate::pages::templates;
use crate::visit::Visit;

pub(super) struct Preparations {
    /// A linked phone needs neither a template nor prices.
    pub(super) uses_cloud: bool,
    pub(super) has_template: bool,
    pub(super) has_contacts: bool,
    pub(super) has_prices: bool,
}

impl Preparations {
    /// The steps stand outside the live part of the page, so a poll does not read them.
    pub(super) fn are_shown(visit: &Visit, overview: &Overview) -> bool {
        overview.has_real_instance
            && !overview.has_started_real_batch
            && visit.may_send()
            && !visit.is_poll()
            && visit.cookie("zajil_steps").is_none()
    }

    /// Looks at the number that a new campaign would propose.
    pub(super) async fn read(visit: &Visit) -> Result<Self, Failure> {
        let numbers = NumberChoice::read(visit).await?;
        let all = templates::of(visit, &numbers.chosen).await?;
        let contacts = visit.get(ListContacts::call().per_page(1)).await?;
        let prices = visit.get(GetAccount::call()).await?.prices;
        Ok(Self {
            uses_cloud: numbers.transport == CLOUD,
            has_template: all.iter().any(templates::can_be_sent),
            has_contacts: !contacts.data.is_empty(),
            has_prices: prices.is_some_and(|prices| !prices.rates.is_empty()),
        })
    }
}
