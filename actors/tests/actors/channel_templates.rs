//! Tests how often an engine reads message templates from a channel, and how long it caches them.

use std::time::Duration;

use crate::support::{World, per_second};
use zajil_model::channel_template::{ChannelTemplate, TemplateCategory, TemplateStatus};
use zajil_transport::ManagementError;

async fn world() -> World {
    let world = World::new(per_second(100.0)).await;
    world.whatsapp.stores_files();
    world
}

impl World {
    fn set_offer(&self, category: TemplateCategory, status: TemplateStatus) {
        self.whatsapp.files.set_template(ChannelTemplate {
            name: "offer".into(),
            language: "ar".into(),
            category,
            status,
            components: "[]".into(),
        });
    }

    /// Returns the category and status that the engine uses for a message with the template.
    async fn offer(&self) -> Option<(TemplateCategory, TemplateStatus)> {
        let found = self
            .engine
            .channel_management()
            .channel_template(&self.instance, "offer", None)
            .await;
        let found = found.unwrap().pop()?;
        Some((found.category, found.status))
    }
}

async fn seconds(n: u64) {
    tokio::time::sleep(Duration::from_secs(n)).await;
}

#[tokio::test(start_paused = true)]
async fn unknown_template_is_searched_once_a_minute() {
    let world = world().await;

    for _ in 0..100 {
        assert_eq!(world.offer().await, None);
    }
    assert_eq!(world.whatsapp.files.template_reads(), 1);

    let approved = (TemplateCategory::Utility, TemplateStatus::Approved);
    world.set_offer(approved.0, approved.1);
    seconds(60).await;
    assert_eq!(world.offer().await, Some(approved));
}

#[tokio::test(start_paused = true)]
async fn failing_channel_is_asked_for_templates_every_20_seconds() {
    let world = world().await;
    let error = ManagementError::Unreachable("no route".into());
    world.whatsapp.files.fail_template_reads(error);

    for _ in 0..100 {
        let found =
            world
                .engine
                .channel_management()
                .channel_template(&world.instance, "offer", None);
        let error = found.await.unwrap_err().to_string();
        assert!(error.contains("no route"), "{error}");
    }
    assert_eq!(world.whatsapp.files.template_reads(), 1);

    let approved = (TemplateCategory::Utility, TemplateStatus::Approved);
    world.set_offer(approved.0, approved.1);
    seconds(20).await;
    assert_eq!(world.offer().await, Some(approved));
}

#[tokio::test(start_paused = true)]
async fn approval_is_noticed_without_a_webhook() {
    let world = world().await;
    let category = TemplateCategory::Utility;
    world.set_offer(category, TemplateStatus::Pending);
    let pending = world.offer().await;
    assert_eq!(pending, Some((category, TemplateStatus::Pending)));

    world.set_offer(category, TemplateStatus::Approved);
    seconds(60).await;

    let approved = world.offer().await;
    assert_eq!(approved, Some((category, TemplateStatus::Approved)));
}

#[tokio::test(start_paused = true)]
async fn new_category_applies_after_a_day() {
    let (world, status) = (world().await, TemplateStatus::Approved);
    world.set_offer(TemplateCategory::Utility, status);
    world.offer().await;

    world.set_offer(TemplateCategory::Marketing, status);
    let before = world.offer().await;
    assert_eq!(before, Some((TemplateCategory::Utility, status)));

    seconds(86_400).await;
    world.offer().await;
    seconds(1).await;
    let after = world.offer().await;
    assert_eq!(after, Some((TemplateCategory::Marketing, status)));
}
