//! Mutual TLS authentication between hosts.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use raftcore_host::{Error, Group, Tls};
use raftcore_log::Folder;
use rustls::server::WebPkiClientVerifier;
use rustls::{HandshakeKind, ServerConfig, ServerConnection, StreamOwned};

use crate::authority::{Authority, client, provider};
use crate::connections::hello;
use crate::support::{Cluster, TIMEOUT, votes, wait_for};

fn start(cluster: &mut Cluster, authority: &Authority, host: u64, name: &str) {
    start_with(cluster, host, Some(authority.sign(host, name)));
}

/// Starts a host with a certificate for the wrong name. On its very first start, a host rejects
/// its own certificate if the name is wrong. This function creates the data folder beforehand, so
/// the host does not treat this start as its first.
fn start_with_wrong_name(cluster: &mut Cluster, authority: &Authority, host: u64, name: &str) {
    drop(Folder::open(cluster.path(host), &cluster.options(host).log).unwrap());
    start(cluster, authority, host, name);
}

fn start_with(cluster: &mut Cluster, host: u64, tls: Option<Tls>) {
    let mut options = cluster.options(host);
    options.tls = tls;
    // Use a longer election timeout: under an emulator, a TLS handshake takes longer than the usual
    // timeout of these tests.
    options.election_timeout = Duration::from_secs(1);
    cluster.start_with(host, &options);
}

/// Returns a cluster whose hosts' addresses use the name `localhost` instead of an IP address.
fn cluster() -> Cluster {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    for address in cluster.addresses.values_mut() {
        *address = address.replace("127.0.0.1", "localhost");
    }
    cluster
}

#[test]
fn hosts_with_certificates_for_their_names_form_a_group() {
    let mut cluster = cluster();
    let authority = Authority::new(&cluster.folder);
    [1, 2, 3].into_iter().for_each(|host| start(&mut cluster, &authority, host, "localhost"));
    let large = "x".repeat(1 << 20);
    for place in 0..6 {
        let answer = cluster.group(1 + place % 3).propose(large.clone());
        assert_eq!(answer, Ok(place.to_string().into_bytes()));
    }
    assert_eq!(cluster.group(2).read("").map(|list| list.len()), Ok(6 * (1 << 20) + 5));
}

#[test]
fn added_members_reach_each_other_by_their_names() {
    let mut cluster = cluster();
    cluster.members = vec![1];
    let authority = Authority::new(&cluster.folder);
    start(&mut cluster, &authority, 1, "localhost");
    start(&mut cluster, &authority, 2, "localhost");
    start(&mut cluster, &authority, 3, "localhost");
    for host in [2, 3] {
        cluster.group(1).add_member(host, &cluster.addresses[&host]).unwrap();
        wait_for("its vote", || (2..=host).all(|at| votes(&cluster, at, host)));
    }
    // Stop all hosts, and restart hosts 2 and 3. They must then connect to each other through the
    // addresses that the group has stored.
    (1..=3).for_each(|host| cluster.stop(host));
    [2, 3].into_iter().for_each(|host| start(&mut cluster, &authority, host, "localhost"));
    assert_eq!(cluster.group(2).propose("a"), Ok(b"0".to_vec()));
}

/// Starts a lone host with the address `own` in `members`, and an IP address in `listen`.
/// Returns the name that it announces, and whether it has warned of that.
fn announced_with(
    certified: &str,
    own: &str,
    listen: &str,
    address: Option<&str>,
) -> (String, bool) {
    let mut cluster = cluster();
    cluster.members = vec![1];
    let mut options = cluster.founder_options(1);
    options.tls = Some(Authority::new(&cluster.folder).sign(1, certified));
    let port = cluster.addresses[&1].replace("localhost", "");
    options.listen = Some(listen.replace(":PORT", &port));
    options.address = address.map(str::to_owned);
    options.members.insert(1, own.replace(":PORT", &port));
    cluster.start_with(1, &options);
    let announced = || cluster.group(1).status().members.first().map(|it| it.address.clone());
    wait_for("an address", || announced().is_some_and(|address| !address.is_empty()));
    cluster.wait_for_event("leader");
    let name = announced().unwrap().rsplit_once(':').unwrap().0.to_owned();
    (name, cluster.told().iter().any(|line| line.contains("set `address`")))
}

#[test]
fn a_host_that_listens_on_an_ip_address_announces_what_its_certificate_covers() {
    for (certified, own, listen, address, name, warns) in [
        ("localhost", "localhost:PORT", "127.0.0.1:PORT", None, "localhost", false),
        ("127.0.0.1", "localhost:PORT", "127.0.0.1:PORT", None, "127.0.0.1", false),
        ("localhost", "localhost:PORT", "127.0.0.1:PORT", Some("other:7"), "other", false),
        // The name leads to another port.
        ("localhost", "localhost:7", "127.0.0.1:PORT", None, "127.0.0.1", true),
        ("localhost", "localhost:0", "127.0.0.1:0", None, "127.0.0.1", true),
    ] {
        assert_eq!(announced_with(certified, own, listen, address), (name.to_owned(), warns));
    }
}

#[test]
fn a_peers_wrong_certificate_is_reported_after_the_peer_was_reported_as_down() {
    let mut cluster = cluster();
    let authority = Authority::new(&cluster.folder);
    let reports = |cluster: &Cluster, text: &str| {
        cluster.told().iter().any(|line| line.contains("host 1: host 3") && line.contains(text))
    };
    start(&mut cluster, &authority, 1, "localhost");
    wait_for("the first report", || reports(&cluster, "not connected"));
    start_with_wrong_name(&mut cluster, &authority, 3, "elsewhere.example");
    wait_for("the refusal", || reports(&cluster, "elsewhere.example"));
}

#[test]
fn a_certificate_for_another_name_is_refused_until_it_is_replaced() {
    let mut cluster = cluster();
    let authority = Authority::new(&cluster.folder);
    start(&mut cluster, &authority, 1, "localhost");
    start(&mut cluster, &authority, 2, "localhost");
    start_with_wrong_name(&mut cluster, &authority, 3, "elsewhere.example");
    let told = |cluster: &Cluster, name: &str| {
        cluster.told().iter().any(|line| line.contains("localhost") && line.contains(name))
    };
    wait_for("the refusal", || told(&cluster, "elsewhere.example"));
    wait_for("host 2 to answer", || !cluster.group(1).status().waits_for.contains(&2));
    cluster.assert_serves_nothing(1);
    assert_eq!(cluster.group(1).status().waits_for, [3]);
    // No restart is needed: the next connection presents the new certificate.
    authority.sign(3, "localhost");
    assert_eq!(cluster.group(1).propose("a"), Ok(b"0".to_vec()));
}

#[test]
fn refusal_of_a_certificate_for_the_wrong_ip_address_names_both_addresses() {
    let mut cluster = Cluster::new(&[1, 2]);
    let authority = Authority::new(&cluster.folder);
    start(&mut cluster, &authority, 1, "127.0.0.1");
    start_with_wrong_name(&mut cluster, &authority, 2, "127.0.0.9");
    let names_both = |line: &String| {
        ["this is not host 2", "127.0.0.1", "127.0.0.9"].iter().all(|text| line.contains(text))
    };
    wait_for("the refusal", || cluster.told().iter().any(names_both));
}

/// Counts the warnings of `host` that contain `text`. Events that report a peer as "not connected"
/// are not counted.
fn warnings(cluster: &Cluster, host: u64, text: &str) -> usize {
    let is_it = |line: &&String| {
        let about = line.split_once(&format!(" host {host}: ")).map_or("", |(_, about)| about);
        about.contains(text) && !about.contains("not connected")
    };
    cluster.told().iter().filter(is_it).count()
}

/// Starts hosts 1 and 2 with certificates from different certificate authorities. Host 1 trusts
/// both authorities, but host 2 trusts only its own.
fn start_so_that_host_2_refuses_host_1(cluster: &mut Cluster) {
    let (ours, theirs) =
        (Authority::new(&cluster.folder), Authority::new(&cluster.folder.join("b")));
    let tls = ours.sign(1, "127.0.0.1");
    let both = [&ours, &theirs].map(|it| std::fs::read(it.file()).unwrap()).concat();
    std::fs::write(&tls.authority, both).unwrap();
    start_with(cluster, 1, Some(tls));
    start(cluster, &theirs, 2, "127.0.0.1");
}

/// Retries a call with a short timeout until its error explains why host 2 is not connected.
fn wait_for_the_refusal_in(group: &Group, cause: &str, call: fn(&Group) -> Option<Error>) {
    let group = group.with_timeout(Duration::from_millis(200));
    wait_for("the call's error to mention the refused certificate", || {
        let error = call(&group).expect("the call should fail, but it succeeded");
        error.reason.contains(cause) && error.reason.contains("the same authority")
    });
}

const REFUSED_BY_2: &str = "host 2: the peer has refused this host's certificate";

#[test]
fn failed_calls_explain_that_one_host_refused_the_certificate_of_another() {
    for has_run_before in [false, true] {
        let mut cluster = Cluster::new(&[1, 2]);
        if has_run_before {
            (1..=2).for_each(|host| cluster.start(host));
            cluster.group(1).propose("a").unwrap();
            (1..=2).for_each(|host| cluster.stop(host));
        }
        start_so_that_host_2_refuses_host_1(&mut cluster);
        for (host, cause) in [(1, REFUSED_BY_2), (2, "host 1: its certificate has an issuer")] {
            wait_for_the_refusal_in(cluster.group(host), cause, |it| it.propose("b").err());
            wait_for_the_refusal_in(cluster.group(host), cause, |it| it.read("").err());
        }
    }
}

#[test]
fn a_certificate_refusal_by_a_peer_causes_only_one_warning() {
    let mut cluster = Cluster::new(&[1, 2]);
    start_so_that_host_2_refuses_host_1(&mut cluster);
    let refused = format!("host 2 at {}: the peer has refused this host's", cluster.addresses[&2]);
    wait_for("host 1's warning", || warnings(&cluster, 1, &refused) > 0);
    wait_for("host 2's warning", || warnings(&cluster, 2, "the same authority") > 0);
    cluster.group(1).with_timeout(Duration::from_secs(3)).propose("a").unwrap_err();
    assert_eq!(warnings(&cluster, 1, &refused), 1);
}

#[test]
fn a_host_without_tls_warns_that_its_peer_uses_tls() {
    let mut cluster = Cluster::new(&[1, 2]);
    let authority = Authority::new(&cluster.folder);
    start(&mut cluster, &authority, 1, "127.0.0.1");
    start_with(&mut cluster, 2, None);
    wait_for("the warning", || {
        warnings(&cluster, 2, "the peer uses TLS, and this host does not") > 0
    });
}

#[test]
fn the_certificate_is_checked_even_if_the_peer_closes_right_after_its_hello() {
    let mut cluster = Cluster::new(&[1, 2]);
    let authority = Authority::new(&cluster.folder);
    start(&mut cluster, &authority, 1, "127.0.0.1");
    let mut socket = TcpStream::connect(&cluster.addresses[&1]).unwrap();
    let mut client = client(&authority.client_config("elsewhere.example"));
    client.complete_io(&mut socket).unwrap();
    // Send the host protocol's hello frame and the TLS `close_notify` in one write.
    client.writer().write_all(&hello(2)).unwrap();
    client.send_close_notify();
    client.write_tls(&mut socket).unwrap();
    wait_for("the refusal", || warnings(&cluster, 1, "elsewhere.example") > 0);
}

/// A host must not resume TLS sessions, because resuming would skip the certificate check, and the
/// certificate may have expired meanwhile.
#[test]
fn a_host_does_not_resume_tls_sessions_as_a_server() {
    let mut cluster = Cluster::new(&[1]);
    let authority = Authority::new(&cluster.folder);
    start(&mut cluster, &authority, 1, "127.0.0.1");
    let config = authority.client_config("127.0.0.1");
    for _ in 0..2 {
        let socket = TcpStream::connect(&cluster.addresses[&1]).unwrap();
        socket.set_read_timeout(Some(TIMEOUT)).unwrap();
        let mut stream = StreamOwned::new(client(&config), socket);
        stream.write_all(&hello(2)).unwrap();
        // Read one byte from the host, so that any TLS session tickets sent before it are
        // processed.
        stream.read_exact(&mut [0]).unwrap();
        assert_eq!(stream.conn.handshake_kind(), Some(HandshakeKind::Full));
    }
}

#[test]
fn a_host_does_not_resume_tls_sessions_as_a_client() {
    let mut cluster = Cluster::new(&[1, 2]);
    let authority = Authority::new(&cluster.folder);
    let listener = TcpListener::bind(&cluster.addresses[&2]).unwrap();
    let verifier =
        WebPkiClientVerifier::builder_with_provider(authority.roots().into(), provider());
    let (certificate, key) = authority.issue("127.0.0.1", |_| {});
    let config =
        ServerConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
    let config = config.unwrap().with_client_cert_verifier(verifier.build().unwrap());
    let config = Arc::new(config.with_single_cert(vec![certificate.into()], key.into()).unwrap());
    start(&mut cluster, &authority, 1, "127.0.0.1");
    for _ in 0..3 {
        let session = ServerConnection::new(Arc::clone(&config)).unwrap();
        let mut stream = StreamOwned::new(session, listener.accept().unwrap().0);
        stream.read_exact(&mut [0]).unwrap();
        stream.flush().unwrap();
        assert_eq!(stream.conn.handshake_kind(), Some(HandshakeKind::Full));
        stream.sock.shutdown(Shutdown::Write).unwrap();
    }
}

#[test]
fn calls_that_fail_while_adding_a_host_report_the_refused_certificate() {
    let mut cluster = Cluster::new(&[1]);
    cluster.add_address(2);
    start_so_that_host_2_refuses_host_1(&mut cluster);
    cluster.group(1).add_member(2, &cluster.addresses[&2]).unwrap();
    wait_for_the_refusal_in(cluster.group(1), REFUSED_BY_2, |it| it.wait_until_voter(2).err());
    let cause = "host 1: its certificate has an issuer";
    wait_for_the_refusal_in(cluster.group(2), cause, |it| it.propose("a").err());
}
