//! Route that shows everything about one person: messages, reply windows and opt-outs.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use zajil_actors::engine::{ListFilter, ListRequest, MessageRecord};
use zajil_actors::inbound::{self, InboundRecord};
use zajil_contract::json::JsonValue;
use zajil_contract::page::{MessageCursor, PageCursor, PageSize, PairsCursor};
use zajil_contract::people::{GetPerson, PersonDetail, PersonMessage, ReplyWindow};
use zajil_contract::time::ApiTime;
use zajil_contract::validate::field;
use zajil_contract::validate::typed::FromValue;
use zajil_contract::words::Direction;
use zajil_model::contacts::Contact;
use zajil_model::id::{AccountId, InstanceId, MessageId};
use zajil_model::instance::Instance;
use zajil_model::people::address::Address;
use zajil_model::people::phone::Country;
use zajil_model::problem;
use zajil_model::problem::Problem;

use crate::accounts::country::default_country;
use crate::auth::Caller;
use crate::batches::left_out;
use crate::call::Call;
use crate::call::router::Router;
use crate::edge::error::{Answer, ApiError};
use crate::instances::lookup::{InstanceNames, instances_with_deleted};
use crate::messages::login_codes::LoginCodes;
use crate::messages::view::headline;
use crate::opt_outs::{no_marketing, possible, show_opt_out};
use crate::outgoing::channel_rules::channel_of;
use crate::person_name::{contacts_of, name_among};
use crate::state::ApiState;

mod by_sending;
mod erase;
mod export;
mod shared_callbacks;
mod unmark;
mod unseen;

pub(crate) use unseen::require_all_seen;

/// Number of a person's latest messages whose instances are checked for an open window.
const LATEST_MESSAGES: usize = 50;

pub(crate) fn serve(router: &mut Router) {
    router
        .serve(get_person)
        .serve(unmark::unmark_person)
        .serve(erase::erase_person)
        .serve(export::export_person);
}

async fn get_person(call: &Call<GetPerson>) -> Answer<PersonDetail> {
    let country = call.query.country.or(default_country(call).await?);
    let limit = PageSize::or_default(call.query.per_page);
    let order = Order::of(call).map_err(|error| ApiError::field("cursor", error))?;
    let address = field::stored_address(&call.id, country);
    let address = address.map_err(|error| ApiError::field("address", error))?;
    let (account, instances) = (call.account, instances_with_deleted(call).await?);
    let search = Search::of(call, &address, &instances).await?;
    let (messages, next_cursor) = match order {
        Order::BySending(cursor) => search.page_by_sending(cursor, limit).await?,
        Order::ById(before) => {
            let (messages, next) = search.page(before, limit).await?;
            (messages, next.map(|id| PageCursor::Below(id).text()))
        }
    };
    let opt_outs = call.opt_outs().list().entries(account, &address);
    let mut latest = search.received(None, LATEST_MESSAGES).await?;
    latest.sort_by_key(|record| Reverse(record.message.at));
    let mut seen = BTreeSet::new();
    let written_to = latest
        .iter()
        .filter(|record| record.message.is_by_person() && record.message.group.is_none())
        .filter(|record| seen.insert(record.instance))
        .map(|record| search.names.name(record.instance))
        .filter(|instance| instance.deleted.is_none())
        .collect();
    let named = latest
        .iter()
        .find(|record| record.message.sender.name.is_some());
    let is_capped = async |is_simulated| {
        let caps = call.marketing_caps().for_numbers(is_simulated);
        let reached = caps.are_reached(account, &search.addresses[..1], call.now());
        reached.await.map(|reached| reached.contains(&true))
    };
    let capped = is_capped(true).await?;
    let contacts = contacts_of(call, &search.addresses).await?;
    let groups = BTreeSet::from_iter(contacts.iter().flat_map(Contact::groups));
    let mut batch = None;
    if let Some(id) = call.query.batch_id {
        let found = left_out::of_person(call, id, &search.addresses, contacts.first());
        batch = Some(Box::pin(found).await?);
    }
    let set = call.opt_outs().list().suppressions(account).await?;
    let is_outdated = |contact: &Contact| {
        let left_at = set.consent(&contact.phone.into()).left_at();
        let is_here = |from: Address| from.consent_key() == address.consent_key();
        let wrote_since = |InboundRecord { message, .. }: &InboundRecord| {
            let mut sender = message.sender.addresses();
            Some(message.at) > left_at && message.is_by_person() && sender.any(is_here)
        };
        left_at >= Some(contact.has_phone_since()) && latest.iter().any(wrote_since)
    };
    let contact = contacts.first().filter(|own| !is_outdated(own));
    Ok(PersonDetail {
        batch,
        no_marketing: Box::pin(no_marketing::reasons(call, &address, contact, false)).await?,
        contact_id: contact.map(|contact| contact.id.get()),
        name: name_among(contacts, named),
        group_ids: groups.into_iter().collect(),
        moved_to: Box::pin(new_address(call, &address)).await?,
        written_to,
        addresses: search.addresses.iter().map(Address::to_string).collect(),
        opt_outs: opt_outs.await?.into_iter().map(show_opt_out).collect(),
        possible_opt_out: possible::of_person(call, &address).await?,
        capped,
        capped_by_simulation: capped && !is_capped(false).await?,
        windows: search.windows(&instances, &latest).await?,
        messages,
        next_cursor,
    })
}

/// Returns the address to which a person has moved, unless they were erased there.
async fn new_address(caller: &Caller, old: &Address) -> Answer<Option<String>> {
    let moved = caller.identity().moved_to(caller.account, old).await?;
    let opt_outs = caller
        .opt_outs()
        .list()
        .suppressions(caller.account)
        .await?;
    let moved = moved.filter(|(new, at)| !opt_outs.is_erased(new, *at));
    Ok(moved.map(|(new, _)| new.to_string()))
}

/// Reads the address of an export or erasure.
async fn named_person(caller: &Caller, address: &str, country: Option<Country>) -> Answer<Address> {
    let country = country.or(default_country(caller).await?);
    match field::stored_address(address, country) {
        Ok(address) if address.is_group() => {
            Err(ApiError::field("address", problem::not_a_person()))
        }
        read => read.map_err(|error| ApiError::field("address", error)),
    }
}

/// The order of a person's messages, with its cursor.
enum Order {
    ById(Option<MessageId>),
    BySending(Option<[u64; 2]>),
}

impl Order {
    /// The type of the cursor depends on the order, so the contract has the cursor as a text.
    fn of(call: &Call<GetPerson>) -> Result<Self, Problem> {
        let cursor = call
            .query
            .cursor
            .as_deref()
            .map(|text| JsonValue::Text(text.into()));
        if call.query.by_sending == Some(true) {
            let positions = cursor.map(PairsCursor::from_value).transpose()?;
            return Ok(Self::BySending(positions.and_then(|mut all| all.0.pop())));
        }
        let below = cursor.map(MessageCursor::from_value).transpose()?;
        Ok(Self::ById(below.map(|cursor| cursor.0)))
    }
}

struct Search<'a> {
    api: &'a ApiState,
    account: AccountId,
    addresses: Vec<Address>,
    /// Instances that the caller may use, including deleted ones.
    ids: BTreeSet<InstanceId>,
    names: InstanceNames,
    codes: LoginCodes,
}

impl<'a> Search<'a> {
    async fn of(caller: &'a Caller, person: &Address, instances: &[Arc<Instance>]) -> Answer<Self> {
        let account = caller.account;
        Ok(Self {
            api: caller,
            account,
            addresses: caller.identity().addresses_of(account, person).await?,
            ids: instances.iter().map(|instance| instance.id).collect(),
            names: InstanceNames::of(instances),
            codes: LoginCodes::of(caller),
        })
    }

    /// Returns at most `limit` messages with ids below `before`, newest first, and the id below
    /// which more follow.
    async fn page(
        &self,
        before: Option<MessageId>,
        limit: usize,
    ) -> Answer<(Vec<PersonMessage>, Option<MessageId>)> {
        let received = self.received(before, limit + 1).await?.into_iter();
        let mut messages: Vec<_> = received.map(|record| self.inbound(record)).collect();
        for address in &self.addresses {
            let filter = ListFilter::of_person(
                self.account,
                self.ids.iter().copied().collect(),
                address.clone(),
            );
            let request = ListRequest::new(filter, before, limit + 1);
            let sent = self.api.queries().list(request).await?.messages;
            messages.extend(sent.iter().map(|record| self.outbound(record)));
        }
        messages.sort_unstable_by_key(|message| Reverse(message.id));
        let next = messages
            .get(limit)
            .and_then(|_| MessageId::new(messages[limit - 1].id));
        messages.truncate(limit);
        Ok((messages, next))
    }

    async fn received(
        &self,
        before: Option<MessageId>,
        limit: usize,
    ) -> Answer<Vec<InboundRecord>> {
        let (store, of) = (self.api.rows(), (self.account, Some(&self.ids)));
        Ok(inbound::of_person(store, of, &self.addresses, before, limit).await?)
    }

    async fn windows(
        &self,
        instances: &[Arc<Instance>],
        latest: &[InboundRecord],
    ) -> Answer<Vec<ReplyWindow>> {
        let (store, now, mut windows) = (self.api.rows(), self.api.now(), Vec::new());
        for instance in instances {
            if instance.is_deleted || latest.iter().all(|record| record.instance != instance.id) {
                continue;
            }
            let Some(length) = channel_of(self.api, instance)?
                .capabilities(&instance.settings)
                .reply_window
            else {
                continue;
            };
            let last =
                inbound::last_written(store, instance.id, &self.addresses, (now, length)).await?;
            windows.extend(last.map(|last| ReplyWindow {
                instance: self.names.name(instance.id),
                last_message_at: ApiTime(last),
                open_until: ApiTime(last + length),
            }));
        }
        Ok(windows)
    }

    fn outbound(&self, record: &MessageRecord) -> PersonMessage {
        PersonMessage {
            id: record.id().get(),
            direction: Direction::Outbound,
            echo: false,
            instance: self.names.name(record.chunk.instance),
            message_type: record.message().payload.kind().into(),
            content: Some(headline(self.api, record, self.codes).into()),
            status: Some(record.state.status.into()),
            skipped: record.state.is_skipped(),
            batch_id: record.chunk.batch().map(|batch| batch.get()),
            reply_to: None,
            created_at: ApiTime(record.chunk.created_at),
            written_at: None,
            left_at: record.left_at().map(ApiTime),
        }
    }

    fn inbound(&self, record: InboundRecord) -> PersonMessage {
        let echo = record.message.is_echo();
        PersonMessage {
            id: record.id.get(),
            direction: if echo {
                Direction::Outbound
            } else {
                Direction::Inbound
            },
            echo,
            instance: self.names.name(record.instance),
            message_type: record.message.kind,
            content: record.message.text,
            status: None,
            skipped: false,
            batch_id: None,
            reply_to: record.reply_to.map(MessageId::get),
            created_at: ApiTime(record.received_at),
            written_at: Some(ApiTime(record.message.at)),
            left_at: None,
        }
    }
}
