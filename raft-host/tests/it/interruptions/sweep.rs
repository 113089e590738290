//! Runs an operation once for each point at which it can be interrupted.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};

use raftcore_host::Error;
use raftcore_log::{Disk, PowerLoss, SimDisk};

use super::hosts::{Disks, GROUPS, Hosts, Lone};

/// How an operation is interrupted.
#[derive(Clone, Copy, Debug)]
enum Interruption {
    /// The process is killed. Its writes are readable, but not durable yet.
    Kill,
    /// The power fails, and all unsynced writes are lost.
    LosesAll,
    /// The power fails, and some unsynced writes are lost. The operation is then retried, and the
    /// power fails in the same way once more.
    LosesSome,
}

impl Interruption {
    fn apply(self, disks: &mut Disks) {
        for disk in disks.values_mut() {
            match self {
                Self::Kill => disk.fail_power_at(u64::MAX),
                Self::LosesAll => *disk = disk.copy_of_synced(),
                Self::LosesSome => *disk = disk.restart(PowerLoss::WholeSectors),
            }
        }
    }
}

/// The state that a host sees when it starts without its peers. There is one element for each
/// group: (member id, term, last log index, skipped commands). An element is `None` if the host
/// refuses to open that group or the data folder.
type View = [Option<(u64, u64, u64, Vec<u64>)>; GROUPS.len()];

fn view(host: u64, founders: u64, disk: &SimDisk) -> View {
    let mut lone = Lone::start(host, founders, &disk.copy()).ok();
    GROUPS.map(|group| {
        let lone = lone.as_mut()?;
        lone.open(group).ok()?;
        let status = lone.status(group);
        Some((status.member, status.term, status.last, status.skipped_commands.clone()))
    })
}

/// Asserts that a host never sees the partial result of an interrupted operation. The host must see
/// the state from before or after the operation, or refuse to open each affected group.
fn assert_not_half(before: &View, found: &View, after: &View) {
    let is_unchanged = |place: usize| found[place] == before[place] && found[place] == after[place];
    let is_refused = (0..GROUPS.len()).all(|place| found[place].is_none() || is_unchanged(place));
    assert!(
        found == before || found == after || is_refused,
        "a host sees a half-finished operation:\n{before:?} before\n{found:?}\n{after:?} after"
    );
}

/// Hashes the files on these disks. Many interruptions leave identical files, and the hash lets the
/// caller check each such state only once.
fn hash<'a>(disks: impl IntoIterator<Item = &'a SimDisk>) -> u64 {
    let mut hasher = DefaultHasher::new();
    for disk in disks {
        for name in disk.list().unwrap() {
            let file = disk.open(&name).unwrap();
            let mut bytes = vec![0; file.bytes().unwrap() as usize];
            file.read(0, &mut bytes).unwrap();
            (name, bytes.len(), crc32c::crc32c(&bytes)).hash(&mut hasher);
        }
    }
    hasher.finish()
}

fn copies(disks: &Disks) -> Disks {
    disks.iter().map(|(host, disk)| (*host, disk.copy())).collect()
}

/// Runs `operation` many times, each time interrupting it at a different disk change, until every
/// change on every disk is covered. After each interruption, retries the operation, simulates a
/// power failure, restarts the hosts, and passes them to `check`. `founders` is the number of
/// initial members that the hosts are configured with.
pub(super) fn sweep(
    founders: u64,
    start: &Disks,
    operation: impl Fn(&Disks) -> Result<(), Error>,
    check: impl Fn(Hosts),
) {
    let whole = copies(start);
    operation(&whole).unwrap();
    let (mut seen, mut checked) = (BTreeSet::new(), BTreeSet::new());
    for (&host, disk) in &whole {
        let (before, after) = (view(host, founders, &start[&host]), view(host, founders, disk));
        // Interrupt at each disk operation. The `+ 1` adds an interruption after the last disk
        // operation, but before the caller has the result.
        for (change, how) in (1..=disk.operations() + 1).flat_map(|change| {
            [Interruption::Kill, Interruption::LosesAll, Interruption::LosesSome]
                .map(|how| (change, how))
        }) {
            println!("host {host}, change {change} of {}: {how:?}", disk.operations());
            let mut disks = copies(start);
            for _ in 0..if matches!(how, Interruption::LosesSome) { 2 } else { 1 } {
                disks[&host].fail_power_at(change);
                let _ = operation(&disks);
                // The disk's random generator decides which unsynced writes are lost. Advance it
                // `change` times, so that each interruption point gets a different choice.
                (0..change).for_each(|_| _ = disks[&host].random());
                how.apply(&mut disks);
                if seen.insert(hash([&disks[&host]])) {
                    assert_not_half(&before, &view(host, founders, &disks[&host]), &after);
                }
            }
            operation(&disks).expect("repeating the operation should succeed");
            Interruption::LosesAll.apply(&mut disks);
            if checked.insert(hash(disks.values())) {
                assert_eq!(view(host, founders, &disks[&host]), after);
                check(Hosts::started(founders, disks));
            }
        }
    }
    assert!(seen.len() > 1, "the operation did not change any disk");
}
