//! The opt-outs of contact imports. A no to WhatsApp or to marketing is an opt-out, so it also stops
//! the campaigns that are under way. Unlike any other opt-out, a yes in a later import can lift it.

use std::collections::{BTreeMap, BTreeSet};

use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::rows::read_all;
use zajil_model::contacts::column::consent::{Answers, Reply, TakeBack, TakenBack};
use zajil_model::id::AccountId;
use zajil_model::opt_outs::suppression::OptOutScope::Marketing;
use zajil_model::opt_outs::suppression::{OptOutRequest, Wish, Wishes};
use zajil_model::people::address::Address;
use zajil_tasks::boxed;

use super::{OptOuts, Suppression};

/// The source of these opt-outs. Their reason has the [`Answers`] that say no.
pub const CONTACT_IMPORT: &str = "contact_import";

/// What the answers in some rows of an import do to the opt-outs of their people.
#[derive(Debug, Default)]
pub struct ImportedAnswers {
    /// Each no that is in force after these rows, by [`Address::consent_key`].
    refusals: BTreeMap<Address, Answers>,
    lifted: BTreeSet<Address>,
    /// What the sender's decisions have done to the noes behind the opt-outs.
    pub taken_back: BTreeMap<Address, TakenBack>,
    /// The opt-outs to enter for people who had none from an import.
    pub entries: Vec<Suppression>,
    /// Stored requests with a new reason, so that a daily import adds no rows.
    renewals: Vec<OptOutRequest>,
    lifts: Vec<OptOutRequest>,
}

impl ImportedAnswers {
    /// Returns what the person's rows and opt-out say no to. A contact takes this over, even if it
    /// was deleted since that no, or is created only by a later row.
    pub fn refusals_of(&self, person: &Address) -> Option<&Answers> {
        self.refusals.get(&person.consent_key())
    }

    pub fn is_lifted(&self, person: &Address) -> bool {
        self.lifted.contains(&person.consent_key())
    }
}

impl OptOuts {
    /// Works out what rows with these answers change, and changes nothing yet.
    #[boxed]
    pub async fn weigh_answers(
        &self,
        account: AccountId,
        rows: &[(Address, &Answers, &TakeBack)],
    ) -> Result<ImportedAnswers, EngineError> {
        let people = Vec::from_iter(rows.iter().map(|(person, ..)| person.clone()));
        let mut stops = self.imported_stops(account, &people).await?;
        let of_stop = |stop: &OptOutRequest| Answers::of_opt_out(stop.reason.as_deref());
        let (mut result, mut standing) = (ImportedAnswers::default(), BTreeMap::new());
        for (person, answers, take_back) in rows {
            let key = person.consent_key();
            let stop = stops.get(&key).map(|(_, stop)| stop);
            if stop.is_some() || answers.has(Reply::No) {
                let first = || (person, stop.map(of_stop).unwrap_or_default());
                let (_, known) = standing.entry(key.clone()).or_insert_with(first);
                let taken = take_back.apply(known);
                result.taken_back.entry(key).or_default().include(taken);
                known.update(answers, false);
            }
        }
        let now = self.node.clock.now();
        for (key, (person, answers)) in standing {
            let opt_outs = answers.opt_outs();
            let reason = (!opt_outs.is_empty()).then(|| opt_outs.clone().into());
            match stops.remove(&key) {
                Some((wishes, stop)) if opt_outs.is_empty() => {
                    result.lifted.insert(key.clone());
                    result.lifts.push(OptOutRequest {
                        wish: Wish::Start(Marketing),
                        at: wishes.next_time(now),
                        reason,
                        is_copy: false,
                        ..stop
                    });
                }
                Some((_, stop)) if of_stop(&stop) != opt_outs => {
                    result.renewals.push(OptOutRequest { reason, ..stop });
                }
                None if reason.is_some() => result.entries.push(Suppression {
                    recipient: person.clone(),
                    scope: Marketing,
                    reason,
                    source: CONTACT_IMPORT.to_owned(),
                    created_at: now,
                }),
                _ => {}
            }
            let refusals = answers.refusals().without_marks();
            result.refusals.insert(key, refusals);
        }
        Ok(result)
    }

    /// Creates, renews and lifts the opt-outs. Only the writer of contacts may call this, or one import
    /// could lift an opt-out while another renews it.
    #[boxed]
    pub async fn apply_answers(
        &self,
        account: AccountId,
        answers: &ImportedAnswers,
    ) -> Result<(), EngineError> {
        if !answers.renewals.is_empty() {
            self.list.store_requests(account, &answers.renewals).await?;
        }
        if !answers.entries.is_empty() {
            self.suppress_many(account, &answers.entries).await?;
        }
        if !answers.lifts.is_empty() {
            self.enter(account, answers.lifts.clone()).await?;
        }
        Ok(())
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
