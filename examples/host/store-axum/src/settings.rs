//! The settings of a member. Its id comes from the command line, and all other settings from
//! environment variables.
//!
//! | variable | meaning | default for member N |
//! |---|---|---|
//! | `STORE_MEMBERS` | the founders, as `1=db1:7100,2=db2:7100` | three local members |
//! | `STORE_LISTEN` | where it listens for members | its address among the founders |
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

use std::env::{self, VarError};
use std::path::PathBuf;
use std::time::Duration;

use raftcore_host::{FirstStart, Options, Tls};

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
        set_optional(&mut options)?;
        let folder = env::var_os("STORE_FOLDER").unwrap_or_else(|| format!("store-{id}").into());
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
    let host_id = |text: &str| text.trim().parse().ok().filter(|id| (1..1 << 63).contains(id));
    text.split(',').map(host_id).collect()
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

fn member(text: &str) -> Result<(u64, &str), String> {
    let parts = text.split_once('=');
    let member = parts.and_then(|(id, address)| Some((id.trim().parse().ok()?, address)));
    member.ok_or_else(|| format!("STORE_MEMBERS: write ID=NAME:PORT instead of {text:?}"))
}
