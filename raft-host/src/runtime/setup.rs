//! Validates addresses and certificates before a host touches its data folder.
//!
//! An option value that cannot work is always an error. A defect is a value that is wrong but may
//! still work. For example, a wrong address for a peer goes unnoticed if that peer dials this host.
//! A defect is an error if the data folder is new. If a host has used the folder before, a defect
//! is only a warning, because a host that has run with it must be able to restart.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use socket2::{Domain, Socket, Type};

use super::names::lookup;
use super::tls::Identity;
use crate::engine::check_host_id;
use crate::types::address::{Address, check_length, check_lengths, check_network, parse_peer};
use crate::types::error::Error;
use crate::types::options::Options;

/// Validated options, and the results of resolving and loading them.
pub(crate) struct Setup {
    /// The options, with their addresses trimmed, and with `address` if the certificate needs it.
    pub(super) options: Options,
    /// The resolved listen addresses. The list is not empty.
    pub(super) listen: Vec<SocketAddr>,
    /// This host's certificate and trusted authorities. `None` without TLS.
    pub(super) identity: Option<Identity>,
    pub(super) warnings: Vec<String>,
}

impl Setup {
    pub(crate) fn check(options: &Options, is_new_folder: bool) -> Result<Self, Error> {
        let mut options = options.clone();
        let addresses = options.members.values_mut();
        for address in addresses.chain(&mut options.listen).chain(&mut options.address) {
            *address = address.trim().to_owned();
        }
        check_limits(&options).map_err(Error::misuse)?;
        let (listen, loopback_warning) = resolve_listen(&options)?;
        let mut defects = address_defects(&options);
        let load = |files| Identity::load(files, &own_names(&options));
        let identity = options.tls.as_ref().map(load).transpose()?;
        defects.extend(identity.as_ref().and_then(Identity::defect));
        if is_new_folder && !defects.is_empty() {
            return Err(Error::misuse(defects.swap_remove(0)));
        }
        if is_new_folder {
            check_points_to_cluster(&options, listen[0])?;
        }
        defects.extend(loopback_warning);
        match identity.as_ref().map(|identity| certified_address(&options, &listen, identity)) {
            Some(Ok(Some(address))) => options.address = Some(address),
            Some(Err(warning)) => defects.push(warning),
            _ => {}
        }
        defects.extend(identity.as_ref().and_then(Identity::revocation_warning));
        Ok(Self { options, listen, identity, warnings: defects })
    }
}

fn check_limits(options: &Options) -> Result<(), String> {
    check_lengths(&options.members).map_err(|cause| format!("`members`: {cause}"))?;
    options.listen.iter().try_for_each(|text| check_length("`listen`", text))?;
    options.address.iter().try_for_each(|text| check_length("`address`", text))
}

/// Refuses a new host on a network whose options point to no cluster. A used folder needs no such
/// options while it is a member. If it is none, it refuses an invitation with the same advice.
fn check_points_to_cluster(options: &Options, listen: SocketAddr) -> Result<(), Error> {
    let is_on_loopback = options.is_on_loopback(&options.address_for_others(listen));
    if options.members.is_empty() && options.cluster.is_none() && !is_on_loopback {
        return Err(Error::misuse(
            "the folder is new, and the options do not say which cluster this host may join: list \
             a running member in `members`, or give all hosts one `cluster` name",
        ));
    }
    Ok(())
}

/// Checks the ids and addresses of a group's initial members. The error names the cause.
pub(crate) fn check_members(
    members: &BTreeMap<u64, String>,
    own: u64,
    is_network_allowed: bool,
) -> Result<(), String> {
    if members.is_empty() {
        return Err("name at least one host".to_owned());
    }
    check_lengths(members)?;
    members.keys().try_for_each(|host| check_host_id(*host)).map_err(|error| error.reason)?;
    match wrong_addresses(members, own, is_network_allowed).next() {
        Some((host, text, cause)) => Err(format!("the address {text:?} of host {host}: {cause}")),
        None => Ok(()),
    }
}

/// The members whose address is wrong, each with that address and the cause.
fn wrong_addresses(
    members: &BTreeMap<u64, String>,
    own: u64,
    is_network_allowed: bool,
) -> impl Iterator<Item = (u64, &str, String)> {
    let mut seen: Vec<(u64, Address<'_>)> = Vec::new();
    members.iter().filter_map(move |(&host, text)| {
        let parsed =
            if host == own { Address::parse(text) } else { parse_peer(text, is_network_allowed) };
        let address = match parsed {
            Ok(address) => address,
            Err(cause) => return Some((host, text.as_str(), cause)),
        };
        let other = seen.iter().find(|(_, other)| other.is_same(&address)).map(|(other, _)| *other);
        seen.push((host, address));
        Some((host, text, format!("host {} has the same address: give each host its own", other?)))
    })
}

fn in_members(host: u64, text: &str, cause: &str) -> String {
    format!("the address \"{text}\" of host {host} in `members`: {cause}")
}

/// Resolves the listen address. Also returns a warning if other machines cannot reach it.
fn resolve_listen(options: &Options) -> Result<(Vec<SocketAddr>, Option<String>), Error> {
    let text = options.listen_address().ok_or_else(|| {
        let id = options.id;
        let members = options.members.keys();
        Error::misuse(format!(
            "the options do not say where to listen: `id` is {id}, which is not among the \
             `members` {members:?}: correct `id`, or set `listen` for a host that is to be added"
        ))
    })?;
    let about = |cause: &str| match options.listen {
        Some(_) => format!("the address \"{text}\" in `listen`: {cause}"),
        None => in_members(options.id, text, cause),
    };
    let is_allowed = options.is_network_allowed();
    let complete = match text.strip_prefix(':').map(str::parse::<u16>) {
        Some(Ok(port)) if options.listen.is_some() => all_interfaces(port, is_allowed),
        _ => text.to_owned(),
    };
    let address = Address::parse(&complete).map_err(|cause| Error::misuse(about(&cause)))?;
    let resolved = lookup(&complete).map_err(|cause| Error::stopped(about(&cause)))?;
    if !is_allowed && options.listen.is_none() {
        // `check_network` would refuse this address too, but TLS does not make it reachable.
        address.check_specified().map_err(|cause| Error::misuse(about(&cause)))?;
    }
    let check = |found: &SocketAddr| check_network(found.ip(), is_allowed);
    check(&resolved[0]).map_err(|cause| Error::misuse(about(&cause)))?;
    let is_loopback_only = resolved.iter().all(|found| found.ip().to_canonical().is_loopback());
    let is_machine_name = address.ip().is_none() && !address.is_localhost();
    let warning = (is_allowed && is_machine_name && is_loopback_only).then(|| {
        format!(
            "the name {} resolves to the loopback address {} only, so other machines cannot reach \
             this host: correct /etc/hosts, or set `listen` to 0.0.0.0:{}",
            address.host,
            resolved[0].ip(),
            address.port
        )
    });
    Ok((resolved.into_iter().filter(|found| check(found).is_ok()).collect(), warning))
}

/// The address for a `listen` of only `:port`. As in Go, it serves both IPv6 and IPv4, if the
/// system does that with one socket. Otherwise it serves IPv4.
fn all_interfaces(port: u16, is_network_allowed: bool) -> String {
    let is_ipv6_only = || Socket::new(Domain::IPV6, Type::STREAM, None)?.only_v6();
    match is_network_allowed && matches!(is_ipv6_only(), Ok(false)) {
        true => format!("[::]:{port}"),
        false => format!("0.0.0.0:{port}"),
    }
}

/// Returns the address to announce in place of a `listen` that this host's certificate does not
/// cover. The error is a warning: the cluster may run, but cannot add this host at that `listen`.
fn certified_address(
    options: &Options,
    listen: &[SocketAddr],
    identity: &Identity,
) -> Result<Option<String>, String> {
    let is_announced = options.address.is_none() && !listen[0].ip().is_unspecified();
    let own = options.members.get(&options.id).filter(|own| identity.covers(own));
    // A certificate that covers neither address is a defect, which has its own message.
    let (Some(text), Some(own)) = (&options.listen, own) else { return Ok(None) };
    if !is_announced || identity.covers(text) {
        return Ok(None);
    }
    let leads_here = |found: Vec<_>| listen.iter().all(|it| it.port() != 0 && found.contains(it));
    if lookup(own).is_ok_and(leads_here) {
        return Ok(Some(own.clone()));
    }
    Err(format!(
        "this host announces its `listen` address {text}, which its certificate does not cover, \
         because {own} does not resolve to it. Hosts that dial it there refuse it, and `raftcore \
         members keep` does not find it in its list: set `address` to a name in the certificate, \
         at which other hosts reach this host"
    ))
}

fn address_defects(options: &Options) -> Vec<String> {
    let wrong = wrong_addresses(&options.members, options.id, options.is_network_allowed());
    let mut defects: Vec<_> =
        wrong.map(|(host, text, cause)| in_members(host, text, &cause)).collect();
    // An empty `address` option is valid. Each group then keeps the address that it has stored for
    // this host.
    if let Some(text) = options.address.as_ref().filter(|text| !text.is_empty())
        && let Err(cause) = Address::parse_reachable(text)
    {
        defects.push(format!("the address \"{text}\" in `address`: {cause}"));
    }
    defects
}

/// The addresses under which other hosts may know this host. Its certificate must match one of
/// them.
fn own_names(options: &Options) -> Vec<&str> {
    let given = [options.address.as_ref(), options.members.get(&options.id)];
    // If `address` is set, other hosts are told that address instead of the listen address. They
    // never dial the listen address then, so a certificate for it would be of no use.
    let listen = options.listen.as_ref().filter(|_| options.address.is_none());
    let texts = given.into_iter().chain([listen]).flatten().map(String::as_str);
    texts.filter(|text| Address::parse(text).is_ok_and(|it| !it.is_unspecified())).collect()
}
