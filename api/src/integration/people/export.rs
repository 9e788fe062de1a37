//! Route that gives all that an account holds about a person. The messages are read and sent in steps.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use bytes::Bytes;
use futures_util::{Stream, StreamExt, TryStreamExt, stream};
use serde::Serialize;
use serde_json::{Value, json};
use utoipa::ToSchema;
use zajil_actors::directory::Permission;
use zajil_actors::engine::{ListFilter, ListRequest};
use zajil_actors::inbound;
use zajil_model::address::Address;
use zajil_model::id::{AccountId, MessageId};
use zajil_model::instance::Instance;
use zajil_model::suppression::{OptOutRequest, Wish};

use super::named_person;
use crate::api_time::ApiTime;
use crate::auth::{Authorized, PersonalDataGrant};
use crate::envelope::{Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::contacts::Contact;
use crate::integration::inbound::{Inbound, files_of};
use crate::integration::message_views::{InstanceNames, MessageDetail, instances_of};
use crate::integration::upload::{StreamError, streamed};
use crate::request::{PathParam, RequestUrl};
use crate::state::ApiState;

/// Number of messages that are read at a time.
const STEP: usize = 200;

/// All that the account holds about a person.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PersonExport {
    /// The address that you asked for, and those that WhatsApp has reported together with it.
    addresses: Vec<String>,
    /// Contacts with their phone number.
    contacts: Vec<Contact>,
    /// Opt-outs, opt-ins and erasures.
    requests: Vec<PersonRequest>,
    /// Rows of lists that became no message.
    refused_rows: Vec<PersonRow>,
    /// Messages from the person, newest first. Their files are at `media.url`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = true)]
    inbound: Vec<Inbound>,
    /// Messages to each address, newest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = true)]
    outbound: Vec<MessageDetail>,
}

/// An opt-out, opt-in or erasure.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PersonRequest {
    /// Phone number or user id.
    address: String,
    /// `opt_out`, `opt_in` or `erasure`.
    kind: &'static str,
    /// The messages that it concerns.
    #[schema(format = "OptOutScope")]
    scope: Option<&'static str>,
    /// Who asked for it.
    #[schema(format = "OptOutSource")]
    source: String,
    /// The reason that you gave.
    reason: Option<String>,
    /// Time of the request.
    #[schema(value_type = String, format = DateTime)]
    at: ApiTime,
}

/// A refused row of a list.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PersonRow {
    /// Id of the batch.
    batch_id: u64,
    /// Texts by their column.
    cells: BTreeMap<String, String>,
}

/// Exports all that the account holds about a person.
///
/// An API key needs `manage_contacts` and `read_messages`, for all instances.
#[utoipa::path(
    get, path = "/{address}/export", operation_id = "export_person", tag = "People",
    params(
        ("address" = String, Path, description = "Phone number, with or without its +, or user id", example = "+966509876543"),
        ("country" = Option<String>, Query, description = "Country (ISO 3166) of a phone number without a country code. Default: the account's country"),
    ),
    responses((status = 200, body = Data<PersonExport>, description = "The data of the person."))
)]
pub(crate) async fn export_person(
    State(api): State<ApiState>,
    caller: Authorized<PersonalDataGrant>,
    PathParam(address): PathParam,
    url: RequestUrl,
) -> HandlerResult {
    if !caller.may(&[Permission::ReadMessages]) {
        return Err(ApiError::MissingPermission(
            Permission::ReadMessages.label(),
        ));
    }
    let (account, address) = (
        caller.account,
        named_person(&api, &caller, &address, &url).await?,
    );
    api.engine.people().ensure_indexed(account).await?;
    let export = Arc::new(Export {
        addresses: api
            .engine
            .opt_outs()
            .addresses_of(account, &address)
            .await?,
        instances: instances_of(&api, &caller).await?,
        api,
        account,
        url,
    });
    let fields = json!(export.without_messages().await?).to_string();
    caller
        .audit(&export.api, "person.exported", address.masked(), None)
        .await;
    let text = |text: &str| stream::iter([Ok(Bytes::from(text.to_owned()))]);
    let begin = format!(
        r#"{{"success":true,"data":{},"inbound":["#,
        &fields[..fields.len() - 1]
    );
    let recipients = export.addresses.iter().cloned().map(Some).collect();
    let body = text(&begin)
        .chain(Arc::clone(&export).messages(vec![None]))
        .chain(text(r#"],"outbound":["#))
        .chain(export.messages(recipients))
        .chain(text("]}}\n"));
    Ok(streamed("application/json", None, body))
}

struct Export {
    api: ApiState,
    account: AccountId,
    addresses: Vec<Address>,
    instances: Vec<Arc<Instance>>,
    url: RequestUrl,
}

/// Messages, and the id below which more may follow.
type Step = (Vec<Value>, Option<MessageId>);

impl Export {
    async fn without_messages(&self) -> Result<PersonExport, ApiError> {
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
        let contacts = engine
            .directory()
            .contacts_of(self.account, &self.addresses)
            .await?;
        let rows = engine
            .batches()
            .refused_of(self.account, &self.addresses)
            .await?
            .into_iter();
        Ok(PersonExport {
            addresses: self.addresses.iter().map(Address::to_string).collect(),
            contacts: contacts.into_iter().map(Contact::from).collect(),
            requests: requests.into_iter().map(PersonRequest::from).collect(),
            refused_rows: rows
                .map(|(batch, row)| PersonRow {
                    batch_id: batch.get(),
                    cells: row
                        .source
                        .cells
                        .into_iter()
                        .chain(row.source.fields)
                        .collect(),
                })
                .collect(),
            inbound: Vec::new(),
            outbound: Vec::new(),
        })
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
                let (messages, next) =
                    step.map_err(|error| StreamError(error.code().to_owned()))?;
                left.pop_if(|_| next.is_none());
                Ok(Some((stream::iter(messages).map(Ok), (export, left, next))))
            },
        );
        let mut comma = "";
        steps.try_flatten().map_ok(move |message| {
            format!("{}\n{message}", std::mem::replace(&mut comma, ",")).into()
        })
    }

    async fn inbound(&self, before: Option<MessageId>) -> Result<Step, ApiError> {
        let records = inbound::of_person(
            self.api.engine.rows(),
            (self.account, None),
            &self.addresses,
            before,
            STEP,
        )
        .await?;
        let files = files_of(&self.api, self.account, &self.url, &records).await?;
        let (names, next) = (
            InstanceNames::of(&self.instances),
            records.last().map(|it| it.id),
        );
        let shown = |(record, file)| json!(Inbound::new(record, &names, file));
        Ok((records.into_iter().zip(files).map(shown).collect(), next))
    }

    async fn outbound(&self, to: &Address, before: Option<MessageId>) -> Result<Step, ApiError> {
        let filter = ListFilter {
            instances: self.instances.iter().map(|it| it.id).collect(),
            recipient: Some(to.clone()),
            ..ListFilter::default()
        };
        let page = self
            .api
            .engine
            .queries()
            .list(ListRequest {
                filter,
                before,
                skip: 0,
                limit: STEP,
            })
            .await?;
        let mut messages = Vec::new();
        for record in &page.messages {
            let instance = self
                .instances
                .iter()
                .find(|it| it.id == record.chunk.instance)
                .ok_or(ApiError::Internal)?;
            let particulars = self
                .api
                .engine
                .instances()
                .particulars(instance, record)
                .await?;
            let detail = MessageDetail::new(&self.api, record, Some(instance), None, particulars);
            messages.push(json!(detail));
        }
        Ok((messages, page.next))
    }
}

impl From<OptOutRequest> for PersonRequest {
    fn from(request: OptOutRequest) -> Self {
        let (kind, scope) = match request.wish {
            Wish::Stop(scope) => ("opt_out", Some(scope.label())),
            Wish::Start(scope) => ("opt_in", Some(scope.label())),
            Wish::Erase => ("erasure", None),
        };
        Self {
            address: request.recipient.to_string(),
            kind,
            scope,
            source: request.source,
            reason: request.reason,
            at: ApiTime(request.at),
        }
    }
}
