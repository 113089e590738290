//! Translates rustls errors into messages with a cause and a remedy.

use rustls::pki_types::UnixTime;
use rustls::{AlertDescription, CertificateError, Error};
use time::UtcDateTime;

/// Describes what is wrong with a certificate. The returned text completes a sentence that begins
/// with "the certificate".
pub(super) fn certificate(error: &Error) -> String {
    use CertificateError as Cause;
    let Error::InvalidCertificate(cause) = error else { return format!("is refused: {error}") };
    match cause {
        Cause::ExpiredContext { not_after, .. } => {
            format!("or its chain has expired on {}: renew it", date(*not_after))
        }
        Cause::NotValidYetContext { not_before, .. } => {
            format!("or its chain is not valid before {}: check the clocks", date(*not_before))
        }
        Cause::NotValidForNameContext { expected, presented } => format!(
            "is not valid for {}, its subjectAltName has [{}]: issue one for that name or IP \
             address, or correct the host's address",
            expected.to_str(),
            presented.join(", ")
        ),
        Cause::InvalidPurposeContext { required, .. } => format!(
            "does not allow {required}: issue one with extendedKeyUsage=serverAuth,clientAuth"
        ),
        Cause::UnknownIssuer => {
            "has an issuer that the authority file lacks: give all hosts the same authority, and \
             append intermediate certificates to the host's certificate file"
                .to_owned()
        }
        Cause::BadSignature => {
            "was signed by another authority of the same name, or with an RSA key of less than \
             2048 bits: give all hosts the same authority, with a key of P-256, P-384, Ed25519, or \
             RSA with 2048 to 8192 bits"
                .to_owned()
        }
        Cause::UnsupportedSignatureAlgorithmContext { .. }
        | Cause::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "is signed with an unsupported algorithm, such as SHA-1, or RSA-PSS whose salt is not \
             as long as the hash: sign it with SHA-256 and a key of P-256, P-384 or RSA, and for \
             RSA with the padding of PKCS #1 v1.5"
                .to_owned()
        }
        Cause::BadEncoding => {
            "is damaged or not X.509: give certificates in PEM form, or one in DER form".to_owned()
        }
        Cause::Other(other) => match other.0.downcast_ref() {
            Some(webpki::Error::CaUsedAsEndEntity) => {
                "is a CA certificate (CA:TRUE): issue one for the host, with CA:FALSE".to_owned()
            }
            Some(webpki::Error::UnsupportedCertVersion) => {
                "is of X.509 version 1: issue one with the extension subjectAltName".to_owned()
            }
            _ => format!("is refused ({other}): issue a new one"),
        },
        _ => format!("is refused ({cause}): issue a new one"),
    }
}

/// If `error` means that either side of a connection refused the other side's certificate, returns
/// an explanation. Returns `None` for all other TLS errors, which any client that connects to the
/// port can cause.
pub(in crate::runtime) fn refusal(error: &Error) -> Option<String> {
    use AlertDescription as Alert;
    let cause = match error {
        Error::InvalidCertificate(_) => {
            return Some(format!("its certificate {}", certificate(error)));
        }
        Error::AlertReceived(Alert::UnknownCA | Alert::DecryptError) => {
            "the peer does not trust the issuer: give all hosts the same authority"
        }
        Error::AlertReceived(Alert::CertificateExpired) => {
            "the certificate has expired or is not valid yet: renew it, or check the clocks"
        }
        Error::AlertReceived(Alert::UnsupportedCertificate) => {
            "issue one with extendedKeyUsage=serverAuth,clientAuth"
        }
        Error::AlertReceived(Alert::BadCertificate | Alert::CertificateUnknown) => {
            "check that the certificate is valid for the address by which the other host knows \
             this host; the other host's warning has the details"
        }
        _ => return None,
    };
    Some(format!("the peer has refused this host's certificate: {cause}"))
}

/// Formats a time as `2031-05-17 09:30 UTC`.
fn date(time: UnixTime) -> String {
    let time = UtcDateTime::from_unix_timestamp(time.as_secs().cast_signed());
    let time = time.unwrap_or(UtcDateTime::MAX);
    format!("{} {:02}:{:02} UTC", time.date(), time.hour(), time.minute())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn unix_times_are_formatted_as_utc_dates_with_correct_leap_days() {
        for (seconds, expected) in [
            (0, "1970-01-01 00:00 UTC"),
            (951_868_799, "2000-02-29 23:59 UTC"),
            (4_107_542_400, "2100-03-01 00:00 UTC"),
        ] {
            assert_eq!(date(UnixTime::since_unix_epoch(Duration::from_secs(seconds))), expected);
        }
    }
}
