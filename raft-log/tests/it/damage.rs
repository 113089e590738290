//! Flipped bits and missing files are either reported with their location, or harmless.

use std::io::Read;

use raftcore::Storage;
use raftcore_log::{Disk, ErrorKind, SimDisk};

use crate::support::{Program, open, read_all};

const SECTOR: usize = 512;

/// A disk with a small, fully synced log.
fn used_disk() -> SimDisk {
    let disk = SimDisk::new(1);
    let mut program = Program::new(open(&disk).unwrap(), 4);
    for _ in 0..12 {
        program.step().unwrap();
    }
    program.sync().unwrap();
    disk
}

fn contents(disk: &SimDisk, name: &str) -> Vec<u8> {
    let file = disk.open(name).unwrap();
    let mut bytes = vec![0; file.bytes().unwrap() as usize];
    file.read(0, &mut bytes).unwrap();
    bytes
}

#[test]
fn a_flipped_bit_anywhere_is_reported_with_its_offset_or_is_harmless() {
    let disk = used_disk();
    let folder = open(&disk.copy()).unwrap();
    let (expected, groups) = (read_all(&folder), folder.groups());
    let names = disk.list().unwrap();
    let mut refused = 0;
    for name in names.iter().filter(|name| !name.ends_with(".snapshot")) {
        let bytes = contents(&disk, name);
        for offset in 0..bytes.len() {
            let sector = offset / SECTOR * SECTOR;
            let is_used = bytes[sector..].iter().take(SECTOR).any(|byte| *byte != 0);
            if !is_used && offset % 61 != 0 {
                continue;
            }
            let copy = disk.copy();
            copy.flip_bit(name, offset as u64, offset as u32);
            let context = format!("{name}, offset {offset}");
            match open(&copy) {
                Ok(folder) => {
                    assert!(!is_used, "{context}: a flipped bit in used data was not detected");
                    assert_eq!(read_all(&folder), expected, "{context}");
                }
                Err(error) if name == "raftcore-log" => {
                    let kinds = [ErrorKind::Damaged, ErrorKind::ForeignFolder];
                    assert!(kinds.contains(&error.kind), "{context}: {error}");
                }
                Err(error) => {
                    refused += 1;
                    let place = (error.kind, error.file.as_str(), error.offset);
                    assert_eq!(place, (ErrorKind::Damaged, name.as_str(), Some(sector as u64)));
                    let is_known = error.group.is_none_or(|group| groups.contains(&group));
                    assert!(is_known, "{context}: {error}");
                }
            }
        }
    }
    assert!(refused > 5000, "{refused}");
}

#[test]
fn error_for_a_flipped_bit_names_the_affected_group() {
    let disk = SimDisk::new(1);
    let folder = open(&disk).unwrap();
    for id in [5, 6] {
        let storage = folder.create_group(id, Default::default()).unwrap();
        storage.write_records(&[(1, &[id as u8; 1600])]).unwrap();
    }
    folder.sync().unwrap();
    let bytes = contents(&disk, "0000000001.log");
    for id in [5, 6] {
        let place = bytes.windows(50).position(|part| part == [id; 50]).unwrap() + 700;
        let copy = disk.copy();
        copy.flip_bit("0000000001.log", place as u64, 3);
        assert_eq!(open(&copy).unwrap_err().group, Some(id.into()));
    }
}

#[test]
fn a_flipped_bit_in_a_snapshot_is_found_when_it_is_read() {
    let disk = SimDisk::new(1);
    let folder = open(&disk).unwrap();
    let storage = folder.create_group(1, Default::default()).unwrap();
    let mut ready = raftcore::Ready::default();
    ready.entries = vec![crate::support::entry(1, 1, "x")].into();
    storage.write(&ready).unwrap();
    let position = raftcore::Position { term: raftcore::Term(1), index: raftcore::Index(1) };
    let mut writer = storage.write_snapshot(position, Default::default()).unwrap();
    std::io::Write::write_all(&mut writer, &[1; 5000]).unwrap();
    let snapshot = writer.finish().unwrap();
    storage.store_snapshot(&snapshot).unwrap();
    disk.flip_bit("0000000001.snapshot", 2000, 1);
    let mut reader = storage.open_snapshot(&storage.snapshot().unwrap()).unwrap();
    let error = reader.read_to_end(&mut Vec::new()).unwrap_err();
    assert!(error.to_string().contains("0000000001.snapshot, offset 1536"), "{error}");
}

#[test]
fn every_missing_file_is_named_in_the_error() {
    let disk = SimDisk::new(1);
    let mut program = Program::new(open(&disk).unwrap(), 3);
    let is_long = |disk: &SimDisk| {
        let names = disk.list().unwrap();
        let count = |end: &str| names.iter().filter(|name| name.ends_with(end)).count();
        count(".log") > 3 && count(".snapshot") > 0
    };
    while !is_long(&disk) || program.confirmed != program.history.len() - 1 {
        program.step().unwrap();
    }
    let names = disk.list().unwrap();
    let is_log = |name: &&String| name.ends_with(".log");
    let (first, last) = (names.iter().find(is_log), names.iter().rfind(is_log));
    // Skip the last file: it is empty, so removing it loses no data.
    for name in names.iter().filter(|name| Some(*name) != last) {
        let copy = disk.copy();
        copy.remove(name).unwrap();
        let error = open(&copy).unwrap_err();
        assert_eq!((error.kind, &error.file), (ErrorKind::MissingFile, name), "{error}");
    }
    assert!(first < last);
}
