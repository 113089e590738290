//! Runs the simulation for one seed, and reports any invariant violation.

use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::check::Violation;
use crate::cluster::World;
use crate::summary::Summary;
use crate::swarm::{Overrides, Plan};

/// Options for one simulation run.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Settings that the caller sets explicitly. All other settings are derived from the seed.
    pub overrides: Overrides,
    /// The indexes of the planned actions (faults and operator requests) to execute; `None` means
    /// all.
    pub keep: Option<Vec<usize>>,
    /// The kinds of action to execute; `None` means all.
    pub only: Option<Vec<String>>,
    /// Print a trace.
    pub traces: bool,
    /// Record a schedule: all inputs of the nodes, for later replay.
    pub records: bool,
}

/// The result of a simulation run.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The first violation, if there was one.
    pub violation: Option<Violation>,
    /// A hash of everything that happened in the simulation. A given seed produces the same hash in
    /// every build.
    pub hash: u64,
    /// Counts of the events and faults that occurred in the simulation run.
    pub summary: Summary,
    /// The number of actions (faults and operator requests) planned for this seed.
    pub actions: usize,
    /// The recorded schedule (all inputs of the nodes), if `Options::records` was set.
    pub recorded: Option<String>,
}

thread_local! {
    /// The source location of the last panic, which is reported as a violation.
    static LAST_PANIC: RefCell<String> = const { RefCell::new(String::new()) };
}

/// Installs a hook that silences all panics of the process. A panic inside a simulation run is
/// still reported, as a violation. Intended for programs that run many seeds.
pub fn catch_panics() {
    std::panic::set_hook(Box::new(|info| {
        LAST_PANIC.with(|last| *last.borrow_mut() = info.to_string().replace('\n', " "));
    }));
}

/// Runs the simulation for one seed.
#[must_use]
pub fn run(seed: u64, options: &Options) -> Outcome {
    let mut plan = Plan::of(seed, &options.overrides);
    let actions = plan.actions.len();
    if let Some(keep) = &options.keep {
        let all = std::mem::take(&mut plan.actions);
        plan.actions = keep.iter().filter_map(|at| all.get(*at).copied()).collect();
    }
    if let Some(only) = &options.only {
        plan.actions.retain(|(_, action)| only.iter().any(|name| name == action.name()));
    }
    let (traces, records) = (options.traces, options.records);
    let command = format!("sim --seed {seed}{}", options.overrides);
    if traces {
        println!("{plan:#?}");
    }
    let result = without_panic(|| {
        let mut world = World::new(plan, traces, records);
        world.run();
        world.summary.seeds = 1;
        Outcome {
            violation: world.violation.take(),
            hash: world.hash,
            actions,
            recorded: world.recorder.finish(&command),
            summary: world.summary,
        }
    });
    result.unwrap_or_else(|violation| {
        let mut summary = Summary::default();
        summary.seeds = 1;
        Outcome { violation: Some(violation), hash: 0, summary, actions, recorded: None }
    })
}

/// Runs `act`, and converts a panic in it to a `Violation`.
fn without_panic<T>(act: impl FnOnce() -> T) -> Result<T, Violation> {
    catch_unwind(AssertUnwindSafe(act)).map_err(|_| {
        let detail = LAST_PANIC.with(|last| last.borrow().clone());
        Violation { check: "nothing_panics", detail }
    })
}

/// Minimises a failing simulation run: searches for a small subset of its actions that still
/// violates the same invariant. Omits smaller and smaller parts of the action list (delta
/// debugging).
#[must_use]
pub fn minimise(
    seed: u64,
    options: &Options,
    check: &str,
    mut progress: impl FnMut(usize),
) -> Vec<usize> {
    let quiet = Options { traces: false, records: false, ..options.clone() };
    let fails = |keep: &[usize]| {
        let options = Options { keep: Some(keep.to_vec()), ..quiet.clone() };
        run(seed, &options).violation.is_some_and(|violation| violation.check == check)
    };
    let count = Plan::of(seed, &options.overrides).actions.len();
    let mut keep: Vec<usize> = options.keep.clone().unwrap_or_else(|| (0..count).collect());
    let mut piece = keep.len().div_ceil(2).max(1);
    loop {
        let mut at = 0;
        let mut shrunk = false;
        while at < keep.len() {
            let end = (at + piece).min(keep.len());
            let mut fewer = keep.clone();
            fewer.drain(at..end);
            if fails(&fewer) {
                keep = fewer;
                shrunk = true;
                progress(keep.len());
            } else {
                at = end;
            }
        }
        if piece == 1 && !shrunk {
            return keep;
        }
        piece = if piece == 1 { 1 } else { piece.div_ceil(2) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_is_detected() {
        assert_eq!(without_panic(|| 7), Ok(7));
        let violation = without_panic(|| Vec::<u8>::new()[0]).unwrap_err();
        assert_eq!(violation.check, "nothing_panics");
    }
}
