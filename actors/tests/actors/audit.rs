//! Tests of the audit log: pages across hours and formats, and its lifetime.

use std::time::Duration;

use crate::support::{World, per_second};
use zajil_actors::audit::{AuditFilter, AuditLine};
use zajil_model::time::Timestamp;
use zajil_storage::{RowKey, RowWrite, Table};

const MINUTE: Duration = Duration::from_secs(60);

const YEAR: Duration = Duration::from_secs(365 * 86_400);

fn line(at: Timestamp, subject: u32) -> AuditLine {
    AuditLine {
        at,
        actor: "system".to_owned(),
        actor_name: None,
        action: "key.created".to_owned(),
        subject: subject.to_string(),
        address: None,
        detail: None,
    }
}

async fn subjects(world: &World, per_page: usize) -> Vec<u32> {
    let (mut all, mut cursor) = (Vec::new(), None);
    loop {
        let log = world.engine.audit_log();
        let all_lines = AuditFilter::default();
        let page = log.page(world.account, &all_lines, cursor.as_deref(), per_page);
        let (lines, next) = page.await.unwrap();
        all.extend(
            lines
                .iter()
                .map(|line| line.subject.parse::<u32>().unwrap()),
        );
        cursor = next;
        if cursor.is_none() {
            return all;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn pages_cross_hours_and_formats_newest_first() {
    let world = World::new(per_second(1.0)).await;
    let (log, now) = (world.engine.audit_log(), world.clock.now());
    let sort = [now.as_micros().to_be_bytes(), [0; 8]].concat();
    let earlier = RowKey::new(Table::Audit, world.account.get().to_be_bytes(), sort);
    let value = rmp_serde::to_vec_named(&line(now, 0)).unwrap();
    let rows = vec![RowWrite::put(earlier, value)];
    world.store.write(rows).await.unwrap();
    for n in 1..30 {
        // Each two lines have the same time.
        let line = line(now + MINUTE * 50 * (1 + n / 2), n);
        log.append(world.account, &line).await.unwrap();
    }

    for per_page in [1, 3, 200] {
        let expected: Vec<_> = (0..30).rev().collect();
        assert_eq!(subjects(&world, per_page).await, expected);
    }
    assert!(
        log.page(world.account, &AuditFilter::default(), Some("x"), 3)
            .await
            .is_err()
    );
}

#[tokio::test(start_paused = true)]
async fn lines_are_kept_for_three_years() {
    let world = World::new(per_second(1.0)).await;
    let (engine, now) = (&world.engine, world.clock.now());
    for n in 0..4 {
        let line = line(now + YEAR * n, n);
        engine
            .audit_log()
            .append(world.account, &line)
            .await
            .unwrap();
    }

    let later = now + YEAR * 9 / 2;
    engine.delete_old_events(later, YEAR / 12).await.unwrap();

    assert_eq!(subjects(&world, 10).await, [3, 2]);
}
