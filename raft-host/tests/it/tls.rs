//! Hosts that prove who they are.

use std::fs;
use std::path::Path;
use std::time::Duration;

use raftcore_host::Tls;
use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};

use crate::support::{Cluster, votes, wait_for};

type Authority = Issuer<'static, KeyPair>;

fn authority(folder: &Path) -> Authority {
    fs::create_dir_all(folder).unwrap();
    let mut params = CertificateParams::new([]).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let key = KeyPair::generate().unwrap();
    let certificate = params.self_signed(&key).unwrap();
    fs::write(folder.join("authority.pem"), certificate.pem()).unwrap();
    Issuer::new(params, key)
}

/// Signs a certificate for a name, and says where the files are.
fn sign(folder: &Path, authority: &Authority, host: u64, name: &str) -> Tls {
    let key = KeyPair::generate().unwrap();
    let params = CertificateParams::new([name.to_owned()]).unwrap();
    let certificate = params.signed_by(&key, authority).unwrap();
    let file = |kind: &str| folder.join(format!("{host}.{kind}"));
    fs::write(file("key"), key.serialize_pem()).unwrap();
    fs::write(file("pem"), certificate.pem()).unwrap();
    let authority = folder.join("authority.pem");
    Tls { authority, certificate: file("pem"), key: file("key") }
}

fn start(cluster: &mut Cluster, authority: &Authority, host: u64, name: &str) {
    let mut options = cluster.options(host);
    options.tls = Some(sign(&cluster.folder, authority, host, name));
    // Under an emulator, a handshake takes longer than the usual timeout of these tests.
    options.election_timeout = Duration::from_secs(1);
    cluster.start_with(host, &options);
}

/// Hosts that are reached by a name.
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
    let authority = authority(&cluster.folder);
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
    let authority = authority(&cluster.folder);
    start(&mut cluster, &authority, 1, "localhost");
    start(&mut cluster, &authority, 2, "localhost");
    start(&mut cluster, &authority, 3, "localhost");
    for host in [2, 3] {
        cluster.group(1).add_member(host, &cluster.addresses[&host]).unwrap();
        wait_for("its vote", || (2..=host).all(|at| votes(&cluster, at, host)));
    }
    // New connections have only the replicated addresses.
    (1..=3).for_each(|host| cluster.stop(host));
    [2, 3].into_iter().for_each(|host| start(&mut cluster, &authority, host, "localhost"));
    assert_eq!(cluster.group(2).propose("a"), Ok(b"0".to_vec()));
}

#[test]
fn a_wrong_certificate_is_reported_of_a_host_that_was_down_before() {
    let mut cluster = cluster();
    let authority = authority(&cluster.folder);
    let reports = |cluster: &Cluster, text: &str| {
        cluster.told().iter().any(|line| line.contains("host 1: host 3") && line.contains(text))
    };
    start(&mut cluster, &authority, 1, "localhost");
    wait_for("the first report", || reports(&cluster, "not connected"));
    start(&mut cluster, &authority, 3, "elsewhere.example");
    wait_for("the refusal", || reports(&cluster, "elsewhere.example"));
}

#[test]
fn a_certificate_for_another_name_is_refused_until_it_is_replaced() {
    let mut cluster = cluster();
    let authority = authority(&cluster.folder);
    start(&mut cluster, &authority, 1, "localhost");
    start(&mut cluster, &authority, 2, "localhost");
    start(&mut cluster, &authority, 3, "elsewhere.example");
    let told = |cluster: &Cluster, name: &str| {
        cluster.told().iter().any(|line| line.contains("localhost") && line.contains(name))
    };
    wait_for("the refusal", || told(&cluster, "elsewhere.example"));
    std::thread::sleep(Duration::from_millis(500));
    assert_eq!(cluster.group(1).status().waits_for, [3]);
    // No restart: the next connection shows the new one.
    sign(&cluster.folder, &authority, 3, "localhost");
    assert_eq!(cluster.group(1).propose("a"), Ok(b"0".to_vec()));
}

#[test]
fn a_refusal_names_the_ip_address_in_a_certificate() {
    let mut cluster = Cluster::new(&[1, 2]);
    let authority = authority(&cluster.folder);
    start(&mut cluster, &authority, 1, "127.0.0.1");
    start(&mut cluster, &authority, 2, "127.0.0.9");
    let names_both = |line: &String| {
        ["this is not host 2", "127.0.0.1", "127.0.0.9"].iter().all(|text| line.contains(text))
    };
    wait_for("the refusal", || cluster.told().iter().any(names_both));
}
