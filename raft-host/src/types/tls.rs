//! The option that names the files for TLS.

use std::path::PathBuf;

/// The TLS files, in PEM or DER form: the trusted CA certificates, this host's certificate and its
/// key. A host checks its own certificate when it opens. It reads the files again for new
/// connections, so that renewed certificates take effect without a restart.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Tls {
    /// The file with the certificates of the certificate authority (CA) that all hosts trust. The
    /// file must contain no other certificates.
    pub authority: PathBuf,
    /// The file with this host's certificate, followed by any intermediate certificates. The
    /// certificate must be valid for the DNS name or IP address by which other hosts know this
    /// host. It must allow both server and client authentication.
    pub certificate: PathBuf,
    /// The private key of the certificate, without a passphrase.
    pub key: PathBuf,
}
