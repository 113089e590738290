//! Threads that a host starts on demand, also in a process that cannot start one for a while.

use crate::in_own_process;
use crate::support::Cluster;

fn set_limit(resource: libc::__rlimit_resource_t, bytes: libc::rlim_t) {
    let limit = libc::rlimit { rlim_cur: bytes, rlim_max: libc::RLIM_INFINITY };
    // SAFETY: the call gets a valid `rlimit`.
    assert_eq!(unsafe { libc::setrlimit(resource, &raw const limit) }, 0);
}

#[test]
fn a_lack_of_threads_is_named_in_a_warning_and_passes() {
    in_own_process(|| {
        let cluster = Cluster::started(&[1]);
        cluster.group(1).propose("a").unwrap();
        // Root may exceed `RLIMIT_NPROC`. So leave no address space for the stack of a new thread.
        let sizes = std::fs::read_to_string("/proc/self/statm").unwrap();
        let pages: u64 = sizes.split(' ').next().unwrap().parse().unwrap();
        set_limit(libc::RLIMIT_STACK, 64 << 20);
        set_limit(libc::RLIMIT_AS, pages * 4096 + (32 << 20));
        // A snapshot is saved on a thread of its own.
        let snapshot = cluster.group(1).snapshot_async();
        cluster.wait_for_event("cannot start a thread");
        set_limit(libc::RLIMIT_AS, libc::RLIM_INFINITY);
        snapshot.wait().unwrap();
        cluster.group(1).propose("b").unwrap();
    });
}

/// Only an unoptimised build has the switch that makes every sync count as slow.
#[cfg(debug_assertions)]
#[test]
fn a_host_runs_slow_syncs_on_a_thread_that_ends_with_it() {
    let sync_threads = || {
        let threads = std::fs::read_dir("/proc/self/task").unwrap();
        let names = threads.filter_map(|it| std::fs::read(it.ok()?.path().join("comm")).ok());
        names.filter(|name| name == b"raftcore-sync\n").count()
    };
    in_own_process(|| {
        // SAFETY: no other thread of this process uses the environment.
        unsafe { std::env::set_var("RAFTCORE_TEST_SLOW_SYNC_MICROS", "0") };
        let mut cluster = Cluster::started(&[1]);
        (0..20).for_each(|_| drop(cluster.group(1).propose("a").unwrap()));
        assert_eq!(sync_threads(), 1);
        cluster.stop(1);
        crate::support::wait_for("the thread to end", || sync_threads() == 0);
        cluster.start(1);
        assert_eq!(cluster.group(1).propose("b").unwrap(), b"20");
    });
}
