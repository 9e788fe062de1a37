//! Steps that all ways of sending a message share: look up data, and store messages.

use std::sync::Arc;

use zajil_actors::accept::AcceptRequest;
use zajil_actors::idempotency::Ticket;
use zajil_actors::runtime::ids::ReservedIds;
use zajil_contract::validate::ValidationReport;
use zajil_contract::words::Status;
use zajil_model::contacts::Contact;
use zajil_model::contacts::column::consent::{AskedColumns, StoredConsent};
use zajil_model::id::{AccountId, ContactId, RequestId, TemplateId};
use zajil_model::instance::Instance;
use zajil_model::message::template::{BindError, RenderError, Template};
use zajil_model::message::{
    DEFAULT_TTL_SECONDS, ExtraFields, Lane, Message, OnAmbiguous, Payload, Purpose, limits,
};
use zajil_model::opt_outs::suppression::Obstacle;
use zajil_model::people::address::Address;
use zajil_model::people::phone::Country;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;

use crate::auth::Caller;
use crate::call::{Context, Json, Reply};
use crate::edge::error::Answer;
use crate::edge::response;
use crate::instances::lookup::find_optional;
use crate::instances::waits::explain_obstacle;
use crate::state::ApiState;

pub(crate) mod channel_rules;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RecipientRef {
    Address(Address),
    Contact(ContactId),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum TextSource {
    /// Placeholders are filled only if there are values. Otherwise they are part of the text.
    Content(String, Vec<(String, String)>),
    Template(TemplateId, Vec<(String, String)>),
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct DeliveryOptions {
    pub(crate) send_at: Option<Timestamp>,
    /// Seconds, counted from `send_at` or acceptance.
    pub(crate) ttl: Option<u32>,
    pub(crate) on_ambiguous: OnAmbiguous,
    pub(crate) purpose: Option<Purpose>,
    /// Id of the message to quote.
    pub(crate) reply_to: Option<Box<str>>,
    pub(crate) link_preview: bool,
    pub(crate) extra_fields: Option<Box<ExtraFields>>,
    pub(crate) is_login_code: bool,
}

impl DeliveryOptions {
    /// Reports a `send_at` that is too far ahead, or so far back that the message has expired.
    pub(crate) fn check_due(&self, context: SendContext, report: &mut ValidationReport) {
        let ttl = self.ttl.unwrap_or(context.ttl);
        if let Some(due) = self.send_at {
            report.add_all(limits::check_due("send_at", due, ttl, context.now).err());
        }
    }
}

/// Defaults for fields that a message omits.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SendContext {
    pub(crate) now: Timestamp,
    /// For phone numbers without a country code.
    pub(crate) country: Option<Country>,
    /// In seconds.
    pub(crate) ttl: u32,
    pub(crate) on_ambiguous: OnAmbiguous,
}

impl SendContext {
    pub(crate) async fn of(caller: &Caller) -> Answer<Self> {
        let defaults = caller.directory().defaults(caller.account).await?;
        Ok(Self {
            now: caller.now(),
            country: defaults.country,
            ttl: DEFAULT_TTL_SECONDS,
            on_ambiguous: defaults.on_ambiguous,
        })
    }
}

/// Finds an instance. Reports an error if the caller has no such instance, unless the field already
/// has an error.
pub(crate) async fn find_instance(
    caller: &Caller,
    named: Option<&str>,
    report: &mut ValidationReport,
) -> Answer<Option<Arc<Instance>>> {
    let Some(named) = named else { return Ok(None) };
    let instance = find_optional(caller, named).await?;
    if instance.is_none() && !report.has("instance") {
        report.add_error("instance", problem::instance_unknown());
    }
    Ok(instance)
}

/// Finds the address of a recipient, and the contact if it is named by its id. Reports an error if
/// the contact is unknown, or its person has left the phone number.
pub(crate) async fn find_address(
    caller: &Caller,
    target: Option<RecipientRef>,
    report: &mut ValidationReport,
) -> Answer<(Option<Address>, Option<Box<Contact>>)> {
    match target {
        None => Ok((None, None)),
        Some(RecipientRef::Address(address)) => Ok((Some(address), None)),
        Some(RecipientRef::Contact(id)) => {
            let contact = caller.contacts().get(caller.account, id).await?;
            let set = caller
                .opt_outs()
                .list()
                .suppressions(caller.account)
                .await?;
            match &contact {
                None => report.add_error("contact_id", problem::contact_unknown()),
                Some(contact) if set.has_left(&contact.phone.into(), contact.has_phone_since()) => {
                    report.add_error("contact_id", problem::contact_moved());
                }
                Some(_) => {}
            }
            let found = contact.map(|contact| (contact.phone.into(), Box::new(contact)));
            Ok(found.unzip())
        }
    }
}

/// Judges the contacts of a request. It reads the account's declared columns at most once.
#[derive(Debug, Default)]
pub(crate) struct ContactConsent(Option<Box<AskedColumns>>);

impl ContactConsent {
    /// Whether the message is marketing that a campaign would not send to this contact.
    pub(crate) async fn refuses(
        &mut self,
        caller: &Caller,
        contact: Option<&Contact>,
        purpose: Purpose,
    ) -> Answer<bool> {
        let Some(contact) = contact.filter(|_| purpose == Purpose::Marketing) else {
            return Ok(false);
        };
        let asked = match self.0.take() {
            Some(asked) => asked,
            None => Box::new(caller.contacts().asked_columns(caller.account).await?),
        };
        let asked = self.0.insert(asked);
        Ok(!StoredConsent::allows_marketing(contact, asked))
    }
}

/// Refuses a recipient whose opt-out, possible opt-out or mark covers the purpose.
pub(crate) async fn require_consent(
    api: &ApiState,
    account: AccountId,
    recipient: &Address,
    purpose: Purpose,
) -> Answer<()> {
    let opt_outs = api.opt_outs().list().suppressions(account).await?;
    if opt_outs.suppresses(recipient, purpose) {
        api.opt_outs().await_starts(account).await;
    }
    let problem = match opt_outs.obstacle(recipient, purpose) {
        None => return Ok(()),
        Some(Obstacle::OptOut) => problem::recipient_suppressed(),
        Some(Obstacle::Undecided) => problem::recipient_undecided(),
        Some(Obstacle::Mark(_)) => problem::recipient_marked(),
    };
    Err(problem.into())
}

/// Returns the error for a field with a recipient who does not get a message.
pub(crate) fn obstacle_error(obstacle: Obstacle) -> Problem {
    match obstacle {
        Obstacle::OptOut => problem::opted_out(),
        Obstacle::Undecided => problem::possibly_opted_out(),
        Obstacle::Mark(_) => problem::marked(),
    }
}

/// Returns the text of a message. Reports an error if its template is unknown or a value is
/// missing.
pub(crate) async fn find_content(
    caller: &Caller,
    text: Option<TextSource>,
    report: &mut ValidationReport,
) -> Answer<Option<Box<str>>> {
    let (id, variables) = match text {
        None => return Ok(None),
        Some(TextSource::Content(content, variables)) => {
            return Ok(fill_content(content, &variables, report));
        }
        Some(TextSource::Template(id, variables)) => (id, variables),
    };
    let Some(template) = caller.directory().template(caller.account, id).await? else {
        report.add_error("template_id", problem::unknown_stored_template());
        return Ok(None);
    };
    Ok(render_template(
        &Template::parse(&template.content),
        &variables,
        report,
    ))
}

/// Fills the placeholders of a text, if there are values. Otherwise returns it unchanged.
pub(crate) fn fill_content(
    content: String,
    variables: &[(String, String)],
    report: &mut ValidationReport,
) -> Option<Box<str>> {
    if variables.is_empty() {
        return Some(content.into_boxed_str());
    }
    render_template(&Template::parse(&content), variables, report)
}

/// Fills a template. Reports an error if a value is missing or the result cannot be sent.
pub(crate) fn render_template(
    template: &Template,
    variables: &[(String, String)],
    report: &mut ValidationReport,
) -> Option<Box<str>> {
    let names: Vec<&str> = variables.iter().map(|(name, _)| name.as_str()).collect();
    let value = |at: usize| variables.get(at).map(|(_, value)| value.as_str());
    let content = match template.bind(&names) {
        Ok(bound) => bound.render(value).map_err(|error| error.problem()),
        Err(BindError::Unfilled(names)) => Err(RenderError::Missing(names).problem()),
        Err(error @ BindError::Ambiguous { .. }) => Err(error.problem()),
    };
    match content {
        Ok(content) => Some(content.into_boxed_str()),
        Err(error) => {
            report.add_error("template_variables", problem::template_not_filled(error));
            None
        }
    }
}

pub(crate) fn message(
    recipient: Address,
    payload: Payload,
    delivery: DeliveryOptions,
    client_ref: Option<Box<str>>,
) -> Message {
    let payload = match payload {
        Payload::Text(text) if delivery.link_preview => Payload::TextWithPreview(text),
        other => other,
    };
    Message {
        recipient,
        payload,
        send_at: delivery.send_at,
        ttl_seconds: delivery.ttl.unwrap_or(DEFAULT_TTL_SECONDS),
        client_ref,
        copied_from: None,
        on_ambiguous: delivery.on_ambiguous,
        purpose: delivery.purpose,
        reply_to: delivery.reply_to,
        list_position: None,
        origin_at: None,
        copy_of: None,
        extra_fields: delivery.extra_fields,
        is_login_code: delivery.is_login_code,
        last_seen: None,
        has_token: false,
    }
}

/// Warns if the message will wait for a person, or is a login code that will expire in the queue.
pub(crate) async fn warn_of_obstacle(call: &Context, instance: &Arc<Instance>, message: &Message) {
    if let Some(wait) = call.instances().obstacle(instance, message).await {
        let (reason, remedy) = explain_obstacle(call, instance, &wait);
        call.warn([problem::queued_behind_hold(reason.to_string(), remedy)]);
    }
}

/// Returns the status of a newly accepted message: `scheduled` or `pending`.
pub(crate) fn first_status(send_at: Option<Timestamp>, created_at: Timestamp) -> Status {
    let scheduled = limits::is_scheduled(send_at, created_at);
    if scheduled {
        Status::Scheduled
    } else {
        Status::Pending
    }
}

#[derive(Debug)]
pub(crate) struct SendPlan {
    pub(crate) instance: Arc<Instance>,
    pub(crate) lane: Lane,
    pub(crate) messages: Vec<Message>,
    /// Whether the messages get a `batch_id`.
    pub(crate) bulk: bool,
    /// Size of the request in bytes.
    pub(crate) bytes: usize,
}

/// Accepts messages. A response means that they are stored durably.
pub(crate) async fn accept<T>(
    call: &Context,
    ticket: Option<Ticket>,
    plan: SendPlan,

    answer: impl Fn(&ReservedIds) -> Json<T>,
) -> Answer<Reply<T>> {
    let SendPlan {
        instance,
        lane,
        messages,
        bulk,
        bytes,
    } = plan;
    let request = RequestId(rand::random());
    let accept_request = AcceptRequest {
        instance,
        lane,
        messages,
        request,
        bytes,
    };
    let (acceptor, status) = (call.acceptor(), call.status());
    let answer = |reserved: &ReservedIds| {
        *call.message_ids.lock() = Some(reserved.into());
        answer(reserved).0
    };
    let body = match ticket {
        None => answer(&acceptor.send(accept_request, bulk).await?),
        Some(ticket) => {
            let sent =
                acceptor.send_with_key(ticket, accept_request, bulk, status.as_u16(), answer);
            sent.await?
        }
    };
    Ok(Reply::unchecked(response::raw_json(status, body)))
}
