//! `zajil person`: shows, exports or erases the data of one person, or ends their mark.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};
use clap::{Args, Subcommand};
use serde_json::{Value, json};
use zajil_contract::batches::PersonInBatch;
use zajil_contract::opt_outs::Suppression;
use zajil_contract::page::MAX_PER_PAGE;
use zajil_contract::people::{
    ErasePerson, Erasure, ExportPerson, GetPerson, PersonDetail, PersonMessage, ReplyWindow,
    UnmarkPerson,
};
use zajil_contract::route::Call;
use zajil_contract::time::ApiTime;
use zajil_contract::words::FailureReason;
use zajil_tasks::boxed;

use super::download::{Readers, download};
use super::list_file::explain;
use super::{SharedArgs, at_least_one, connect_with_key, examples, lookup};
use crate::client::{Client, NodeClient};
use crate::input;
use crate::output::{self, Column, columns, shown, shown_time};
use crate::settings::Settings;

/// Delay from which a reply is shown with the time of its writing. That has only whole seconds, so
/// a quick answer would seem to come before its question.
const LATE: Duration = Duration::from_secs(5);

const MESSAGE_COLUMNS: &[Column<PersonMessage>] = columns! { |message|
    "id" => message.id,
    "time" => shown_time(time_of(message)),
    "direction" => message.direction,
    "number" => message.instance.name,
    "status" => if message.echo {
        "echo".to_owned()
    } else if message.skipped {
        "skipped".to_owned()
    } else {
        shown(&message.status)
    },
    "type" => message.message_type,
    "content" => message.content,
};

const ERASED: &[Column<Erasure>] = columns! { |erasure|
    "erased" => shown_time(erasure.erased_at),
    "messages to them" => erasure.outbound,
    "cancelled" => erasure.cancelled,
    "messages from them" => erasure.inbound,
    "contacts" => erasure.contacts,
    "opted out" => erasure.opted_out,
    "not confirmed" => erasure.missing,
};

/// Subcommands of `zajil person`.
#[derive(Debug, Subcommand)]
pub enum PersonAction {
    /// Show a person's opt-outs, open 24-hour windows and latest messages, and why they get no
    /// marketing. The messages are listed oldest first.
    #[command(after_help = examples(&[
        "zajil person show +966501234567",
        "zajil person show +966501234567 --campaign guests",
    ]))]
    Show {
        /// The person.
        #[command(flatten)]
        person: Person,
        /// Maximum number of messages.
        #[arg(long, default_value_t = 50, value_parser = at_least_one())]
        limit: u32,
        /// Name or id of a campaign. Also show why that campaign has left the person out, and which
        /// of its conditions their contact fails now.
        #[arg(long)]
        campaign: Option<String>,
    },
    /// End a person's mark, so that a status or tag such as `Blocked` no longer stops their
    /// marketing. That status or tag is also removed from their contact. Opt-outs stay.
    #[command(after_help = examples(&["zajil person unmark +966501234567"]))]
    Unmark(Person),
    /// Export all data that the account has about a person, as JSON.
    #[command(after_help = examples(&["zajil person export +966501234567 sara.json"]))]
    Export {
        /// The person.
        #[command(flatten)]
        person: Person,
        /// File to create, or `-` for standard output [default: -].
        file: Option<PathBuf>,
    },
    /// Erase a person's data and cancel their waiting messages. If the person has opted out, the
    /// opt-out is kept. No request returns erased data, but it stays on the disk for some months.
    #[command(after_help = examples(&["zajil person erase +966501234567"]))]
    Erase {
        /// The person.
        #[command(flatten)]
        person: Person,
        /// Do not ask for confirmation. Scripts are never asked.
        #[arg(long, short)]
        yes: bool,
    },
}

#[derive(Args, Debug)]
pub struct Person {
    /// Phone number in any notation, or WhatsApp user id.
    pub address: String,
    /// Country to assume if the phone number has no country code, such as SA [default: the
    /// account's country].
    #[arg(long)]
    pub country: Option<String>,
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: SharedArgs<PersonAction>) -> Result<()> {
    let (client, json) = (
        connect_with_key(settings, &args.target, args.access)?,
        args.target.json,
    );
    match args.action {
        PersonAction::Show {
            person,
            limit,
            campaign,
        } => {
            let mut call = GetPerson::call(person.address).country(person.country);
            if let Some(named) = campaign {
                call = call.batch_id(lookup::campaign(&client, &named).await?.first);
            }
            let (person, value) = read(&client, call, limit as usize).await?;
            output::print_either(&value, &describe(person), json)?;
        }
        PersonAction::Unmark(Person { address, country }) => {
            let call = UnmarkPerson::call(&address).country(country);
            client.call(call).await?;
            output::print_done(&format!("the mark of {address} has ended"), json)?;
        }
        PersonAction::Export { person, file } => {
            let call = ExportPerson::call(person.address).country(person.country);
            download(&client, call, file.as_deref(), Readers::Owner).await?;
        }
        PersonAction::Erase { person, yes } => {
            let question = format!("Erase {}? This cannot be undone.", person.address);
            ensure!(
                yes || json || !input::has_person() || input::confirm(&question)?,
                "nothing was erased"
            );
            let lookup = GetPerson::call(person.address.clone()).country(person.country.clone());
            let call = ErasePerson::call(person.address).country(person.country);
            let erasure = client.call(call).await?;
            output::print_record(&erasure, ERASED, json)?;
            output::warnings(&erasure);
            if !erasure.data.opted_out && !json {
                // The erasure is done, also if the key may not look people up.
                let found = client.call(lookup).await.ok();
                let reaching = if found.is_some_and(|reply| !reply.data.no_marketing.is_empty()) {
                    "a mark or a possible opt-out stops marketing, but service messages"
                } else {
                    "new messages"
                };
                output::warning(&format!(
                    "{reaching} reach this person, unless you run `zajil opt-out create PHONE`"
                ));
            }
        }
    }
    Ok(())
}

/// Returns the person with up to `limit` messages, also as JSON.
async fn read(
    client: &NodeClient,
    call: Call<GetPerson>,
    limit: usize,
) -> Result<(PersonDetail, Value)> {
    let (mut messages, mut values, mut cursor) = (Vec::new(), Vec::new(), None::<String>);
    loop {
        let wanted = (limit - messages.len()).min(MAX_PER_PAGE as usize);
        let mut page = client
            .call(call.clone().per_page(wanted).cursor(cursor))
            .await?;
        messages.append(&mut page.data.messages);
        values.extend(output::items(&page, "messages"));
        cursor = page.data.next_cursor.take();
        if cursor.is_none() || messages.len() >= limit {
            let value = output::merged(page.json(), json!({ "messages": values }));
            return Ok((
                PersonDetail {
                    messages,
                    ..page.data
                },
                value,
            ));
        }
    }
}

fn describe(person: PersonDetail) -> String {
    let opt_out = |entry: &Suppression| {
        let (scope, source) = (shown(&entry.scope), shown(&entry.source));
        format!("{scope}, by {source} at {}", shown_time(entry.created_at))
    };
    let window = |window: &ReplyWindow| {
        let until = shown_time(window.open_until);
        format!("{} until {until}", shown(&window.instance.name))
    };
    let joined = |texts: Vec<String>| Some(texts.join("; ")).filter(|all| !all.is_empty());
    let possible = person.possible_opt_out.as_ref().map(|possible| {
        let at = shown_time(possible.written_at);
        format!("possibly, by reply at {at} (`zajil opt-out confirm` or `dismiss` decides)")
    });
    let opt_outs = joined(
        person
            .opt_outs
            .iter()
            .map(opt_out)
            .chain(possible)
            .collect(),
    );
    let capped = if person.capped_by_simulation {
        "marketing  skipped only on simulated numbers: their messages have filled the cap\n"
    } else if person.capped {
        "marketing  skipped: the cap of the account is reached\n"
    } else {
        ""
    };
    let reasons = person.no_marketing.iter();
    let reasons = reasons.map(|reason| format!("marketing  stopped: {}\n", shown(&reason.message)));
    let reasons = String::from_iter(reasons);
    let moved = person.moved_to.as_ref();
    let moved = moved.map_or_default(|new| format!("moved to   {}\n", shown(new)));
    let windows = joined(person.windows.iter().map(window).collect());
    let campaign = person.batch.as_ref().map_or_default(describe_campaign);
    let messages = match &oldest_first(person.messages)[..] {
        [] => "no messages\n".to_owned(),
        messages => output::table(messages, MESSAGE_COLUMNS),
    };
    format!(
        "addresses  {}\n{moved}opted out  {}\nwindow     {}\n{reasons}{capped}{campaign}\n{messages}",
        shown(&person.addresses),
        opt_outs.as_deref().unwrap_or("no"),
        windows.as_deref().unwrap_or("closed"),
    )
}

fn describe_campaign(batch: &PersonInBatch) -> String {
    let (name, count) = (
        shown(&batch.name),
        if batch.has_message { "a" } else { "no" },
    );
    let mut text = format!("campaign   {name} has {count} message for this person\n");
    for row in &batch.refused {
        text += &format!("refused    line {}: {}\n", shown(&row.line), explain(row));
    }
    for row in &batch.left_out {
        text += &format!(
            "left out   line {}: {}\n",
            shown(&row.line),
            shown(&row.reason)
        );
    }
    let verdict = match &batch.reason {
        _ if !batch.takes_contacts => return text,
        None if batch.has_message => "matches the audience now".to_owned(),
        None => "matches the audience now, but got no message when the recipients were copied"
            .to_owned(),
        Some(FailureReason::ContactDeleted) => "does not exist".to_owned(),
        Some(FailureReason::LeftGroup) => "is in none of the campaign's groups".to_owned(),
        Some(FailureReason::Excluded) => "is excluded".to_owned(),
        Some(FailureReason::NoConsent) => "has not agreed to these messages".to_owned(),
        Some(FailureReason::NotInFilter) => format!("fails {} now", shown(&batch.unmet_conditions)),
        Some(FailureReason::InvalidValues) => "has a value that the message cannot use".to_owned(),
        Some(other) => shown(other),
    };
    format!("{text}contact    {verdict}\n")
}

/// The API returns the newest message first.
fn oldest_first(mut messages: Vec<PersonMessage>) -> Vec<PersonMessage> {
    messages.reverse();
    messages.sort_by_key(time_of);
    messages
}

/// Returns the time of a message. For a reply that has arrived late, that is when it was written.
fn time_of(message: &PersonMessage) -> ApiTime {
    let is_late = |written: &ApiTime| message.created_at.0.since(written.0) > LATE;
    message
        .written_at
        .filter(is_late)
        .unwrap_or(message.created_at)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::sample;

    fn at(time: &str) -> String {
        format!("2027-01-15T{time}Z")
    }

    fn message(id: u64, content: &str, created: &str, written: Option<&str>) -> PersonMessage {
        sample(json!({
            "id": id, "direction": "inbound", "instance": { "id": 1, "name": "shop" },
            "message_type": "text", "content": content, "created_at": at(created),
            "written_at": written.map(at),
        }))
    }

    #[test]
    fn conversation_is_shown_in_order_and_as_plain_text() {
        let noon = "12:00:00";
        let person = sample(json!({
            "addresses": ["+966501234567", "SA.1"],
            "opt_outs": [
                {"phone_number": "SA.1", "scope": "all", "source": "reply", "created_at": at(noon)},
            ],
            "no_marketing": [{ "code": "stopped_by_mark", "values": {}, "message": "Marked." }],
            "windows": [],
            "messages": [message(2, "\u{1b}[31mSTOP\n", noon, None), message(1, "Hello", noon, None)],
        }));

        let shown = describe(person);

        let head = "addresses  +966501234567, SA.1\nopted out  all, by reply at 2027-01-15 12:00";
        assert!(shown.starts_with(head), "{shown}");
        let end = "\nwindow     closed\nmarketing  stopped: Marked.\n";
        assert!(shown.contains(end), "{shown}");
        assert!(shown.find("Hello").unwrap() < shown.find("\\u{1b}[31mSTOP\\n").unwrap());
    }

    #[test]
    fn campaign_names_the_line_and_the_failed_condition() {
        let batch = sample(json!({
            "batch_id": 7, "name": "Dues", "has_message": false, "refused": [],
            "left_out": [{ "line": 4, "reason": "duplicate" }],
            "takes_contacts": true, "reason": "not_in_filter", "unmet_conditions": ["Due>0"],
        }));

        assert_eq!(
            describe_campaign(&batch),
            "campaign   Dues has no message for this person\nleft out   line 4: duplicate\n\
             contact    fails Due>0 now\n"
        );
    }

    #[test]
    fn late_reply_has_its_place_by_the_time_of_writing() {
        let sorted = oldest_first(vec![
            message(1, "", "12:00:09.0", Some("10:00:00.0")),
            message(3, "", "12:00:00.9", Some("12:00:00.0")),
            message(2, "", "12:00:00.1", None),
        ]);

        assert!(sorted.iter().map(|message| message.id).eq([1, 2, 3]));
        assert_eq!(time_of(&sorted[0]).to_string(), at("10:00:00.000000"));
    }
}
