//! Tests of when a batch checks its audience, and of checks that are interrupted.

use std::sync::Arc;

use zajil_actors::batch::{
    BatchError, BatchSettings, BatchView, KeptPeople, Progress, Provenance, Revision, RowSource,
    UploadRow, part_state,
};
use zajil_actors_records::batch_parts::PartRules;
use zajil_model::batch::audience::{Audience, EarlierRows, RowOutcome, SourceKind};
use zajil_model::batch::check::CheckPause;
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::contacts::{Action, Membership};
use zajil_model::id::{BatchId, ContactId};
use zajil_model::message::refusal::Reason;
use zajil_model::time::Clock;
use zajil_storage::{RowKey, RowWrite, Table};

use crate::records::batch_fixture::{BatchFixture, row, rows};
use crate::records::support::seconds;
use crate::support::batches::{club, copy_audience};

const HOUR: u64 = 3_600;

impl BatchFixture {
    /// Returns a draft of the first instance to a group of ten, and the ids of the members.
    async fn draft_to_club(&self) -> (BatchId, Vec<ContactId>) {
        let (account, mut new) = (self.account.id, self.new_batch());
        new.instances.truncate(1);
        let id = self.batches.create(account, new).await.unwrap().record.id;
        let (members, audience) = club(&self.node.contacts, account, 10).await;
        copy_audience(&self.batches, account, id, &audience).await;
        (id, members)
    }

    async fn leave(&self, member: ContactId) {
        let contacts = &self.node.contacts;
        let left = contacts.change_each(
            self.account.id,
            Action::Group(Membership::Leave, 5),
            vec![member],
        );
        left.await.unwrap();
    }

    async fn view(&self, id: BatchId) -> BatchView {
        self.batches.get(self.account.id, id).await.unwrap()
    }

    /// Returns the rules of the batch as its instance would read them.
    async fn part_rules(&self, id: BatchId) -> Arc<PartRules> {
        let part = part_state(&*self.node.store, id, self.instances[0].id).await;
        part.unwrap().unwrap().rules
    }

    async fn let_pass(&self, time: u64) {
        self.node.clock.pass(seconds(time));
        tokio::time::sleep(seconds(3)).await;
    }

    /// Begins a start that has to count, and whose check cannot skip the row of a former member.
    async fn stuck_start(&self) -> BatchId {
        let (id, members) = self.draft_to_club().await;
        self.leave(members[0]).await;
        *self.listeners.unresponsive.lock() = Some(self.instances[0].id);
        let record = self.batches.record(self.account.id, id).await.unwrap();
        let start = self
            .batches
            .command_with_limit(&record, BatchCommand::Start, Some(9));
        let view = start.await.unwrap().view;
        assert!(view.record.life().is_counting() && view.check.unwrap().error.is_some());
        id
    }

    fn reasons(&self) -> Vec<Reason> {
        self.listeners.skipped.lock().values().copied().collect()
    }
}

#[tokio::test(start_paused = true)]
async fn running_batch_leaves_later_changes_to_the_turn() {
    let fixture = BatchFixture::new().await;
    let (id, members) = fixture.draft_to_club().await;
    fixture.command(id, BatchCommand::Start).await;
    let started = fixture.node.clock.now();
    fixture.leave(members[3]).await;

    fixture.let_pass(13 * HOUR).await;

    assert_eq!(fixture.reasons(), []);
    let rules = fixture.part_rules(id).await;
    assert_eq!((rules.is_checked, rules.checked_at), (true, Some(started)));
}

#[tokio::test(start_paused = true)]
async fn resumed_batch_is_checked_first() {
    let fixture = BatchFixture::new().await;
    let (id, members) = fixture.draft_to_club().await;
    fixture.command(id, BatchCommand::Start).await;
    fixture.command(id, BatchCommand::Pause).await;
    let contacts = &fixture.node.contacts;
    contacts
        .delete(fixture.account.id, members[3])
        .await
        .unwrap();
    assert_eq!(fixture.part_rules(id).await.checked_at, None);

    fixture.command(id, BatchCommand::Resume).await;

    assert_eq!(fixture.reasons(), [Reason::ContactDeleted]);
}

#[tokio::test(start_paused = true)]
async fn plain_list_is_never_checked() {
    let fixture = BatchFixture::new().await;
    let id = fixture.draft().await;
    fixture.upload(id, 0, rows(0..10)).await;

    fixture.command(id, BatchCommand::Start).await;
    fixture.let_pass(13 * HOUR).await;

    let rules = fixture.part_rules(id).await;
    assert_eq!((rules.is_checked, rules.judges_lists), (false, false));
    assert_eq!(fixture.view(id).await.record.life().checked_at, None);
}

#[tokio::test(start_paused = true)]
async fn counted_start_goes_on_after_a_restart() {
    let fixture = BatchFixture::new().await;
    let id = fixture.stuck_start().await;
    fixture.batches.stop().await;

    let fixture = fixture.restarted().await;
    tokio::time::sleep(seconds(3)).await;

    assert_eq!(fixture.reasons(), [Reason::LeftGroup]);
    assert_eq!(fixture.state(id).await, BatchState::Running);
}

#[tokio::test(start_paused = true)]
async fn pause_or_cancel_ends_a_counted_start() {
    for (command, state) in [
        (BatchCommand::Pause, BatchState::Draft),
        (BatchCommand::Cancel, BatchState::Cancelled),
    ] {
        let fixture = BatchFixture::new().await;
        let id = fixture.stuck_start().await;

        fixture.command(id, command).await;
        *fixture.listeners.unresponsive.lock() = None;
        tokio::time::sleep(seconds(70)).await;

        assert_eq!(
            (fixture.state(id).await, fixture.reasons()),
            (state, Vec::new())
        );
    }
}

#[tokio::test(start_paused = true)]
async fn reminder_pauses_if_retention_has_deleted_its_source() {
    let skipped = &[Reason::OutcomeChanged][..];
    for (outcome, deleted, pause, expected) in [
        (RowOutcome::NotRead, 0, None, skipped),
        (
            RowOutcome::NotRead,
            1,
            Some(CheckPause::LostOutcomes(1)),
            skipped,
        ),
        (RowOutcome::Replied, 1, None, &[][..]),
    ] {
        let fixture = BatchFixture::new().await;
        let (account, batches) = (fixture.account.id, &fixture.batches);
        let (source, id) = (fixture.draft().await, fixture.draft().await);
        // The source counts rows that it no longer has.
        let progress = Progress {
            accepted: deleted,
            ..Progress::default()
        };
        let partition = [&b"progress"[..], &source.get().to_be_bytes()[..]].concat();
        let key = RowKey::new(Table::Batches, partition, Vec::new());
        let write = RowWrite::put(key, rmp_serde::to_vec_named(&progress).unwrap());
        fixture.node.store.write(vec![write]).await.unwrap();
        let audience = Audience {
            batches: vec![EarlierRows::of(source, outcome)],
            ..Audience::default()
        };
        copy_audience(batches, account, id, &audience).await;
        let source = RowSource {
            copied_from: Some(SourceKind::Batch),
            ..RowSource::default()
        };
        let mut upload = batches.upload(account, id, 0).await.unwrap();
        upload
            .append_rows(vec![UploadRow {
                row: row(1),
                source,
            }])
            .await
            .unwrap();
        drop(upload);

        fixture.command(id, BatchCommand::Start).await;

        let cause = fixture.view(id).await.record.pause_cause();
        assert_eq!(cause.and_then(|cause| cause.by_check), pause);
        if pause.is_some() {
            assert_eq!(fixture.reasons(), []);
            fixture.command(id, BatchCommand::Resume).await;
        }
        assert_eq!(fixture.reasons(), expected);
        assert!(fixture.view(id).await.record.life().checked_at.is_some());
    }
}

#[tokio::test(start_paused = true)]
async fn draft_that_begins_during_its_replacement_stays() {
    let fixture = BatchFixture::new().await;
    let (account, batches, id) = (fixture.account.id, &fixture.batches, fixture.draft().await);
    let record = batches.record(account, id).await.unwrap();
    let settings = BatchSettings {
        start_at: Some(fixture.node.clock.now() + seconds(60)),
        ..record.settings()
    };
    let old = batches.change(&record, settings).await.unwrap().view;
    let revision = Revision {
        deleted_groups: zajil_model::batch::DeletedGroups::default(),
        text: old.record.text.clone(),
        audience: Audience::default(),
        exclude: Audience::default(),
        people: KeptPeople::All,
    };
    let planned = batches
        .plan_replacement(&old, None, revision)
        .await
        .unwrap();
    let new = planned.record.clone();

    fixture.let_pass(60).await;
    batches
        .create_planned(planned, &Provenance::default(), Vec::new())
        .await
        .unwrap();
    let ended = batches.await_order(account, new.id).await;

    assert!(
        matches!(ended, Err(BatchError::NotPossible(_))),
        "{ended:?}"
    );
    assert_eq!(fixture.state(id).await, BatchState::Running);
    assert_eq!(fixture.state(new.id).await, BatchState::Cancelled);
}
