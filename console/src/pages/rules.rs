//! Sending hours, rate and automatic pauses: one form for an account and for a campaign.

use askama::Template;
use zajil_contract::accounts::{AccountSettings, AccountSettingsChange, GetAccount, UpdateAccount};
use zajil_contract::batches::{
    AutoPauseRules, BatchSummary, SendingHours, SendingHoursFields, SendingWindow,
    SendingWindowFields,
};
use zajil_contract::instances::{Rate, RateFields};
use zajil_contract::route::Fields;
use zajil_contract::words::RateUnit;

use crate::failure::Outcome;
use crate::form::{Form, latin_digits};
use crate::view::OrEmpty;
use crate::view::field::Field;
use crate::visit::Visit;

/// In the order of the form.
pub(crate) const DAYS: [&str; 7] = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

/// The time zone that stands for the local time of each recipient.
pub(crate) const RECIPIENT_ZONE: &str = "recipient";

/// What the form begins with.
pub(crate) struct Rules<'a> {
    pub(crate) sending_hours: Option<&'a SendingHours>,
    pub(super) rate: Option<&'a Rate>,
    pub(super) auto_pause: Option<&'a AutoPauseRules>,
    pub(super) has_rows: bool,
}

#[derive(Template)]
#[template(path = "settings/rules.html")]
struct RulesPage<'a> {
    visit: &'a Visit,
    account: AccountSettings,
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let account = visit.get(GetAccount::call()).await?;
    visit.render(&RulesPage { visit, account })
}

/// A rule that is switched off is sent as `null`, which removes it.
pub(crate) async fn change(visit: &Visit) -> Outcome {
    let change = AccountSettingsChange::fields()
        .sending_hours(entered_hours(&visit.form))
        .rate(entered_rate(&visit.form))
        .auto_pause(entered_pause(&visit.form));
    let call = UpdateAccount::call(change);
    visit.submit(call, "change", visit.path()).await
}

pub(crate) fn entered_pause(form: &Form) -> Fields<AutoPauseRules> {
    AutoPauseRules::fields()
        .failed_percent(form.number("failed_percent"))
        .limited_percent(form.number("limited_percent"))
        .opt_out_percent(form.number("opt_out_percent"))
        .on_restriction(form.has("on_restriction"))
}

pub(crate) fn entered_rate(form: &Form) -> Option<Fields<RateFields>> {
    let rate = RateFields::fields().count(form.number("rate"));
    form.has("rate").then(|| rate.per(form.text("per")))
}

pub(crate) fn entered_hours(form: &Form) -> Option<Fields<SendingHoursFields>> {
    form.optional("sending_hours")?;
    let window = |index| {
        let name = |part| format!("windows.{index}.{part}");
        let window = SendingWindowFields::fields()
            .days(form.list(&name("days")))
            .from(form.optional(&name("from"))?)
            // The time input of a browser has no 24:00.
            .to(form.text(&name("to")).replace("00:00", "24:00"));
        Some(window)
    };
    let dates = form.list("except_dates").into_iter().map(latin_digits);
    let hours = SendingHoursFields::fields()
        .time_zone(form.optional("time_zone"))
        .fallback_time_zone(form.optional("fallback_time_zone"))
        .windows(Vec::from_iter((0..).map_while(window)))
        .except_dates(Vec::from_iter(dates));
    Some(hours)
}

impl<'a> Rules<'a> {
    pub(crate) const fn of_account(account: &'a AccountSettings) -> Self {
        Self {
            sending_hours: account.sending_hours.as_ref(),
            rate: account.rate.as_ref(),
            auto_pause: account.auto_pause.as_ref(),
            has_rows: false,
        }
    }

    pub(crate) const fn of_batch(batch: &'a BatchSummary) -> Self {
        Self {
            sending_hours: batch.sending_hours.as_ref(),
            rate: batch.rate.as_ref(),
            auto_pause: batch.auto_pause.as_ref(),
            has_rows: true,
        }
    }

    /// The stored hours, or the daytime of each recipient as a proposal.
    pub(crate) fn hours(&self) -> SendingHours {
        self.sending_hours.cloned().unwrap_or_else(|| SendingHours {
            windows: vec![SendingWindow {
                days: DAYS.map(str::to_owned).into(),
                from: "09:00".to_owned(),
                to: "21:00".to_owned(),
            }],
            time_zone: RECIPIENT_ZONE.to_owned(),
            fallback_time_zone: None,
            except_dates: Vec::new(),
        })
    }

    /// Stored rows are queued by their zones. So a campaign keeps its zone, and one that had no
    /// hours can only get a single zone for all rows.
    pub(crate) fn zone_field(&self, visit: &Visit) -> Field {
        let stored = self.sending_hours.map(|hours| &*hours.time_zone);
        let others = match (self.has_rows, stored) {
            (true, Some(_)) => Vec::new(),
            (true, None) => vec![visit.zone_name()],
            (false, _) => vec![RECIPIENT_ZONE, visit.zone_name()],
        };
        let others = others.into_iter().filter(|zone| Some(*zone) != stored);
        let field = visit.field("time_zone", visit.translate("Time zone"));
        stored
            .into_iter()
            .chain(others)
            .fold(field, |field, zone| match zone {
                RECIPIENT_ZONE => {
                    field.option(zone, visit.translate("Each recipient’s local time"))
                }
                _ => field.option(zone, zone),
            })
    }

    pub(crate) fn count(&self) -> String {
        number_or_empty(self.rate.map(|rate| rate.count))
    }

    pub(crate) fn per(&self) -> RateUnit {
        self.rate.map_or(RateUnit::Minute, |rate| rate.per.clone())
    }

    /// The names of the fields for shares of rows, with their values.
    pub(crate) fn pause_shares(&self) -> [(&'static str, String); 3] {
        let pause = self.auto_pause.cloned().unwrap_or_default();
        [
            ("failed_percent", number_or_empty(pause.failed_percent)),
            ("limited_percent", number_or_empty(pause.limited_percent)),
            ("opt_out_percent", number_or_empty(pause.opt_out_percent)),
        ]
    }

    pub(crate) fn pauses_on_restriction(&self) -> bool {
        self.auto_pause.is_some_and(|pause| pause.on_restriction)
    }
}

pub(crate) fn is_open_on(window: &SendingWindow, day: &str) -> bool {
    window.days.iter().any(|open| open == day)
}

fn number_or_empty(number: Option<f64>) -> String {
    number.map_or_default(|number| number.to_string())
}
