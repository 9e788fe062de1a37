//! Sending hours, rate and automatic pauses: one form for an account and for a campaign.

use askama::Template;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::failure::Outcome;
use crate::visit::Visit;

#[derive(Deserialize)]
pub(crate) struct Rules {
    pub(crate) sending_hours: Option<Hours>,
    pub(crate) rate: Option<Rate>,
    #[serde(default)]
    pub(crate) auto_pause: Value,
}

#[derive(Clone, Deserialize)]
pub(crate) struct Hours {
    pub(crate) windows: Vec<Window>,
    pub(crate) time_zone: String,
    #[serde(default)]
    pub(crate) fallback_time_zone: String,
    #[serde(default)]
    pub(crate) except_dates: Vec<String>,
}

#[derive(Clone, Deserialize)]
pub(crate) struct Window {
    pub(crate) days: Vec<String>,
    pub(crate) from: String,
    pub(crate) to: String,
}

#[derive(Deserialize)]
pub(crate) struct Rate {
    pub(crate) count: f64,
    pub(crate) per: String,
}

pub(crate) const DAYS: [&str; 7] = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];
pub(crate) const PAUSE_SHARES: [&str; 3] = ["failed_percent", "limited_percent", "opt_out_percent"];

#[derive(Template)]
#[template(path = "settings/rules.html")]
struct RulesPage<'a> {
    v: &'a Visit,
    rules: Rules,
}

pub(crate) async fn show(v: &Visit) -> Outcome {
    let rules = v.get("/account").await?;
    v.render(&RulesPage { v, rules })
}

pub(crate) async fn change(v: &Visit) -> Outcome {
    v.done(&v.patch("/account", entered(v)).await?, "change", v.path())
}

/// The rules of the form, as the API takes them.
pub(crate) fn entered(v: &Visit) -> Value {
    let mut pause = Value::from_iter(PAUSE_SHARES.map(|name| (name, v.form.number(name))));
    pause["on_restriction"] = v.form.has("on_restriction").into();
    json!({
        "sending_hours": v.form.has("sending_hours").then(|| entered_hours(v)),
        "rate": entered_rate(v),
        "auto_pause": pause,
    })
}

pub(crate) fn entered_rate(v: &Visit) -> Option<Value> {
    v.form
        .has("rate")
        .then(|| json!({ "count": v.form.number("rate"), "per": v.form.text("per") }))
}

fn entered_hours(v: &Visit) -> Value {
    let window = |index| {
        let name = |part| format!("windows.{index}.{part}");
        let (from, to) = (
            v.form.optional(&name("from"))?,
            v.form.text(&name("to")).replace("00:00", "24:00"),
        );
        Some(json!({ "days": v.form.list(&name("days")), "from": from, "to": to }))
    };
    let mut hours = v.form.object(&["time_zone", "fallback_time_zone"]);
    hours["windows"] = (0..).map_while(window).collect();
    hours["except_dates"] = v
        .form
        .list("except_dates")
        .into_iter()
        .map(crate::form::latin_digits)
        .collect();
    hours
}

impl Rules {
    /// The stored hours, or the daytime of each recipient as a proposal.
    pub(crate) fn hours(&self) -> Hours {
        self.sending_hours.clone().unwrap_or_else(|| Hours {
            windows: vec![Window {
                days: DAYS.map(str::to_owned).into(),
                from: "09:00".to_owned(),
                to: "21:00".to_owned(),
            }],
            time_zone: "recipient".to_owned(),
            fallback_time_zone: String::new(),
            except_dates: Vec::new(),
        })
    }

    pub(crate) fn count(&self) -> String {
        self.rate
            .as_ref()
            .map(|it| it.count.to_string())
            .unwrap_or_default()
    }

    pub(crate) fn per(&self) -> &str {
        self.rate.as_ref().map_or("minute", |it| &it.per)
    }

    pub(crate) fn share(&self, name: &str) -> String {
        self.auto_pause[name]
            .as_f64()
            .map(|it| it.to_string())
            .unwrap_or_default()
    }

    pub(crate) fn pauses_on_restriction(&self) -> bool {
        self.auto_pause["on_restriction"] == true
    }
}

impl Hours {
    /// The zones to choose from: that of the viewer, and the stored one.
    pub(crate) fn zones(&self, v: &Visit) -> Vec<String> {
        let stored =
            Some(&*self.time_zone).filter(|zone| !["recipient", v.zone_name()].contains(zone));
        stored
            .into_iter()
            .chain([v.zone_name()])
            .map(str::to_owned)
            .collect()
    }
}

impl Window {
    pub(crate) fn has(&self, day: &str) -> bool {
        self.days.iter().any(|it| it == day)
    }
}
