//! The assumptions about a channel that a proof tries, in their order.

use serde::{Deserialize, Serialize};
use zajil_transport::proof::Probe;

use super::session::{Session, Tried, not_tried};
use crate::output::shown;

/// Each line has an assumption, the one without which it cannot be tried, its text and its test.
macro_rules! assumptions {
    ($($name:ident $(after $needed:ident)?: $text:literal, $test:ident($($with:expr)?);)+
     @unprovoked $($other:ident),+) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[serde(rename_all = "snake_case")]
        pub(super) enum Assumption { $($name,)+ $($other,)+ }

        const ASSUMPTIONS: &[(Assumption, &str)] = &[$((Assumption::$name, $text)),+];
        pub(super) const UNPROVOKED: [Assumption; 5] = [$(Assumption::$other),+];

        pub(super) async fn test(session: &mut Session<'_>, assumption: Assumption) -> Tried {
            match assumption {
                $(Assumption::$name => {
                    $(session.require(Assumption::$needed)?;)?
                    Box::pin(session.$test($($with)?)).await
                })+
                $(Assumption::$other)|+ => not_tried("no test can provoke it"),
            }
        }
    };
}

assumptions! {
    Setup: "the checks of the number pass", check();
    CallbackUrl: "the callback URL at Meta leads here", call_callback_url();
    FirstMessage: "a signed callback reports hello_world as delivered", send_sample();
    Receipts after FirstMessage: "`sent` and later statuses carry Zajil's id", read_receipts();
    Pricing after FirstMessage: "a delivery states its kind of price", read_pricing();
    RecipientIds after FirstMessage: "statuses name the recipient", read_recipient();
    Reply after FirstMessage: "your reply arrives", receive_reply();
    Quote after Reply: "a reply names the message that it quotes", read_quote();
    MessageIds after Reply: "an id has a token that its other form shares", read_ids();
    Window after Reply: "a reply opens the 24-hour window", read_window();
    Photo after Reply: "your photo can be downloaded", receive_photo();
    ReadMark after Reply: "a read mark is accepted", mark_read();
    Text after Window: "a text with a quote is delivered", send_text();
    Buttons after Window: "buttons are delivered", send_buttons();
    List after Window: "a list is delivered", send_list();
    Picture after Window: "an uploaded picture is delivered", send_picture();
    Reaction after Window: "a reaction is sent", send_reaction();
    UnknownTemplate after FirstMessage: "the response has 132001", probe(Probe::UnknownTemplate);
    WrongParameters after FirstMessage: "the response has 132000", probe(Probe::WrongParameters);
    UnknownFile after Window: "the response refuses the media id", probe(Probe::UnknownFile);
    WrongRoute after FirstMessage: "the marketing route refuses a utility template", probe(Probe::WrongRoute);
    TemplateCreation after FirstMessage: "a new template is found by name", create_template();
    TemplatePages after TemplateCreation: "a cursor leads to page 2", probe(Probe::TemplatePages);
    TemplateReview after TemplateCreation: "Meta approves the template", await_review();
    TemplateMessage after TemplateReview: "named variables are delivered", send_own_template();
    DeadLink after TemplateMessage: "a dead header link fails with 131053", send_dead_link();
    StopButton after TemplateMessage: "a tap opts you out", receive_tap();
    StartWord after StopButton: "START ends the opt-out", receive_start();
    MarketingApi after TemplateReview: "that API takes the same message", send_as_marketing();
    TemplateEdit after TemplateReview: "the template can be edited", edit_template();
    TimeToLive after TemplateReview: "an edit may have only a time to live", edit_time_to_live();
    TemplateDeletion: "the templates are deleted", delete_template();
    OpenSession: "the session is open, and not paused", check_session();
    FirstSync after OpenSession: "the phone has given its settings and history", await_sync();
    Greeting after OpenSession: "a text is delivered", send_greeting();
    Edit after Greeting: "an edit is sent", edit_greeting();
    Vote after Reply: "a poll is delivered, and your vote counted", receive_vote();
    Deletion after Greeting: "a deletion is sent", delete_greeting();
    StopWord after Reply: "STOP opts you out", receive_stop();
    @unprovoked Pacing, Restrictions, Limits, Registration, Billing
}

impl Assumption {
    /// What a proof tries, in its order.
    pub(super) fn plan(is_linked_phone: bool) -> Vec<Self> {
        use Assumption::*;
        if is_linked_phone {
            return vec![
                OpenSession,
                FirstSync,
                Greeting,
                Reply,
                Quote,
                Edit,
                Photo,
                ReadMark,
                Text,
                Picture,
                Reaction,
                Vote,
                Deletion,
                StopWord,
                StartWord,
            ];
        }
        let all = ASSUMPTIONS.iter().map(|(assumption, _)| *assumption);
        all.filter(|assumption| *assumption <= TemplateDeletion)
            .collect()
    }

    /// What a linked phone needs in place of this assumption about the Cloud API.
    pub(super) const fn for_linked_phone(self) -> Self {
        match self {
            Self::FirstMessage => Self::Greeting,
            Self::Window => Self::Reply,
            Self::StopButton => Self::StopWord,
            other => other,
        }
    }

    pub(super) fn name(self) -> String {
        shown(&self)
    }

    pub(super) fn text(self) -> &'static str {
        let line = ASSUMPTIONS.iter().find(|(other, _)| *other == self);
        line.map_or("", |&(_, text)| text)
    }
}
