//! Encryption, and who is at the other end.
//!
//! Both sides show a certificate that the authority in [`Tls`] has signed. It belongs to a host if
//! it is valid for the name or the IP address under which the group knows that host.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::SystemTime;

use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, ClientConnection, Connection, RootCertStore, ServerConfig};
use rustls::{ServerConnection, version};

/// Three files in PEM form. They are read again when they have changed, so that new certificates
/// take effect without a restart.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Tls {
    /// The certificates of the authority that all hosts trust, and no others.
    pub authority: PathBuf,
    /// The certificate of this host, for the name or the IP address in its address, followed by
    /// intermediate ones. It must be allowed for servers and for clients.
    pub certificate: PathBuf,
    /// Its private key.
    pub key: PathBuf,
}

impl Tls {
    /// When each of the files has changed last.
    fn changed(&self) -> [Option<SystemTime>; 3] {
        let changed = |path: &PathBuf| path.metadata().and_then(|data| data.modified()).ok();
        [&self.authority, &self.certificate, &self.key].map(changed)
    }

    fn load(&self) -> Result<(Arc<ClientConfig>, Arc<ServerConfig>), String> {
        let in_file = |path: &PathBuf, error: String| format!("{}: {error}", path.display());
        let certificates = |path: &PathBuf| -> Result<Vec<CertificateDer<'static>>, String> {
            let read = CertificateDer::pem_file_iter(path).and_then(Iterator::collect);
            read.map_err(|error| in_file(path, error.to_string()))
        };
        let mut roots = RootCertStore::empty();
        for root in certificates(&self.authority)? {
            roots.add(root).map_err(|error| in_file(&self.authority, error.to_string()))?;
        }
        let roots = Arc::new(roots);
        let chain = certificates(&self.certificate)?;
        let key = PrivateKeyDer::from_pem_file(&self.key)
            .map_err(|error| in_file(&self.key, error.to_string()))?;
        #[allow(deprecated, reason = "the newer provider is several times as large")]
        let provider = Arc::new(ring::default_provider());
        let client = client_config(&provider, &roots, chain.clone(), key.clone_key());
        let server = server_config(&provider, &roots, chain, key);
        let text = |error: String| in_file(&self.certificate, error);
        Ok((Arc::new(client.map_err(text)?), Arc::new(server.map_err(text)?)))
    }
}

fn client_config(
    provider: &Arc<CryptoProvider>,
    roots: &Arc<RootCertStore>,
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<ClientConfig, String> {
    let builder = ClientConfig::builder_with_provider(Arc::clone(provider));
    let builder = builder.with_protocol_versions(&[&version::TLS13]).map_err(|e| e.to_string())?;
    let builder = builder.with_root_certificates(Arc::clone(roots));
    builder.with_client_auth_cert(chain, key).map_err(|error| error.to_string())
}

fn server_config(
    provider: &Arc<CryptoProvider>,
    roots: &Arc<RootCertStore>,
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<ServerConfig, String> {
    let verifier =
        WebPkiClientVerifier::builder_with_provider(Arc::clone(roots), Arc::clone(provider));
    let verifier = verifier.build().map_err(|error| error.to_string())?;
    let builder = ServerConfig::builder_with_provider(Arc::clone(provider));
    let builder = builder.with_protocol_versions(&[&version::TLS13]).map_err(|e| e.to_string())?;
    let builder = builder.with_client_cert_verifier(verifier);
    builder.with_single_cert(chain, key).map_err(|error| error.to_string())
}

/// What the files say at the moment.
pub(super) struct Identity {
    files: Tls,
    changed: [Option<SystemTime>; 3],
    client: Arc<ClientConfig>,
    server: Arc<ServerConfig>,
}

impl Identity {
    pub(super) fn load(files: &Tls) -> Result<Self, String> {
        let changed = files.changed();
        let (client, server) = files.load()?;
        Ok(Self { files: files.clone(), changed, client, server })
    }

    /// Reads the files again if they have changed. While they cannot be used, the old ones are.
    fn refresh(&mut self) {
        let changed = self.files.changed();
        if changed != self.changed
            && let Ok((client, server)) = self.files.load()
        {
            (self.changed, self.client, self.server) = (changed, client, server);
        }
    }

    /// For a connection to the host at this address.
    pub(super) fn client(&mut self, address: &str) -> Result<Connection, String> {
        self.refresh();
        let connection = ClientConnection::new(Arc::clone(&self.client), name_in(address)?);
        connection.map(Connection::Client).map_err(|error| error.to_string())
    }

    /// For a connection that came in.
    pub(super) fn server(&mut self) -> Result<Connection, String> {
        self.refresh();
        let connection = ServerConnection::new(Arc::clone(&self.server));
        connection.map(Connection::Server).map_err(|error| error.to_string())
    }
}

/// The name or IP address in `name:port`.
fn name_in(address: &str) -> Result<ServerName<'static>, String> {
    let name = address.rsplit_once(':').map_or(address, |(name, _)| name);
    let name = name.trim_start_matches('[').trim_end_matches(']');
    ServerName::try_from(name.to_owned()).map_err(|_| format!("{name} is no host name"))
}

/// Whether the certificate that a connection has shown belongs to a host with these addresses.
pub(super) fn check(connection: &Connection, addresses: &[&str]) -> Result<(), String> {
    let shown = connection.peer_certificates().and_then(|chain| chain.first());
    let shown = shown.ok_or("no certificate was shown")?;
    let certificate = webpki::EndEntityCert::try_from(shown).map_err(|e| e.to_string())?;
    let mut names = String::new();
    for name in addresses.iter().filter_map(|address| name_in(address).ok()) {
        match certificate.verify_is_valid_for_subject_name(&name) {
            Ok(()) => return Ok(()),
            Err(webpki::Error::CertNotValidForName(found)) => names = found.presented.join(", "),
            Err(error) => names = error.to_string(),
        }
    }
    Err(format!("expected a certificate for {addresses:?}, and got one for [{names}]"))
}
