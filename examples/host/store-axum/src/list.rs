//! Reads the list of `raftcore members keep`: hosts as `ID=NAME:PORT`, on lines or between commas,
//! and comments after `#`.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;

type List = BTreeMap<u64, String>;

pub(crate) fn read(path: &Path) -> Result<List, String> {
    let bytes = std::fs::read(path).map_err(|error| error.to_string())?;
    let text = String::from_utf8_lossy(&bytes);
    let lines = text.trim_start_matches('\u{feff}').split(['\n', '\r']);
    let entries = lines.flat_map(|line| line.split_once('#').map_or(line, |it| it.0).split(','));
    let mut list = List::new();
    for entry in entries.map(str::trim).filter(|entry| !entry.is_empty()) {
        let (id, address) =
            host(entry).ok_or(format!("write ID=NAME:PORT instead of {entry:?}"))?;
        if list.contains_key(&id) || has_address(&list, address) {
            return Err(format!("{entry:?} repeats an id or an address"));
        }
        list.insert(id, address.to_owned());
    }
    if list.is_empty() { Err("it lists no host".to_owned()) } else { Ok(list) }
}

pub(crate) fn has_address(list: &List, address: &str) -> bool {
    list.values().any(|listed| listed.eq_ignore_ascii_case(address.trim()))
}

pub(crate) fn host_id(text: &str) -> Option<u64> {
    text.trim().parse().ok().filter(|id| (1..1 << 63).contains(id))
}

fn host(entry: &str) -> Option<(u64, &str)> {
    let (id, address) = entry.split_once('=')?;
    let id = host_id(id)?;
    let address = address.trim();
    let (name, port) = address.rsplit_once(':')?;
    let is_name =
        !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || "-._".contains(c));
    let is_ip = address.parse::<SocketAddr>().is_ok();
    let has_port = port.parse::<u16>().is_ok_and(|port| port > 0);
    ((is_name || is_ip) && has_port).then_some((id, address))
}
