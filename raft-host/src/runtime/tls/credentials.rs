//! Builds the rustls configurations from the files with the CA certificates, the host's certificate
//! and its key.

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::sync::Arc;

use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoServerSessionStorage, ParsedCertificate, WebPkiClientVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{CertificateError, ClientConfig, RootCertStore, ServerConfig, version};

use super::expiry::{Expiry, earliest};
use super::{Tls, explain, pem, verify_names};

/// Size limit for a TLS file. The certificates of all public CAs together take less than 1 MiB.
const MAX_FILE_BYTES: u64 = 16 << 20;

fn in_file(path: &Path, cause: &str) -> String {
    format!("{}: {cause}", path.display())
}

/// The bytes of the certificate authority (CA), certificate and key files.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Contents {
    authority: Vec<u8>,
    certificate: Vec<u8>,
    key: Vec<u8>,
}

impl Contents {
    pub(super) fn read(files: &Tls) -> Result<Self, String> {
        Ok(Self {
            authority: read(&files.authority, "authority")?,
            certificate: read(&files.certificate, "certificate")?,
            key: read(&files.key, "key")?,
        })
    }

    /// Reads the TLS files again. If a path is a pipe, its earlier contents are kept, because a
    /// pipe can be read only once.
    pub(super) fn read_again(&self, files: &Tls) -> Result<Self, String> {
        let again = |path: &Path, role, old: &Vec<u8>| match path.metadata() {
            Ok(found) if !found.is_file() && !found.is_dir() => Ok(old.clone()),
            _ => read(path, role),
        };
        Ok(Self {
            authority: again(&files.authority, "authority", &self.authority)?,
            certificate: again(&files.certificate, "certificate", &self.certificate)?,
            key: again(&files.key, "key", &self.key)?,
        })
    }
}

fn read(path: &Path, role: &str) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_FILE_BYTES).read_to_end(&mut bytes));
    let cause = match read {
        Ok(len) if (len as u64) < MAX_FILE_BYTES => return Ok(bytes),
        Ok(_) => "it is too large".to_owned(),
        Err(error) => error.to_string(),
    };
    Err(in_file(
        path,
        &format!("the TLS {role} cannot be read: {cause}: check path and permissions"),
    ))
}

/// The rustls configurations, built from TLS files that rustls has accepted. Other hosts may still
/// refuse the certificate: see [`Credentials::check`].
pub(super) struct Credentials {
    pub(super) contents: Contents,
    pub(super) client: Arc<ClientConfig>,
    pub(super) server: Arc<ServerConfig>,
    pub(super) expiry: Expiry,
    /// This host's certificate, followed by any intermediate certificates. Never empty.
    chain: Vec<CertificateDer<'static>>,
    roots: Arc<RootCertStore>,
    client_verifier: Arc<dyn ClientCertVerifier>,
}

impl Credentials {
    pub(super) fn new(files: &Tls, contents: Contents) -> Result<Self, String> {
        let provider = Arc::new(aws_lc_rs::default_provider());
        let in_authority = |cause: String| in_file(&files.authority, &cause);
        let authority = pem::certificates(&contents.authority).map_err(in_authority)?;
        let roots = roots(&authority).map_err(in_authority)?;
        let key = certified_key(files, &contents, &provider)?;
        let chain = key.cert.clone();
        let expiry = Expiry { certificate: earliest(&chain), authority: earliest(&authority) };
        let key = Arc::new(SingleCertAndKey::from(key));
        let text = |error: rustls::Error| error.to_string();

        let mut client = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&[&version::TLS13])
            .map_err(text)?
            .with_root_certificates(Arc::clone(&roots))
            .with_client_cert_resolver(key.clone());
        let client_verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider))
                .build()
                .map_err(|error| in_file(&files.authority, &error.to_string()))?;
        let mut server = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&version::TLS13])
            .map_err(text)?
            .with_client_cert_verifier(Arc::clone(&client_verifier))
            .with_cert_resolver(key);
        // Disable TLS session resumption. A resumed session skips the certificate check, and the
        // certificate may have expired since the original handshake.
        client.resumption = Resumption::disabled();
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        let client = Arc::new(client);
        let server = Arc::new(server);
        Ok(Self { contents, client, server, expiry, chain, roots, client_verifier })
    }

    pub(super) fn certificate(&self) -> &CertificateDer<'static> {
        &self.chain[0]
    }

    /// The warning for a revocation list in the authority's file.
    pub(super) fn revocation_warning(&self, files: &Tls) -> Option<String> {
        let cause = "the revocation list is ignored, so revoked certificates are still accepted: \
                     to lock a host out, replace the authority";
        pem::has_revocation_list(&self.contents.authority).then(|| in_file(&files.authority, cause))
    }

    /// Checks this host's certificate as other hosts will: the dates, the chain, the server and
    /// client usages, and the name.
    pub(super) fn check(&self, files: &Tls, names: &[ServerName<'_>]) -> Result<(), String> {
        self.verify(names).map_err(|error| {
            let mut cause = format!("this host's certificate {}", explain::certificate(&error));
            if error == CertificateError::UnknownIssuer.into() {
                cause += &format!(" (the authority is {})", files.authority.display());
            }
            in_file(&files.certificate, &cause)
        })
    }

    fn verify(&self, names: &[ServerName<'_>]) -> Result<(), rustls::Error> {
        let own = self.certificate();
        let intermediates = &self.chain[1..];
        let now = UnixTime::now();
        let algorithms = self.client.crypto_provider().signature_verification_algorithms.all;
        let parsed = ParsedCertificate::try_from(own)?;
        let roots = &self.roots;
        verify_server_cert_signed_by_trust_anchor(&parsed, roots, intermediates, now, algorithms)?;
        self.client_verifier.verify_client_cert(own, intermediates, now)?;
        if names.is_empty() { Ok(()) } else { verify_names(own, names) }
    }
}

fn roots(authority: &[CertificateDer<'_>]) -> Result<Arc<RootCertStore>, String> {
    let mut roots = RootCertStore::empty();
    for (number, root) in (1..).zip(authority) {
        roots.add(root.clone()).map_err(|error| {
            format!("certificate {number} in the authority file {}", explain::certificate(&error))
        })?;
    }
    Ok(Arc::new(roots))
}

fn certified_key(
    files: &Tls,
    contents: &Contents,
    provider: &CryptoProvider,
) -> Result<CertifiedKey, String> {
    let chain = pem::certificates(&contents.certificate);
    let chain = chain.map_err(|cause| in_file(&files.certificate, &cause))?;
    let key = pem::key(&contents.key).map_err(|cause| in_file(&files.key, &cause))?;
    let key = provider.key_provider.load_private_key(key).map_err(|_| {
        let cause = "the private key is damaged or of an unsupported kind: use ECDSA with the \
                     named curve P-256 or P-384 and the uncompressed public key in the file, \
                     Ed25519, or RSA (not RSA-PSS) with 2048, 3072 or 4096 bits and the exponent \
                     65537; convert a PKCS #12 archive with `openssl pkcs12 -nodes`";
        in_file(&files.key, cause)
    })?;
    let key = CertifiedKey::new(chain, key);
    let cause = match key.keys_match() {
        Ok(()) => return Ok(key),
        Err(rustls::Error::InconsistentKeys(_)) => format!(
            "the first certificate does not match the key in {}: use the key that it was issued \
             for, and put this host's certificate before intermediate ones",
            files.key.display()
        ),
        Err(error) => format!("this host's certificate {}", explain::certificate(&error)),
    };
    Err(in_file(&files.certificate, &cause))
}
