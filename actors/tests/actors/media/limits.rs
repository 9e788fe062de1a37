//! Tests of media uploads to the store and to the channel: how many run at the same time, and how
//! often a file is uploaded again.

use std::sync::Arc;

use zajil_storage::RowWrite;
use zajil_tasks::try_join_all;
use zajil_transport::{MediaIdError, MediaIds as _};

use super::*;
use crate::support::faulty_store::{FaultyStore, store_with_faults};

/// A file that is stored in several parts.
static LARGE: [u8; 1 << 20] = [7; 1 << 20];

/// Uploads 40 small files at the same time to a store that needs a while for each write.
async fn upload_many() -> Arc<FaultyStore> {
    let (faults, store) = store_with_faults();
    let world = World::on(store, per_second(1.0)).await;
    faults.delay_file_writes(Duration::from_millis(10));
    let uploads = (0..40_u8).map(|n| {
        let piece: io::Result<Bytes> = Ok(Bytes::from(vec![n]));
        let media = world.engine.media();
        media.upload(world.account, None, stream::iter([piece]))
    });
    try_join_all(uploads).await.unwrap();
    faults
}

#[tokio::test(start_paused = true)]
async fn uploads_of_an_account_do_not_hinder_each_other() {
    // Each upload updates the total size of the account's files. So the uploads compete for one
    // row, but all must succeed.
    upload_many().await;
}

#[tokio::test(start_paused = true)]
async fn parts_are_written_a_few_at_a_time() {
    assert_eq!(upload_many().await.max_concurrent_parts(), 8);
}

#[tokio::test(start_paused = true)]
async fn large_file_is_uploaded_to_a_few_instances_at_a_time() {
    let world = world().await;
    let mut instances = vec![world.instance.clone()];
    for n in 1..12 {
        instances.push(world.add_instance(&format!("shop-{n}")).await);
    }
    let stored = world.file(&LARGE).await;
    let mut new = crate::support::batches::new_batch(&instances);
    let Payload::Media(message) = with_file(ANNA, &stored).payload else {
        panic!("not a file");
    };
    new.text.media = Some(message);

    let batches = world.engine.batches();
    batches.create(world.account, new).await.unwrap();
    seconds(10).await;

    assert_eq!(world.whatsapp.files.uploads(), 12);
    assert_eq!(world.whatsapp.files.most_uploads_at_once(), 8);
}

#[tokio::test(start_paused = true)]
async fn file_with_a_damaged_id_is_uploaded_again() {
    let world = world().await;
    let stored = world.file(b"hello").await;
    let (media, instance) = (world.engine.media(), world.instance.id);
    let (partition, sort) = (instance.get().to_be_bytes(), stored.file.sha256);
    let row = RowWrite::put(
        RowKey::new(Table::ChannelMedia, partition, sort),
        b"damaged".to_vec(),
    );
    world.store.write(vec![row]).await.unwrap();

    let id = media.id_of(instance, &stored.file, None).await;

    assert_eq!(id, Ok("0".into()), "the first upload");
}

#[tokio::test(start_paused = true)]
async fn file_whose_ids_are_rejected_is_uploaded_only_a_few_times() {
    let world = world().await;
    let stored = world.file(b"hello").await;
    let (media, instance) = (world.engine.media(), world.instance.id);
    let id = async |rejected: Option<&str>| media.id_of(instance, &stored.file, rejected).await;

    let mut last = id(None).await.unwrap();
    for _ in 0..3 {
        last = id(Some(&*last)).await.unwrap();
    }
    assert_eq!(id(Some(&*last)).await, Err(MediaIdError::Unusable));
    assert_eq!(world.whatsapp.files.uploads(), 4);

    seconds(3_600).await;
    assert!(id(Some(&*last)).await.is_ok());
}
