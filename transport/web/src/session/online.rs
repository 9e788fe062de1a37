//! What a session does between a login and the end of its connection.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use whatsapp_rust::ErrorChainExt;
use whatsapp_rust::wacore::types::events::Event;
use zajil_model::problem;
use zajil_transport::SessionEvent;

use crate::connection::{Connection, Ending, Notices, own_addresses};
use crate::inbound::{Inbox, send_after_history};
use crate::new_chats;

/// Many round trips. Without the server's settings, the session connects again.
const SETTINGS_TIMEOUT: Duration = Duration::from_secs(10);

/// A number to which people write without a pause has to send some time.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(30);

/// The phone also uses up the quota of new chats, and the server does not always announce that.
const REFRESH_INTERVAL: Duration = Duration::from_secs(3_600);

/// How often a connection that lasts shows the account as online, so that several attempts fit into
/// the 30 days that [`withdraw_presence`] explains.
const PRESENCE_INTERVAL: Duration = Duration::from_secs(7 * 86_400);

/// After the event of a new name, the library announces "online" from another task.
const ANNOUNCEMENT_WAIT: Duration = Duration::from_secs(1);

/// Returns only if the store has failed.
pub(super) async fn serve(connection: &Arc<Connection>, notices: Notices) {
    let inbox = Inbox::new(&connection.session, connection.store.clone());
    let has_caught_up = Arc::new(Notify::new());
    let own = own_addresses(&connection.client);
    connection
        .scope
        .start(send_after_history(connection.clone()));
    let online = async {
        has_caught_up.notified().await;
        Box::pin(go_online(connection)).await;
        crate::first_sync::resume(connection);
        loop {
            if let Err(error) = Box::pin(sweep(connection)).await {
                tracing::warn!(instance = %connection.session.instance, %error, "cannot delete the rows of inactive people yet");
            }
            sleep(REFRESH_INTERVAL).await;
            connection.store.clear_cache();
            Box::pin(new_chats::refresh(connection)).await;
        }
    };
    tokio::select! {
        () = online => {}
        () = Box::pin(stay_active(connection)) => {}
        () = read_notices(connection, notices, &has_caught_up) => {}
        _ = inbox.report_links(&own) => {}
    }
}

async fn read_notices(connection: &Connection, mut notices: Notices, has_caught_up: &Arc<Notify>) {
    while let Some(notice) = notices.recv().await {
        match &*notice {
            // `Connected` also waits for the phone's settings, which may take minutes.
            Event::OfflineSyncCompleted(missed) => {
                let (receiving, has_caught_up) =
                    (connection.session.receiving.clone(), has_caught_up.clone());
                // The library reports this before it has passed on all messages. One may be a STOP.
                let patience = if missed.count > 0 {
                    CATCH_UP_TIMEOUT
                } else {
                    Duration::ZERO
                };
                connection.scope.start(async move {
                    timeout(patience, receiving.until_quiet()).await.ok();
                    has_caught_up.notify_one();
                });
            }
            Event::Connected(_) => withdraw_presence(connection, Duration::ZERO),
            Event::SelfPushNameUpdated(_) => withdraw_presence(connection, ANNOUNCEMENT_WAIT),
            Event::DeviceListUpdate(update)
                if update.devices.is_empty() && update.contact_hash.is_some() =>
            {
                // A fault of the store ends the connection.
                connection
                    .store
                    .outdate_device_lists(update.contact_hash.as_deref())
                    .await
                    .ok();
            }
            Event::MexNotification(notice) => new_chats::on_notice(connection, &notice.payload),
            _ => {}
        }
    }
}

async fn go_online(connection: &Arc<Connection>) {
    let session = &connection.session;
    new_chats::report_known(session);
    new_chats::refresh(connection).await;
    // The library adds no privacy token to a message before it has these settings.
    let settings = Box::pin(connection.client.fetch_props());
    let answer = timeout(SETTINGS_TIMEOUT, settings).await;
    if let Ok(Err(error)) = &answer
        && let Some(refusal) = error.server_rejection()
    {
        let (code, backoff) = (refusal.code.into(), refusal.backoff);
        return connection.scope.end(Ending::Refused { code, backoff });
    }
    if !matches!(answer, Ok(Ok(()))) {
        let reason = problem::settings_withheld();
        return connection.scope.end(Ending::Lost(reason));
    }
    *session.online.lock() = Arc::downgrade(connection);
    let phone = own_addresses(&connection.client).phone();
    session.report(SessionEvent::Online { phone });
}

/// Uses the store of the session, whose faults do not end the connection.
async fn sweep(connection: &Connection) -> whatsapp_rust::anyhow::Result<()> {
    let (session, own) = (&connection.session, own_addresses(&connection.client));
    if let Some(number) = session.store.due_sweep(session.now()).await? {
        let _turn = session.shared.sweeps.acquire().await?;
        session.store.sweep(number, &own, session.now()).await?;
    }
    Ok(())
}

async fn stay_active(connection: &Connection) {
    loop {
        sleep(PRESENCE_INTERVAL).await;
        // Fails only without a name or a connection, and the library announces both when they come.
        connection.client.presence().set_available().await.ok();
        withdraw_presence(connection, Duration::ZERO);
    }
}

/// The library announces the account as "online", and then the phone shows no notifications.
/// So the account is online only briefly. According to users of other clients, only that counts as
/// activity, without which WhatsApp logs a device out after 30 days.
fn withdraw_presence(connection: &Connection, wait: Duration) {
    let client = connection.client.clone();
    connection.scope.start(async move {
        sleep(wait).await;
        // Fails only without a name or a connection, and then the account is not online.
        client.presence().set_unavailable().await.ok();
    });
}
