//! Requests with which a node finds out whether it reaches another one.

use crate::engine::Engine;
use crate::runtime::shard_router::owner_request;

owner_request!(
    /// Does nothing. Any reply shows that the link works.
    pub struct Probe {}

    #[number(352)]
    #[retry(Always)]
    async fn execute(self, _engine: &Engine) -> bool {
        true
    }
);

owner_request!(
    /// Like [`Probe`], over the other connection. A firewall may block only new connections, so an
    /// open one says nothing about one that was closed for being idle.
    pub struct ProbeBulk {}

    #[number(353)]
    #[retry(Always)]
    #[traffic(Bulk)]
    async fn execute(self, _engine: &Engine) -> bool {
        true
    }
);
