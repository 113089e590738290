//! Tests that application code has as much stack on the host's threads as on the application's own
//! threads.

use std::hint::black_box;
use std::io::{self, Read, Write};
use std::sync::{Arc, mpsc};

use raftcore_host::testing::{Setup, Simulation};
use raftcore_host::{ApplyError, At, Frozen, Host, Options, StateMachine};

use crate::in_own_process;
use crate::support::Cluster;

const MIB: usize = 1 << 20;

/// Uses this many bytes of the stack.
fn use_stack(bytes: usize) {
    let frame = [0_u8; 1 << 16];
    if let Some(rest) = bytes.checked_sub(black_box(&frame).len()) {
        use_stack(rest);
    }
    black_box(&frame);
}

/// Serves as a state machine and as a writer. Its methods use the given number of stack bytes.
struct Deep(usize);

impl StateMachine for Deep {
    fn apply(&mut self, _: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        use_stack(self.0);
        Ok(Vec::new())
    }

    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }

    fn freeze(&self) -> Option<Frozen> {
        let mut deep = Self(self.0);
        Some(Box::new(move |_| deep.write_all(b"state")))
    }
}

impl Write for Deep {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        use_stack(self.0);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Uses this many bytes of the stack on each kind of thread that runs application code.
fn use_stack_everywhere(bytes: usize, change: fn(&mut Options)) {
    let (cluster, (sender, events)) = (Cluster::new(&[1]), mpsc::channel());
    let mut options = cluster.options(1);
    change(&mut options);
    options.on_event = Some(Arc::new(move |_| {
        use_stack(bytes);
        let _ = sender.send(());
    }));
    let host = Host::open(cluster.path(1), &options).unwrap();
    let group = host.group(1, Box::new(Deep(bytes))).unwrap();
    group.propose("a").unwrap();
    group.backup_async(Box::new(Deep(bytes))).wait().unwrap();
    events.recv().unwrap();
    let task = |_: &_| {
        use_stack(bytes);
        drop(group.close_async());
    };
    let _ = group.lead(task);
    let simulation = Simulation::new(&Setup::new(1), move |_| Deep(bytes)).unwrap();
    simulation.group(1).unwrap().propose("a").unwrap();
}

fn set_stack_limit(bytes: libc::rlim_t) {
    let limit = libc::rlimit { rlim_cur: bytes, rlim_max: bytes };
    // SAFETY: the struct is valid during the call.
    assert_eq!(unsafe { libc::setrlimit(libc::RLIMIT_STACK, &raw const limit) }, 0);
}

#[test]
fn every_thread_has_8_mib_of_stack_even_with_a_lower_limit() {
    in_own_process(|| {
        set_stack_limit(MIB as libc::rlim_t);
        use_stack_everywhere(7 * MIB, |_| {});
        use_stack_everywhere(7 * MIB, |options| options.single_thread = true);
    });
}

#[test]
fn every_thread_gets_more_stack_if_the_stack_limit_is_higher() {
    in_own_process(|| {
        set_stack_limit(20 * MIB as libc::rlim_t);
        use_stack_everywhere(19 * MIB, |_| {});
    });
}

#[test]
fn threads_get_64_mib_of_stack_when_the_rlimit_is_unlimited() {
    in_own_process(|| {
        set_stack_limit(libc::RLIM_INFINITY);
        use_stack_everywhere(60 * MIB, |_| {});
    });
}

#[test]
fn every_thread_gets_the_stack_size_set_by_rust_min_stack() {
    in_own_process(|| {
        // SAFETY: no other thread of this process uses the environment.
        unsafe { std::env::set_var("RUST_MIN_STACK", (20 * MIB).to_string()) };
        use_stack_everywhere(19 * MIB, |_| {});
    });
}
