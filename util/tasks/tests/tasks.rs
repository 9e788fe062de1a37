//! Tests of tasks, and of awaiting several futures.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::time::{Instant, sleep};
use zajil_tasks::{
    AbortOnDrop, Tasks, boxed, join_all, join_some_at_a_time, try_join_all, try_join_some_at_a_time,
};

async fn after<T>(seconds: u64, output: T) -> T {
    sleep(Duration::from_secs(seconds)).await;
    output
}

#[tokio::test(start_paused = true)]
async fn tasks_return_results_of_their_own_types() {
    let tasks = Tasks::new();

    let (number, text) = (tasks.spawn(after(1, 7)), tasks.spawn_blocking(|| "seven"));

    assert_eq!((number.await.unwrap(), text.await.unwrap()), (7, "seven"));
}

#[tokio::test(start_paused = true)]
async fn group_waits_for_a_task_whose_handle_is_dropped() {
    let (tasks, begun) = (Tasks::new(), Instant::now());
    drop(tasks.spawn(after(5, ())));

    tasks.close();
    tasks.wait().await;

    assert_eq!(begun.elapsed().as_secs(), 5);
}

#[tokio::test(start_paused = true)]
async fn dropped_guard_aborts_its_task() {
    let (tasks, held) = (Tasks::new(), Arc::new(()));

    drop(AbortOnDrop::new(tasks.spawn(after(60, Arc::clone(&held)))));
    after(1, ()).await;

    assert_eq!((tasks.len(), Arc::strong_count(&held)), (0, 1));
}

#[tokio::test(start_paused = true)]
async fn outputs_keep_the_order_of_their_futures() {
    let begun = Instant::now();

    let outputs = join_all([3, 1, 2].map(|seconds| after(seconds, seconds))).await;

    assert_eq!((outputs, begun.elapsed().as_secs()), (vec![3, 1, 2], 3));
}

#[tokio::test(start_paused = true)]
async fn only_some_futures_run_at_a_time() {
    let (running, most) = (&AtomicUsize::new(0), &AtomicUsize::new(0));
    let futures = (0..100).map(|number| async move {
        most.fetch_max(
            running.fetch_add(1, Ordering::Relaxed) + 1,
            Ordering::Relaxed,
        );
        after(1, ()).await;
        running.fetch_sub(1, Ordering::Relaxed);
        number
    });

    let outputs = join_some_at_a_time(futures, 8).await;

    assert_eq!(outputs, Vec::from_iter(0..100));
    assert_eq!(most.load(Ordering::Relaxed), 8);
}

#[tokio::test(start_paused = true)]
async fn error_cancels_the_other_futures() {
    let futures = || [after(3, Ok(1)), after(1, Err("no")), after(60, Ok(2))];
    let begun = Instant::now();

    assert_eq!(try_join_all(futures()).await, Err("no"));
    assert_eq!(begun.elapsed().as_secs(), 1);
    assert_eq!(try_join_some_at_a_time(futures(), 8).await, Err("no"));
    assert_eq!(begun.elapsed().as_secs(), 4);
}

#[tokio::test]
async fn boxed_function_holds_an_unused_argument_until_it_ends() {
    #[boxed]
    async fn count_holders(_held: Arc<()>, counted: &Arc<()>) -> usize {
        Arc::strong_count(counted)
    }
    let shared = Arc::new(());

    let holders = count_holders(Arc::clone(&shared), &shared).await;

    assert_eq!((holders, Arc::strong_count(&shared)), (2, 1));
}
