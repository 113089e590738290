//! Creating X.509 certificates, and parsing the fields that a renewal needs (RFC 5280).

use std::net::IpAddr;

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PublicKeyData,
};
use time::{Duration, OffsetDateTime};
use x509_parser::extensions::GeneralName;
use x509_parser::parse_x509_certificate;

#[derive(Clone)]
pub(super) struct Certificate {
    pub(super) pem: String,
    /// The DER-encoded names of the issuer and the subject.
    pub(super) issuer: Vec<u8>,
    pub(super) subject: Vec<u8>,
    /// The expiry time, in seconds since 1970.
    pub(super) expires: i64,
    /// The certificate's DNS names and IP addresses.
    pub(super) names: Vec<String>,
    public_key: Vec<u8>,
}

impl Certificate {
    /// Parses all certificates in PEM text. Returns `None` if there is none, or if one is invalid.
    pub(super) fn parse_all(text: &str) -> Option<Vec<Self>> {
        let all = pem::parse_many(text).ok()?;
        all.iter().map(Self::parse).collect::<Option<Vec<_>>>().filter(|all| !all.is_empty())
    }

    fn parse(pem: &pem::Pem) -> Option<Self> {
        let (_, fields) = parse_x509_certificate(pem.contents()).ok()?;
        let extension = fields.subject_alternative_name().unwrap_or_default();
        let names = extension.iter().flat_map(|it| &it.value.general_names);
        let config = pem::EncodeConfig::new().set_line_ending(pem::LineEnding::LF);
        Some(Self {
            pem: pem::encode_config(pem, config),
            issuer: fields.issuer().as_raw().to_vec(),
            subject: fields.subject().as_raw().to_vec(),
            expires: fields.validity().not_after.timestamp(),
            names: names.filter_map(dns_name_or_address).collect(),
            public_key: fields.public_key().raw.to_vec(),
        })
    }

    /// Whether the certificate looks freshly issued with a validity of `days` days. It does if it
    /// expires `days` days from now, give or take 12 hours.
    pub(super) fn is_new(&self, days: u16) -> bool {
        let expected = OffsetDateTime::now_utc() + Duration::days(days.into());
        (expected.unix_timestamp() - self.expires).abs() < Duration::DAY.whole_seconds() / 2
    }

    pub(super) fn has_key(&self, key: &KeyPair) -> bool {
        key.subject_public_key_info() == self.public_key
    }
}

fn dns_name_or_address(name: &GeneralName<'_>) -> Option<String> {
    match *name {
        GeneralName::DNSName(name) => Some(name.to_owned()),
        GeneralName::IPAddress(bytes) => {
            let short = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
            let address = short.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from));
            address.ok().map(|address| address.to_string())
        }
        _ => None,
    }
}

pub(super) fn authority(key: &KeyPair, days: u16) -> Result<String, rcgen::Error> {
    Ok(authority_fields(key, days).self_signed(key)?.pem())
}

pub(super) fn host(
    (id, names): (u64, &[String]),
    key: &KeyPair,
    authority: &KeyPair,
    days: u16,
) -> Result<String, rcgen::Error> {
    let mut fields = CertificateParams::new(names)?;
    set_name_and_dates(&mut fields, &format!("raftcore host {id}"), days);
    fields.is_ca = IsCa::ExplicitNoCa;
    fields.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    fields.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    fields.use_authority_key_identifier_extension = true;
    // Build the serial number from the time and the host id. The default serial number is derived
    // from the key, so a renewed certificate would get the same one.
    let now = OffsetDateTime::now_utc().unix_timestamp_nanos() as u64;
    fields.serial_number = Some([now.to_be_bytes(), id.to_be_bytes()].concat().into());
    Ok(fields.signed_by(key, &Issuer::new(authority_fields(authority, days), authority))?.pem())
}

/// Returns the fields of a CA certificate. The CA's name is derived from its key. So different CAs
/// have different names, and signing needs only the key, not the CA certificate.
fn authority_fields(key: &KeyPair, days: u16) -> CertificateParams {
    let mut fields = CertificateParams::default();
    let id = fields.key_identifier(key);
    let id: String = id.iter().take(8).map(|byte| format!("{byte:02x}")).collect();
    set_name_and_dates(&mut fields, &format!("raftcore authority {id}"), days);
    fields.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    fields.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    fields
}

fn set_name_and_dates(fields: &mut CertificateParams, name: &str, days: u16) {
    fields.distinguished_name = DistinguishedName::new();
    fields.distinguished_name.push(DnType::CommonName, name);
    let now = OffsetDateTime::now_utc();
    // Backdate the certificate, because the hosts' clocks may be behind.
    fields.not_before = now - Duration::DAY;
    fields.not_after = now + Duration::days(days.into());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_generated_certificate_is_parsed_even_if_it_expires_after_2049() {
        let signer = KeyPair::generate().unwrap();
        let key = KeyPair::generate().unwrap();
        let names = ["db1.example", "10.0.0.1", "::1"].map(str::to_owned);
        let text =
            authority(&signer, 36_500).unwrap() + &host((1, &names), &key, &signer, 2).unwrap();
        let [root, own] = &Certificate::parse_all(&text).unwrap()[..] else { panic!("{text}") };
        assert_eq!((&own.names[..], &own.issuer), (&names[..], &root.subject));
        assert!(root.has_key(&signer) && own.has_key(&key) && !own.has_key(&signer));
        assert!(root.expires - own.expires > 36_400 * 86_400);
    }

    #[test]
    fn a_damaged_certificate_causes_no_panic() {
        let key = KeyPair::generate().unwrap();
        let text = host((1, &["db1".to_owned()]), &key, &key, 1).unwrap();
        let whole = pem::parse(text).unwrap().into_contents();
        let parse = |bytes: &[u8]| Certificate::parse(&pem::Pem::new("CERTIFICATE", bytes));
        for place in 0..whole.len() {
            assert!(parse(&whole[..place]).is_none());
            let mut changed = whole.clone();
            changed[place] ^= 0x81;
            parse(&changed);
        }
    }
}
