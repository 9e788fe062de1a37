//! Settings of the account: its name, country and language, how replies opt out, and the marketing cap.

pub(crate) mod prices;

use askama::Template;
use serde_json::json;
use zajil_contract::accounts::{
    AccountSettings, AccountSettingsChange, GetAccount, MarketingCap, UpdateAccount,
};
use zajil_contract::words::OptOutScope;

use crate::failure::Outcome;
use crate::view::OrEmpty;
use crate::visit::Visit;

/// What the form proposes to an account without a cap.
const USUAL_CAP: MarketingCap = MarketingCap {
    messages: 2,
    days: 7,
};

#[derive(Template)]
#[template(path = "settings/account.html")]
struct AccountPage<'a> {
    visit: &'a Visit,
    account: AccountSettings,
}

#[derive(Template)]
#[template(path = "settings/consent.html")]
struct ConsentPage<'a> {
    visit: &'a Visit,
    cap: MarketingCap,
    account: AccountSettings,
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let account = visit.get(GetAccount::call()).await?;
    visit.render(&AccountPage { visit, account })
}

pub(crate) async fn change(visit: &Visit) -> Outcome {
    let change = AccountSettingsChange::fields()
        .given(
            visit.form.contains("name").then(|| visit.form.text("name")),
            |change, name| change.name(name),
        )
        .country(visit.form.optional("country"))
        .list_language(visit.form.optional("list_language"));
    let call = UpdateAccount::call(change);
    visit.submit(call, "change", visit.path()).await
}

pub(crate) async fn show_consent(visit: &Visit) -> Outcome {
    let account = visit.get(GetAccount::call()).await?;
    let cap = account.marketing_cap.unwrap_or(USUAL_CAP);
    visit.render(&ConsentPage {
        visit,
        cap,
        account,
    })
}

pub(crate) async fn change_consent(visit: &Visit) -> Outcome {
    let form = &visit.form;
    let words = form
        .text("stop_words")
        .split(['\n', ',', '،'])
        .map(str::trim);
    let mut change = AccountSettingsChange::fields()
        .stop_words(Vec::from_iter(words.filter(|word| !word.is_empty())))
        .ambiguous_words_stop(form.optional("ambiguous_words_stop"))
        .possible_opt_outs_stop_marketing(form.has("stops_while_undecided"))
        .opt_out_confirmation(form.optional("opt_out_confirmation"));
    let cap = json!({ "messages": form.number("messages"), "days": form.number("days") });
    let cap = json!(form.has("has_cap").then_some(cap));
    // Setting the cap asks all nodes, so it is sent only if it has changed.
    let before = visit.get(GetAccount::call()).await?.marketing_cap;
    if cap != json!(before) {
        change = change.marketing_cap(cap);
    }
    let call = UpdateAccount::call(change);
    visit.submit(call, "change", visit.path()).await
}

impl ConsentPage<'_> {
    /// A comma within a phrase has no meaning for replies, but would split it in the form.
    fn stop_words(&self) -> String {
        self.account.stop_words.join("\n").replace([',', '،'], " ")
    }

    fn ambiguous_scope(&self) -> &str {
        let scope = self.account.ambiguous_words_stop.as_ref();
        scope.map_or("", OptOutScope::as_str)
    }
}
