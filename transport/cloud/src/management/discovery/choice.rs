//! Chooses the account of each number from what Meta has listed.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use zajil_model::instance::TransportSettings;
use zajil_model::problem::{self, Problem};
use zajil_transport::{Discovery, FoundNumber, ManagementError};

use super::{FailedRead, id_of, items};
use crate::fields::{BUSINESS_ACCOUNT_ID, MESSAGING_ACCOUNT_ID, PHONE_NUMBER_ID};
use crate::management::number::accounts_in_health;

/// A number, as one account lists it.
struct Listing<'a> {
    account: &'a str,
    number: &'a Value,
}

/// `lists` has the numbers of the first of the `accounts`.
pub(super) fn summarize(
    accounts: &BTreeSet<String>,
    lists: &[Result<Value, FailedRead>],
    settings: &TransportSettings,
) -> Result<Discovery, Problem> {
    let mut discovery = Discovery::default();
    let mut listings = BTreeMap::<&str, Vec<Listing<'_>>>::new();
    let mut is_cut = accounts.len() > lists.len();
    let has_usable = lists.iter().any(Result::is_ok);
    for (account, list) in accounts.iter().zip(lists) {
        match list {
            Ok(list) => {
                is_cut |= !list["paging"]["next"].is_null();
                for (id, number) in items(list).filter_map(|one| Some((id_of(one)?, one))) {
                    let listing = Listing { account, number };
                    listings.entry(id).or_default().push(listing);
                }
            }
            Err(failed) if matches!(failed.error, ManagementError::Unreachable(_)) => {
                return Err(failed.error.clone().into());
            }
            // This refusal is expected, and matters only if no Messaging account was found.
            Err(failed) if failed.is_whatsapp_account && has_usable => {}
            Err(failed) => {
                let warning = problem::account_skipped(account, &failed.error);
                discovery.warnings.push(warning);
            }
        }
    }
    listings.retain(|id, _| {
        settings
            .get(PHONE_NUMBER_ID)
            .is_none_or(|given| given == *id)
    });
    for (id, listings) in &listings {
        offer(id, listings, settings, &mut discovery);
    }
    let warnings = &mut discovery.warnings;
    warnings.extend(is_cut.then(problem::numbers_cut));
    warnings.extend(listings.is_empty().then(problem::no_numbers_found));
    Ok(discovery)
}

/// Adds a number with the account that its health names. Without that evidence, the user gets each
/// account that lists the number, and a warning if there is a reason to doubt.
fn offer(
    id: &str,
    listings: &[Listing<'_>],
    settings: &TransportSettings,
    discovery: &mut Discovery,
) {
    let Some(first) = listings.first() else {
        return;
    };
    let written = first.number["display_phone_number"].as_str();
    let mut phone = String::from("+");
    phone.extend(written.unwrap_or_default().matches(char::is_numeric));
    let mut offered = Vec::from_iter(listings.iter().filter(|listing| listing.is_in_health()));
    if offered.is_empty() {
        offered.extend(listings);
        let named = accounts_in_health(first.number).into_iter().next();
        let warning = named.map(|account| problem::account_unreached(&phone, account));
        discovery.warnings.extend(warning);
    }
    let is_ambiguous = offered.len() > 1;
    if is_ambiguous {
        discovery.warnings.push(problem::several_accounts(&phone));
    }
    for listing in offered {
        let mut settings = settings.clone().with(PHONE_NUMBER_ID, id);
        settings.set(BUSINESS_ACCOUNT_ID, listing.account);
        if is_ambiguous {
            // Meta must then be told in each message which account to bill.
            settings.set(MESSAGING_ACCOUNT_ID, listing.account);
        }
        let name = listing.number["verified_name"].as_str();
        discovery.numbers.push(FoundNumber {
            phone: phone.clone(),
            name: name.unwrap_or_default().to_owned(),
            settings,
        });
    }
}

impl Listing<'_> {
    fn is_in_health(&self) -> bool {
        accounts_in_health(self.number).contains(&self.account)
    }
}
