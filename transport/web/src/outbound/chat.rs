//! The round trips before a message: who the recipient is, their devices, and keys for those.
//!
//! The library would make them itself, but one message after the other. It would also take a
//! message for sent that it has encrypted for nobody.

use std::slice;

use whatsapp_rust::wacore::types::message::AddressingMode;
use whatsapp_rust::{ErrorChainExt, Freshness, Jid, SignalError};
use zajil_model::message::MessageRef;
use zajil_model::message::refusal::Reason;
use zajil_model::people::address::Address;
use zajil_model::problem;
use zajil_transport::TransportEvent;

use super::outcome::{NOT_FOUND, Outcome};
use crate::calls::registered_person;
use crate::connection::Connection;
use crate::person::{Person, jid_of};

pub(super) struct Chat {
    pub(super) jid: Jid,
    pub(super) is_group: bool,
    /// Whether messages in it name people by their hidden ids.
    pub(super) uses_hidden_ids: bool,
}

pub(super) async fn prepare(
    connection: &Connection,
    recipient: &Address,
    is_first: bool,
    freshness: Freshness,
) -> Result<Chat, Outcome> {
    let mut jid = jid_of(recipient).ok_or_else(not_on_whatsapp)?;
    if recipient.is_group() {
        return Box::pin(prepare_group(connection, jid, freshness)).await;
    }
    if is_first && jid.is_pn() {
        Box::pin(check_number(connection, &jid)).await?;
    }
    jid = connection.store.registered(jid).await?;
    Box::pin(fetch_keys(connection, &jid)).await?;
    Ok(Chat {
        uses_hidden_ids: jid.is_lid() || connection.client.is_lid_migrated().await,
        is_group: false,
        jid,
    })
}

/// The round trips may just have revealed that the recipient has opted out under their other address.
/// With that link stored, the engine suppresses the next attempt.
pub(super) async fn check_opt_outs(
    connection: &Connection,
    chat: &Chat,
    message: &MessageRef,
) -> Result<(), Outcome> {
    let store = &connection.store;
    let person = store
        .complete(Person::of(&[Some(&chat.jid)]))
        .await?
        .sender();
    // The row of a contact may override a mark, and the engine has already judged that.
    let obeys_marks = message
        .message()
        .copied_from
        .is_none_or(|kind| !kind.is_contact());
    let has_opted_out = store
        .device
        .has_opted_out(&person, message.purpose(), obeys_marks);
    if has_opted_out.await == Ok(false) {
        return Ok(());
    }
    // The queue of links repeats this after a failure.
    store
        .device
        .store_events(vec![TransportEvent::Linked(person)])
        .await
        .ok();
    Err(Outcome::temporary(problem::opted_out_meanwhile()))
}

async fn prepare_group(
    connection: &Connection,
    jid: Jid,
    freshness: Freshness,
) -> Result<Chat, Outcome> {
    let groups = connection.client.groups();
    let group = groups.query_info_with_freshness(&jid, freshness).await;
    let group =
        group.map_err(
            |error| match error.server_rejection().map(|rejection| rejection.code) {
                Some(code @ (401 | 403 | 404)) => Outcome::of_ack(code.into(), true),
                _ => Outcome::of_error(&error),
            },
        )?;
    Ok(Chat {
        jid,
        is_group: true,
        uses_hidden_ids: group.addressing_mode == AddressingMode::Lid,
    })
}

async fn check_number(connection: &Connection, jid: &Jid) -> Result<(), Outcome> {
    let contacts = connection.client.contacts();
    let answers = contacts.is_on_whatsapp(slice::from_ref(jid)).await;
    check_open(connection)?;
    let answers = answers.map_err(|error| Outcome::of_error(&error))?;
    let person = registered_person(answers.first())
        .map_err(|_| Outcome::temporary(problem::lookup_unanswered()))?
        .ok_or_else(not_on_whatsapp)?;
    if let Some(registered) = person.number {
        connection.store.note_registered(jid, &registered).await?;
    }
    Ok(())
}

async fn fetch_keys(connection: &Connection, jid: &Jid) -> Result<(), Outcome> {
    let signal = connection.client.signal();
    let failed = |error: SignalError| Outcome::of_error(&error);
    let devices = signal.get_user_devices(slice::from_ref(jid)).await;
    check_open(connection)?;
    let devices = devices.map_err(failed)?;
    let Some(phone) = devices.iter().find(|device| device.device == 0) else {
        // The library also returns no devices if the server has refused to name them.
        let person = connection.store.complete(Person::of(&[Some(jid)])).await?;
        if let Some(number) = &person.number {
            Box::pin(check_number(connection, number)).await?;
        }
        return Err(Outcome::temporary(problem::recipient_devices_unknown()));
    };
    if signal.validate_session(phone).await.map_err(failed)? {
        return Ok(());
    }
    Box::pin(signal.assert_sessions(&devices))
        .await
        .map_err(failed)?;
    if signal.validate_session(phone).await.map_err(failed)? {
        return Ok(());
    }
    Err(Outcome::temporary(problem::recipient_keys_missing()))
}

/// An answer that states a wait ends the connection, and says nothing about the message.
pub(super) fn check_open(connection: &Connection) -> Result<(), Outcome> {
    if connection.scope.ended.is_cancelled() {
        return Err(Outcome::NotSent);
    }
    Ok(())
}

const fn not_on_whatsapp() -> Outcome {
    Outcome::permanent(
        Reason::NoSuchRecipient,
        NOT_FOUND,
        problem::not_on_whatsapp(),
    )
}
