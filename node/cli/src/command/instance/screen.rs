//! An instance for people: sentences instead of the structures of the API.

use zajil_contract::instances::{HoldShown, InstanceDetail, Pacing, WarningShown};

use crate::command::rate;
use crate::output::{self, Column, columns, shown, shown_time};

const COLUMNS: &[Column<InstanceDetail>] = columns! { |instance|
    "id" => instance.id,
    "name" => instance.instance_name,
    "session" => instance.connection_status,
    "reason" => instance.reason,
    "detail" => instance.session_detail,
    "ban" => instance.ban.as_ref().map(|ban| &ban.cause),
    "ban ends" => shown_time(instance.ban.as_ref().and_then(|ban| ban.until)),
    "ban page" => instance.ban.as_ref().map(|ban| &ban.url),
    "ban notice" => instance.ban.as_ref().map(|ban| &ban.notice),
    "phone number" => instance.phone_number,
    "first sync" => instance.first_sync.as_ref().map(|sync| {
        let states = format!("settings {}, history {}", sync.settings, sync.history);
        match &sync.remedy {
            Some(remedy) => format!("{states}. {remedy}"),
            None => states,
        }
    }),
    "transport" => instance.transport,
    "pacing" => pacing(&instance.pacing),
    "waiting" => match instance.depth.bulk {
        0 => shown(&instance.depth),
        _ => shown(&instance.depth) + " (bulk includes campaigns that have not started)",
    },
    "in flight" => instance.in_flight,
    "rate now" => output::pace(instance.rate_now),
    "paused" => instance.paused,
    "account" => instance.held.then_some("suspended"),
    "restrictions" => Vec::from_iter(instance.holds.iter().map(hold)),
    "cannot send" => instance.waiting.as_ref().map(|wait| &wait.message),
    "to do" => instance.waiting.as_ref().map(|wait| &wait.remedy),
    "marketing" => {
        let wait = instance.marketing_waiting.as_ref();
        wait.map(|wait| format!("{} {}", wait.message, shown(&wait.remedy)))
    },
    "waits until" => {
        let wait = instance.marketing_waiting.as_ref();
        shown_time(wait.and_then(|wait| wait.until))
    },
    "fault" => Vec::from_iter(instance.faults.iter().map(|fault| &fault.message)),
    "fault since" => shown_time(instance.faults.first().map(|fault| fault.since)),
    "remedy" => instance.faults.first().map(|fault| &fault.remedy),
    "last warning" => last_warning(instance).map(|warning| &warning.message),
    "warned" => shown_time(last_warning(instance).map(|warning| warning.at)),
    "advice" => last_warning(instance).map(|warning| &warning.remedy),
    "quality" => instance.quality,
    "messaging limit" => instance.messaging_limit.as_deref().map(messaging_limit),
    "first contacts" => instance.first_contacts.as_ref().map(|contacts| &contacts.used),
    "allowed a day" => instance.first_contacts.as_ref().map(|contacts| &contacts.limit),
    "WhatsApp quota" => instance.first_contacts.as_ref().map(|contacts| &contacts.quota),
    "new chats wait" => instance.first_contacts.as_ref().map(|contacts| &contacts.remedy),
    // Meta posts to this URL. It is not one of the account's webhooks.
    "callback URL" => instance.webhook_url,
    "created" => shown_time(instance.created_at),
    "not confirmed" => instance.missing,
};

pub(super) fn text(instance: &InstanceDetail) -> String {
    let mut fields = output::fields(instance, COLUMNS);
    let earlier = instance.channel_warnings.iter().flatten().skip(1);
    fields.extend(earlier.map(|warning| ("warning before", shown(&warning.message))));
    output::aligned(&fields)
}

fn last_warning(instance: &InstanceDetail) -> Option<&WarningShown> {
    instance.channel_warnings.as_ref()?.first()
}

fn messaging_limit(tier: &str) -> String {
    match tier.trim_start_matches("TIER_") {
        "UNLIMITED" => "none".to_owned(),
        people => format!("{} new people a day", people.replace('K', ",000")),
    }
}

fn pacing(pacing: &Pacing) -> String {
    let (burst, jitter, singles) = (pacing.burst, pacing.jitter, pacing.singles_percent);
    let rate = rate::describe(Some(&pacing.rate));
    let parts = [
        Some(if pacing.follows_channel {
            format!("follows WhatsApp's limit ({rate} until that is known)")
        } else {
            rate
        }),
        (burst > 1).then(|| format!("bursts of {burst}")),
        (jitter > 0.0).then(|| format!("jitter {}", shown(&jitter))),
        pacing.daily_cap.map(|cap| format!("at most {cap} a day")),
        (singles > 0).then(|| format!("{singles} % kept for single messages")),
    ];
    Vec::from_iter(parts.into_iter().flatten()).join(", ")
}

fn hold(hold: &HoldShown) -> String {
    let what = format!("{} {}", hold.scope, shown(&hold.template));
    let reason = hold.reason.as_str().replace('_', " ");
    let code = match hold.channel_code {
        0 => String::new(),
        code => format!(" (code {code})"),
    };
    let until = hold
        .next_attempt()
        .map(|at| format!(" until {}", shown_time(at)));
    format!(
        "{}: {reason}{code}{}",
        what.trim_end(),
        until.unwrap_or_default()
    )
}
