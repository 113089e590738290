//! Parses the expiry dates of certificates. rustls checks the dates, but does not expose them.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rustls::pki_types::CertificateDer;
use x509_parser::parse_x509_certificate;

const SECONDS_PER_DAY: i64 = 86_400;

/// The earliest expiry in the host's certificate file and in the CA file, as Unix time in seconds.
/// `None` without TLS, or if no date in the file can be parsed.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::runtime) struct Expiry {
    pub(super) certificate: Option<i64>,
    pub(super) authority: Option<i64>,
}

impl Expiry {
    /// Returns the days until the host's certificate expires, and the days until the CA certificate
    /// expires.
    #[expect(
        clippy::cast_precision_loss,
        reason = "certificate dates have four-digit years, so their seconds fit in an `f64` exactly"
    )]
    pub(in crate::runtime) fn days_left(self) -> (Option<f64>, Option<f64>) {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or(Duration::ZERO);
        let days = |end: i64| (end as f64 - now.as_secs_f64()) / SECONDS_PER_DAY as f64;
        (self.certificate.map(days), self.authority.map(days))
    }
}

/// Returns the earliest expiry time among these certificates, as Unix time in seconds.
pub(super) fn earliest(certificates: &[CertificateDer<'_>]) -> Option<i64> {
    certificates.iter().filter_map(|certificate| not_after(certificate)).min()
}

fn not_after(certificate: &[u8]) -> Option<i64> {
    let (_, certificate) = parse_x509_certificate(certificate).ok()?;
    Some(certificate.validity().not_after.timestamp())
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, CustomExtension, KeyPair, date_time_ymd};

    use super::*;

    fn certificate(change: impl FnOnce(&mut CertificateParams)) -> Vec<u8> {
        let mut params = CertificateParams::new(["a".to_owned()]).unwrap();
        params.not_after = date_time_ymd(2100, 3, 1);
        change(&mut params);
        params.self_signed(&KeyPair::generate().unwrap()).unwrap().der().to_vec()
    }

    #[test]
    fn certificate_dates_are_parsed_into_unix_time() {
        for ((year, month, day), expected) in [
            ((1969, 12, 31), -86_400),
            ((1970, 1, 1), 0),
            ((2000, 2, 29), 951_782_400),
            ((2049, 12, 31), 2_524_521_600),
            ((2050, 1, 1), 2_524_608_000),
            ((9999, 12, 31), 253_402_214_400),
        ] {
            let der = certificate(|it| it.not_after = date_time_ymd(year, month, day));
            assert_eq!(not_after(&der), Some(expected), "{year}");
        }
    }

    #[test]
    fn an_unusual_certificate_that_rustls_trusts_has_an_expiry_date() {
        // rcgen writes only positive and minimal serial numbers, so change the first byte.
        let with_serial = |first: u8| {
            let mut der = certificate(|it| it.serial_number = Some(vec![0x55; 30].into()));
            let place = der.windows(30).position(|bytes| bytes == [0x55; 30]).unwrap();
            der[place] = first;
            der
        };
        let long_arc = CustomExtension::from_oid_content(&[2, 25, u64::MAX], vec![5, 0]);
        for der in [
            with_serial(0x55),
            with_serial(0x80),
            with_serial(0),
            // Go writes this date if a program sets none.
            certificate(|it| it.not_before = date_time_ymd(1, 1, 1)),
            certificate(|it| it.custom_extensions = vec![long_arc]),
        ] {
            webpki::anchor_from_trusted_cert(&der[..].into()).unwrap();
            assert_eq!(not_after(&der), Some(4_107_542_400));
        }
    }

    #[test]
    fn a_truncated_or_corrupt_certificate_does_not_panic() {
        let der = certificate(|_| {});
        assert_eq!(not_after(&der), Some(4_107_542_400));
        for place in 0..der.len() {
            assert_eq!(not_after(&der[..place]), None);
            for byte in [0, 0x7f, 0x83, 0xff] {
                let mut damaged = der.clone();
                damaged[place] = byte;
                not_after(&damaged);
            }
        }
    }
}
