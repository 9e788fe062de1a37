//! The steps of a proof that only a linked phone has.

use serde_json::json;
use zajil_contract::inbound::GetMessageVotes;
use zajil_contract::instances::GetInstance;
use zajil_contract::sends::{
    DeleteMessage, EditMessage, MessageEdit, PollRequest, SendMessage, SendPoll, TextRequest,
};
use zajil_contract::words::ConnectionStatus;
use zajil_contract::words::FirstSyncState::{Done, Failing, Unknown, Waiting};

use super::messages::{TTL, addressed};
use super::session::{Session, Tried, differs, expect, not_tried};

impl Session<'_> {
    pub(super) async fn check_session(&mut self) -> Tried {
        let name = &self.args.instance;
        let instance = self.call(GetInstance::call(name)).await?;
        if instance.phone_number == Some(self.args.to.to_string()) {
            return not_tried("--to is the linked phone itself: name a second phone");
        }
        let is_ready = instance.connection_status == ConnectionStatus::Open && !instance.paused;
        expect(is_ready, format!("`zajil number show {name}` says why not"))
    }

    pub(super) async fn await_sync(&mut self) -> Tried {
        loop {
            let has_time = self.poll().await?;
            let instance = self.call(GetInstance::call(&self.args.instance)).await?;
            let Some(sync) = instance.first_sync else {
                return not_tried("the session has closed");
            };
            match (sync.settings, sync.history) {
                (Done, Done) => return Ok(()),
                (Done, Unknown) => return not_tried("the pairing left no record of the history"),
                (Waiting | Failing, _) | (_, Waiting | Failing) if has_time => {}
                _ => return differs(sync.remedy.unwrap_or_default()),
            }
        }
    }

    pub(super) async fn send_greeting(&mut self) -> Tried {
        let body = addressed!(TextRequest, self).content("This is your test of Zajil.");
        self.first_message = self.call(SendMessage::call(body)).await?.message_id;
        self.deliver(self.first_message).await
    }

    pub(super) async fn edit_greeting(&mut self) -> Tried {
        let body = MessageEdit::fields().content("This is your test of Zajil, edited.");
        let sent = self
            .call(EditMessage::call(self.first_message, body))
            .await?;
        self.deliver(sent.message_id).await
    }

    pub(super) async fn delete_greeting(&mut self) -> Tried {
        let sent = self.call(DeleteMessage::call(self.first_message)).await?;
        self.deliver(sent.message_id).await
    }

    pub(super) async fn receive_vote(&mut self) -> Tried {
        let body = addressed!(PollRequest, self)
            .name("Which one?")
            .values(json!(["Tea", "Coffee"]));
        let poll = self.call(SendPoll::call(body)).await?.message_id;
        self.deliver(poll).await?;
        self.say("\nOn your phone: vote in the poll.\n");
        self.receive("poll_vote", poll).await?;
        while self
            .call(GetMessageVotes::call(poll))
            .await?
            .voters
            .is_empty()
        {
            expect(self.poll().await?, "the vote came, but it is not counted")?;
        }
        Ok(())
    }

    pub(super) async fn receive_stop(&mut self) -> Tried {
        self.say("\nOn your phone: send STOP.\n");
        while !self.is_opted_out().await? {
            if !self.poll().await? {
                return not_tried("no opt-out came in time: if you sent STOP, this is a fault");
            }
        }
        Ok(())
    }
}
