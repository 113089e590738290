//! Parses the expiry dates of certificates. rustls checks the dates, but does not expose them.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rustls::pki_types::CertificateDer;

const SEQUENCE: u8 = 0x30;
const VERSION: u8 = 0xa0;
const UTC_TIME: u8 = 0x17;
const GENERALIZED_TIME: u8 = 0x18;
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

/// Parses a certificate's expiry time, following the structure of RFC 5280, section 4.1.
fn not_after(certificate: &[u8]) -> Option<i64> {
    let mut fields = enter(enter(certificate)?)?;
    // Skip the fields before the validity period: the optional version, the serial number, the
    // signature algorithm and the issuer.
    for _ in 0..3 + usize::from(fields.first() == Some(&VERSION)) {
        take(&mut fields)?;
    }
    let mut validity = enter(fields)?;
    take(&mut validity)?;
    let (tag, text) = take(&mut validity)?;
    seconds(tag, text)
}

/// The contents of the DER sequence that these bytes begin with.
fn enter(mut bytes: &[u8]) -> Option<&[u8]> {
    take(&mut bytes).filter(|(tag, _)| *tag == SEQUENCE).map(|(_, contents)| contents)
}

/// Consumes one DER value from the front of `bytes`, and returns its tag and its contents.
fn take<'a>(bytes: &mut &'a [u8]) -> Option<(u8, &'a [u8])> {
    let (&[tag, first], rest) = bytes.split_first_chunk()?;
    let (len, rest) = match first {
        0..=0x7f => (usize::from(first), rest),
        0x81..=0x83 => {
            let (digits, rest) = rest.split_at_checked(usize::from(first - 0x80))?;
            (digits.iter().fold(0, |len, digit| len << 8 | usize::from(*digit)), rest)
        }
        _ => return None,
    };
    let (contents, rest) = rest.split_at_checked(len)?;
    *bytes = rest;
    Some((tag, contents))
}

/// Parses a time of the form `YYMMDDhhmmssZ` or `YYYYMMDDhhmmssZ` into Unix time in seconds.
fn seconds(tag: u8, text: &[u8]) -> Option<i64> {
    let digits = text.strip_suffix(b"Z").filter(|it| it.iter().all(u8::is_ascii_digit))?;
    let number = |pair: &[u8]| pair.iter().fold(0, |sum, it| sum * 10 + i64::from(it - b'0'));
    let pairs: Vec<i64> = digits.chunks(2).map(number).collect();
    let (year, rest) = match (tag, digits.len(), &pairs[..]) {
        (UTC_TIME, 12, [year @ ..50, rest @ ..]) => (2000 + year, rest),
        (UTC_TIME, 12, [year, rest @ ..]) => (1900 + year, rest),
        (GENERALIZED_TIME, 14, [century, year, rest @ ..]) => (century * 100 + year, rest),
        _ => return None,
    };
    let &[month @ 1..=12, day @ 1..=31, hour, minute, second] = rest else { return None };
    // Count years from March, so that a leap day is the last day of its year.
    let (year, month) = if month > 2 { (year, month - 3) } else { (year - 1, month + 9) };
    let days = year * 365 + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + day - 1;
    let days_until_1970 = 719_468;
    Some((days - days_until_1970) * SECONDS_PER_DAY + hour * 3600 + minute * 60 + second)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificate_dates_are_parsed_into_unix_time_and_invalid_dates_are_rejected() {
        for (tag, text, expected) in [
            (UTC_TIME, "700101000000Z", Some(0)),
            (UTC_TIME, "000229235959Z", Some(951_868_799)),
            (UTC_TIME, "691231235959Z", Some(-1)),
            (GENERALIZED_TIME, "21000301000000Z", Some(4_107_542_400)),
            (GENERALIZED_TIME, "99991231235959Z", Some(253_402_300_799)),
            (GENERALIZED_TIME, "700101000000Z", None),
            (UTC_TIME, "701301000000Z", None),
            (UTC_TIME, "70010100000+Z", None),
        ] {
            assert_eq!(seconds(tag, text.as_bytes()), expected, "{text}");
        }
    }

    #[test]
    fn a_truncated_or_corrupt_certificate_does_not_panic() {
        let mut params = rcgen::CertificateParams::new(["a".to_owned()]).unwrap();
        params.not_after = rcgen::date_time_ymd(2100, 3, 1);
        let der = params.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap().der().to_vec();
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
