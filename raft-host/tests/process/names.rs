//! Host names with a resolver that is slow, fails, or answers like Debian's /etc/hosts.

use std::ffi::{CStr, c_char, c_int};
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread::sleep;
use std::time::Duration;

use libc::addrinfo;

use crate::support::{Cluster, TIMEOUT, wait_for};

static HANGING_LOOKUPS: AtomicU32 = AtomicU32::new(0);

/// Overrides libc's function in this test binary, so that no DNS query leaves the machine.
#[unsafe(no_mangle)]
unsafe extern "C" fn getaddrinfo(
    name: *const c_char,
    service: *const c_char,
    hints: *const addrinfo,
    found: *mut *mut addrinfo,
) -> c_int {
    type Real = unsafe extern "C" fn(
        *const c_char,
        *const c_char,
        *const addrinfo,
        *mut *mut addrinfo,
    ) -> c_int;
    // SAFETY: Rust's standard library always passes a name.
    let ip = match unsafe { CStr::from_ptr(name) }.to_bytes() {
        b"quick.test" | b"localhost" => c"127.0.0.1",
        b"machine.test" => c"127.0.1.1",
        b"slow.test" => {
            // Longer than the engine waits for a dial.
            sleep(Duration::from_secs(5));
            c"127.0.0.1"
        }
        b"hangs.test" => {
            HANGING_LOOKUPS.fetch_add(1, Ordering::Relaxed);
            sleep(10 * TIMEOUT);
            return libc::EAI_AGAIN;
        }
        _ => return libc::EAI_NONAME,
    };
    // SAFETY: libc's function has this type, and gets the caller's other arguments.
    unsafe {
        let real: Real = std::mem::transmute(libc::dlsym(libc::RTLD_NEXT, c"getaddrinfo".as_ptr()));
        real(ip.as_ptr(), service, hints, found)
    }
}

/// Starts a host that knows the members by these names, in the order of their ids.
fn start(cluster: &mut Cluster, host: u64, names: &[&str]) {
    let mut options = cluster.options(host);
    for (address, name) in options.members.values_mut().zip(names) {
        *address = address.replace("127.0.0.1", name);
    }
    options.address = Some(options.members[&host].clone());
    cluster.start_with(host, &options);
}

#[test]
fn a_resolver_that_needs_five_seconds_leads_to_a_connection() {
    let mut cluster = Cluster::new(&[1, 2]);
    (1..=2).for_each(|host| start(&mut cluster, host, &["slow.test"; 2]));
    assert_eq!(cluster.group(1).propose("a"), Ok(b"0".to_vec()));
}

#[test]
fn a_name_that_hangs_delays_neither_another_name_nor_closing() {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    let names = ["hangs.test", "quick.test", "quick.test"];
    (2..=3).for_each(|host| start(&mut cluster, host, &names));
    cluster.wait_for_event("host 2: host 3: connected");
    cluster.wait_for_event("host 2: host 1: not connected");
    wait_for("a lookup of each host", || HANGING_LOOKUPS.load(Ordering::Relaxed) >= 2);
    // The first dial has timed out. The pause lets later dials try to start more lookups.
    sleep(Duration::from_secs(1));
    assert_eq!(HANGING_LOOKUPS.load(Ordering::Relaxed), 2);
    assert_eq!(cluster.hosts[&2].0.try_close(), Ok(()));
}

#[test]
fn an_unresolvable_name_is_reported_with_advice() {
    let mut cluster = Cluster::new(&[1, 2]);
    start(&mut cluster, 1, &["quick.test", "mistyped.test"]);
    cluster.wait_for_event("check the name");
}

#[test]
fn a_host_for_a_network_warns_when_its_name_is_loopback_only() {
    for (name, is_for_network, warns) in
        [("machine.test", true, true), ("machine.test", false, false), ("localhost", true, false)]
    {
        let mut cluster = Cluster::new(&[1]);
        let mut options = cluster.options(1);
        options.listen = Some(format!("{name}:0"));
        options.allow_unencrypted_network = is_for_network;
        cluster.start_with(1, &options);
        cluster.wait_for_event("leads");
        let has_warned = cluster.told().iter().any(|line| line.contains("loopback address"));
        assert_eq!(has_warned, warns, "{name}, {is_for_network}");
    }
}
