//! Chooses sample schedules (recorded inputs of simulation runs) and writes them to a folder. The
//! tests of each language binding replay them.
//!
//! Seeds are tried in ascending order, so the set of chosen schedules depends only on the code of
//! the core and of the simulator.

use std::collections::BTreeSet;
use std::path::Path;
use std::{fs, io, process};

use crate::run::{Options, run};
use crate::summary::Summary;
use crate::swarm::{Overrides, Plan, TICK};

/// The maximum number of seeds to try.
const SEEDS: u64 = 20_000;

/// One category of sample schedules (`SHORT`, `LONG` or `LEASE`), with the requirements for its
/// files.
#[derive(Clone, Copy)]
struct Part {
    /// The prefix of the file names in this category.
    name: &'static str,
    least_files: usize,
    most_lines: usize,
    /// The features that must each occur in at least one schedule of this category: see
    /// [`features`].
    wanted: &'static [&'static str],
}

/// Short schedules, for tests that replay slowly, such as those under valgrind or an emulator.
const SHORT: Part = Part {
    name: "short",
    least_files: 6,
    most_lines: 1500,
    wanted: &["needs nothing", "needs async-storage-writes", "store conf-state", "snapshot-busy"],
};

/// Longer schedules. Together with the `SHORT` schedules, they cover every kind of schedule line
/// and every kind of call result.
#[rustfmt::skip]
const LONG: Part = Part {
    name: "long",
    least_files: 9,
    most_lines: 5000,
    wanted: &[
        // The kinds of schedule line that must occur.
        "store hard", "store restore", "store entry", "store snapshot", "bootstrap", "tick",
        "campaign", "forget-leader", "step", "propose", "propose-conf-change 1",
        "propose-conf-change 2", "read-index", "transfer-leader", "report-unreachable",
        "report-snapshot 0", "report-snapshot 1", "ready", "persist", "advance", "compact",
        "append-response", "apply-response",
        // Schedule lines whose replay depends on whether the node's storage writes are synchronous
        // or asynchronous. The sample must have each line in both modes.
        "sync store conf-state", "sync reads-fail", "sync snapshot-busy", "sync apply-conf-change",
        "async store conf-state", "async reads-fail", "async snapshot-busy",
        "async apply-conf-change",
        // Configuration settings.
        "check_quorum=0", "check_quorum=1", "pre_vote=0", "pre_vote=1", "coalesce_appends=0",
        "coalesce_appends=1", "forward_proposals=0", "validate_conf_changes=0",
        "max_uncommitted_bytes=100", "snapshot_timeout_ticks=10",
        // The simulator's event counters that must be non-zero.
        "snapshots_restored", "reads_released", "joint_entered", "calls_refused", "calls_dropped",
        "calls_failed_by_storage", "advance_repeated",
    ],
};

/// Schedules with lease reads. Their clients are very busy, so these schedules come from separate,
/// shorter simulation runs.
const LEASE: Part =
    Part { name: "lease", least_files: 1, most_lines: 8000, wanted: &["reads_released"] };

/// Chooses the sample schedules that each language's tests replay, and returns the file name and
/// text of each.
///
/// # Errors
/// Fails if a seed violates an invariant, or if no seed covers a required feature.
pub fn sample() -> Result<Vec<(String, String)>, String> {
    let ordinary = Overrides { length: Some(8), ..Overrides::default() };
    let leases = Overrides { length: Some(1), leases: Some(10), ..Overrides::default() };
    Ok([search(&[SHORT, LONG], ordinary)?, search(&[LEASE], leases)?].concat())
}

/// Simulates one seed after another, until each category in `parts` has enough sample schedules.
/// Each schedule goes to the first category that accepts it. The schedule must fit the category's
/// line limit, and cover a feature that the category still lacks. A category that lacks no feature
/// accepts any schedule that fits, until it has its minimum number of files. The features of an
/// accepted schedule also count as covered for all later categories.
fn search(parts: &[Part], overrides: Overrides) -> Result<Vec<(String, String)>, String> {
    let mut searches: Vec<Search> = parts.iter().copied().map(Search::new).collect();
    let options = Options { overrides, records: true, ..Options::default() };
    for seed in (1..SEEDS).filter(|seed| is_suitable(*seed, &overrides)) {
        let outcome = run(seed, &options);
        if let Some(violation) = outcome.violation {
            return Err(format!("sim --seed {seed}{overrides}: {violation}"));
        }
        let text = outcome.recorded.unwrap_or_default();
        let has = features(&text, &outcome.summary);
        if let Some(at) = searches.iter().position(|search| search.wants(&text, &has)) {
            let name = format!("{}-{seed}.txt", parts[at].name);
            searches[at].files.push((name, text));
            for search in &mut searches[at..] {
                search.missing.retain(|wanted| !has.contains(*wanted));
            }
        }
        if searches.iter().all(Search::is_done) {
            return Ok(searches.into_iter().flat_map(|search| search.files).collect());
        }
    }
    let missing: Vec<_> = searches.into_iter().flat_map(|search| search.missing).collect();
    Err(format!("no schedule with{overrides} has {missing:?}"))
}

/// Whether a seed may be used for a sample schedule. Seeds with large groups or busy clients are
/// excluded, because they only make schedules longer. Seeds with forged messages are excluded too.
/// After a forged message, the storage of a program that replays the schedule may behave
/// differently from the simulator's storage.
fn is_suitable(seed: u64, overrides: &Overrides) -> bool {
    let plan = Plan::of(seed, overrides);
    let is_busy = plan.clients > 0 && plan.think < TICK && overrides.leases.is_none();
    (2..=3).contains(&plan.voters) && !is_busy && !plan.hostile
}

/// The schedules chosen so far for one `Part` (a category of sample schedules).
struct Search {
    part: Part,
    missing: Vec<&'static str>,
    files: Vec<(String, String)>,
}

impl Search {
    fn new(part: Part) -> Self {
        Self { missing: part.wanted.to_vec(), part, files: Vec::new() }
    }

    /// Whether to add the schedule `text` to the sample. `has` lists the features that the schedule
    /// covers. A schedule with more than `most_lines` lines is never added. Any other schedule is
    /// added if it covers a feature that the sample is missing. Once the sample covers all
    /// features, schedules are added until it has `least_files` files.
    fn wants(&self, text: &str, has: &BTreeSet<String>) -> bool {
        let is_new = self.missing.iter().any(|wanted| has.contains(*wanted));
        let fills = self.missing.is_empty() && !self.is_done();
        (is_new || fills) && text.lines().count() <= self.part.most_lines
    }

    fn is_done(&self) -> bool {
        self.missing.is_empty() && self.files.len() >= self.part.least_files
    }
}

/// Returns the features that a schedule covers: its `needs` line, its node settings, the names of
/// the events counted in `summary`, and the commands that it uses. Each command is listed a second
/// time, prefixed with the node's storage mode (`sync` or `async`).
fn features(text: &str, summary: &Summary) -> BTreeSet<String> {
    let mut has: BTreeSet<String> = summary.branches().map(str::to_owned).collect();
    let (mut asynchronous, mut kinds) = (BTreeSet::new(), BTreeSet::new());
    for line in text.lines() {
        let words: Vec<&str> = line.split(' ').collect();
        let (command, id, detail) = match words[..] {
            ["needs", ..] => {
                has.insert(line.to_owned());
                continue;
            }
            ["node", id, ref settings @ ..] => {
                if settings.contains(&"async_storage_writes=1") {
                    asynchronous.extend(id.strip_prefix("id="));
                }
                has.extend(settings.iter().map(|setting| (*setting).to_owned()));
                continue;
            }
            [command @ ("store" | "propose-conf-change"), id, detail, ..]
            | [command @ "report-snapshot", id, _, detail] => (command, id, Some(detail)),
            [command, id, ..] => (command, id, None),
            _ => continue,
        };
        kinds.insert((if asynchronous.contains(id) { "async" } else { "sync" }, command, detail));
    }
    for (way, command, detail) in kinds {
        let kind = detail.map_or(command.to_owned(), |detail| format!("{command} {detail}"));
        has.extend([format!("{way} {kind}"), kind]);
    }
    has
}

/// Writes these schedules to a folder, and removes the files of an earlier sample. Each file
/// appears atomically, so other processes may write or read the folder concurrently.
///
/// # Errors
/// Fails if the folder cannot be written.
pub fn write_sample(files: &[(String, String)], folder: &Path) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    let unfinished = folder.join(format!("{}.tmp", process::id()));
    for (name, text) in files {
        let path = folder.join(name);
        if !fs::read(&path).is_ok_and(|old| old == text.as_bytes()) {
            fs::write(&unfinished, text)?;
            fs::rename(&unfinished, path)?;
        }
    }
    for entry in fs::read_dir(folder)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if is_of_a_sample(&name) && !files.iter().any(|(current, _)| *current == name) {
            match fs::remove_file(folder.join(name)) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
    }
    Ok(())
}

fn is_of_a_sample(file: &str) -> bool {
    let parts = file.strip_suffix(".txt").and_then(|stem| stem.split_once('-'));
    parts.is_some_and(|(name, seed)| {
        [SHORT.name, LONG.name, LEASE.name].contains(&name) && seed.parse::<u64>().is_ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writing_sample_schedules_replaces_old_ones_and_keeps_unrelated_files() {
        let folder = std::env::temp_dir().join(format!("raft-sim-sample-{}", process::id()));
        let file = |name: &str, text: &str| (name.to_owned(), text.to_owned());
        let old = [file("long-1.txt", "old"), file("short-2.txt", "old"), file("notes.txt", "")];
        write_sample(&old, &folder).unwrap();
        write_sample(&[file("long-1.txt", "new")], &folder).unwrap();
        let entries = fs::read_dir(&folder).unwrap();
        let names: BTreeSet<_> = entries.map(|entry| entry.unwrap().file_name()).collect();
        let text = fs::read_to_string(folder.join("long-1.txt")).unwrap();
        fs::remove_dir_all(folder).unwrap();
        assert_eq!(names, ["long-1.txt".into(), "notes.txt".into()].into());
        assert_eq!(text, "new");
    }
}
