//! The program does not grow unnoticed. Its machine code decides how long every build takes, and
//! unlike a time, the size does not depend on how busy the machine is.

use std::collections::HashMap;
use std::fmt::Write as _;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use zajil_tests::program;

/// The quick build of version 0.7 on x86-64, in round numbers.
#[cfg(not(feature = "full"))]
const ACCEPTED: Size = Size {
    functions: 414_000,
    bytes: 90_000_000,
};

/// The full build, which is the one that CI has. It contains the code of the quick build.
#[cfg(feature = "full")]
const ACCEPTED: Size = Size {
    functions: 498_868,
    bytes: 115_154_152,
};

/// Enough to show which generic function a change has multiplied.
const SHOWN_FUNCTIONS: usize = 30;

#[derive(Clone, Copy, Debug, Default)]
struct Size {
    functions: u64,
    bytes: u64,
}

impl Size {
    const fn add(&mut self, bytes: u64) {
        self.functions += 1;
        self.bytes += bytes;
    }

    /// Other processors have other instructions, so only the number of functions counts there.
    fn is_5_percent_above(self, accepted: Self) -> bool {
        let is_above = |now: u64, before: u64| now > before + before / 20;
        is_above(self.functions, accepted.functions)
            || (cfg!(target_arch = "x86_64") && is_above(self.bytes, accepted.bytes))
    }
}

/// Returns the name and the bytes of the function in a line of `nm`. All copies of a generic
/// function have the same name there.
fn function_in(line: &str) -> Option<(&str, u64)> {
    let mut columns = line.splitn(4, ' ').skip(1);
    let (bytes, kind, name) = (columns.next()?, columns.next()?, columns.next()?);
    let bytes = u64::from_str_radix(bytes, 16).ok()?;

    matches!(kind, "t" | "T" | "w" | "W").then_some((name, bytes))
}

fn most_copied(copies: HashMap<&str, Size>) -> Result<String> {
    let mut copies = Vec::from_iter(copies);
    copies.sort_unstable_by_key(|(name, size)| (std::cmp::Reverse(size.functions), *name));
    let mut table = " copies      kB  function\n".to_owned();
    for (name, Size { functions, bytes }) in copies.iter().take(SHOWN_FUNCTIONS) {
        writeln!(table, "{functions:7} {:7}  {name}", bytes / 1_000)?;
    }
    Ok(table)
}

#[test]
fn machine_code_grows_by_at_most_5_percent() -> Result<()> {
    let mut nm = Command::new("nm");
    nm.args(["--print-size", "--demangle", "--defined-only", "--no-sort"]);
    let listed = nm.arg(program::path()).output();
    let listed = listed.context("cannot run nm: install binutils")?;
    let symbols = String::from_utf8_lossy(&listed.stdout);
    let (mut total, mut copies) = (Size::default(), HashMap::<_, Size>::new());
    for (name, bytes) in symbols.lines().filter_map(function_in) {
        total.add(bytes);
        copies.entry(name).or_default().add(bytes);
    }

    ensure!(total.functions > 10_000, "nm has found no functions");
    ensure!(
        !total.is_5_percent_above(ACCEPTED),
        "the program has {total:?}, which is more than 5 % above {ACCEPTED:?}: see \
         CONTRIBUTING.md#keep-the-build-short\n{}",
        most_copied(copies)?
    );
    Ok(())
}
