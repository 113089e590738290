//! Parses certificates and keys, tolerating the variations that tools and editors produce.
//!
//! The PEM parser of rustls needs each BEGIN and END marker at the start of a line, and skips
//! unknown sections. This module normalises the text for that parser. If a file does not contain
//! the expected certificate or key, the error says what the file does contain.

use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

const BEGIN: &str = "-----BEGIN ";
/// The first byte of every certificate and key in DER form.
const DER_SEQUENCE: u8 = 0x30;

/// Parses all certificates in a file. Fails if there are none.
pub(super) fn certificates(bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, String> {
    refuse_pkcs12(bytes)?;
    let Some(text) = clean_text(bytes) else { return Ok(vec![bytes.to_vec().into()]) };
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    match found {
        Ok(found) if found.is_empty() => {
            Err(explain(&pem::Error::NoItemsFound, "certificate", &text))
        }
        found => found.map_err(|error| explain(&error, "certificate", &text)),
    }
}

/// Whether the file has a PEM section with a certificate revocation list (RFC 7468, section 6).
pub(super) fn has_revocation_list(bytes: &[u8]) -> bool {
    clean_text(bytes).is_some_and(|text| text.contains("-----BEGIN X509 CRL-----"))
}

/// The first private key in a file.
pub(super) fn key(bytes: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    refuse_pkcs12(bytes)?;
    let Some(text) = clean_text(bytes) else {
        return PrivateKeyDer::try_from(bytes.to_vec()).map_err(|_| {
            "the file is neither PEM nor a plain private key in DER form; it may be encrypted: \
             convert it with `openssl pkey`"
                .to_owned()
        });
    };
    PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|error| {
        if text.contains("BEGIN ENCRYPTED PRIVATE KEY") || text.contains("Proc-Type: 4,ENCRYPTED") {
            return "the private key is encrypted, and a host cannot ask for a passphrase: decrypt \
                    it with `openssl pkey`, and protect the file by its permissions"
                .to_owned();
        }
        explain(&error, "private key", &text)
    })
}

/// Fails if the file is a PKCS #12 archive. Such an archive is a DER sequence that begins with the
/// version number 3 and a nested sequence (RFC 7292).
fn refuse_pkcs12(bytes: &[u8]) -> Result<(), String> {
    let [DER_SEQUENCE, length, rest @ ..] = bytes else { return Ok(()) };
    // Skip the rest of the DER length field. If the field's first byte, `length`, is above 0x80, it
    // is followed by `length - 0x80` more length bytes.
    let contents = rest.get(usize::from(length.saturating_sub(0x80))..).unwrap_or_default();
    if contents.starts_with(&[2, 1, 3, DER_SEQUENCE]) {
        return Err("the file is a PKCS #12 archive (.p12, .pfx): convert it to PEM with \
                    `openssl pkcs12 -nodes`"
            .to_owned());
    }
    Ok(())
}

/// The text without byte order marks and indentation. `None` if the file is in DER form.
fn clean_text(bytes: &[u8]) -> Option<String> {
    // Keep only non-zero ASCII bytes, since PEM is ASCII. This also decodes the UTF-16 files that
    // PowerShell writes, in which every other byte is zero.
    let ascii = bytes.iter().filter(|byte| (1..0x80).contains(*byte));
    let text: String = ascii.map(|&byte| char::from(byte)).collect();
    if bytes.first() == Some(&DER_SEQUENCE) && !text.contains(BEGIN) {
        return None;
    }
    // Split an END and a BEGIN marker that share a line. This happens when `cat` joins two PEM
    // files and the first has no final newline.
    let text = text.replace("----------BEGIN ", "-----\n-----BEGIN ");
    let lines = text.split(['\n', '\r']).map(str::trim).filter(|line| !line.is_empty());
    Some(lines.flat_map(|line| [line, "\n"]).collect())
}

/// Explains a PEM error. The message never quotes the file, which may hold a key.
fn explain(error: &pem::Error, wanted: &str, text: &str) -> String {
    let label = text.lines().find_map(|line| line.strip_prefix(BEGIN)?.strip_suffix("-----"));
    let label = label.filter(|label| label.len() < 40);
    match (error, label) {
        (pem::Error::NoItemsFound, _) if text.is_empty() => {
            format!("the file is empty: put the {wanted} into it, in PEM or DER form")
        }
        (pem::Error::NoItemsFound, Some(label)) => format!(
            "the file has no {wanted}, but a PEM section \"{label}\": give the right file, or \
             convert this one with openssl"
        ),
        (pem::Error::NoItemsFound, None) => format!(
            "the file has no {wanted} in PEM or DER form: PEM has a line that begins with {BEGIN:?}"
        ),
        (pem::Error::MissingSectionEnd { .. }, _) => {
            "a PEM section has no END line: copy the whole file again, with its line breaks".into()
        }
        _ => "a PEM section is damaged: copy the file again, with its line breaks".to_owned(),
    }
}
