//! The template of a proof, from its creation to its deletion.

use serde_json::{Value, json};
use zajil_contract::channel_templates::{
    ChannelTemplateEdit, CreateChannelTemplate, DeleteChannelTemplate, EditChannelTemplate,
    ListChannelTemplates, ListedChannelTemplate, NamedChannelTemplate, NewChannelTemplate,
    SyncChannelTemplates, SyncTemplates,
};
use zajil_contract::sends::{SendTemplate, TemplateRequest};
use zajil_contract::words::TemplateCategory;
use zajil_contract::words::TemplateStatus::{Approved, Disabled, Pending};
use zajil_model::channel_template::{ComponentKind, NewButton, TemplateComponents};
use zajil_transport::proof::LANGUAGE;

use super::messages::{TTL, addressed};
use super::session::{Session, Tried, Unproven, differs, expect, not_tried};
use crate::output::shown;

/// A stop phrase. A declaration would outlive the template.
const STOP_LABEL: &str = "Stop offers";

/// No name under `.invalid` ever resolves.
const DEAD_LINK: &str = "https://zajil.invalid/picture.png";

/// Errors of the Marketing Messages API for a template that has not reached it yet.
const SYNCING: [&str; 2] = [".code = 134101", ".code = 131009"];

impl Session<'_> {
    pub(super) async fn create_template(&mut self) -> Tried {
        let body = NewChannelTemplate::fields()
            .instance(&self.args.instance)
            .name(self.report.template())
            .language(LANGUAGE)
            .category(TemplateCategory::Marketing)
            .components(self.components("today").await?)
            .examples(values());
        self.may_have_template = true;
        self.call(CreateChannelTemplate::call(body)).await?;
        let found = self.sync().await?.map(|own| own.parameters.join(", "));
        let found = found.unwrap_or_default();
        let listed = format!("Meta lists it with the parameters [{found}]");
        expect(found == "header, name, item, button.0", listed)
    }

    pub(super) async fn await_review(&mut self) -> Tried {
        self.say("\nWaiting for Meta's review.\n");
        let mut own = self.sync().await?;
        while own.is_some_and(|own| own.status == Pending) && self.poll().await? {
            let stored = ListChannelTemplates::call().instance(&self.args.instance);
            own = self.own(self.call(stored).await?);
        }
        let own = self.sync().await?;
        match own.map(|own| (own.status, own.rejection_reason)) {
            Some((Approved, _)) => Ok(()),
            Some((Pending, _)) => {
                self.report.waits_for_meta = true;
                not_tried("it is still in review")
            }
            Some((status, reason)) => differs(format!("it is {status} {}", shown(&reason))),
            None => not_tried("this number has no such template"),
        }
    }

    pub(super) async fn send_own_template(&mut self) -> Tried {
        let id = self.send_with(&self.picture().await?.to_string()).await?;
        self.template_message = Some(id);
        self.deliver(id).await
    }

    pub(super) async fn send_dead_link(&mut self) -> Tried {
        let id = self.send_with(DEAD_LINK).await?;
        match self.outcome(id).await? {
            Some(131_053) => Ok(()),
            Some(_) => self.deliver(id).await,
            None => differs("the message was delivered"),
        }
    }

    pub(super) async fn receive_tap(&mut self) -> Tried {
        let Some(message) = self.template_message else {
            return not_tried("the message is from an earlier run");
        };
        self.say(&format!("\nOn your phone: tap \"{STOP_LABEL}\".\n"));
        self.receive("button", message).await?;
        while !self.is_opted_out().await? {
            expect(self.poll().await?, "the tap came, but it is no opt-out")?;
        }
        Ok(())
    }

    pub(super) async fn receive_start(&mut self) -> Tried {
        self.say("\nOn your phone: send START.\n");
        while self.is_opted_out().await? {
            if !self.poll().await? {
                return not_tried("you stay opted out until you send START");
            }
        }
        Ok(())
    }

    /// The session has told the nodes to use the other API.
    pub(super) async fn send_as_marketing(&mut self) -> Tried {
        let tried = self.send_own_template().await;
        let is_syncing = SYNCING.iter().any(|code| self.finding().shows(&[code]));
        if tried.is_err() && is_syncing && !self.args.continues {
            self.report.waits_for_meta = true;
            return not_tried("a new template needs up to ten minutes to get there");
        }
        tried
    }

    pub(super) async fn edit_template(&mut self) -> Tried {
        if self.report.waits_for_meta {
            return not_tried("an edit would start another review");
        }
        let body = ChannelTemplateEdit::fields()
            .instance(&self.args.instance)
            .name(self.report.template())
            .components(self.components("this week").await?)
            .examples(values());
        self.call(EditChannelTemplate::call(body)).await?;
        Ok(())
    }

    pub(super) async fn delete_template(&mut self) -> Tried {
        if self.report.waits_for_meta {
            return not_tried("it stays for --continue");
        }
        self.may_have_template = self.may_have_template && self.sync().await?.is_some();
        if !self.may_have_template {
            return not_tried("there is none");
        }
        let body = NamedChannelTemplate::fields()
            .instance(&self.args.instance)
            .name(self.report.template());
        self.call(DeleteChannelTemplate::call(body)).await?;
        // Meta may go on listing it as `PENDING_DELETION`.
        self.may_have_template = self.sync().await?.is_some_and(|own| own.status != Disabled);
        expect(!self.may_have_template, "Meta still lists it")
    }

    async fn components(&self, when: &str) -> Tried<TemplateComponents> {
        let text = "Hello {{name}}, we have a new selection of {{item}} for you. Visit our shop";
        let mut components = TemplateComponents::default();
        components.set_header_file("IMAGE", self.picture().await?);
        components.set_text(ComponentKind::Body, &format!("{text} {when}."));
        components.set_buttons(&[
            NewButton::Url {
                text: "Open",
                url: "https://example.com/?page={{page}}",
            },
            NewButton::QuickReply { text: STOP_LABEL },
        ]);
        Ok(components)
    }

    async fn send_with(&self, header: &str) -> Tried<u64> {
        let mut parameters = values();
        parameters["header"] = header.into();
        let body = addressed!(TemplateRequest, self)
            .name(self.report.template())
            .parameters(parameters);
        Ok(self.call(SendTemplate::call(body)).await?.message_id)
    }

    /// A refusal is no difference: the temporary token may have expired during the review.
    async fn sync(&self) -> Tried<Option<ListedChannelTemplate>> {
        let body = SyncTemplates::fields().instance(&self.args.instance);
        let all = self.call(SyncChannelTemplates::call(body)).await;
        Ok(self.own(all.map_err(|error| Unproven::NotTried(error.to_string()))?))
    }

    fn own(&self, all: Vec<ListedChannelTemplate>) -> Option<ListedChannelTemplate> {
        let name = self.report.template();
        all.into_iter().find(|template| *template.name == *name)
    }
}

fn values() -> Value {
    json!({ "name": "Sara", "item": "tea", "button.0": "tea" })
}
