//! The file that lists the wanted hosts, as `ID=ADDRESS`.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use raftcore_host::control::{check_address, is_same_address};

use crate::arguments::id;

const MAX_BYTES: u64 = 64 << 10;
const MAX_HOSTS: usize = 256;

/// The address of each wanted host.
pub(super) type List = BTreeMap<u64, String>;

pub(super) fn read(path: &Path) -> Result<List, String> {
    let bytes = read_bytes(path).map_err(|error| error.to_string())?;
    // A comment may have any encoding. Anywhere else, a replaced byte is an error.
    parse(&String::from_utf8_lossy(&bytes))
}

fn read_bytes(path: &Path) -> io::Result<Vec<u8>> {
    // A pipe could block, and cannot be read twice.
    if !path.metadata()?.is_file() {
        return Err(io::Error::other("the list must be a regular file"));
    }
    let mut bytes = Vec::new();
    if File::open(path)?.take(MAX_BYTES + 1).read_to_end(&mut bytes)? as u64 > MAX_BYTES {
        return Err(io::Error::other(format!("a list can have at most {MAX_BYTES} bytes")));
    }
    Ok(bytes)
}

pub(super) fn parse(text: &str) -> Result<List, String> {
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
    let mut list = List::new();
    for (number, line) in (1..).zip(text.split(['\n', '\r'])) {
        if line.contains('\0') {
            return Err(format!("line {number} is not plain text: save the list as UTF-8"));
        }
        let entries = line.split_once('#').map_or(line, |(entries, _comment)| entries);
        for entry in entries.split(',').map(str::trim).filter(|entry| !entry.is_empty()) {
            add(&mut list, entry).map_err(|cause| format!("line {number}: {entry:?}: {cause}"))?;
        }
    }
    Ok(list)
}

fn add(list: &mut List, entry: &str) -> Result<(), String> {
    let [host, address] = entry.split('=').map(str::trim).collect::<Vec<_>>()[..] else {
        return Err("write each host like 1=db1:7100, on its own line or after a comma".into());
    };
    let host = id(host).ok().filter(|host| *host < 1 << 63);
    let host = host.ok_or("a host's id must be a number above zero and below 2^63")?;
    check_address(address)?;
    if list.contains_key(&host) {
        return Err(format!("host {host} is listed twice"));
    }
    if let Some((other, _)) = list.iter().find(|(_, other)| is_same_address(other, address)) {
        return Err(format!("host {other} has the same address"));
    }
    if list.len() == MAX_HOSTS {
        return Err(format!("a list can have at most {MAX_HOSTS} hosts"));
    }
    list.insert(host, address.to_owned());
    Ok(())
}
