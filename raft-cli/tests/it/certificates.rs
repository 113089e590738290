//! Tests of `certs`, with hosts that use the generated certificates.

use std::fs;
use std::os::unix::fs::MetadataExt;

use raftcore_host::Tls;

use crate::support::Site;

/// Copies a host's TLS files from the certificate authority's folder, as an operator would.
fn deploy(site: &Site, host: u64) {
    for name in ["authority.pem".to_owned(), format!("host-{host}.pem"), format!("host-{host}.key")]
    {
        fs::copy(site.folder.join("ca").join(&name), site.folder.join("new")).unwrap();
        fs::rename(site.folder.join("new"), site.folder.join(format!("{host}-{name}"))).unwrap();
    }
}

fn start(site: &mut Site, host: u64) {
    let (mut options, file) =
        (site.options(host), |it: &str| site.folder.join(format!("{host}-{it}")));
    let [certificate, key] = ["pem", "key"].map(|end| file(&format!("host-{host}.{end}")));
    options.tls = Some(Tls { authority: file("authority.pem"), certificate, key });
    options
        .members
        .extend(site.hosts.keys().map(|other| (*other, site.address(*other).to_owned())));
    site.start_with(&host.to_string(), &options);
}

#[test]
fn hosts_connect_at_each_step_of_a_ca_renewal() {
    let mut site = Site::new(1);
    site.expect(0, "certs init ca 1=127.0.0.1 2=127.0.0.1:7100,db2");
    for host in [1, 2] {
        deploy(&site, host);
        start(&mut site, host);
    }
    site.until(&format!("members add 1 2 {} --wait", site.address(2)));
    let first = site.files("ca");
    for step in ["renew", "authority begin", "authority switch", "authority finish --yes"] {
        site.expect(0, &format!("certs {step} ca"));
        for host in [1, 2] {
            deploy(&site, host);
            // Restart only host 2, so that host 1 must reload its certificates while running. A
            // write needs both hosts, so it proves that they can open a new connection.
            site.stop(2);
            start(&mut site, 2);
            site.write(1, 1, &format!("{step} {host}"));
        }
    }
    let last = site.files("ca");
    assert!(last.keys().eq(first.keys()));
    assert!(last.iter().all(|(name, bytes)| (first[name] == *bytes) == name.ends_with(".key")
        || name == "authority.key" && first[name] != *bytes));
    let shown = site.expect(0, "certs show ca --json").json();
    assert_eq!(shown["certificates"].as_array().unwrap().len(), 3);
    assert_eq!(shown["certificates"][2]["names"], serde_json::json!(["127.0.0.1", "db2"]));
}

#[test]
fn certs_commands_refuse_to_overwrite_files_or_run_renewal_steps_out_of_order() {
    let site = Site::new(0);
    site.expect(2, "certs init ca 1=a,,b").says("DNS name");
    assert!(!site.folder.join("ca").exists());
    site.expect(0, "certs init ca 1=db1");
    for key in ["authority.key", "host-1.key"] {
        assert_eq!(site.folder.join("ca").join(key).metadata().unwrap().mode() & 0o777, 0o600);
    }
    let refuses = |lines: &[(i32, &str)]| {
        let before = site.files("ca");
        lines.iter().for_each(|(code, line)| drop(site.expect(*code, &format!("certs {line}"))));
        assert!(site.files("ca") == before);
    };
    refuses(&[(1, "init ca"), (1, "add ca 2=db2 1=db1"), (1, "renew ca 1 2")]);
    refuses(&[(1, "authority switch ca")]);
    site.expect(0, "certs authority finish ca").says("No renewal is in progress");
    site.expect(0, "certs authority begin ca").says("authority switch");
    // Give host 1 a wrong key, so that its certificate cannot be signed again. Switching to the new
    // CA must then fail without deleting the old CA's key.
    let (key, files) = (site.folder.join("ca/host-1.key"), site.files("ca"));
    fs::write(&key, &files["authority.key"]).unwrap();
    refuses(&[(1, "authority switch ca")]);
    fs::write(&key, &files["host-1.key"]).unwrap();
    refuses(&[(0, "authority begin ca"), (1, "authority finish ca --yes")]);
    let old = fs::read(site.folder.join("ca/host-1.pem")).unwrap();
    site.expect(0, "certs authority switch ca");
    // Simulate an interrupted `authority switch` by restoring host 1's old certificate.
    fs::write(site.folder.join("ca/host-1.pem"), old).unwrap();
    refuses(&[(1, "authority begin ca"), (1, "authority finish ca --yes")]);
    site.expect(0, "certs authority switch ca").says("authority finish");
    refuses(&[(0, "authority switch ca"), (5, "authority finish ca")]);
    site.expect(0, "certs renew ca 1=moved --days 30").says("moved");
}
