//! Executes all runs within a bound, counts their outcomes, and reports the first failure.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use crate::cluster::Cluster;
use crate::order::Order;
use crate::run::{Outcomes, Scenario, run};

/// The most events and the most deviations in one run.
pub(crate) type Bound = (u32, u32);

/// The bounds of a search at each size. Low bounds come first, so that a failing run is short.
pub(crate) struct Bounds {
    /// For an unoptimised build. They are too small to reach all outcomes.
    pub(crate) debug: &'static [Bound],
    pub(crate) small: &'static [Bound],
    /// Searched after `small`.
    pub(crate) large: &'static [Bound],
}

/// How many runs have reached each outcome.
type Counts = BTreeMap<&'static str, u64>;

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|text| !text.is_empty())
}

pub(crate) fn search<S: Scenario>(bounds: &Bounds) {
    if let Some(text) = variable("HOST_EXPLORE_ORDER") {
        let (bound, mut order) = parse(&text).expect("HOST_EXPLORE_ORDER is malformed");
        run::<S>(&mut Cluster::traced(), &mut order, bound);
        return;
    }
    let start = Instant::now();
    let (required, expected) = if cfg!(debug_assertions) {
        (bounds.debug, &S::OUTCOMES[..1])
    } else {
        (bounds.small, S::OUTCOMES)
    };
    let mut counts = Counts::new();
    for &bound in required {
        search_within::<S>(bound, None, &mut counts);
    }
    if let Some(seconds) = variable("HOST_EXPLORE_SECONDS") {
        let seconds = seconds.parse().expect("HOST_EXPLORE_SECONDS is not a number");
        for &bound in bounds.large {
            search_within::<S>(bound, Some(start + Duration::from_secs(seconds)), &mut counts);
        }
    }
    for (outcome, runs) in &counts {
        println!("{}: {runs:>7} runs: {outcome}", S::NAME);
    }
    let missing: Vec<_> = expected.iter().filter(|it| !counts.contains_key(**it)).collect();
    assert!(missing.is_empty(), "{}: no run has reached {missing:?}", S::NAME);
}

fn search_within<S: Scenario>(bound: Bound, deadline: Option<Instant>, counts: &mut Counts) {
    let start = Instant::now();
    let mut order = Order::default();
    let mut runs = 0;
    let extent = loop {
        for outcome in run_or_report::<S>(&mut order, bound) {
            *counts.entry(outcome).or_default() += 1;
        }
        runs += 1;
        if !order.advance() {
            break "all";
        }
        if deadline.is_some_and(|deadline| Instant::now() > deadline) {
            break "OUT OF TIME after";
        }
    };
    let (events, deviations) = bound;
    println!(
        "{}: events {events}, deviations {deviations}: {extent} {runs} runs in {:.1?}",
        S::NAME,
        start.elapsed()
    );
}

/// Executes one run. If a check or an engine panics, executes the run again to print its steps.
fn run_or_report<S: Scenario>(order: &mut Order, bound: Bound) -> Outcomes {
    let attempt = |mut cluster: Cluster, order: &mut Order| {
        catch_unwind(AssertUnwindSafe(|| run::<S>(&mut cluster, order, bound)))
    };
    attempt(Cluster::default(), order).unwrap_or_else(|panic| {
        order.rewind();
        let _ = attempt(Cluster::traced(), order);
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or(panic.downcast_ref::<&str>().copied()).unwrap_or("a panic");
        let name = S::NAME;
        let (events, deviations) = bound;
        let order = format!("{events}/{deviations}/{order}");
        panic!(
            "order {order}: {text}\n  replay: HOST_EXPLORE_ORDER={order} cargo test --profile sim \
             -p raftcore-host --test explore {name} -- --nocapture"
        )
    })
}

fn parse(text: &str) -> Option<(Bound, Order)> {
    let (events, rest) = text.split_once('/')?;
    let (deviations, order) = rest.split_once('/')?;
    Some(((events.parse().ok()?, deviations.parse().ok()?), Order::parse(order)?))
}
