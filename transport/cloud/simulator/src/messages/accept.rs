//! Accepts or refuses a message, and plans its statuses.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::faults::{MessageFaults, OVERTAKING, Planned};
use super::message::{Message, Step};
use super::person::Person;
use super::{content, template};
use crate::callbacks::Update;
use crate::deviation::Deviation;
use crate::dice::{Dice, fingerprint};
use crate::graph::ApiError;
use crate::script::Fault;
use crate::simulator::Simulator;

#[derive(Debug)]
pub(super) struct Accepted {
    pub(super) message: Arc<Message>,
    pub(super) faults: MessageFaults,
    plan: Vec<Planned>,
}

/// Checks a message: first its content, then fault rules, then limits.
pub(super) fn accept(
    simulator: &Simulator,
    phone_number_id: &str,
    request: &Value,
    is_marketing_api: bool,
) -> Result<Accepted, ApiError> {
    let number = simulator.number(phone_number_id)?;
    if !simulator.is_registered(number) {
        return Err(ApiError::new(133_010));
    }
    let mut person = recipient(request)?;
    let category = match check_content(simulator, number, request, &person)? {
        "marketing" => marketing_category(simulator, request, is_marketing_api)?,
        _ if is_marketing_api => return Err(ApiError::new(134_100)),
        category => category,
    };
    check_messaging_account(simulator, request)?;
    simulator.check_restrictions(category != "service")?;
    let mut faults = select_faults(simulator, number, request, &person);
    if simulator.cannot_pay(category != "service") {
        faults.add(Fault::Failed { code: 131_042 });
    }
    if lacks_file(simulator, number, request) {
        faults.add(Fault::Failed { code: 131_053 });
    }
    faults.refusal()?;
    let script = simulator.script.read().clone();
    let mut limits = script.limits;
    limits.per_second = simulator.setup.read().per_second(limits.per_second);
    // Meta's limit counts the people to whom messages are delivered.
    limits.people_a_day = limits.people_a_day.filter(|_| faults.reaches());
    simulator.limiter.lock().admit(
        &limits,
        simulator.clock.mono(),
        number,
        &person,
        category == "service",
    )?;
    if faults.has(Fault::NumberHidden) {
        person.phone = None;
    }
    let plan = faults.plan(&script.statuses, request["type"] == "reaction");
    let message = Arc::new(Message {
        wamid: simulator.wamids.next(&person.address()),
        number,
        person,
        callback: request["biz_opaque_callback_data"]
            .as_str()
            .filter(|_| !simulator.deviates(Deviation::NoCallbackData))
            .map(Into::into),
        shows_pricing: !simulator.deviates(Deviation::NoPricing),
        cost: script.cost.clone(),
        category,
        steps: steps(simulator, &plan),
        reported: faults.has(Fault::StatusFirst).then(CancellationToken::new),
    });
    simulator.history.lock().add(message.clone());
    Ok(Accepted {
        message,
        faults,
        plan,
    })
}

/// Returns the recipient. If the request has a phone number and a user id, the number counts.
pub(super) fn recipient(request: &Value) -> Result<Person, ApiError> {
    let person = match (request["to"].as_str(), request["recipient"].as_str()) {
        (Some(number), _) => Person::with_phone(number),
        (None, Some(id)) => Person::with_user_id(id),
        (None, None) => {
            return Err(ApiError::with_details(
                131_008,
                "Parameter 'to' is required",
            ));
        }
    };
    person.ok_or_else(|| ApiError::with_details(131_009, "Parameter 'to' is not a valid number"))
}

/// Checks the content of a message and returns its price category.
fn check_content(
    simulator: &Simulator,
    number: u32,
    request: &Value,
    person: &Person,
) -> Result<&'static str, ApiError> {
    if request["messaging_product"] != "whatsapp" {
        let details = "Parameter 'messaging_product' must be 'whatsapp'";
        return Err(ApiError::with_details(100, details));
    }
    let callback = request["biz_opaque_callback_data"].as_str();
    if callback.is_some_and(|data| data.chars().count() > 512) {
        let details = "Parameter 'biz_opaque_callback_data' must be at most 512 characters";
        return Err(ApiError::with_details(131_009, details));
    }
    let kind = request["type"].as_str().unwrap_or("text");
    content::check(kind, request)?;
    if let Some((kind, id)) = file(request)
        && !simulator.deviates(Deviation::LateFileError)
    {
        check_file(simulator, number, kind, id)?;
    }
    let category = if kind == "template" {
        let template = template::check(&simulator.templates.read(), &request["template"]);
        let template = template.map_err(|error| match error.code {
            132_000 if simulator.deviates(Deviation::OtherParameterCode) => ApiError::new(100),
            _ => error,
        })?;
        template.category()
    } else {
        free_form_category(request)?
    };
    if category == "authentication" && person.phone.is_none() {
        return Err(ApiError::new(131_062));
    }
    Ok(category)
}

/// Returns the price category of a marketing template, which depends on the route that takes it.
fn marketing_category(
    simulator: &Simulator,
    request: &Value,
    is_marketing_api: bool,
) -> Result<&'static str, ApiError> {
    let named = &request["template"];
    let [name, language] =
        [&named["name"], &named["language"]["code"]].map(|text| text.as_str().unwrap_or_default());
    let has_max_price = (simulator.templates.read().find(name, language))
        .is_some_and(|template| template.0["optimization_spec"]["bid_amount"].is_number());
    let setup = simulator.setup.read();
    let refusal = match (has_max_price, setup.requires_marketing_api) {
        (true, _) => Some(131_061),
        (false, is_required) => is_required.then_some(131_063),
    };
    let may_fall_back = refusal.is_none() && request["product_policy"] != "STRICT";
    match (is_marketing_api, refusal) {
        (true, _) if setup.has_joined_marketing_api && has_max_price => {
            Ok("marketing_lite_dynamic")
        }
        (true, _) if setup.has_joined_marketing_api => Ok("marketing_lite"),
        (true, _) if !may_fall_back => Err(ApiError::new(134_102)),
        (_, Some(code)) => Err(ApiError::new(code)),
        (_, None) => Ok("marketing"),
    }
}

fn check_messaging_account(simulator: &Simulator, request: &Value) -> Result<(), ApiError> {
    let accounts = &simulator.setup.read().messaging_accounts;
    let named = &request["messaging_account_id"];
    if accounts.len() < 2 || accounts.iter().any(|id| named == id) {
        return Ok(());
    }
    let details = "Parameter 'messaging_account_id' must name a Messaging account of the number";
    Err(ApiError::with_details(100, details))
}

/// Returns the price category of a message without a template. With Direct Send, the request names
/// it, and the message needs no open window.
fn free_form_category(request: &Value) -> Result<&'static str, ApiError> {
    let named = request["category"].as_str().unwrap_or("service");
    let mut all = ["authentication", "service", "utility"].into_iter();
    match all.find(|category| category.eq_ignore_ascii_case(named)) {
        None => Err(ApiError::with_details(
            100,
            "Parameter 'category' is unknown",
        )),
        Some("service") if !request["ttl_seconds"].is_null() => Err(ApiError::with_details(
            100,
            "Parameter 'ttl_seconds' needs Direct Send",
        )),
        Some(category) => Ok(category),
    }
}

/// Returns the kind and the id of the uploaded file in a message, or in its header.
pub(super) fn file(request: &Value) -> Option<(&str, &str)> {
    let header = template::header_parameter(&request["template"]);
    let holder = header
        .or(request["interactive"].get("header"))
        .unwrap_or(request);
    let kind = holder["type"].as_str()?;
    Some((kind, holder[kind]["id"].as_str()?))
}

/// Meta fetches a link only after it has accepted the message. Those under `.invalid` are dead.
fn lacks_file(simulator: &Simulator, number: u32, request: &Value) -> bool {
    if let Some((kind, id)) = file(request) {
        let is_late = simulator.deviates(Deviation::LateFileError);
        return is_late && check_file(simulator, number, kind, id).is_err();
    }
    let holder = template::header_parameter(&request["template"]).unwrap_or(request);
    let link = holder[holder["type"].as_str().unwrap_or_default()]["link"].as_str();
    link.is_some_and(|link| link.contains(".invalid/"))
}

/// Checks that the number has uploaded the file of a message.
fn check_file(simulator: &Simulator, number: u32, kind: &str, id: &str) -> Result<(), ApiError> {
    let file = simulator.media.lock().find(id);
    if file.is_some_and(|file| file.number == number) {
        return Ok(());
    }
    let details =
        format!("Param {kind}['id'] is not a valid whatsapp business account media attachment ID");
    Err(ApiError::with_details(100, details))
}

fn select_faults(
    simulator: &Simulator,
    number: u32,
    request: &Value,
    person: &Person,
) -> MessageFaults {
    let nth = simulator.count_send(number);
    let script = simulator.script.read().clone();
    let callback = request["biz_opaque_callback_data"].as_str();
    let message = callback.map_or_else(|| request.to_string(), str::to_owned);
    let message = fingerprint(&[&number.to_string(), &person.address(), &message]);
    let attempt = simulator.attempts.lock().count(message);
    let dice = Dice::new(simulator.seed, message, attempt);
    MessageFaults::select(&script, dice, person, nth, attempt)
}

fn steps(simulator: &Simulator, plan: &[Planned]) -> Box<[Step]> {
    let now = simulator.clock.now();
    let step = |planned: &Planned| Step {
        status: planned.status,
        at: now + planned.happens,
        code: planned.code,
        reported: false.into(),
    };
    plan.iter().map(step).collect()
}

impl Accepted {
    pub(super) fn schedule(&self, simulator: &Simulator) {
        let now = simulator.clock.mono();
        let repeat_after = self
            .faults
            .has(Fault::StatusesDoubled)
            .then_some(OVERTAKING);
        for (index, planned) in self.plan.iter().enumerate() {
            for delay in [Some(Duration::ZERO), repeat_after].into_iter().flatten() {
                let update = Update::Status(self.message.clone(), index);
                simulator
                    .callbacks
                    .push(now + planned.reported + delay, update);
            }
        }
    }

    pub(super) fn response(&self, request: &Value) -> Value {
        let person = &self.message.person;
        let input = [&request["to"], &request["recipient"]];
        let mut contact = json!({
            "input": input.into_iter().find(|value| value.is_string()),
            "user_id": person.user_id,
        });
        if let Some(phone) = &person.phone {
            contact["wa_id"] = json!(phone);
        }
        let mut message = json!({"id": self.message.wamid});
        if request["type"] == "template" {
            message["message_status"] = json!(if self.faults.has(Fault::HeldThenDropped) {
                "held_for_quality_assessment"
            } else {
                "accepted"
            });
        }
        json!({"messaging_product": "whatsapp", "contacts": [contact], "messages": [message]})
    }
}
