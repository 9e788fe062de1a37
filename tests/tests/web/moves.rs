//! Sessions move between three nodes by drain, kill and freeze, while they send.

use anyhow::Result;
use zajil_tests::customer::TextMessage;
use zajil_tests::linked_phones::{PATIENCE, Phones, cluster_of, own_number, without_budget};
use zajil_tests::operator::Pace;
use zajil_tests::{Cluster, eventually};
use zajil_web_server::{Body, Incoming, TestServer};

use crate::support::{SARA, assert_all_decrypted, texts};

const PHONES: usize = 3;

/// So slow that messages wait when their node fails.
const PACE: Pace = Pace::new(10.0, 2);

struct Moves {
    cluster: Cluster,
    server: TestServer,
    sent: Vec<TextMessage>,
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: three nodes take minutes"]
async fn sessions_move_without_new_pairing_or_reused_key() -> Result<()> {
    let server = TestServer::start().await?;
    let (builder, _home) = cluster_of(&server)?;
    let cluster = builder.start("web moves").await?;
    let mut moves = Moves {
        cluster,
        server,
        sent: Vec::new(),
    };
    moves.link_phones().await?;

    let owner = moves.send("drain").await;
    assert!(moves.cluster.stop(owner).await?.success());
    moves.demand_progress().await;
    assert_eq!(moves.server.totals().conflicts, 0);
    moves.cluster.start(owner).await?;

    let owner = moves.send("freeze").await;
    moves.cluster.freeze(owner).await?;
    moves
        .server
        .write(Incoming::new(SARA, &own_number(0), Body::text("Hello?")))
        .await?;
    moves.demand_progress().await;
    let conflicts = moves.server.totals().conflicts;
    moves.cluster.thaw(owner).await?;

    let owner = moves.send("kill").await;
    assert_eq!(moves.server.totals().conflicts, conflicts);
    moves.cluster.kill(owner).await;
    moves.demand_progress().await;
    assert_eq!(moves.server.totals().pairings, PHONES as u64);
    assert_eq!(
        moves.cluster.customer.must_get("/messages/inbound").await["total"],
        1
    );

    moves.hold_discards_sessions().await
}

impl Moves {
    fn phones(&self) -> Phones {
        let operator = self.cluster.node(self.cluster.running()[0]).operator();
        Phones {
            operator,
            account: self.cluster.account.id,
        }
    }

    async fn link_phones(&mut self) -> Result<()> {
        let phones = self.phones();
        for index in 0..PHONES {
            let instance = phones
                .link(&self.server, &own_number(index), &without_budget())
                .await?;
            phones
                .operator
                .set_pace(phones.account, instance, PACE)
                .await;
            self.cluster.instances.push(instance);
        }
        Ok(())
    }

    /// Gives each phone texts for old and new contacts. Returns the owner of the first phone.
    async fn send(&mut self, name: &str) -> u8 {
        self.cluster.await_balanced(PATIENCE).await;
        let first = self.sent.len() as u32 / 10;
        for instance in self.cluster.instances.iter().rev() {
            let messages = texts(&format!("{name} {instance}"), first..first + 30);
            self.cluster
                .customer
                .must_send_bulk(*instance, &messages)
                .await;
            self.sent.extend(messages);
        }
        self.cluster.owner(self.cluster.instances[0]).await
    }

    async fn demand_progress(&self) {
        assert_all_decrypted(&self.server, &self.sent).await;
        self.cluster.await_owned(PATIENCE).await;
        eventually(PATIENCE, PHONES, async || self.server.totals().connected).await;
        for instance in &self.cluster.instances {
            self.phones().await_state(*instance, "open").await;
        }
    }

    async fn hold_discards_sessions(&mut self) -> Result<()> {
        let (options, home) = (
            self.cluster.config().node_options(1),
            self.cluster.folder.path().to_owned(),
        );
        let refused = options.run(&["restore", "hold"], &home).await;
        assert!(refused.is_err_and(|error| error.to_string().contains("is running")));
        for number in self.cluster.running() {
            self.cluster.kill(number).await;
        }
        options.run(&["restore", "hold"], &home).await?;
        let connections = self.server.totals().connections;

        self.cluster.start(1).await?;

        self.cluster.await_owned(PATIENCE).await;
        for instance in &self.cluster.instances {
            self.phones().await_state(*instance, "unpaired").await;
        }
        assert_eq!(self.server.totals().connections, connections);
        Ok(())
    }
}
