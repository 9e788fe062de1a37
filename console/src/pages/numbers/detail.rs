//! One number, live: its connection, its limits, and the code that links a phone.

use askama::Template;
use zajil_contract::accounts::GetAccount;
use zajil_contract::instances::{GetInstance, InstanceDetail};
use zajil_contract::linked_phones::{GetPairing, PairingShown};
use zajil_contract::stats::GetStats;
use zajil_contract::words::{
    CloseReason, FailureReason, FirstSyncState, PairingStatus, PauseCause, WaitReason,
};

use super::{CLOUD, LINKED_PHONE};
use crate::failure::Outcome;
use crate::view::OrEmpty;
use crate::view::counts::Quantity;
use crate::view::trouble::{AsTrouble, Trouble};
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "numbers/show.html")]
struct NumberPage<'a> {
    visit: &'a Visit,
    number: InstanceDetail,
    /// Rows of drafts in its queues.
    drafted: u64,
    pairing: Option<PairingShown>,
    max_daily_cap: Option<u64>,
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let number = visit.get(GetInstance::call(&visit.id)).await?;
    let stats = GetStats::call().instance(&number.instance_name);
    let drafted = visit.get(stats).await?.draft;
    let mut page = NumberPage {
        drafted,
        visit,
        number,
        pairing: None,
        max_daily_cap: visit.get(GetAccount::call()).await?.max_daily_cap,
    };
    // Whoever scans the code gets the number, so the API shows it only to admins.
    if page.needs_pairing() && visit.is_admin() {
        page.pairing = visit.api().find(GetPairing::call(&visit.id)).await?;
    }
    visit.render(&page)
}

impl NumberPage<'_> {
    /// A simulated number plays a phone if it has the setting `pairing`.
    fn is_phone(&self) -> bool {
        let pairing = self.number.transport_settings.get("pairing");
        self.number.transport == LINKED_PHONE || pairing.is_some_and(Option::is_some)
    }

    fn needs_pairing(&self) -> bool {
        use CloseReason::{LoggedOut, Unpaired};
        let is_unlinked = matches!(self.number.reason, Some(Unpaired | LoggedOut));
        self.is_phone() && (self.number.phone_number.is_none() || is_unlinked)
    }

    fn awaits_history(&self) -> bool {
        self.number.pause_cause == Some(PauseCause::AwaitsHistory)
    }

    /// A limit of the rate, or of people a day, ends only with time.
    fn has_repairable_hold(&self) -> bool {
        let mut holds = self.number.holds.iter();
        self.number.transport == CLOUD && holds.any(|hold| hold.reason != FailureReason::Throttled)
    }

    /// A code of the list `number`.
    fn state(&self) -> &str {
        let number = &self.number;
        match (number.paused || number.held, number.holds.is_empty()) {
            (true, _) => "paused",
            (false, false) => "restricted",
            (false, true) => number.connection_status.as_str(),
        }
    }

    fn troubles(&self) -> Vec<Trouble<'_>> {
        let holds = self.number.holds.iter().map(AsTrouble::trouble);
        let warnings = self.number.channel_warnings.iter().flatten();
        let faults = self.number.faults.iter().map(AsTrouble::trouble);
        // The page explains a pause, a closed connection and a hold from their own fields.
        let waits = self.number.waiting.iter();
        let daily_cap = waits.filter(|wait| wait.reason == WaitReason::Cap);
        faults
            .chain(holds)
            .chain(daily_cap.map(AsTrouble::trouble))
            .chain(self.number.marketing_waiting.iter().map(AsTrouble::trouble))
            .chain(warnings.map(AsTrouble::trouble))
            .collect()
    }

    fn waiting(&self) -> u64 {
        let depth = &self.number.depth;
        depth.high + depth.normal + depth.bulk
    }

    fn waiting_to_leave(&self) -> u64 {
        self.waiting().saturating_sub(self.drafted)
    }

    fn daily_cap(&self) -> String {
        let cap = self.number.pacing.daily_cap;
        cap.map_or_default(|cap| cap.to_string())
    }

    /// Without `api.public_url`, the API knows only the path.
    fn callback_url(&self) -> Option<String> {
        let url = self.number.webhook_url.as_ref()?;
        Some(if url.starts_with('/') {
            self.visit.origin() + url
        } else {
            url.clone()
        })
    }
}

/// The API draws it from squares alone, so it has no text of anybody.
fn qr_picture(pairing: &PairingShown) -> &str {
    let file = pairing.qr_svg.or_empty();
    file.find("<svg").map_or("", |start| &file[start..])
}
