//! Reads certificates and keys from files in PEM or DER form. No error quotes a file's contents,
//! which may be a key.

use encoding_rs::UTF_8;
use pem::Pem;
use rustls::pki_types::pem::{PemObject, SectionKind};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

const BEGIN: &str = "-----BEGIN ";
const END: &str = "-----END ";

/// Parses all certificates in a file. Fails if there are none.
pub(super) fn certificates(bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, String> {
    let der = CertificateDer::from(bytes);
    if webpki::anchor_from_trusted_cert(&der).is_ok() {
        return Ok(vec![der.into_owned()]);
    }
    let certificates = items(bytes, "certificate")?;
    // rustls skips these forms, such as the one of `openssl x509 -trustout`.
    let is_skipped = |it: &Pem| it.tag().ends_with(" CERTIFICATE") || it.tag() == "PKCS7";
    if let Some(other) = sections(bytes)?.into_iter().find(is_skipped) {
        return Err(format!(
            "a PEM section \"{:.40}\" cannot be used: delete it if it must not be trusted. \
             Otherwise save that section alone, convert it with `openssl x509` or \
             `openssl pkcs7 -print_certs`, and put the result in its place",
            other.tag()
        ));
    }
    Ok(certificates)
}

/// Whether the file has a PEM section with a certificate revocation list (RFC 7468, section 6).
pub(super) fn has_revocation_list(bytes: &[u8]) -> bool {
    sections(bytes).is_ok_and(|all| all.iter().any(|section| section.tag() == "X509 CRL"))
}

/// The first private key in a file.
pub(super) fn key(bytes: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    if let Ok(der) = PrivateKeyDer::try_from(bytes) {
        return Ok(der.clone_key());
    }
    let (text, ..) = UTF_8.decode(bytes);
    if text.contains("BEGIN ENCRYPTED PRIVATE KEY") || text.contains("Proc-Type: 4,ENCRYPTED") {
        return Err("the private key is encrypted, and a host cannot ask for a passphrase: \
                    decrypt it with `openssl pkey`, and protect the file by its permissions"
            .to_owned());
    }
    Ok(items(bytes, "private key")?.swap_remove(0))
}

/// Returns the PEM sections of one kind, which `wanted` names. Fails if there are none.
fn items<T: PemObject>(bytes: &[u8], wanted: &str) -> Result<Vec<T>, String> {
    let sections = sections(bytes)?;
    let item = |section: &Pem| {
        let kind = SectionKind::try_from(section.tag().as_bytes()).ok()?;
        T::from_pem(kind, section.contents().to_vec())
    };
    let found: Vec<T> = sections.iter().filter_map(item).collect();
    if !found.is_empty() {
        return Ok(found);
    }
    Err(match sections.first() {
        Some(other) => format!(
            "the file has no {wanted}, but a PEM section \"{:.40}\": give the right file, or \
             convert this one with openssl",
            other.tag()
        ),
        None if bytes.trim_ascii().is_empty() => {
            format!("the file is empty: put the {wanted} into it, in PEM or DER form")
        }
        None => format!(
            "the file has no {wanted} in PEM form, nor a single one in DER form: if it is a PKCS \
             #12 archive (.p12, .pfx), convert it with `openssl pkcs12 -nodes`; if it is an \
             encrypted key, with `openssl pkey`; if it is damaged, copy it again"
        ),
    })
}

/// Parses all PEM sections of a file. Fails rather than leave one out.
fn sections(bytes: &[u8]) -> Result<Vec<Pem>, &'static str> {
    let (text, ..) = UTF_8.decode(bytes);
    // The parser takes a blank line for the end of a section's headers.
    let lines: Vec<_> = text.split(['\n', '\r']).filter(|line| !line.trim().is_empty()).collect();
    let sections = pem::parse_many(lines.join("\n")).map_err(|_| {
        "a PEM section is damaged or commented out: delete it if it must not count, or else copy \
         the file again, with only Base64 between BEGIN and END"
    })?;
    // The parser skips all that is not a whole section, so count the markers. Without its zero
    // bytes, a marker is the same in every encoding.
    let ascii = String::from_utf8_lossy(bytes).replace('\0', "");
    let begins = ascii.matches(BEGIN).count();
    if begins != ascii.matches(END).count() {
        return Err("a PEM section has no END line or no BEGIN line: copy the whole file again");
    }
    if begins != sections.len() || (begins > 0 && text.trim_end_matches('\0').contains('\0')) {
        return Err("all or part of the file is neither UTF-8 nor UTF-16 with a byte order mark: \
                    save each part as PEM in UTF-8, and then join the parts");
    }
    // The parser finds a marker anywhere, so it would trust a CA that the user has commented out.
    if lines.iter().flat_map(|line| line.rsplit(BEGIN).skip(1)).any(is_comment) {
        return Err("a PEM section is commented out, or other text precedes its BEGIN marker: \
                    delete the section, or that text");
    }
    Ok(sections)
}

/// Whether the text before a BEGIN marker has more than what joining two files leaves there: the
/// first one's END marker, and the second one's byte order mark.
fn is_comment(text: &str) -> bool {
    let after_end = text.split_once(END).and_then(|(_, label)| label.split_once("-----"));
    let rest = after_end.map_or(text, |(_, rest)| rest);
    rest.contains(|it: char| !it.is_whitespace() && it != '\u{feff}')
}
