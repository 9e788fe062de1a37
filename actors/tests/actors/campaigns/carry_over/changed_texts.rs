//! A restored store shows the texts that rows were sent with.

use zajil_model::contacts::ContactChange;

use super::*;

#[tokio::test(start_paused = true)]
async fn backup_and_carry_over_know_a_changed_text() {
    // The backup is made before the draft, before its start, or after its end.
    for backup_at in 0..3 {
        let mut site = Site::new().await;
        site.people_write(0..2, "Hello").await;
        let back_up = async |moment| {
            if moment == backup_at {
                site.back_up().await;
            }
        };
        let (engine, account) = (&site.world.engine, site.world.account);
        back_up(0).await;
        let (members, audience) = club(engine.contacts(), account, 2).await;
        let mut new = new_batch(std::slice::from_ref(&site.world.instance));
        new.text.content = "Hi {{name}}".to_owned();
        let id = engine
            .batches()
            .create(account, new)
            .await
            .unwrap()
            .record
            .id;
        copy_audience(engine.batches(), account, id, &audience).await;
        site.world.command(id, BatchCommand::Seal).await;
        back_up(1).await;
        let rename = ContactChange {
            name: Some(Some("Nora".to_owned())),
            ..ContactChange::default()
        };
        engine
            .contacts()
            .update(account, members[1], rename)
            .await
            .unwrap();
        site.world.command(id, BatchCommand::Start).await;
        seconds(5).await;
        back_up(2).await;
        site.restore().await;

        if backup_at < 2 {
            site.carry_over_and_release().await;
        }

        let rows = site
            .world
            .engine
            .batches()
            .messages(account, id, None, None, 9);
        let rows = rows.await.unwrap().messages;
        let shown = Vec::from_iter(
            rows.iter()
                .rev()
                .map(|row| row.message().payload.headline()),
        );
        assert_eq!(shown, ["Hi Nora", "Hi Member 0"], "{backup_at}");
        assert_eq!(site.world.whatsapp.texts(), shown);
    }
}
