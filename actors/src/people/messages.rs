//! Reads all messages that match a filter, page by page.

use zajil_storage::{ListFilter, ListRequest, MessageRecord, StoreError};

use super::People;

/// Each message may bring a chunk of its own: at most 13 MiB.
pub(super) const PAGE: usize = 200;

impl People {
    /// Also visits the messages of erased people.
    pub(super) async fn visit_messages(
        &self,
        filter: ListFilter,
        mut visit: impl FnMut(&MessageRecord) + Send,
    ) -> Result<(), StoreError> {
        let mut request = ListRequest::new(filter, None, PAGE);
        loop {
            let page = self.node.queries.list(request.clone()).await?;
            page.messages.iter().for_each(&mut visit);
            if page.next.is_none() {
                return Ok(());
            }
            request.before = page.next;
        }
    }
}
