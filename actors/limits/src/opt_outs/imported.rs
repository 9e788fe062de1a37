//! The answers in imports of contacts. A no is an opt-out of marketing, so it also stops the
//! campaigns that are under way. Unlike any other opt-out, a yes in a later import lifts it.

use std::collections::BTreeMap;

use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::rows::read_all;
use zajil_model::address::Address;
use zajil_model::id::AccountId;
use zajil_model::suppression::OptOutScope::Marketing;
use zajil_model::suppression::{OptOutRequest, Wish, Wishes};
use zajil_tasks::boxed;

use super::{OptOuts, Suppression};

/// The source of these opt-outs. Their reason names the last import that said no.
pub const CONTACT_IMPORT: &str = "contact_import";

impl OptOuts {
    /// Stops marketing to the people for whom an import says no.
    #[boxed]
    pub async fn import_declined(
        &self,
        account: AccountId,
        import: &str,
        people: &[Address],
    ) -> Result<(), EngineError> {
        // The stored request gets a new reason, so that a daily import adds no rows.
        let reason = Some(import.to_owned());
        let known = self.imported_stops(account, people).await?.into_values();
        let renewed = Vec::from_iter(known.map(|(_, stop)| OptOutRequest {
            reason: reason.clone(),
            ..stop
        }));
        if !renewed.is_empty() {
            self.list.store_requests(account, &renewed).await?;
        }
        let entries = Vec::from_iter(people.iter().map(|person| Suppression {
            recipient: person.clone(),
            scope: Marketing,
            reason: reason.clone(),
            source: CONTACT_IMPORT.to_owned(),
            created_at: self.node.clock.now(),
        }));
        self.suppress_many(account, &entries).await.map(drop)
    }

    /// Returns the requests that lift what other imports have stopped for people who now say yes.
    #[boxed]
    pub async fn lifts_by_import(
        &self,
        account: AccountId,
        import: &str,
        people: &[Address],
    ) -> Result<Vec<OptOutRequest>, EngineError> {
        let stops = self.imported_stops(account, people).await?.into_values();
        let earlier = stops.filter(|(_, stop)| stop.reason.as_deref() != Some(import));
        let lifts = earlier.map(|(wishes, stop)| OptOutRequest {
            wish: Wish::Start(Marketing),
            at: wishes.next_time(self.node.clock.now()),
            reason: None,
            is_copy: false,
            ..stop
        });
        Ok(lifts.collect())
    }

    /// Lets entries take the place of an import's no, so that no later import lifts them.
    #[boxed]
    pub async fn replace_imported(
        &self,
        account: AccountId,
        entries: &[Suppression],
    ) -> Result<(), EngineError> {
        let is_lasting =
            |entry: &&Suppression| entry.scope == Marketing && entry.source != CONTACT_IMPORT;
        let entries = Vec::from_iter(entries.iter().filter(is_lasting));
        let people = Vec::from_iter(entries.iter().map(|entry| entry.recipient.clone()));
        let mut stops = self.imported_stops(account, &people).await?;
        let requests = Vec::from_iter(entries.iter().filter_map(|entry| {
            let (wishes, _) = stops.remove(&entry.recipient.consent_key())?;
            Some(OptOutRequest {
                at: wishes.next_time(entry.created_at),
                ..entry.request()
            })
        }));
        self.enter(account, requests).await.map(drop)
    }

    /// Returns the account's entries that rest on an import, by [`Address::consent_key`].
    async fn imported_stops(
        &self,
        account: AccountId,
        people: &[Address],
    ) -> Result<BTreeMap<Address, (Wishes, OptOutRequest)>, EngineError> {
        let (set, mut reads) = (self.list.suppressions(account).await?, Vec::new());
        for person in people {
            if set.consent(person).account.scope() == Some(Marketing) {
                reads.push(self.list.read(account, person));
            }
        }
        let stops = read_all(reads)
            .await?
            .into_iter()
            .filter_map(|(consent, requests)| {
                let stop = requests
                    .into_iter()
                    .find(|stop| stop.source == CONTACT_IMPORT && consent.rests_on(stop))?;
                Some((stop.recipient.consent_key(), (consent.account, stop)))
            });
        Ok(stops.collect())
    }
}
