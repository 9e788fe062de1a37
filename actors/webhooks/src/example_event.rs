//! Example events with made-up data, with which users test their webhooks.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use zajil_actors_records::feed::events::{AccountEvent, BatchReport, EventCursor, InstanceEvent};
use zajil_actors_records::feed::{FeedCursor, FeedEvent};
use zajil_actors_records::inbound::InboundRecord;
use zajil_actors_records::media::{InboundFile, StoredMedia};
use zajil_model::batch::BatchState;
use zajil_model::channel_templates::{
    TemplateCategory, TemplateNews, TemplateState, TemplateStatus,
};
use zajil_model::id::{AccountId, BatchId, EndpointId, InstanceId, MediaId, MessageId, RequestId};
use zajil_model::instance::channel_warning::{ChannelWarning, WarningKind};
use zajil_model::instance::hold::{Hold, HoldScope};
use zajil_model::instance::pace::PaceSpec;
use zajil_model::instance::{
    CloseReason, DesiredSession, Instance, PhoneLink, SealedSecrets, TransportKind,
    TransportSettings,
};
use zajil_model::message::lifecycle::{MessageEvent, MessageState, Status};
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::message::wa_id::WaIdKey;
use zajil_model::message::{
    Chunk, DEFAULT_TTL_SECONDS, MediaFile, Message, OnAmbiguous, Payload, Queue,
};
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::address::Address;
use zajil_model::people::phone::Phone;
use zajil_model::problem;
use zajil_model::replies::inbound::{InboundMedia, InboundMessage, Sender};
use zajil_model::time::Timestamp;
use zajil_model::webhooks::{DisabledReason, EventKind, Gap, WebhookFormat};
use zajil_storage::{Cursor, MessageRecord, StatusChange};

use crate::EventDetails;

/// The first of the example ids. They are as long as real ones.
const ID: u64 = 417_295_023_104;

const MESSAGE: MessageId = MessageId::new(ID).expect("below 2^53");

const INSTANCE: InstanceId = InstanceId::new(ID + 1).expect("below 2^53");

const BATCH: BatchId = BatchId::new(ID + 2).expect("below 2^53");

const ENDPOINT: EndpointId = EndpointId::new(ID + 3).expect("below 2^53");

const MEDIA: MediaId = MediaId::new(ID + 4).expect("below 2^53");

const ACCOUNT: AccountId = AccountId::new(ID + 5).expect("below 2^53");

const DAY: Duration = Duration::from_secs(86_400);

const PHONE: Phone = Phone::from_number(966_501_234_567).expect("a valid number");

/// Returns an example event. `None` for `endpoint.test`, which has no subject.
pub fn example_event(kind: EventKind, now: Timestamp) -> Option<EventDetails> {
    let event = match kind {
        EventKind::MessageReceived => AccountEvent::Received { message: MESSAGE },
        EventKind::InstanceConnected => instance_event(InstanceEvent::Connected),
        EventKind::InstanceDisconnected => {
            instance_event(InstanceEvent::Disconnected(CloseReason::LoggedOut))
        }
        EventKind::InstanceRestricted => instance_event(InstanceEvent::Restricted(Hold {
            scope: HoldScope::Marketing,
            template: None,
            failure: Failure {
                reason: Reason::Restricted,
                code: 131_048,
            },
            until: now,
        })),
        EventKind::InstanceWarned => {
            let news =
                problem::template_news("autumn_offer", "en_US", "has fallen to low quality.");
            let warning = ChannelWarning::new(WarningKind::TemplateQuality, &news, now);
            instance_event(InstanceEvent::Warned(warning))
        }
        EventKind::TemplateChanged => {
            instance_event(InstanceEvent::Template(Box::new(TemplateNews {
                name: "autumn_offer".into(),
                language: "en_US".into(),
                now: TemplateState {
                    status: TemplateStatus::Approved,
                    category: TemplateCategory::Marketing,
                    next_category: None,
                    rejection_reason: None,
                    rejection_explanation: None,
                },
                before: None,
                is_deleted: false,
            })))
        }
        EventKind::BatchStarted | EventKind::BatchProgress => batch_event(BatchState::Running),
        EventKind::BatchNotStarted => batch_event(BatchState::Draft),
        EventKind::BatchFinished => batch_event(BatchState::Finished),
        EventKind::RecipientOptedOut => AccountEvent::OptedOut {
            recipient: Address::Phone(PHONE),
            scope: OptOutScope::All,
        },
        EventKind::RecipientOptOutLifted => AccountEvent::OptOutLifted {
            recipient: Address::Phone(PHONE),
            scope: OptOutScope::All,
            remaining: None,
        },
        EventKind::RecipientPossiblyOptedOut => AccountEvent::PossiblyOptedOut {
            recipient: Address::Phone(PHONE),
            message: Some(MESSAGE),
        },
        EventKind::EndpointDisabled => AccountEvent::EndpointDisabled {
            endpoint: ENDPOINT,
            url: "https://example.com/hook".into(),
            reason: DisabledReason::Failing,
        },
        EventKind::EndpointGap => AccountEvent::EndpointGap(Gap {
            since: now - DAY * 9,
            until: now - DAY * 7,
        }),
        EventKind::EndpointTest => return None,
        status => return status_details(status, now),
    };
    let inbound = (kind == EventKind::MessageReceived).then(|| inbound(now));
    let cursor = EventCursor::at(now);
    Some(EventDetails {
        file: inbound.as_ref().map(|_| file(now)),
        inbound,
        ..without_details(kind, FeedEvent::Account(cursor, event), now)
    })
}

/// Returns an event with the example instance, and without further details.
fn without_details(kind: EventKind, event: FeedEvent, now: Timestamp) -> EventDetails {
    EventDetails {
        format: WebhookFormat::Zajil,
        kind,
        event,
        message: None,
        wa_id: None,
        seq: None,
        recipient: None,
        error_text: None,
        change: None,
        inbound: None,
        file: None,
        is_erased: false,
        instance: Some(Arc::new(instance(now))),
        cursor: FeedCursor::default(),
        last_fork: None,
    }
}

const fn instance_event(event: InstanceEvent) -> AccountEvent {
    AccountEvent::Instance {
        instance: INSTANCE,
        event,
    }
}

fn batch_event(state: BatchState) -> AccountEvent {
    let mut counts = [0; Status::COUNT];
    counts[Status::Read as usize] = 100;
    AccountEvent::Batch(Box::new(BatchReport {
        batch: BATCH,
        state,
        is_start: false,
        total: 100,
        counts: (state != BatchState::Draft).then_some(counts),
        skipped: 0,
        pause: None,
        refused_start: None,
        is_refused_by_edit: state == BatchState::Draft,
        has_missed_start: false,
        replaced_by: None,
    }))
}

fn instance(now: Timestamp) -> Instance {
    Instance {
        id: INSTANCE,
        account: ACCOUNT,
        name: "my-instance".to_owned(),
        transport: TransportKind::SIMULATOR,
        settings: TransportSettings::default(),
        secrets: SealedSecrets::default(),
        pace: PaceSpec::per_second(1.0),
        queue_while_disconnected: false,
        paused: false,
        held: false,
        wanted: DesiredSession::Connected,
        link: PhoneLink::default(),
        confirmed_ids: BTreeSet::new(),
        former_routes: Default::default(),
        is_deleted: false,
        phone: None,
        created_at: now,
    }
}

/// Returns an example event about a new message status. `None` if `kind` is not a status.
fn status_details(kind: EventKind, now: Timestamp) -> Option<EventDetails> {
    let mut statuses = Status::ALL.into_iter();
    let status = statuses.find(|status| EventKind::of_status(*status) == Some(kind))?;
    let mut state = MessageState::default();
    for event in history(status) {
        state.apply(event, now);
    }
    let chunk = Chunk {
        account: ACCOUNT,
        instance: INSTANCE,
        queue: Queue::Normal,
        first: MESSAGE,
        created_at: now,
        bulk: None,
        request: RequestId(0),
        messages: vec![message()],
    };
    let change = StatusChange {
        id: MESSAGE,
        status,
        at: now,
    };
    Some(EventDetails {
        message: Some(MessageRecord {
            chunk: Arc::new(chunk),
            index: 0,
            state,
        }),
        wa_id: Some(WaIdKey::new([0; 32]).wa_id(MESSAGE)),
        seq: Some(state.seq(status)),
        ..without_details(kind, FeedEvent::Status(Cursor::default(), change), now)
    })
}

/// Returns the events that lead a new message to this status.
fn history(status: Status) -> Vec<MessageEvent> {
    let failure = Failure {
        reason: Reason::NoSuchRecipient,
        code: 131_026,
    };
    let last = match status {
        Status::Scheduled | Status::Pending | Status::Processing => return Vec::new(),
        Status::Sent => MessageEvent::Acked,
        Status::Delivered => return vec![MessageEvent::Acked, MessageEvent::Delivered],
        Status::Read => {
            return vec![
                MessageEvent::Acked,
                MessageEvent::Delivered,
                MessageEvent::Read,
            ];
        }
        Status::Failed => MessageEvent::Rejected(failure),
        Status::Expired => MessageEvent::Expired,
        Status::Cancelled => MessageEvent::Cancelled,
        Status::Suppressed => MessageEvent::Suppressed,
        Status::Unknown => MessageEvent::Unknown,
    };
    vec![last]
}

fn message() -> Message {
    Message {
        recipient: Address::Phone(PHONE),
        payload: Payload::Text("Hello".into()),
        send_at: None,
        ttl_seconds: DEFAULT_TTL_SECONDS,
        client_ref: Some("order-4711".into()),
        copied_from: None,
        on_ambiguous: OnAmbiguous::default(),
        purpose: None,
        reply_to: None,
        list_position: None,
        origin_at: None,
        copy_of: None,
        extra_fields: None,
        is_login_code: false,
        last_seen: None,
        has_token: false,
    }
}

fn inbound(now: Timestamp) -> InboundRecord {
    InboundRecord {
        batch: None,
        id: MESSAGE,
        instance: INSTANCE,
        received_at: now,
        message: InboundMessage {
            channel_id: "wamid.EXAMPLE".into(),
            sender: Sender {
                phone: Some(PHONE),
                user: None,
                name: Some("Sara".into()),
            },
            at: now,
            kind: "image".into(),
            text: Some("Do you have this in blue?".into()),
            selected: None,
            media: Some(InboundMedia {
                id: "example".into(),
                mime_type: "image/jpeg".into(),
                file_name: None,
                sha256: None,
                stored: Some(MEDIA),
            }),
            reply_to: None,
            moved_to: None,
            ..InboundMessage::default()
        },
        reply_to: None,
    }
}

fn file(now: Timestamp) -> InboundFile {
    InboundFile::Stored(StoredMedia {
        id: MEDIA,
        name: None,
        file: MediaFile {
            sha256: [0; 32],
            mime_type: "image/jpeg".into(),
            size: 48_213,
            origin: None,
            unusual_encoding: None,
        },
        instance: Some(INSTANCE),
        created_at: now,
        expires_at: now,
    })
}
