//! Loading and renewing certificate files.

use std::fs::{self, File};
use std::net::TcpStream;
use std::path::Path;

use raftcore_host::{Error, ErrorKind, Host, Tls};
use raftcore_log::Folder;
use rcgen::ExtendedKeyUsagePurpose::{ClientAuth, ServerAuth};
use rcgen::PKCS_ECDSA_P256_SHA256;
use rcgen::{BasicConstraints, Certificate, CertificateParams, IsCa, KeyPair, date_time_ymd};

use crate::authority::{Authority, client};
use crate::support::Cluster;

const IP: &str = "127.0.0.1";

/// A test fixture: one host with valid TLS files, which a test can then change.
struct Site {
    cluster: Cluster,
    authority: Authority,
    issued: (Certificate, KeyPair),
    tls: Tls,
}

impl Site {
    fn new() -> Self {
        let mut cluster = Cluster::new(&[1]);
        // Lengthen the election timeout. Under a CPU emulator, a TLS handshake takes longer than
        // the timeout that these tests normally use.
        cluster.change = |options| options.election_timeout *= 10;
        let authority = Authority::new(&cluster.folder);
        let issued = authority.issue(IP, |_| {});
        let tls = authority.write(1, &issued);
        Self { cluster, authority, issued, tls }
    }

    fn open(&self) -> Result<Host, Error> {
        let mut options = self.cluster.options(1);
        options.tls = Some(self.tls.clone());
        Host::open(self.cluster.path(1), &options)
    }

    /// Whether the host presents this certificate to a client in a full handshake.
    fn shows(&self, certificate: &Certificate) -> bool {
        let mut socket = TcpStream::connect(&self.cluster.addresses[&1]).unwrap();
        let mut session = client(&self.authority.client_config(IP));
        session.complete_io(&mut socket).unwrap();
        session.peer_certificates().unwrap()[0] == *certificate.der()
    }

    /// Asserts that opening the host fails with an error that names `file` and `cause`, and that no
    /// data folder is created.
    fn refuses(&self, file: &Path, cause: &str) {
        let error = self.open().unwrap_err();
        let names_file = error.reason.starts_with(&format!("{}: ", file.display()));
        assert!(names_file && error.reason.contains(cause), "{file:?}, {cause}: {error}");
        assert_eq!(error.kind, ErrorKind::Misuse);
        assert!(!self.cluster.path(1).exists());
    }
}

/// Encodes text as Windows PowerShell does.
fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn pem_files_reformatted_by_editors_and_shells_are_accepted() {
    let forms: [fn(&str) -> Vec<u8>; 6] = [
        |text| format!("\u{feff}{text}").into(),
        |text| text.lines().flat_map(|line| ["  \t", line, " \r\n"]).collect::<String>().into(),
        utf16,
        |text| text.replace('\n', "\n\n").into(),
        |text| format!("0 is how this note begins\n{text}").into(),
        |text| format!("-----BEGIN OTHER-----\nAAAA\n-----END OTHER-----{text}").into(),
    ];
    for form in forms {
        let site = Site::new();
        for file in [&site.tls.authority, &site.tls.certificate, &site.tls.key] {
            fs::write(file, form(&fs::read_to_string(file).unwrap())).unwrap();
        }
        let _host = site.open().unwrap();
        assert!(site.shows(&site.issued.0));
    }
}

#[test]
fn joined_pem_files_lose_no_certificate() {
    let joins: [fn(&str, &str) -> Vec<u8>; 4] = [
        |first, second| format!("{}{second}", first.trim_end()).into(),
        |first, second| format!("{first}\u{feff}{second}").into(),
        |first, second| format!("\u{feff}{}\u{feff}{second}", first.trim_end()).into(),
        |first, second| [utf16(first), utf16(second)].concat(),
    ];
    for join in joins {
        let site = Site::new();
        let own = site.authority.certificate.pem();
        let other = Authority::new(&site.cluster.folder.join("b")).certificate.pem();
        for bundle in [join(&own, &other), join(&other, &own)] {
            fs::write(&site.tls.authority, bundle).unwrap();
            let _host = site.open().unwrap();
            assert!(site.shows(&site.issued.0));
        }
    }
}

#[test]
fn a_joined_file_is_refused_if_a_part_of_it_cannot_be_read() {
    let site = Site::new();
    let own = site.authority.certificate.pem();
    let other = Authority::new(&site.cluster.folder.join("b")).certificate;
    let (text, der) = (other.pem(), &other.der()[..]);
    for (parts, cause) in [
        ([own.as_bytes(), &utf16(&text)], "save each part as PEM in UTF-8"),
        ([&utf16(&own), text.as_bytes()], "save each part as PEM in UTF-8"),
        ([own.as_bytes(), der], "save each part as PEM in UTF-8"),
        ([der, own.as_bytes()], "save each part as PEM in UTF-8"),
        ([site.authority.certificate.der(), der], "nor a single one in DER form"),
        ([own.as_bytes(), &text.as_bytes()[..200]], "no END line"),
        ([own.as_bytes(), &text.as_bytes()[1..]], "no BEGIN line"),
        ([&text.as_bytes()[..200], own.as_bytes()], "damaged"),
        ([own.as_bytes(), format!("# {text}").as_bytes()], "commented out"),
        ([own.as_bytes(), format!("\u{feff}// {text}").as_bytes()], "commented out"),
        ([own.as_bytes(), format!("ОТОЗВАН {text}").as_bytes()], "commented out"),
        ([own.as_bytes(), format!("#{}", text.replace('\n', "\n#")).as_bytes()], "commented out"),
        ([own.as_bytes(), text.replace(" CERT", " TRUSTED CERT").as_bytes()], "openssl x509"),
        ([own.as_bytes(), text.replace("CERTIFICATE", "PKCS7").as_bytes()], "that section alone"),
        ([own.trim_end().as_bytes(), format!("# {text}").as_bytes()], "commented out"),
    ] {
        fs::write(&site.tls.authority, parts.concat()).unwrap();
        site.refuses(&site.tls.authority, cause);
    }
}

#[test]
fn a_revocation_list_causes_a_warning_at_the_start_and_at_a_renewal() {
    for is_renewal in [false, true] {
        let site = Site::new();
        let running = is_renewal.then(|| site.open().unwrap());
        let list = "-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n";
        fs::write(&site.tls.authority, site.authority.certificate.pem() + list).unwrap();
        let _host = running.unwrap_or_else(|| site.open().unwrap());
        assert!(site.shows(&site.issued.0));
        site.cluster.wait_for_event("authority.pem: the revocation list is ignored");
    }
}

#[test]
fn der_files_are_accepted() {
    let site = Site::new();
    fs::write(&site.tls.authority, site.authority.certificate.der()).unwrap();
    fs::write(&site.tls.certificate, site.issued.0.der()).unwrap();
    fs::write(&site.tls.key, site.issued.1.serialize_der()).unwrap();
    let _host = site.open().unwrap();
    assert!(site.shows(&site.issued.0));
}

#[test]
fn the_error_for_an_unusable_tls_file_names_the_file_and_the_cause() {
    let site = Site::new();
    let Tls { authority, certificate, key } = &site.tls;
    let (pem, key_pem) = (site.issued.0.pem(), site.issued.1.serialize_pem());
    let encrypted = key_pem.replace("PRIVATE KEY", "ENCRYPTED PRIVATE KEY");
    let with_header = key_pem.replacen("KEY-----", "KEY-----\nProc-Type: 4,ENCRYPTED", 1);
    // Make a key with an unsupported curve by altering the object identifier of P-256, which ends
    // with the bytes searched for below.
    let mut other_curve = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).unwrap().serialize_der();
    let place = other_curve.windows(4).position(|bytes| bytes == [0x3d, 3, 1, 7]).unwrap();
    other_curve[place + 3] = 6;
    let wrong_order = site.authority.certificate.pem() + &pem;
    let pkcs12 = b"\x30\x82\x05\xcc\x02\x01\x03\x30\x82\x05\x82";
    for (file, bytes, cause) in [
        (authority, &b""[..], "empty"),
        (authority, b"0123", "damaged"),
        (certificate, b"some text", "no certificate"),
        (certificate, key_pem.as_bytes(), "PRIVATE KEY"),
        (certificate, &pem.as_bytes()[..200], "no END line"),
        (certificate, wrong_order.as_bytes(), "does not match the key"),
        (key, pem.as_bytes(), "no private key"),
        (key, encrypted.as_bytes(), "encrypted"),
        (key, with_header.as_bytes(), "encrypted"),
        (key, &other_curve, "P-256 or P-384 and the uncompressed public key"),
        (authority, pkcs12, "openssl pkcs12"),
        (certificate, pkcs12, "openssl pkcs12"),
        (key, pkcs12, "openssl pkcs12"),
    ] {
        let good = fs::read(file).unwrap();
        fs::write(file, bytes).unwrap();
        site.refuses(file, cause);
        fs::write(file, good).unwrap();
    }
}

fn expire(params: &mut CertificateParams) {
    params.not_after = date_time_ymd(2021, 3, 4);
}

#[test]
fn a_certificate_that_peers_would_refuse_fails_a_first_start_and_warns_on_later_starts() {
    type Change = fn(&mut CertificateParams);
    let flaws: [(&str, Change, &str); 7] = [
        (IP, expire, "expired on 2021-03-04"),
        (IP, |it| it.not_before = date_time_ymd(2999, 1, 2), "not valid before 2999-01-02"),
        (IP, |it| it.extended_key_usages = vec![ClientAuth], "allow server authentication"),
        (IP, |it| it.extended_key_usages = vec![ServerAuth], "allow client authentication"),
        (IP, |it| it.is_ca = IsCa::Ca(BasicConstraints::Unconstrained), "CA:TRUE"),
        (IP, |it| it.subject_alt_names.clear(), "subjectAltName"),
        ("elsewhere.example", |_| {}, "not valid for 127.0.0.1"),
    ];
    for (name, change, cause) in flaws {
        let site = Site::new();
        site.authority.write(1, &site.authority.issue(name, change));
        site.refuses(&site.tls.certificate, cause);
        drop(Folder::open(site.cluster.path(1), &site.cluster.options(1).log).unwrap());
        let _host = site.open().unwrap();
        site.cluster.wait_for_event(cause);
    }
}

#[test]
fn a_certificate_of_another_authority_is_refused() {
    let site = Site::new();
    site.authority.write(1, &Authority::new(&site.cluster.folder.join("b")).issue(IP, |_| {}));
    site.refuses(&site.tls.certificate, "issuer");
}

#[test]
fn a_renewed_certificate_is_loaded_even_if_the_file_times_are_unchanged() {
    let site = Site::new();
    let _host = site.open().unwrap();
    let files = [&site.tls.certificate, &site.tls.key];
    let times = files.map(|file| file.metadata().unwrap().modified().unwrap());
    let renewed = site.authority.issue(IP, |_| {});
    site.authority.write(1, &renewed);
    for (file, time) in files.into_iter().zip(times) {
        File::options().write(true).open(file).unwrap().set_modified(time).unwrap();
    }
    assert!(site.shows(&renewed.0));
}

#[test]
fn the_expiry_metrics_reflect_the_certificate_that_is_in_use() {
    let site = Site::new();
    let host = site.open().unwrap();
    // The metrics give the days until expiry, which depend on today's date. So compare two metrics:
    // the difference between the CA's expiry and the host certificate's expiry is constant. By
    // default, rcgen's certificates expire on 4096-01-01.
    let days_before_authority = || {
        let metrics = host.metrics();
        (metrics.authority_days.unwrap() - metrics.certificate_days.unwrap()).round() as i64
    };
    assert_eq!(days_before_authority(), 0);
    let renewed = site.authority.issue(IP, |it| it.not_after = date_time_ymd(4095, 12, 2));
    site.authority.write(1, &renewed);
    assert!(site.shows(&renewed.0));
    assert_eq!(days_before_authority(), 30);
    site.authority.write(1, &site.authority.issue(IP, expire));
    assert!(site.shows(&renewed.0));
    assert_eq!(days_before_authority(), 30);
}

#[test]
fn an_expired_certificate_has_negative_days_left() {
    let site = Site::new();
    drop(site.open().unwrap());
    site.authority.write(1, &site.authority.issue(IP, expire));
    let text = site.open().unwrap().metrics().to_string();
    assert!(text.contains("certificate_remaining_seconds{file=\"certificate\"} -"), "{text}");
}

#[test]
fn a_failed_certificate_reload_is_reported_once_and_the_old_certificate_stays_in_use() {
    let site = Site::new();
    let _host = site.open().unwrap();
    let renewed = site.authority.issue(IP, |_| {});
    let fails_with = |cause: &str| {
        assert!(site.shows(&site.issued.0) && site.shows(&site.issued.0));
        site.cluster.wait_for_event(cause);
    };
    fs::write(&site.tls.certificate, renewed.0.pem()).unwrap();
    fails_with("does not match the key");
    fs::remove_file(&site.tls.key).unwrap();
    fails_with("key cannot be read");
    site.authority.write(1, &site.authority.issue(IP, expire));
    fails_with("has expired");
    site.authority.write(1, &renewed);
    assert!(site.shows(&renewed.0));
    let told = site.cluster.told();
    let count = |cause: &str| told.iter().filter(|line| line.contains(cause)).count();
    assert_eq!([count("key cannot be read"), count("has expired")], [1, 1], "{told:#?}");
}

#[test]
fn a_failed_certificate_reload_is_reported_even_without_a_new_connection() {
    let site = Site::new();
    let _host = site.open().unwrap();
    fs::write(&site.tls.key, "").unwrap();
    site.cluster.wait_for_event("cannot be renewed");
}
