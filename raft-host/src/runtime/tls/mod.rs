//! Encryption and authentication of connections.
//!
//! Both sides present a certificate signed by the authority in [`Tls`]. A certificate identifies a
//! host if it is valid for the name or IP address under which the group knows that host.

mod credentials;
mod expiry;
mod explain;
mod pem;

use std::sync::Arc;

use raftcore_log::without_fork;
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConnection, Connection, ServerConnection};

use crate::engine::Certificate;
use crate::types::address::Address;
use crate::types::error::Error;
use crate::types::paths;
use crate::types::tls::Tls;
use credentials::{Contents, Credentials};
pub(super) use expiry::Expiry;
pub(super) use explain::refusal;

/// This host's certificate and trusted authorities, reloaded when the files change.
pub(super) struct Identity {
    files: Tls,
    /// The DNS names and IP addresses of this host. Its certificate must be valid for one of them.
    /// Empty if the host does not know its own name.
    names: Vec<ServerName<'static>>,
    credentials: Credentials,
    /// The TLS file contents that the last reload rejected. They are remembered so that the same
    /// contents are not checked again.
    refused: Option<Contents>,
}

impl Identity {
    /// Reads this host's TLS files. The names in `addresses`, the host's own addresses, are kept so
    /// that the method `defect` can check the certificate against them.
    pub(super) fn load(files: &Tls, addresses: &[&str]) -> Result<Self, Error> {
        let files = Tls {
            authority: paths::file(&files.authority)?,
            certificate: paths::file(&files.certificate)?,
            key: paths::file(&files.key)?,
        };
        let credentials = Contents::read(&files).and_then(|read| Credentials::new(&files, read));
        let credentials = credentials.map_err(Error::misuse)?;
        let names = addresses.iter().filter_map(|address| name_in(address).ok()).collect();
        Ok(Self { files, names, credentials, refused: None })
    }

    pub(super) const fn expiry(&self) -> Expiry {
        self.credentials.expiry
    }

    /// Returns the reason why other hosts would refuse this host's current certificate, or `None`
    /// if they would accept it.
    pub(super) fn defect(&self) -> Option<String> {
        self.credentials.check(&self.files, &self.names).err()
    }

    /// Whether this host's certificate is valid for the name or IP address in `address`.
    pub(super) fn covers(&self, address: &str) -> bool {
        let certificate = self.credentials.certificate();
        name_in(address).is_ok_and(|name| verify_names(certificate, &[name]).is_ok())
    }

    pub(super) fn revocation_warning(&self) -> Option<String> {
        self.credentials.revocation_warning(&self.files)
    }

    /// Reloads the TLS files if their contents have changed. Modification times are ignored,
    /// because some tools preserve them. Returns a warning if the new files are rejected, if
    /// other hosts would refuse the new certificate, or if the files have a revocation list.
    pub(super) fn renew(&mut self) -> Option<String> {
        let failed = |cause| {
            Some(format!("the TLS files cannot be renewed, the previous ones stay in use: {cause}"))
        };
        let contents = match self.credentials.contents.read_again(&self.files) {
            Ok(contents) => contents,
            Err(cause) => return failed(cause),
        };
        if contents == self.credentials.contents || self.refused.as_ref() == Some(&contents) {
            return None;
        }
        self.refused = Some(contents.clone());
        let renewed = match Credentials::new(&self.files, contents) {
            Ok(renewed) => renewed,
            Err(cause) => return failed(cause),
        };
        match renewed.check(&self.files, &self.names) {
            // Never replace a working certificate with a broken one.
            Err(cause) if self.defect().is_none() => failed(cause),
            checked => {
                self.credentials = renewed;
                self.refused = None;
                checked.err().or_else(|| self.revocation_warning())
            }
        }
    }

    /// Like [`renew`](Self::renew), but also rechecks unchanged files against the current date. A
    /// rejected certificate can become valid over time, and the certificate in use can expire.
    pub(super) fn review(&mut self) -> [Option<String>; 2] {
        self.refused = None;
        [self.renew(), self.defect()]
    }

    /// Creates the TLS session for a connection to the host at this address.
    pub(super) fn client(&self, address: &str) -> Result<Connection, String> {
        let config = Arc::clone(&self.credentials.client);
        let name = name_in(address)?;
        // This call begins the handshake: see `Stream::read`.
        let connection = without_fork(|| ClientConnection::new(config, name));
        connection.map(Connection::Client).map_err(|error| error.to_string())
    }

    /// Creates the TLS session for an accepted connection.
    pub(super) fn server(&self) -> Result<Connection, String> {
        let connection = ServerConnection::new(Arc::clone(&self.credentials.server));
        connection.map(Connection::Server).map_err(|error| error.to_string())
    }
}

/// The name or IP address in `name:port`.
fn name_in(address: &str) -> Result<ServerName<'static>, String> {
    let name = Address::parse(address).map_err(|cause| format!("\"{address}\": {cause}"))?.host;
    ServerName::try_from(name.to_owned())
        .map_err(|_| format!("no certificate can be valid for {name}: use a DNS name or an IP"))
}

/// Checks that a certificate is valid for one of these names. The error describes the mismatch with
/// the first name.
fn verify_names(
    certificate: &CertificateDer<'_>,
    names: &[ServerName<'_>],
) -> Result<(), rustls::Error> {
    let certificate = ParsedCertificate::try_from(certificate)?;
    let results = names.iter().map(|name| verify_server_name(&certificate, name));
    let result = results.reduce(|first, next| if next.is_ok() { next } else { first });
    result.unwrap_or_else(|| Err(CertificateError::NotValidForName.into()))
}

/// The certificate that a peer has presented. Without one, the peer passes no check.
#[derive(Debug)]
pub(super) struct PeerCertificate(Option<CertificateDer<'static>>);

impl PeerCertificate {
    pub(super) fn of(session: Option<&Connection>) -> Self {
        Self(session.and_then(|session| session.peer_certificates()?.first().cloned()))
    }

    /// Checks that the certificate is valid for a host with these addresses.
    pub(super) fn check(&self, addresses: &[&str]) -> Result<(), String> {
        let shown = self.0.as_ref().ok_or("the connection has ended, or has no certificate")?;
        // Stored addresses may have whitespace around them.
        let names: Vec<_> = addresses.iter().filter_map(|it| name_in(it.trim()).ok()).collect();
        verify_names(shown, &names)
            .map_err(|error| format!("its certificate {}", explain::certificate(&error)))
    }
}

impl Certificate for PeerCertificate {
    fn covers(&self, address: &str) -> bool {
        self.check(&[address]).is_ok()
    }
}
