//! Reads events for a webhook endpoint from the change feed: new events, and those that are sent
//! again.

use std::sync::Arc;

use zajil_model::time::Timestamp;
use zajil_model::webhook::PAGE_SIZE;
use zajil_storage::StoreError;

use super::actor::{EndpointMsg, EndpointState};
use super::feed_reader::NextRead;
use super::new_events::NewEvents;
use super::resend_job::{RESEND_PAGE, ResendStep};
use super::work::READ_RETRY_DELAY;
use crate::feed::{FeedEvent, FeedType};

impl EndpointState {
    pub(super) fn read_feed(&mut self) {
        if !self.queue.wants_page() {
            return;
        }
        let Some(NextRead { wait, after, types }) = self.reader.begin() else {
            return;
        };
        let work = Arc::clone(&self.work);
        let read = async move {
            tokio::time::sleep(wait).await;
            let (context, record) = (&work.context, &work.record);
            let page = context.read_events(record, (after, types), PAGE_SIZE, |_| true);
            EndpointMsg::Read(page.await)
        };
        let failed = || EndpointMsg::Read(Err(StoreError::Closed));
        self.work.run(&self.stop, read, failed);
    }

    pub(super) fn on_read(&mut self, page: Result<NewEvents, StoreError>) {
        self.reader.end(page.as_ref().ok());
        match page {
            Ok(page) => self.queue.push_page(page.events, page.after),
            Err(error) => {
                tracing::warn!(endpoint = %self.work.record.id, %error, "cannot read the events of a webhook endpoint yet");
            }
        }
    }

    /// Continues the job that sends the events of a period again.
    pub(super) fn send_again(&mut self, now: Timestamp) {
        let Some(resending) = &mut self.resending else {
            return;
        };
        match resending.step(&mut self.queue, now) {
            ResendStep::Wait => {}
            ResendStep::Done => {
                self.resending = None;
                self.saver.on_change();
            }
            ResendStep::Read => {
                self.saver.on_change();
                let (work, job) = (Arc::clone(&self.work), resending.job().clone());
                let same = job.clone();
                let failed = || EndpointMsg::ReadAgain(same, Err(StoreError::Closed));
                let read = async move {
                    let (context, record) = (&work.context, &work.record);
                    let filter = |event: &FeedEvent| job.wants(event);
                    let types: &[FeedType] = &FeedType::ALL;
                    let from = (job.next(), types);
                    let page = context.read_events(record, from, RESEND_PAGE, filter);
                    let page = page.await;
                    if page.is_err() {
                        tokio::time::sleep(READ_RETRY_DELAY).await;
                    }
                    EndpointMsg::ReadAgain(job, page)
                };
                self.work.run(&self.stop, read, failed);
            }
        }
    }
}
