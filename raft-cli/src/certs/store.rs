//! The folder that holds a certificate authority (CA) and the host certificates that it has signed.
//!
//! An interrupted command can be repeated, for three reasons. The stage of a CA renewal is derived
//! only from the files in the certificate folder. Each change replaces a single file. And a command
//! accepts files that an earlier run of the same command wrote.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use rcgen::KeyPair;

use super::x509::{self, Certificate};
use crate::failure::{Failure, Result};
use crate::files::{self, PRIVATE, PUBLIC};

pub(super) const TRUSTED: &str = "authority.pem";
pub(super) const SIGNING_KEY: &str = "authority.key";
pub(super) const NEXT_KEY: &str = "authority-next.key";

/// The DNS names and IP addresses of each host; empty if the user gave only the host's id.
pub(super) type Hosts = BTreeMap<u64, Vec<String>>;

/// The stage reached in replacing the certificate authority (CA) with a new one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// No renewal is in progress: only one CA is trusted.
    Settled,
    /// A new CA is trusted along with the old one, but signs nothing yet.
    Begun,
    /// The new CA signs the host certificates. The old CA is still trusted.
    Switched,
}

pub(super) struct Store {
    pub(super) path: PathBuf,
    pub(super) trusted: Vec<Certificate>,
    /// The certificate and private key of the CA that currently signs host certificates.
    pub(super) signer: Certificate,
    key: KeyPair,
    pub(super) hosts: BTreeMap<u64, Certificate>,
}

impl Store {
    pub(super) fn open(path: &Path) -> Result<Self> {
        if !path.join(TRUSTED).exists() {
            return Err(Failure::at(path, "no authority found: run `raftcore certs init`"));
        }
        let trusted = read_certificates(&path.join(TRUSTED))?;
        Self::with(path, trusted, read_key(&path.join(SIGNING_KEY))?)
    }

    /// Creates a CA, and certificates for `hosts`. The CA's certificate is written last, so that no
    /// host can start with an incomplete set of files.
    pub(super) fn create(path: &Path, hosts: &Hosts, (days, own_days): (u16, u16)) -> Result<()> {
        let mut certificates = hosts.keys().map(|id| path.join(format!("host-{id}.pem")));
        if !exists(&path.join(SIGNING_KEY))
            && let Some(file) = certificates.find(|file| exists(file))
        {
            return Err(taken(&file));
        }
        fs::create_dir_all(path).map_err(|error| Failure::at(path, error))?;
        files::settle(path)?;
        let key = read_or_make_key(&path.join(SIGNING_KEY))?;
        let authority = x509::authority(&key, own_days)?;
        let store = Self::with(path, Certificate::parse_all(&authority).unwrap_or_default(), key)?;
        store.check_made_for(hosts)?;
        store.add(hosts, days)?;
        files::write(&path.join(TRUSTED), &authority, PUBLIC)
    }

    fn with(path: &Path, trusted: Vec<Certificate>, key: KeyPair) -> Result<Self> {
        let signer = trusted.iter().find(|it| it.has_key(&key)).cloned().ok_or_else(|| {
            Failure::at(
                path,
                format!("{SIGNING_KEY} does not match {TRUSTED}: restore the right key"),
            )
        })?;
        let mut hosts = BTreeMap::new();
        for entry in fs::read_dir(path).map_err(|error| Failure::at(path, error))? {
            let file = entry.map_err(|error| Failure::at(path, error))?.path();
            let name = file.file_name().and_then(|name| name.to_str()).unwrap_or_default();
            let id =
                name.strip_prefix("host-").and_then(|it| it.strip_suffix(".pem")?.parse().ok());
            if let Some(id) = id.filter(|id| name == format!("host-{id}.pem")) {
                hosts.insert(id, read_certificates(&file)?.swap_remove(0));
            }
        }
        Ok(Self { path: path.to_owned(), trusted, signer, key, hosts })
    }

    pub(super) fn stage(&self) -> Stage {
        match (self.trusted.len(), self.path.join(NEXT_KEY).exists()) {
            (1, _) => Stage::Settled,
            (_, true) => Stage::Begun,
            (_, false) => Stage::Switched,
        }
    }

    /// Returns the hosts whose certificate was not signed by the current signing CA.
    pub(super) fn outdated(&self) -> Vec<u64> {
        let old = self.hosts.iter().filter(|(_, it)| it.issuer != self.signer.subject);
        old.map(|(id, _)| *id).collect()
    }

    pub(super) fn host_file(&self, id: u64, extension: &str) -> PathBuf {
        self.path.join(format!("host-{id}.{extension}"))
    }

    /// The certificate of a host, and its private key.
    pub(super) fn host(&self, id: u64) -> Result<(&Certificate, KeyPair)> {
        let unknown = || Failure::failed(format!("host {id} has no certificate: use `certs add`"));
        let certificate = self.hosts.get(&id).ok_or_else(unknown)?;
        let path = self.host_file(id, "key");
        let key = read_key(&path)?;
        if !certificate.has_key(&key) {
            return Err(Failure::at(&path, "this key does not match the host's certificate"));
        }
        Ok((certificate, key))
    }

    /// Signs a certificate for a host's key, and returns it.
    pub(super) fn sign(&self, host: (u64, &[String]), key: &KeyPair, days: u16) -> Result<String> {
        if self.signer.expires <= time::OffsetDateTime::now_utc().unix_timestamp() {
            let cause = "the authority has expired: renew it with `raftcore certs authority begin`";
            return Err(Failure::at(&self.path, cause));
        }
        let text = x509::host(host, key, &self.key, days)?;
        let signed = Certificate::parse_all(&text).unwrap_or_default();
        if signed.iter().any(|it| it.issuer == self.signer.subject) {
            return Ok(text);
        }
        let cause = "another program created this authority: sign with that program, or renew the \
                     authority with `raftcore certs authority begin`";
        Err(Failure::at(&self.path, cause))
    }

    /// Fails if one of `hosts` already has a certificate, unless this looks like a retry of a
    /// command that was interrupted or never reported success. In a retry, the existing
    /// certificates must match what the command would create. In addition, either some certificates
    /// must still be missing, or all must be recently issued.
    pub(super) fn check_new(&self, hosts: &Hosts, days: u16) -> Result<()> {
        self.check_made_for(hosts)?;
        let is_unfinished = hosts.keys().any(|id| !self.hosts.contains_key(id));
        let is_old = |id: &&u64| !is_unfinished && !self.hosts[id].is_new(days);
        hosts.keys().find(is_old).map_or(Ok(()), |id| Err(taken(&self.host_file(*id, "pem"))))
    }

    /// Checks the existing certificates of `hosts`. Fails if one differs from what
    /// [`add`](Self::add) would create, for example in its names or its issuer.
    fn check_made_for(&self, hosts: &Hosts) -> Result<()> {
        let has_all_keys = hosts.keys().all(|id| exists(&self.host_file(*id, "key")));
        for (&id, names) in hosts.iter().filter(|(id, _)| self.hosts.contains_key(id)) {
            let fits = |it: &Certificate| it.names == *names && it.issuer == self.signer.subject;
            if !has_all_keys || !self.host(id).is_ok_and(|(certificate, _)| fits(certificate)) {
                return Err(taken(&self.host_file(id, "pem")));
            }
        }
        Ok(())
    }

    /// Creates the missing key and certificate files of `hosts`: first all keys, then the
    /// certificates.
    pub(super) fn add(&self, hosts: &Hosts, days: u16) -> Result<()> {
        let mut texts = Vec::new();
        for (&id, names) in hosts.iter().filter(|(id, _)| !self.hosts.contains_key(id)) {
            let key = read_or_make_key(&self.host_file(id, "key"))?;
            texts.push((self.host_file(id, "pem"), self.sign((id, names), &key, days)?));
        }
        texts.iter().try_for_each(|(path, text)| files::write(path, text, PUBLIC))
    }

    /// Replaces the certificates of `hosts`. No file is written unless all certificates can be
    /// signed.
    pub(super) fn renew(&self, hosts: &Hosts, days: u16) -> Result<()> {
        let mut texts = Vec::new();
        for (&id, names) in hosts {
            let (old, key) = self.host(id)?;
            let names = if names.is_empty() { &old.names } else { names };
            texts.push((self.host_file(id, "pem"), self.sign((id, names), &key, days)?));
        }
        texts.iter().try_for_each(|(path, text)| files::write(path, text, PUBLIC))
    }
}

pub(super) fn exists(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

fn taken(certificate: &Path) -> Failure {
    Failure::at(certificate, "the file exists: use `certs renew`, or delete it to create a new one")
}

/// Reads the key at `path` if an interrupted command left one there. If not, generates a new key.
pub(super) fn read_or_make_key(path: &Path) -> Result<KeyPair> {
    if exists(path) {
        return read_key(path);
    }
    let key = KeyPair::generate()?;
    files::write(path, &key.serialize_pem(), PRIVATE)?;
    Ok(key)
}

pub(super) fn read_key(path: &Path) -> Result<KeyPair> {
    let text = fs::read_to_string(path).map_err(|error| Failure::at(path, error))?;
    let cause = "not a PKCS #8 private key: restore the right file";
    KeyPair::from_pem(&text).map_err(|_| Failure::at(path, cause))
}

fn read_certificates(path: &Path) -> Result<Vec<Certificate>> {
    let text = fs::read_to_string(path).map_err(|error| Failure::at(path, error))?;
    let cause = "not a PEM certificate: restore the right file";
    Certificate::parse_all(&text).ok_or_else(|| Failure::at(path, cause))
}

impl From<rcgen::Error> for Failure {
    fn from(error: rcgen::Error) -> Self {
        Self::failed(format!("cannot create the certificate: {error}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expired_ca_cannot_sign_certificates() {
        let key = KeyPair::generate().unwrap();
        let own = KeyPair::generate().unwrap();
        let trusted = Certificate::parse_all(&x509::authority(&key, 0).unwrap()).unwrap();
        let signer = trusted[0].clone();
        let store = Store { path: PathBuf::new(), trusted, signer, key, hosts: BTreeMap::new() };
        let failure = store.sign((1, &["db1".to_owned()]), &own, 1).unwrap_err();
        assert!(failure.message.contains("the authority has expired"));
    }
}
