//! Counts how often the threads of processes wait, and so have to be woken.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

/// The voluntary context switches of some processes at one moment.
#[derive(Debug)]
pub(crate) struct ContextSwitches {
    processes: Vec<u32>,
    /// The name and the count of each thread, by its folder in `/proc`.
    threads: BTreeMap<PathBuf, (String, u64)>,
}

impl ContextSwitches {
    pub(crate) fn of(processes: Vec<u32>) -> Self {
        let lists = processes.iter().map(|pid| format!("/proc/{pid}/task"));
        let tasks = lists.flat_map(fs::read_dir).flatten().flatten();
        // A thread may have ended after it was listed.
        let read = |task: fs::DirEntry| {
            let status = fs::read_to_string(task.path().join("status")).ok()?;
            Some((task.path(), name_and_count(&status)?))
        };
        let threads = tasks.filter_map(read).collect();
        Self { processes, threads }
    }

    /// Returns the switches since then for each of `messages`, by the name of the thread. Threads
    /// that have ended meanwhile are missing.
    pub(crate) fn since(self, messages: u32) -> BTreeMap<String, f64> {
        let mut by_name = BTreeMap::new();
        for (folder, (name, count)) in Self::of(self.processes).threads {
            let before = self.threads.get(&folder).map_or(0, |(_, count)| *count);
            let each = count.saturating_sub(before) as f64 / f64::from(messages);
            *by_name.entry(name).or_default() += each;
        }
        by_name
    }
}

fn name_and_count(status: &str) -> Option<(String, u64)> {
    let field = |name| status.lines().find_map(|line| line.strip_prefix(name));
    let count = field("voluntary_ctxt_switches:")?.trim().parse().ok()?;
    Some((field("Name:")?.trim().to_owned(), count))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_voluntary_switches_count() {
        let status = "Name:\tcql\nnonvoluntary_ctxt_switches:\t9\nvoluntary_ctxt_switches:\t4\n";

        assert_eq!(name_and_count(status), Some(("cql".to_owned(), 4)));
    }
}
