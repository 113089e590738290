//! The `certs` subcommand, which manages a certificate authority and host certificates for a small
//! cluster.

mod store;
mod x509;

use std::fs;
use std::net::IpAddr;
use std::path::Path;

use serde_json::{Value, json};

use crate::arguments::{self, Arguments};
use crate::failure::{Failure, Result};
use crate::files::{self, PUBLIC};
use crate::output::{Output, cell, date, named};
use crate::system;
use crate::terminal::confirm;
use store::{
    Hosts, NEXT_KEY, SIGNING_KEY, Stage, Store, TRUSTED, exists, read_key, read_or_make_key,
};
use x509::Certificate;

const COPY_NEW: &str = "Copy authority.pem, host-ID.pem and host-ID.key to each new host.";

pub(crate) fn init(arguments: &Arguments<'_>) -> Result<Output> {
    let path = arguments.folder();
    let hosts = new_hosts(arguments)?;
    let days = arguments.value("days");
    let authority_days = arguments.value("authority-days");
    system::become_owner(&path)?;
    if exists(&path.join(TRUSTED)) {
        let is_same = |store: Store| {
            store.stage() == Stage::Settled
                && store.signer.is_new(authority_days)
                && store.hosts.keys().eq(hosts.keys())
                && store.check_new(&hosts, days).is_ok()
        };
        if !Store::open(&path).is_ok_and(is_same) {
            let cause = "an authority already exists: use `certs add`, `renew` or `authority`";
            return Err(Failure::at(&path, cause));
        }
        files::settle(&path)?;
    } else {
        Store::create(&path, &hosts, (days, authority_days))?;
    }
    Ok(describe(&path)?.line(COPY_NEW).line("Keep authority.key off the hosts."))
}

pub(crate) fn add(arguments: &Arguments<'_>) -> Result<Output> {
    let hosts = new_hosts(arguments)?;
    let store = open_for_writing(arguments)?;
    store.check_new(&hosts, arguments.value("days"))?;
    store.add(&hosts, arguments.value("days"))?;
    Ok(describe(&store.path)?.line(COPY_NEW))
}

pub(crate) fn renew(arguments: &Arguments<'_>) -> Result<Output> {
    let mut hosts = hosts(arguments)?;
    let store = open_for_writing(arguments)?;
    if hosts.is_empty() {
        hosts = store.hosts.keys().map(|id| (*id, Vec::new())).collect();
    }
    store.renew(&hosts, arguments.value("days"))?;
    let renewed = named("host", &hosts.keys().collect::<Vec<_>>());
    let line = format!("Renewed: {renewed}. Copy host-ID.pem to its host. No restart is needed.");
    Ok(describe(&store.path)?.line(line))
}

pub(crate) fn show(arguments: &Arguments<'_>) -> Result<Output> {
    describe(&arguments.folder())
}

pub(crate) fn begin(arguments: &Arguments<'_>) -> Result<Output> {
    let store = open_for_writing(arguments)?;
    match store.stage() {
        Stage::Settled => {
            let key = read_or_make_key(&store.path.join(NEXT_KEY))?;
            let both = store.signer.pem + &x509::authority(&key, arguments.value("days"))?;
            files::write(&store.path.join(TRUSTED), &both, PUBLIC)?;
        }
        Stage::Begun => {}
        Stage::Switched => {
            return Err(Failure::failed("a renewal is in progress: `finish` it first"));
        }
    }
    describe(&store.path)
}

pub(crate) fn switch(arguments: &Arguments<'_>) -> Result<Output> {
    let mut store = open_for_writing(arguments)?;
    let path = store.path.clone();
    match store.stage() {
        Stage::Settled => {
            return Err(Failure::failed("no renewal is in progress: `begin` one first"));
        }
        Stage::Begun => {
            let next = path.join(NEXT_KEY);
            let signing = path.join(SIGNING_KEY);
            let key = read_key(&next)?;
            if !store.trusted.iter().any(|it| it.has_key(&key)) {
                return Err(Failure::at(&next, format!("this key does not match {TRUSTED}")));
            }
            // Check that every host's key is present before the rename below, which irreversibly
            // overwrites the old CA's private key.
            store.hosts.keys().try_for_each(|id| store.host(*id).map(drop))?;
            let renamed = fs::rename(next, signing).and_then(|()| files::sync_folder(&path));
            renamed.map_err(|error| Failure::at(&path, error))?;
            store = Store::open(&path)?;
        }
        Stage::Switched => {}
    }
    let outdated = store.outdated().into_iter().map(|id| (id, Vec::new())).collect();
    store.renew(&outdated, arguments.value("days"))?;
    describe(&path)
}

pub(crate) fn finish(arguments: &Arguments<'_>) -> Result<Output> {
    let store = open_for_writing(arguments)?;
    if store.stage() == Stage::Settled {
        let line = "No renewal is in progress, and nothing was changed. If you have just finished \
                    one, copy authority.pem to all hosts.";
        return Ok(describe(&store.path)?.line(line));
    }
    if store.stage() == Stage::Begun || !store.outdated().is_empty() {
        return Err(Failure::failed(
            "some certificates still use the old authority: run `raftcore certs authority \
             switch` first",
        ));
    }
    let risk = "A host that still has a certificate of the old authority will be refused.";
    confirm(arguments, &[risk.to_owned()])?;
    files::write(&store.path.join(TRUSTED), &store.signer.pem, PUBLIC)?;
    Ok(describe(&store.path)?.line("Copy authority.pem to all hosts. This completes the renewal."))
}

fn open_for_writing(arguments: &Arguments<'_>) -> Result<Store> {
    system::become_owner(&arguments.folder())?;
    let store = Store::open(&arguments.folder())?;
    // Sync the folder first: an earlier, interrupted command may have left an unsynced rename that
    // this command depends on.
    files::settle(&store.path)?;
    Ok(store)
}

fn describe(path: &Path) -> Result<Output> {
    let store = Store::open(path)?;
    let entry = |file: String, certificate: &Certificate| {
        let place = store.trusted.iter().position(|it| it.subject == certificate.issuer);
        let authority = match (place, store.trusted.len()) {
            (None, _) => "unknown",
            (_, 1) => "current",
            (Some(0), _) => "old",
            _ => "new",
        };
        let seconds = certificate.expires - time::OffsetDateTime::now_utc().unix_timestamp();
        json!({
            "file": file, "authority": authority, "names": certificate.names,
            "expires": date(certificate.expires), "days_left": seconds.div_euclid(86_400),
        })
    };
    let trusted = store.trusted.iter().map(|it| entry(TRUSTED.to_owned(), it));
    let hosts = store.hosts.iter().map(|(id, it)| entry(format!("host-{id}.pem"), it));
    let all: Vec<Value> = trusted.chain(hosts).collect();
    let next = match store.stage() {
        Stage::Settled => None,
        Stage::Switched if store.outdated().is_empty() => Some(("its host-ID.pem", "finish")),
        _ => Some((TRUSTED, "switch")),
    };
    let header = ["file", "authority", "expires", "days_left", "names"];
    Ok(Output::new(json!({ "certificates": all, "next_step": next.map(|(_, step)| step) }))
        .table(header, all.iter().map(|entry| header.map(|field| cell(&entry[field]))))
        .lines(next.map(|(file, step)| {
            format!("Copy {file} to every host. Then run `raftcore certs authority {step}`.")
        })))
}

fn hosts(arguments: &Arguments<'_>) -> Result<Hosts> {
    let mut hosts = Hosts::new();
    for text in arguments.values::<String>("HOSTS") {
        let wrong = |cause: &str| Failure::usage(format!("\"{text}\": {cause}"));
        let (id, names) = text.split_once('=').map_or((&*text, None), |(a, b)| (a, Some(b)));
        let id =
            arguments::id(id).map_err(|_| wrong("expected a value like 1=db1.example,10.0.0.1"))?;
        let names = names.into_iter().flat_map(|names| names.split(',')).map(name);
        let names = names.collect::<Option<_>>();
        let names = names.ok_or_else(|| wrong("expected a DNS name or an IP address"))?;
        if hosts.insert(id, names).is_some() {
            return Err(wrong("this host is given twice: separate its names with commas"));
        }
    }
    Ok(hosts)
}

fn new_hosts(arguments: &Arguments<'_>) -> Result<Hosts> {
    let hosts = hosts(arguments)?;
    match hosts.iter().find(|(_, names)| names.is_empty()) {
        Some((id, _)) => Err(Failure::usage(format!("give host {id} a name, as {id}=db.example"))),
        None => Ok(hosts),
    }
}

/// Parses a DNS name or an IP address. A port is accepted and dropped.
fn name(text: &str) -> Option<String> {
    let address = |text: &str| text.trim_matches(['[', ']']).parse::<IpAddr>().ok();
    let with_port = text.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok());
    let name = with_port.map_or(text, |(name, _)| name);
    if let Some(address) = address(text).or_else(|| address(name)) {
        return Some(address.to_string());
    }
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    let is_label = |label: &str| (1..64).contains(&label.len()) && label.bytes().all(is_allowed);
    let mut labels = name.strip_prefix("*.").unwrap_or(name).split('.');
    // A name whose last label is all digits is a mistyped IP address.
    let is_number = name.rsplit('.').next().is_some_and(|last| last.parse::<u64>().is_ok());
    (name.len() < 254 && labels.all(is_label) && !is_number).then(|| name.to_ascii_lowercase())
}

#[cfg(test)]
mod tests {
    use super::name;

    #[test]
    fn parsing_an_address_drops_the_port_and_rejects_malformed_hosts() {
        for (text, expected) in [("DB1:7100", "db1"), ("[::1]:7", "::1"), ("::1", "::1")] {
            assert_eq!(name(text).as_deref(), Some(expected));
        }
        for text in ["", "a b", "10.0.0.256", "http://db1", "a..b", "é"] {
            assert_eq!(name(text), None, "{text}");
        }
    }
}
