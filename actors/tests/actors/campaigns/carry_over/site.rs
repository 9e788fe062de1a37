//! The installation with which the tests of a carry-over work.

use super::*;

/// An installation that makes a backup, goes on, and is then restored from that backup.
pub(super) struct Site {
    pub(super) world: World,
    pub(super) old: Arc<MemoryStore>,
    pub(super) backup: Arc<MemoryStore>,
    pub(super) contacts: Contacts,
}

impl Site {
    pub(super) async fn new() -> Self {
        let old = Arc::new(MemoryStore::new());
        let world = World::on(old.clone(), per_second(RATE)).await;
        world.whatsapp.set_script(json!({ "idempotent": false }));
        world.whatsapp.has_windows();
        let backup = Arc::new(MemoryStore::new());
        Self {
            world,
            old,
            backup,
            contacts: Contacts::CarriedOver,
        }
    }

    /// A store in memory has no backup, so an export stands in for it.
    pub(super) async fn back_up(&self) {
        seconds(2).await;
        let (folder, now) = (tempfile::tempdir().unwrap(), self.world.clock.now());
        let file = folder.path().join("backup");
        transfer::export(&self.old.source(), &file, now, &mut |_| {}).unwrap();
        let import = Import {
            file: &file,
            checked: &transfer::check(&file, &mut |_| {}).unwrap(),
            store: self.backup.clone(),
            name: "backup".to_owned(),
            feeds: FeedLayout::Global,
            rows: Vec::new(),
            now,
        };
        transfer::import(import, &mut |_| {}).await.unwrap();
    }

    pub(super) async fn restore(&mut self) {
        let world = &mut self.world;
        seconds(2).await;
        world.engine.drain(Duration::from_secs(10)).await;
        seconds(120).await;
        world.store = self.backup.clone();
        let marks = restore_marks(world.clock.now());
        world.store.write(marks).await.unwrap();
        world.crash_and_restart().await;
        seconds(2).await;
    }

    /// Returns the parts as the node gets them.
    pub(super) async fn parts(&self) -> Vec<Part> {
        let (mut old, mut parts) = (OldStore::open(&*self.old).await.unwrap(), Vec::new());
        let mut keep = async |part: Part| Part::decode(&part.encode()).map(|part| parts.push(part));
        old.contacts = self.contacts;
        old.send_messages(&mut keep).await.unwrap();
        old.send_rows(&tables::with_carry(), &mut keep)
            .await
            .unwrap();
        parts
    }

    pub(super) async fn store_parts(&self, parts: impl IntoIterator<Item = Part>) -> CarriedOver {
        let mut total = CarriedOver::default();
        for part in parts {
            total.add(Box::pin(self.world.engine.carry_over(part)).await.unwrap());
        }
        total
    }

    pub(super) async fn carry_over(&self) -> CarriedOver {
        let carried = self.store_parts(self.parts().await).await;
        let instances = self.world.engine.instances();
        instances
            .note_carry_over(OUTCOMES_SOURCE, true)
            .await
            .unwrap();
        carried
    }

    /// Also checks that nothing is left in doubt.
    pub(super) async fn carry_over_and_release(&self) {
        self.carry_over().await;
        let plan = self.world.engine.restore().release(false).await.unwrap();
        assert_eq!((plan.tally.unknown, plan.batches.len()), (0, 0));
        seconds(15).await;
    }

    pub(super) async fn add_webhook(&self, kinds: &[EventKind]) {
        let id = SimulatedReceiver::register(&self.world, kinds, 1).await.id;
        let enable = EndpointChange {
            enabled: Some(true),
            ..EndpointChange::default()
        };
        let webhooks = self.world.engine.webhooks();
        webhooks
            .change(self.world.account, id, enable)
            .await
            .unwrap();
    }

    pub(super) async fn draft(&self, count: u64) -> BatchId {
        let (world, batches) = (&self.world, self.world.engine.batches());
        let created = batches.create(world.account, world.offer_batch()).await;
        let id = created.unwrap().record.id;
        let mut upload = batches.upload(world.account, id, 0).await.unwrap();
        upload.append_rows(rows(0, count)).await.unwrap();
        world.command(id, BatchCommand::Seal).await;
        id
    }

    pub(super) async fn campaign(&self, count: u64) -> BatchId {
        let id = self
            .world
            .start_batch(self.world.offer_batch(), count)
            .await;
        seconds(10).await;
        id
    }

    pub(super) async fn people_write(&self, people: Range<usize>, text: &str) {
        let world = &self.world;
        let messages = people.map(|n| written(&nth_person(n), text, world.clock.now()));
        report(&world.engine, &world.instance, messages)
            .await
            .unwrap();
    }

    pub(super) async fn receipts(&self, frames: Range<usize>, is_read: bool) {
        let (world, at) = (&self.world, self.world.clock.now());
        let mut events = Vec::new();
        for frame in &world.whatsapp.frames()[frames] {
            let wa_id = frame.wa_id;
            events.push(TransportEvent::Received { wa_id, at });
            events.extend(is_read.then_some(TransportEvent::Read { wa_id, at }));
        }
        world.callback(events).await;
    }

    /// Returns the rows of a batch that are read, and those that have a reply.
    pub(super) async fn read_and_replied(&self, id: BatchId) -> (u64, u64) {
        let view = self.world.batch(id).await;
        (
            view.counts[Status::Read as usize],
            view.results.of(MessageResult::Replied),
        )
    }

    pub(super) fn sent(&self) -> usize {
        self.world.whatsapp.frames().len()
    }
}
