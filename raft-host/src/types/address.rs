//! Parses and validates host addresses: `name:port`, `1.2.3.4:port` or `[::1]:port`.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::net::{IpAddr, Ipv6Addr};

const MAX_ADDRESS_BYTES: usize = 1024;
const MAX_MEMBERS: usize = 1024;

const FORM: &str = "write it as name:port, such as db1.example:7100, 10.0.0.1:7100 or [::1]:7100";

/// A syntactically valid network address. Its host name has not been resolved.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Address<'a> {
    /// The name or IP address, without brackets.
    pub(crate) host: &'a str,
    pub(crate) port: u16,
}

impl<'a> Address<'a> {
    /// Parses an address to listen on. The error message explains the correct form.
    pub(crate) fn parse(text: &'a str) -> Result<Self, String> {
        if text.is_empty() {
            return Err(format!("it is empty: {FORM}"));
        }
        if let Some((scheme, _)) = text.split_once("://") {
            return Err(format!("it is a URL: leave out {scheme}:// and {FORM}"));
        }
        let split = text.rsplit_once(':').filter(|(_, port)| !port.is_empty());
        let Some((host, port)) = split.filter(|_| !text.ends_with(']')) else {
            return Err(format!("it has no port: {FORM}"));
        };
        let in_brackets = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
        let host = in_brackets.unwrap_or(host);
        if host.is_empty() {
            return Err(format!("it has no name or IP address before the port: {FORM}"));
        }
        let is_right = if in_brackets.is_some() || host.contains(':') {
            without_zone(host).parse::<Ipv6Addr>().is_ok()
        } else {
            host.chars().all(|c| c.is_alphanumeric() || "-._".contains(c))
        };
        if !is_right {
            return Err(format!("{host:?} is neither a name nor an IP address: {FORM}"));
        }
        let port = port.parse().map_err(|_| {
            format!("{port:?} is not a port: use a number from 1 to 65535, and nothing after it")
        })?;
        Ok(Self { host, port })
    }

    /// Parses an address that other hosts connect to.
    pub(crate) fn parse_reachable(text: &'a str) -> Result<Self, String> {
        let address = Self::parse(text)?;
        if address.port == 0 {
            return Err(
                "peers cannot connect to port 0: give the port that the host listens on".into()
            );
        }
        address.check_specified()?;
        Ok(address)
    }

    /// Rejects `0.0.0.0` and `[::]`, to which no other host can connect.
    pub(crate) fn check_specified(&self) -> Result<(), String> {
        if self.is_unspecified() {
            return Err(format!(
                "{} means all interfaces, which is only for `listen`: give the name or IP address \
                 at which other hosts reach this host",
                self.host
            ));
        }
        Ok(())
    }

    pub(crate) fn ip(&self) -> Option<IpAddr> {
        without_zone(self.host).parse().ok().map(|ip: IpAddr| ip.to_canonical())
    }

    pub(crate) fn is_unspecified(&self) -> bool {
        self.ip().is_some_and(|ip| ip.is_unspecified())
    }

    /// Whether the name always refers to the local machine (RFC 6761, section 6.3).
    pub(crate) fn is_localhost(&self) -> bool {
        self.name().rsplit('.').next().is_some_and(|last| last.eq_ignore_ascii_case("localhost"))
    }

    /// Whether a text has a loopback IP address, or the name `localhost` itself. No name is
    /// resolved, and some resolvers send the names below `localhost` to other machines.
    pub(crate) fn is_loopback(text: &str) -> bool {
        Address::parse(text).is_ok_and(|it| {
            it.ip().is_some_and(|ip| ip.is_loopback())
                || it.name().eq_ignore_ascii_case("localhost")
        })
    }

    /// Whether both addresses certainly refer to the same socket. No name is resolved.
    pub(crate) fn is_same(&self, other: &Address<'_>) -> bool {
        let is_same_ip = self.ip().is_some() && self.ip() == other.ip() && !self.host.contains('%');
        self.port == other.port && (is_same_ip || self.name().eq_ignore_ascii_case(other.name()))
    }

    /// As [`is_same`](Self::is_same), for two texts. An invalid address equals no other.
    pub(crate) fn are_same(one: &str, other: &str) -> bool {
        matches!((Address::parse(one), Address::parse(other)), (Ok(a), Ok(b)) if a.is_same(&b))
    }

    /// Whether two texts differ by more than that one has a name and the other an IP address, which
    /// may be that name's. No name is resolved.
    pub(crate) fn differ(one: &str, other: &str) -> bool {
        let (Ok(a), Ok(b)) = (Address::parse(one), Address::parse(other)) else { return true };
        a.port != b.port || a.ip().is_some() == b.ip().is_some() && !a.is_same(&b)
    }

    /// One spelling for all texts that [`are_same`](Self::are_same). No name is resolved.
    pub(crate) fn normal(text: &str) -> String {
        let Ok(address) = Address::parse(text) else { return text.to_owned() };
        let ip = address.ip().filter(|_| !address.host.contains('%'));
        let host = ip.map_or_else(|| address.name().to_ascii_lowercase(), |ip| ip.to_string());
        format!("{host}:{}", address.port)
    }

    fn name(&self) -> &str {
        self.host.trim_end_matches('.')
    }
}

/// Strips the interface name from an IPv6 address such as `fe80::1%eth0`.
fn without_zone(host: &str) -> &str {
    host.split_once('%').map_or(host, |(ip, _)| ip)
}

/// Refuses an address from a caller if it is too long. Call this first, because other errors quote
/// the address. It is no part of [`Address::parse`], which also reads stored addresses.
pub(crate) fn check_length(subject: impl Display, text: &str) -> Result<(), String> {
    if text.len() <= MAX_ADDRESS_BYTES {
        return Ok(());
    }
    let len = text.len();
    Err(format!("{subject} has {len} bytes; {MAX_ADDRESS_BYTES} is the limit: {FORM}"))
}

/// Refuses a list of members from a caller if it or one of its addresses is too long.
pub(crate) fn check_lengths(members: &BTreeMap<u64, String>) -> Result<(), String> {
    if members.len() > MAX_MEMBERS {
        let len = members.len();
        return Err(format!(
            "the list has {len} hosts; {MAX_MEMBERS} is the limit: list only a group's first \
             members"
        ));
    }
    members
        .iter()
        .try_for_each(|(host, text)| check_length(format_args!("the address of host {host}"), text))
}

/// Parses the address of another member. An IP address must be a loopback address unless
/// `is_network_allowed` is set. A host name is not resolved here.
pub(crate) fn parse_peer(text: &str, is_network_allowed: bool) -> Result<Address<'_>, String> {
    let address = Address::parse_reachable(text)?;
    address.ip().map_or(Ok(()), |ip| check_network(ip, is_network_allowed))?;
    Ok(address)
}

/// Rejects a non-loopback IP address unless `is_network_allowed` is set.
pub(crate) fn check_network(ip: IpAddr, is_network_allowed: bool) -> Result<(), String> {
    if is_network_allowed || ip.to_canonical().is_loopback() {
        return Ok(());
    }
    Err(format!(
        "{ip} is on a network, where unencrypted traffic could be read and changed: set up TLS, \
         or set `allow_unencrypted_network` if the network itself is protected"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn valid_addresses_are_split_into_host_and_port() {
        for (text, host) in [
            ("db_1.Example.:7", "db_1.Example."),
            ("10.0.0.1:7", "10.0.0.1"),
            ("[::1]:7", "::1"),
            ("::1:7", "::1"),
            ("[fe80::1%2]:7", "fe80::1%2"),
        ] {
            assert_eq!(Address::parse(text).map(|it| (it.host, it.port)), Ok((host, 7)));
        }
    }

    #[test]
    fn different_spellings_of_one_address_compare_equal() {
        let is_same = |a, b| Address::parse(a).unwrap().is_same(&Address::parse(b).unwrap());
        assert!(is_same("DB1.:7", "db1:07") && is_same("[::1]:7", "[0:0::1]:7"));
        assert!(!is_same("db1:7", "db1:8") && !is_same("db1:7", "db2:7"));
        assert!(!is_same("[fe80::1%1]:7", "[fe80::1%2]:7"));
    }
}
