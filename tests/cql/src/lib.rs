//! CQL servers for tests: one that all tests share, and separate ones that a test may kill.
//!
//! The script `server` in this folder starts and stops them. This package depends on no other
//! package of Zajil, so that the tests of all packages can use it.

mod keyspace;
mod own;
mod script;

pub use keyspace::Keyspace;
pub use own::{CommitLog, CqlServer, Machines, Plan};

use script::{script, setting};

/// Connection parameters of a CQL server with one or more nodes.
#[derive(Clone, Debug)]
pub struct Cql {
    contact_points: Vec<String>,
    replicas: u8,
    login: Option<(&'static str, &'static str)>,
}

impl Cql {
    /// Returns the single node that all tests with the same target folder share. The script starts
    /// the node for the first process that needs it, and stops it half a minute after the last such
    /// process has ended or was killed. Each test creates its own [`Cql::keyspace`].
    ///
    /// `ZAJIL_TEST_CQL=HOST:PORT[,HOST:PORT ...]` names another server to use, such as ScyllaDB.
    ///
    /// # Panics
    /// The server does not start, for example because Java 17 or Maven is missing.
    pub async fn shared(test: &str) -> Self {
        if let Some(given) = Self::given() {
            return given;
        }
        let this = std::process::id().to_string();
        let output = script(&["share", "--for", &this]).await;
        Self::from_output(test, output, 1)
    }

    /// Returns the server that `ZAJIL_TEST_CQL` names, if it is set.
    pub fn given() -> Option<Self> {
        setting("ZAJIL_TEST_CQL").map(|given| Self {
            contact_points: given.split(',').map(|at| at.trim().to_owned()).collect(),
            // The server may have a single node, which can store only one copy.
            replicas: 1,
            login: None,
        })
    }

    /// Address of each node as `HOST:PORT`, beginning with node 1.
    pub fn contact_points(&self) -> &[String] {
        &self.contact_points
    }

    /// Maximum number of copies in a keyspace, one on each node.
    pub const fn replicas(&self) -> u8 {
        self.replicas
    }

    /// User and password, if the nodes require a login.
    pub const fn login(&self) -> Option<(&'static str, &'static str)> {
        self.login
    }

    /// Returns a unique name for a keyspace, which the caller creates. It is dropped with this
    /// value.
    pub fn keyspace(&self, about: &str) -> Keyspace {
        Keyspace::fresh(about, &self.contact_points[0])
    }

    /// Runs a statement on a node, counted from 1, without a driver. Ignores the rows of the
    /// response.
    ///
    /// # Errors
    /// The node refuses the statement, or does not respond within 10 s.
    ///
    /// # Panics
    /// There is no such node.
    pub async fn run(&self, node: usize, statement: &str) -> anyhow::Result<()> {
        let at = &self.contact_points[node - 1];
        script(&["query", "--at", at, "--text", statement]).await?;
        Ok(())
    }

    /// Reads a small table from all its copies, which repairs those that lack a row. It stands in
    /// for `nodetool repair`, because these servers have no port for that tool.
    ///
    /// # Errors
    /// A node does not respond.
    pub async fn repair(&self, table: &str) -> anyhow::Result<()> {
        let (at, read) = (&self.contact_points[0], format!("SELECT * FROM {table}"));
        script(&["query", "--at", at, "--text", &read, "--consistency", "all"]).await?;
        Ok(())
    }

    /// Reads the output of the script after a start: contact points, or the reason for a failure.
    fn from_output(test: &str, output: anyhow::Result<String>, replicas: u8) -> Self {
        let lines = output.unwrap_or_else(|why| {
            panic!(
                "{test} cannot start a CQL server: {why}
ZAJIL_TEST_CQL=HOST:PORT can name a running one."
            )
        });
        Self {
            contact_points: lines.lines().map(str::to_owned).collect(),
            replicas,
            login: None,
        }
    }
}
