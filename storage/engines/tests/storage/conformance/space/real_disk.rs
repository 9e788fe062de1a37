//! The embedded store on a small file system that really becomes full.

use super::*;

/// A small file system in memory.
struct SmallDisk(PathBuf);

impl SmallDisk {
    fn mount(at: &Path, size: u64) -> Self {
        let size = format!("size={size}");
        let mounted = Command::new("mount")
            .args(["-t", "tmpfs", "-o", &size, "tmpfs"])
            .arg(at)
            .output();
        let done = mounted.is_ok_and(|output| output.status.success());
        assert!(done, "this test needs root, because it mounts a small disk");
        Self(at.to_owned())
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let ended = Command::new("umount").arg(&self.0).status();
        assert!(ended.unwrap().success(), "the small disk is given back");
    }
}

/// A file that uses up the free space.
struct Filler(File);

impl Filler {
    /// Writes this many bytes. Returns false if the disk is full.
    fn take(&mut self, bytes: usize) -> bool {
        self.0.write_all(&vec![1; bytes]).is_ok()
    }
}

#[test]
#[ignore = "needs root: ./test interop"]
fn full_disk_loses_nothing_and_needs_no_restart() {
    check_full_disk(true);
}

#[test]
#[ignore = "needs root: ./test interop"]
fn full_disk_loses_nothing_without_zero_fill() {
    check_full_disk(false);
}

fn check_full_disk(zero_fill: bool) {
    let dir = tempfile::tempdir().unwrap();
    let disk = SmallDisk::mount(dir.path(), 192 * MIB);
    let data = dir.path().join("data");
    let fatal = Arc::new(|reason: &str| panic!("the store failed: {reason}"));
    let config = EmbeddedConfig {
        segment_bytes: 4 * MIB,
        zero_fill,
        min_free: Some(32 * MIB),
        budgets: Budgets {
            flush_bytes: 1 << 20,
            ..Budgets::default()
        },
        ..EmbeddedConfig::new(&data, Arc::new(Still), fatal)
    };
    runtime().block_on(async {
        let mut world = World::new(Kind::Memory(SMALL));
        world.store = Arc::new(EmbeddedStore::open(config.clone()).unwrap());
        let mut naive = Naive::default();
        let file = dir.path().join("filler");
        let mut filler = Filler(File::create(&file).unwrap());

        // Another program uses up the disk while messages arrive.
        while filler.take(MIB as usize) {
            let accepted = accept_long(&mut world, &mut naive).await;
            assert!(matches!(accepted, Ok(()) | Err(StoreError::Full)));
            std::thread::sleep(Duration::from_millis(20));
        }
        while filler.take(512) {}
        assert_eq!(
            accept_long(&mut world, &mut naive).await,
            Err(StoreError::Full)
        );
        assert!(matches!(world.store.health(), Health::ReadOnly(_)));
        // Continue for longer than the interval between flushes.
        let ids: Vec<_> = naive.messages.keys().copied().take(150).collect();
        for id in &ids {
            record_event(&mut world, &mut naive, *id, MessageEvent::Attempt(1)).await;
            record_event(&mut world, &mut naive, *id, MessageEvent::Acked).await;
            std::thread::sleep(Duration::from_millis(20));
        }
        let found = world.store.message(ids[149]).await.unwrap().unwrap();
        assert_eq!(found.state.status, Status::Sent);

        fs::remove_file(&file).unwrap();
        drop(filler);
        eventually("it is ready again", || {
            world.store.health() == Health::Ready
        });
        accept_long(&mut world, &mut naive).await.unwrap();
        assert_matches_model(&world, &naive).await;

        world.release();
        world.store = Arc::new(EmbeddedStore::open(config).unwrap());
        assert_matches_model(&world, &naive).await;
        world.release();
    });
    drop(disk);
}
