//! Tests with a DNS resolver that is slow, fails, or maps the machine's own name to a loopback
//! address, as Debian's /etc/hosts does.

use std::ffi::{CStr, c_char, c_int};
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread::sleep;
use std::time::Duration;

use libc::addrinfo;

use raftcore_host::FirstStart;

use crate::support::{Cluster, TIMEOUT, wait_for};

static HANGING_LOOKUPS: AtomicU32 = AtomicU32::new(0);

/// Overrides libc's `getaddrinfo` in this test binary, so that no DNS query leaves the machine.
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
    // SAFETY: this function replaces `getaddrinfo`, and its caller is Rust's standard library. That
    // caller always passes a valid C string as `name`, never a null pointer.
    let ip = match unsafe { CStr::from_ptr(name) }.to_bytes() {
        b"quick.test" | b"localhost" => c"127.0.0.1",
        // SAFETY: each call fills in a list, and libc frees the joined list item by item.
        b"two.test" => unsafe {
            getaddrinfo(c"machine.test".as_ptr(), service, hints, found);
            return getaddrinfo(c"quick.test".as_ptr(), service, hints, &raw mut (**found).ai_next);
        },
        b"machine.test" => c"127.0.1.1",
        b"slow.test" => {
            // Sleep for longer than the host's timeout for connecting to a peer.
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
    // SAFETY: `Real` is the function type of libc's `getaddrinfo`. The call replaces only the host
    // name, and forwards the caller's other arguments unchanged.
    unsafe {
        let real: Real = std::mem::transmute(libc::dlsym(libc::RTLD_NEXT, c"getaddrinfo".as_ptr()));
        real(ip.as_ptr(), service, hints, found)
    }
}

/// Starts a host whose member addresses use these DNS names, listed in order of host id.
fn start(cluster: &mut Cluster, host: u64, names: &[&str]) {
    let mut options = cluster.options(host);
    for (address, name) in options.members.values_mut().zip(names) {
        *address = address.replace("127.0.0.1", name);
    }
    options.address = Some(options.members[&host].clone());
    options.first_start = FirstStart::Found;
    cluster.start_with(host, &options);
}

#[test]
fn hosts_connect_even_if_the_dns_lookup_takes_five_seconds() {
    let mut cluster = Cluster::new(&[1, 2]);
    (1..=2).for_each(|host| start(&mut cluster, host, &["slow.test"; 2]));
    assert_eq!(cluster.group(1).propose("a"), Ok(b"0".to_vec()));
}

#[test]
fn a_hanging_dns_lookup_delays_neither_other_lookups_nor_closing_the_host() {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    let names = ["hangs.test", "quick.test", "quick.test"];
    (2..=3).for_each(|host| start(&mut cluster, host, &names));
    cluster.wait_for_event("host 2: host 3: connected");
    cluster.wait_for_event("host 2: host 1: not connected");
    wait_for("a lookup of each host", || HANGING_LOOKUPS.load(Ordering::Relaxed) >= 2);
    // The first connection attempt has timed out. Sleep, to check that later attempts start no
    // further DNS lookups.
    sleep(Duration::from_secs(1));
    assert_eq!(HANGING_LOOKUPS.load(Ordering::Relaxed), 2);
    assert_eq!(cluster.hosts[&2].0.try_close(), Ok(()));
}

#[test]
fn a_host_does_not_count_as_down_if_it_listens_at_the_second_address_of_its_name() {
    let mut cluster = Cluster::new(&[1, 2]);
    // Host 2 cannot dial, so the connection is that of host 1.
    start(&mut cluster, 2, &["mistyped.test", "two.test"]);
    start(&mut cluster, 1, &["quick.test", "two.test"]);
    cluster.wait_for_event("host 1: host 2: connected");
    let is_refusal = |line: &String| line.contains("start that host");
    assert!(!cluster.told().iter().any(is_refusal));
    cluster.stop(2);
    wait_for("both addresses to refuse", || cluster.told().iter().any(is_refusal));
}

#[test]
fn an_unresolvable_name_is_reported_with_advice() {
    let mut cluster = Cluster::new(&[1, 2]);
    start(&mut cluster, 1, &["quick.test", "mistyped.test"]);
    cluster.wait_for_event("check the name");
}

#[test]
fn a_host_meant_for_the_network_warns_if_its_name_resolves_to_loopback() {
    for (name, is_for_network, warns) in
        [("machine.test", true, true), ("machine.test", false, false), ("localhost", true, false)]
    {
        let mut cluster = Cluster::new(&[1]);
        let mut options = cluster.options(1);
        options.listen = Some(format!("{name}:0"));
        options.allow_unencrypted_network = is_for_network;
        options.first_start = FirstStart::Found;
        cluster.start_with(1, &options);
        cluster.wait_for_event("leads");
        let has_warned = cluster.told().iter().any(|line| line.contains("loopback address"));
        assert_eq!(has_warned, warns, "{name}, {is_for_network}");
    }
}
