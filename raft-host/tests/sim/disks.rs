//! The speeds of healthy disks. Even seeds have fast disks only. With odd seeds, most hosts have
//! a cloud disk with a speed of its own.

use raftcore_host::testing::parts::{MILLIS, Random, World};

/// The longest that an operation of a healthy disk takes.
pub(crate) const MAX_HEALTHY_LATENCY: u64 = 10 * MILLIS;

pub(crate) const SHORTEST_TAIL: u64 = 50 * MILLIS;

/// The time of a disk operation that stalls, as `percent` of a hundred do.
pub(crate) fn tail(random: &mut Random, percent: u64) -> Option<u64> {
    random.percent(percent).then(|| random.between(SHORTEST_TAIL, 200 * MILLIS))
}

/// The time of each operation on the host's disk, or `None` if that disk is a fast one.
pub(crate) fn cloud_latency(seed: u64, host: usize) -> Option<u64> {
    let mut random = Random::new(seed ^ (host as u64 + 1).rotate_right(8));
    (seed % 2 == 1 && random.percent(85)).then(|| random.between(MILLIS, MAX_HEALTHY_LATENCY))
}

/// Gives the hosts their cloud disks, if any. The other disks take no time.
pub(crate) fn with_cloud_disks<E>(seed: u64, mut world: World<E>) -> World<E> {
    for (place, host) in world.hosts.iter_mut().enumerate() {
        host.disk_latency = cloud_latency(seed, place).unwrap_or(0);
    }
    world
}
