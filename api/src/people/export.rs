//! Route that gives all that an account holds about a person. The messages are read and sent in steps.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::{Stream, StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use serde_json::{Value, json};
use zajil_actors::batch::Cells;
use zajil_actors::engine::{ListFilter, ListRequest};
use zajil_actors::inbound::{self, changes, status_bodies};
use zajil_contract::people::{ExportPerson, PersonExport, PersonRequest, PersonRow};
use zajil_contract::time::ApiTime;
use zajil_contract::words::{OptOutScope, RequestKind};
use zajil_model::contacts::column::consent::Answers;
use zajil_model::id::{AccountId, BatchId, MessageId};
use zajil_model::instance::Instance;
use zajil_model::message::login_codes::HIDDEN_CODE;
use zajil_model::opt_outs::suppression::{OptOutRequest, Wish};
use zajil_model::people::address::Address;
use zajil_model::people::tenure::Tenure;
use zajil_model::reports::download_name::download_name;
use zajil_model::time::Timestamp;

use super::{named_person, shared_callbacks};
use crate::call::request_url::RequestUrl;
use crate::call::{Call, Reply};
use crate::contacts::show_contact;
use crate::edge::error::{Answer, ApiError};
use crate::edge::response::{StreamError, streamed};
use crate::instances::lookup::{InstanceNames, instances_with_deleted};
use crate::messages::login_codes::LoginCodes;
use crate::messages::view::show_message_detail;
use crate::replies::inbound::file::files_of;
use crate::replies::inbound::show_inbound;
use crate::state::ApiState;

/// Number of messages that are read at a time.
const STEP: usize = 200;

pub(super) async fn export_person(call: &Call<ExportPerson>) -> Answer<Reply<PersonExport>> {
    let (account, address) = (
        call.account,
        named_person(call, &call.id, call.query.country).await?,
    );
    let tenures = call.opt_outs().tenures(account, &address).await?;
    let export = Arc::new(Export {
        addresses: addresses_of(tenures.iter()),
        tenures,
        instances: instances_with_deleted(call).await?,
        api: call.api.clone(),
        account,
        url: call.url(),
        codes: LoginCodes::of(call),
        exported: Mutex::default(),
    });
    let fields = json!(export.without_messages().await?).to_string();
    call.changed(address.masked(), None);
    let text = |text: &str| stream::iter([Ok(Bytes::from(text.to_owned()))]);
    let begin = format!(
        r#"{{"success":true,"data":{},"inbound":["#,
        &fields[..fields.len() - 1]
    );
    let recipients = export.addresses.iter().cloned().map(Some).collect();
    let changes = changes::of_person(call.rows(), account, &export.addresses).await?;
    let body = text(&begin)
        .chain(Arc::clone(&export).messages(vec![None]))
        .chain(text(r#"],"outbound":["#))
        .chain(Arc::clone(&export).messages(recipients))
        .chain(text(r#"],"callbacks":["#))
        .chain(export.callbacks(changes))
        .chain(text("]}}\n"));
    let file_name = download_name(&["person", &address.to_string()], call.now(), "json");
    Ok(Reply::unchecked(streamed(
        "application/json",
        Some(&file_name),
        body,
    )))
}

struct Export {
    api: ApiState,
    account: AccountId,
    addresses: Vec<Address>,
    tenures: Vec<Tenure>,
    instances: Vec<Arc<Instance>>,
    url: RequestUrl,
    codes: LoginCodes,
    /// The outbound messages that were exported, and whose statuses are still to follow.
    exported: Mutex<Vec<MessageId>>,
}

/// Messages, and the id below which more may follow.
type Step = (Vec<Value>, Option<MessageId>);

impl Export {
    /// Whether what was stored about an address at this time is the person's, and not that of another
    /// owner of the phone number.
    fn is_own(&self, address: &Address, stored_at: Timestamp) -> bool {
        let mut tenures = self.tenures.iter();
        tenures.any(|tenure| tenure.covers(address, stored_at))
    }

    async fn without_messages(&self) -> Answer<PersonExport> {
        let (engine, mut requests) = (&self.api.engine, Vec::new());
        for address in &self.addresses {
            requests.extend(
                engine
                    .opt_outs()
                    .list()
                    .history(self.account, address)
                    .await?,
            );
        }
        let is_own = |address: &Address, stored_at| self.is_own(address, stored_at);
        requests.retain(|request| is_own(&request.recipient, request.at));
        let mut contacts = engine
            .contacts()
            .of_person(self.account, &self.addresses)
            .await?;
        contacts.retain(|contact| is_own(&contact.phone.into(), contact.has_phone_since()));
        let rows = engine
            .batches()
            .refused_since(self.account, &self.addresses, Timestamp::default(), &is_own)
            .await?
            .into_iter();
        let refused = Vec::from_iter(
            rows.map(|(batch, _, row)| (batch, [row.source.cells, row.source.fields].concat())),
        );
        let taken = engine
            .batches()
            .cells_of(self.account, &self.addresses, &is_own)
            .await?;
        // A user id that only its time ties to the person may be that of another owner.
        let is_certain = |tenure: &&Tenure| tenure.address.phone().is_some() || tenure.is_whole();
        let certain = addresses_of(self.tenures.iter().filter(is_certain));
        Ok(PersonExport {
            addresses: certain.iter().map(Address::to_string).collect(),
            contacts: contacts.into_iter().map(show_contact).collect(),
            requests: requests.into_iter().map(show_person_request).collect(),
            refused_rows: self.show_rows(refused).await?,
            list_rows: self.show_rows(taken).await?,
            inbound: Vec::new(),
            outbound: Vec::new(),
            callbacks: Vec::new(),
        })
    }

    async fn show_rows(&self, rows: Vec<(BatchId, Cells)>) -> Answer<Vec<PersonRow>> {
        let (mut check, mut shown) = (self.codes.check(&self.api), Vec::new());
        for (batch, mut cells) in rows {
            if check.hides_rows_of(self.account, batch).await? == Some(true) {
                for (_, text) in &mut cells {
                    HIDDEN_CODE.clone_into(text);
                }
            }
            shown.push(PersonRow {
                batch_id: batch.get(),
                cells: cells.into_iter().collect(),
            });
        }
        Ok(shown)
    }

    /// Returns the members of a JSON array. The recipient `None` stands for the inbound messages.
    fn messages(
        self: Arc<Self>,
        recipients: Vec<Option<Address>>,
    ) -> impl Stream<Item = Result<Bytes, StreamError>> {
        let steps = stream::try_unfold(
            (self, recipients, None),
            |(export, mut left, before)| async move {
                let step = match left.last() {
                    None => return Ok(None),
                    Some(None) => export.inbound(before).await,
                    Some(Some(address)) => export.outbound(address, before).await,
                };
                let (messages, next) = step.map_err(stream_error)?;
                left.pop_if(|_| next.is_none());
                Ok(Some((stream::iter(messages).map(Ok), (export, left, next))))
            },
        );
        array_members(steps.try_flatten())
    }

    /// Returns the members of a JSON array.
    fn callbacks(
        self: Arc<Self>,
        keys: BTreeSet<changes::ChangeKey>,
    ) -> impl Stream<Item = Result<Bytes, StreamError>> {
        let statuses = stream::try_unfold(Arc::clone(&self), |export| async move {
            let keys = export.next_status_keys();
            if keys.is_empty() {
                return Ok::<_, StreamError>(None);
            }
            let found = status_bodies::find_all(export.api.rows(), keys).await;
            let found = found.map_err(stream_error)?.into_values();
            let bodies = Vec::from_iter(found.map(|change| Ok::<_, StreamError>(change.body)));
            Ok(Some((stream::iter(bodies), export)))
        });
        let others = stream::iter(keys).map(Ok).try_filter_map(move |key| {
            let export = Arc::clone(&self);
            async move {
                let change = changes::find(export.api.rows(), key).await;
                let exported = |change| {
                    shared_callbacks::exported(change, &export.addresses, &export.instances)
                };
                let is_own = |change: &changes::StoredChange| {
                    let mut named = change.people.iter();
                    named.any(|address| export.is_own(address, change.received_at))
                };
                Ok(change.map_err(stream_error)?.filter(is_own).map(exported))
            }
        });
        array_members(others.chain(statuses.try_flatten()))
    }

    fn next_status_keys(&self) -> Vec<changes::ChangeKey> {
        let mut ids = self.exported.lock();
        let first = ids.len().saturating_sub(STEP);
        ids.drain(first..)
            .flat_map(status_bodies::keys_of)
            .collect()
    }

    async fn inbound(&self, before: Option<MessageId>) -> Answer<Step> {
        let mut records = inbound::of_person(
            self.api.rows(),
            (self.account, None),
            &self.addresses,
            before,
            STEP,
        )
        .await?;
        let next = records.last().map(|record| record.id);
        records.retain(|record| {
            let sender = record.message.sender.main_address();
            sender.is_some_and(|sender| self.is_own(&sender, record.received_at))
        });
        let files = files_of(&self.api, self.account, &self.url, &records).await?;
        let names = InstanceNames::of(&self.instances);
        let shown = |(record, file)| json!(show_inbound(record, &names, file));
        Ok((records.into_iter().zip(files).map(shown).collect(), next))
    }

    async fn outbound(&self, to: &Address, before: Option<MessageId>) -> Answer<Step> {
        let instances = self.instances.iter().map(|instance| instance.id).collect();
        let filter = ListFilter::of_person(self.account, instances, to.clone()).with_discarded();
        let page = self
            .api
            .queries()
            .list(ListRequest::new(filter, before, STEP))
            .await?;
        let (mut check, mut messages) = (self.codes.check(&self.api), Vec::new());
        let all = page.messages.iter();
        for record in all.filter(|record| self.is_own(to, record.stored_since())) {
            let instance = self
                .instances
                .iter()
                .find(|instance| instance.id == record.chunk.instance)
                .ok_or(ApiError::INTERNAL)?;
            let particulars = self.api.instances().particulars(instance, record).await?;
            let hides_code = check.hides(record).await?;
            let detail = show_message_detail(
                &self.api,
                record,
                Some(instance),
                None,
                particulars,
                None,
                hides_code,
            );
            messages.push(json!(detail));
            // Meta's own report of a failure may quote the code.
            if !hides_code || (detail.error.is_none() && detail.last_refusal.is_none()) {
                self.exported.lock().push(record.id());
            }
        }
        Ok((messages, page.next))
    }
}

/// Returns each address once.
fn addresses_of<'a>(tenures: impl Iterator<Item = &'a Tenure>) -> Vec<Address> {
    let mut seen = BTreeSet::new();
    let new = tenures.filter(|tenure| seen.insert(tenure.address.opt_out_key()));
    new.map(|tenure| tenure.address.clone()).collect()
}

/// Puts commas between values that are shown as JSON.
fn array_members(
    values: impl Stream<Item = Result<impl Display, StreamError>>,
) -> impl Stream<Item = Result<Bytes, StreamError>> {
    let mut comma = "";
    values.map_ok(move |value| format!("{}\n{value}", std::mem::replace(&mut comma, ",")).into())
}

fn stream_error(error: impl Into<ApiError>) -> StreamError {
    StreamError(error.into().error_code().label().to_owned())
}

fn show_person_request(mut request: OptOutRequest) -> PersonRequest {
    let (kind, scope) = match request.wish {
        Wish::Stop(scope) => (RequestKind::OptOut, Some(scope.into())),
        Wish::Start(scope) => (RequestKind::OptIn, Some(scope.into())),
        Wish::Erase => (RequestKind::Erasure, None),
        Wish::Leave => (RequestKind::NumberLeft, None),
        Wish::Return => (RequestKind::NumberRegained, None),
        Wish::PossibleStop(_) => (RequestKind::PossibleOptOut, None),
        Wish::Dismiss => (RequestKind::Dismissal, None),
        Wish::Mark => {
            let marks = Answers::parse(&request.reason.take().unwrap_or_default());
            if marks.is_empty() {
                (RequestKind::MarkEnded, None)
            } else {
                request.reason = Some(Vec::from_iter(marks.mark_columns()).join(", "));
                (RequestKind::Mark, Some(OptOutScope::Marketing))
            }
        }
    };
    PersonRequest {
        address: request.recipient.to_string(),
        kind,
        scope,
        source: request.source.as_str().into(),
        reason: request.reason,
        at: ApiTime(request.at),
    }
}
