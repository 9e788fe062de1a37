//! Reads and checks the page `/metrics` of a node.

use std::collections::{BTreeMap, BTreeSet};

use crate::node::Node;

/// Maximum number of samples in `/metrics`.
const MAX_SAMPLES: usize = 2_000;

/// Parsed content of `/metrics`.
#[derive(Debug)]
pub struct MetricsPage {
    pub types: BTreeMap<String, String>,
    helped: BTreeSet<String>,
    pub samples: Vec<(String, f64)>,
}

impl MetricsPage {
    pub async fn of(node: &Node) -> Self {
        let text = node.get("/metrics").await.expect_status(200).text();
        let of_kind = |kind: &str| -> Vec<(String, String)> {
            let rests = text.lines().filter_map(|line| line.strip_prefix(kind));
            let parts = rests.filter_map(|rest| rest.split_once(' '));
            parts
                .map(|(name, rest)| (name.to_owned(), rest.to_owned()))
                .collect()
        };
        let samples = text
            .lines()
            .filter(|line| !line.starts_with('#') && !line.is_empty());
        let sample = |line: &str| {
            let (series, value) = line.rsplit_once(' ').expect("a sample has a value");
            (
                series.to_owned(),
                value.parse().expect("the value is a number"),
            )
        };
        Self {
            types: of_kind("# TYPE ").into_iter().collect(),
            helped: of_kind("# HELP ")
                .into_iter()
                .map(|(name, _)| name)
                .collect(),
            samples: samples.map(sample).collect(),
        }
    }

    pub fn value(&self, series: &str) -> f64 {
        let found = self.samples.iter().find(|(name, _)| name == series);
        found.unwrap_or_else(|| panic!("no {series}")).1
    }

    pub fn assert_well_formed(&self) {
        for (name, kind) in &self.types {
            assert_ne!(kind, "summary", "{name} cannot be added up over nodes");
            assert!(self.helped.contains(name), "{name} has no help");
            let known = ["zajil_", "process_", "tokio_"];
            assert!(
                known.iter().any(|prefix| name.starts_with(prefix)),
                "{name}"
            );
        }
        let count = self.samples.len();
        println!("{} families, {count} samples", self.types.len());
        assert!(count <= MAX_SAMPLES, "{count} samples");
    }
}
