//! A certificate authority that issues TLS certificates for tests.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftcore_host::Tls;
use rcgen::{BasicConstraints, Certificate, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use rustls::crypto::CryptoProvider;
use rustls::{ClientConfig, ClientConnection, RootCertStore};

pub(crate) struct Authority {
    folder: PathBuf,
    issuer: Issuer<'static, KeyPair>,
    pub(crate) certificate: Certificate,
}

impl Authority {
    /// Creates an authority, and writes its certificate into this folder.
    pub(crate) fn new(folder: &Path) -> Self {
        fs::create_dir_all(folder).unwrap();
        let mut params = CertificateParams::new([]).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, folder.to_string_lossy());
        let key = KeyPair::generate().unwrap();
        let certificate = params.self_signed(&key).unwrap();
        let made =
            Self { folder: folder.to_owned(), issuer: Issuer::new(params, key), certificate };
        fs::write(made.file(), made.certificate.pem()).unwrap();
        made
    }

    pub(crate) fn file(&self) -> PathBuf {
        self.folder.join("authority.pem")
    }

    pub(crate) fn issue(
        &self,
        name: &str,
        change: fn(&mut CertificateParams),
    ) -> (Certificate, KeyPair) {
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::new([name.to_owned()]).unwrap();
        change(&mut params);
        (params.signed_by(&key, &self.issuer).unwrap(), key)
    }

    /// Writes a host's certificate and key files.
    pub(crate) fn write(&self, host: u64, (certificate, key): &(Certificate, KeyPair)) -> Tls {
        let file = |kind: &str| self.folder.join(format!("{host}.{kind}"));
        fs::write(file("key"), key.serialize_pem()).unwrap();
        fs::write(file("pem"), certificate.pem()).unwrap();
        Tls { authority: self.file(), certificate: file("pem"), key: file("key") }
    }

    /// Writes a host's TLS files, with a valid certificate for this name.
    pub(crate) fn sign(&self, host: u64, name: &str) -> Tls {
        self.write(host, &self.issue(name, |_| {}))
    }

    pub(crate) fn roots(&self) -> RootCertStore {
        let mut roots = RootCertStore::empty();
        roots.add(self.certificate.der().clone()).unwrap();
        roots
    }

    /// A TLS client configuration with a certificate for this name.
    pub(crate) fn client_config(&self, name: &str) -> Arc<ClientConfig> {
        let (certificate, key) = self.issue(name, |_| {});
        let config =
            ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
        let config = config.unwrap().with_root_certificates(self.roots());
        Arc::new(config.with_client_auth_cert(vec![certificate.into()], key.into()).unwrap())
    }
}

pub(crate) fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::aws_lc_rs::default_provider())
}

/// A TLS session with a host at 127.0.0.1.
pub(crate) fn client(config: &Arc<ClientConfig>) -> ClientConnection {
    ClientConnection::new(Arc::clone(config), "127.0.0.1".try_into().unwrap()).unwrap()
}
