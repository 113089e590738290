//! The settings of a member. Its id comes from the command line, and all other settings from
//! environment variables.
//!
//! | variable | meaning | default for member N |
//! |---|---|---|
//! | `STORE_MEMBERS` | the initial members, as `1=db1:7100,2=db2:7100` | three local members |
//! | `STORE_MEMBERS_FILE` | the list of `raftcore members keep`, which adds to those | none |
//! | `STORE_LISTEN` | where it listens for members | its address among the members |
//! | `STORE_HTTP` | where it listens for clients | port 8100 + N of the loopback |
//! | `STORE_FOLDER` | its data folder | `store-N` |
//! | `STORE_TLS` | a folder with the files that `raftcore certs` makes | no TLS |
//! | `STORE_PREFERRED_LEADERS` | the hosts that should lead, as `1,2` | none |
//! | `STORE_ELECTION_TIMEOUT` | the election timeout in seconds, as `0.3` | 1 |
//! | `STORE_FIRST_START` | `auto`, `join` or `found` | `auto` |
//! | `STORE_CLUSTER` | the cluster's name | none |
//!
//! The last four set the host's options of the same names, and count as unset if they are empty.
//! Never leave `found` in a file: hosts that have lost their disks could found a second cluster.
//!
//! The listed hosts are added to the option `members`, so that emptied founders wait for them, and
//! found no second cluster:
//!
//! - The list wins where an id or an address repeats. But a restarted host announces its address
//!   only if the list and `STORE_MEMBERS` agree on it. Otherwise it sets `address` to the empty
//!   text. If such a host moves, or shows no address, run `raftcore members add` for it.
//! - If another host has taken an unlisted founder's address, `first_start` is set to `Join`.
//! - If the list is invalid, a host with an empty folder does not start. Any other that has
//!   `STORE_LISTEN` starts, with `first_start` set to `Join`.
//!
//! In both cases, `Join` overrides `STORE_FIRST_START`.

use std::env::{self, VarError};
use std::path::{Path, PathBuf};
use std::time::Duration;

use raftcore_host::{FirstStart, Options, Tls};

use crate::list;

const LOCAL_MEMBERS: &str = "1=127.0.0.1:7101,2=127.0.0.1:7102,3=127.0.0.1:7103";

pub(crate) struct Settings {
    pub(crate) folder: PathBuf,
    pub(crate) options: Options,
    pub(crate) http: String,
}

impl Settings {
    pub(crate) fn read() -> Result<Self, String> {
        let id = env::args().nth(1).and_then(|id| id.parse::<u8>().ok());
        let id = u64::from(id.ok_or("usage: store-axum ID, such as 1, 2 or 3")?);
        let members = env::var("STORE_MEMBERS").unwrap_or_else(|_| LOCAL_MEMBERS.to_owned());
        let members: Result<Vec<_>, _> = members.split(',').map(member).collect();
        let mut options = Options::new(id, members?);
        // Commands wait during a check. For a large state, implement `freeze_digest`.
        options.verify_interval = Some(Duration::from_secs(60));
        options.listen = env::var("STORE_LISTEN").ok();
        options.tls = env::var_os("STORE_TLS").map(PathBuf::from).map(|folder| Tls {
            authority: folder.join("authority.pem"),
            certificate: folder.join(format!("host-{id}.pem")),
            key: folder.join(format!("host-{id}.key")),
        });
        // This comes before the list, whose guards must have the last word on `first_start`.
        set_optional(&mut options)?;
        let folder = env::var_os("STORE_FOLDER").unwrap_or_else(|| format!("store-{id}").into());
        if let Some(path) = env::var_os("STORE_MEMBERS_FILE") {
            add_listed_hosts(&mut options, path.as_ref(), folder.as_ref())?;
        }
        if options.first_start == FirstStart::Found && !options.members.contains_key(&id) {
            return Err(format!("STORE_FIRST_START: host {id} is no founder, so write join"));
        }
        let http = env::var("STORE_HTTP").unwrap_or_else(|_| format!("127.0.0.1:{}", 8100 + id));
        Ok(Self { folder: folder.into(), options, http })
    }
}

/// Sets the options that keep the host's default unless their variable has a value.
fn set_optional(options: &mut Options) -> Result<(), String> {
    if let Some(hosts) = variable("STORE_PREFERRED_LEADERS", "host ids such as 1,2", host_ids)? {
        options.preferred_leaders = hosts;
    }
    if let Some(time) = variable("STORE_ELECTION_TIMEOUT", "0.01 to 86400 seconds", timeout)? {
        options.election_timeout = time;
    }
    if let Some(start) = variable("STORE_FIRST_START", "auto, join or found", first_start)? {
        options.first_start = start;
    }
    let name = |text: &str| (text.len() <= 255).then(|| text.to_owned());
    options.cluster = variable("STORE_CLUSTER", "a name of at most 255 bytes", name)?;
    Ok(())
}

/// Parses a variable, unless it is unset or empty. `expected` describes the valid values.
fn variable<T>(
    name: &str,
    expected: &str,
    parse: impl Fn(&str) -> Option<T>,
) -> Result<Option<T>, String> {
    match env::var(name).as_deref().map(str::trim) {
        Ok("") | Err(VarError::NotPresent) => Ok(None),
        Ok(text) => match parse(text) {
            None => Err(format!("{name}: write {expected} instead of {text:?}")),
            value => Ok(value),
        },
        Err(VarError::NotUnicode(_)) => Err(format!("{name}: write {expected}, in UTF-8")),
    }
}

fn host_ids(text: &str) -> Option<Vec<u64>> {
    text.split(',').map(list::host_id).collect()
}

fn timeout(text: &str) -> Option<Duration> {
    text.parse()
        .ok()
        .filter(|seconds| (0.01..=86400.0).contains(seconds))
        .map(Duration::from_secs_f64)
}

fn first_start(text: &str) -> Option<FirstStart> {
    match text.to_ascii_lowercase().as_str() {
        "auto" => Some(FirstStart::Auto),
        "join" => Some(FirstStart::Join),
        "found" => Some(FirstStart::Found),
        _ => None,
    }
}

/// Adds the listed hosts to the founders. A group is founded only if all its `members` are empty,
/// so founders that have lost their disks then wait for the later hosts, which have the data. The
/// list alone would not do: after a move, three new hosts could found a second cluster.
fn add_listed_hosts(options: &mut Options, path: &Path, folder: &Path) -> Result<(), String> {
    let has_started = folder.read_dir().is_ok_and(|mut files| files.next().is_some());
    let list = list::read(path);
    // A mistake in the list must not give a member another address. With an empty `address`, the
    // host announces none, and keeps the one that its group knows.
    let listed = list.as_ref().ok().and_then(|list| list.get(&options.id));
    let is_confirmed = listed.is_some() && listed == options.members.get(&options.id);
    if has_started && !is_confirmed {
        options.address = Some(String::new());
    }
    match list {
        Ok(listed) => {
            // A new host has taken a founder's address, so the cluster exists already.
            let is_replaced = |(id, address): (&u64, &String)| {
                !listed.contains_key(id) && list::has_address(&listed, address)
            };
            if options.members.iter().any(is_replaced) {
                options.first_start = FirstStart::Join;
            }
            options.members.retain(|_, address| !list::has_address(&listed, address));
            options.members.extend(listed);
        }
        Err(cause) => {
            let error = format!("STORE_MEMBERS_FILE: correct {}: {cause}", path.display());
            if !has_started {
                return Err(error);
            }
            // A member must start whatever its list says. But the folder may also be that of an
            // emptied host, which still waits to be added.
            eprintln!("{error}; until the next start, this host founds no group");
            options.first_start = FirstStart::Join;
        }
    }
    Ok(())
}

fn member(text: &str) -> Result<(u64, &str), String> {
    let parts = text.split_once('=');
    let member = parts.and_then(|(id, address)| Some((id.trim().parse().ok()?, address)));
    member.ok_or_else(|| format!("STORE_MEMBERS: write ID=NAME:PORT instead of {text:?}"))
}
