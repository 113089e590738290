//! Records: the changes to groups that a batch contains.
//!
//! A record consists of a kind, a group id, a length and a body. Numbers are little-endian. A batch
//! consists of a length followed by records. `docs/src/log-format.md` describes each record kind,
//! and the number of a kind never changes its meaning. The decoder must handle arbitrary input,
//! because valid checksums do not prove that a record is well-formed.

use bytes::Bytes;
use raftcore::wire;
use raftcore::{ConfState, Entries, Entry, EntryKind, HardState, Index, NodeId, Position, Term};

const CREATED: u8 = 1;
const DELETED: u8 = 2;
const ENTRIES: u8 = 3;
const MOVED: u8 = 4;
const HARD_STATE: u8 = 5;
const MEMBERS: u8 = 6;
const SNAPSHOT: u8 = 7;
const EXTENT: u8 = 8;
const PROGRAM: u8 = 9;

/// The size of the length field that precedes a batch's records.
pub(crate) const BATCH_HEADER: usize = 4;
/// The size of a record's header: kind, group and length.
const HEADER: usize = 1 + 8 + 4;
/// The size of an entry's header: kind and length.
const ENTRY_HEADER: usize = 1 + 4;
/// The size of what precedes the entries in their record: its header, first index, term and count.
const RUN_HEADER: usize = HEADER + 8 + 8 + 4;
/// The size limit of a record that holds several entries. Reading one entry from disk reads its
/// whole record, so records must stay small.
const RUN_BYTES: usize = 64 * 1024;

/// The highest index that the decoder accepts. Like the limit in the `raftcore` crate, it prevents
/// overflow.
pub(crate) const MAX_INDEX: u64 = u64::MAX >> 1;
/// The encoded length of a `Record::HardState` or a `Record::Extent`, in bytes.
pub(crate) const FIXED_BYTES: u64 = HEADER as u64 + 3 * 8;
/// The maximum overhead of an entry on disk, reached when it needs a record of its own.
pub(crate) const MAX_ENTRY_OVERHEAD: u64 = (RUN_HEADER + ENTRY_HEADER) as u64;

/// The encoded length of a `Record::Program` (an application's key-value record) that holds
/// `value`.
pub(crate) const fn program_bytes(value: &[u8]) -> u64 {
    HEADER as u64 + 8 + value.len() as u64
}

/// An upper bound on the length of any log record that contains this membership. The bound is
/// computed for a snapshot record, which is the longest kind.
pub(crate) fn membership_bytes(members: &ConfState) -> u64 {
    let ConfState { voters, learners, voters_outgoing, learners_next, .. } = members;
    let ids = [voters, learners, voters_outgoing, learners_next].into_iter().flatten();
    // Each id takes a one-byte tag and a varint. The final 2 bytes are for `auto_leave`.
    let ids: u64 = ids.map(|id| 2 + u64::from((id | 1).ilog2() / 7)).sum();
    HEADER as u64 + 1 + 4 * 8 + ids + 2
}

/// The description and location of one log record. The record holds a run of entries: consecutive
/// entries of the same term.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct RunRecord {
    pub(crate) first: u64,
    pub(crate) term: u64,
    pub(crate) count: u32,
    /// `offset` is the record's position in the payload of its batch, and `bytes` is the record's
    /// length.
    pub(crate) offset: u32,
    pub(crate) bytes: u32,
}

impl RunRecord {
    /// The total length of the entries' data, without any header.
    pub(crate) const fn payload_bytes(&self) -> u32 {
        self.bytes - RUN_HEADER as u32 - self.count * ENTRY_HEADER as u32
    }
}

/// A snapshot that is stored in its own file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct StoredSnapshot {
    pub(crate) position: Position,
    pub(crate) conf_state: ConfState,
    /// The number in the file's name.
    pub(crate) file: u64,
    pub(crate) bytes: u64,
    /// Whether the snapshot data given to a Raft node is a reference to the snapshot file, rather
    /// than the file's contents.
    pub(crate) is_stream: bool,
}

/// A record in the on-disk log. It describes one change to a group's stored state.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Record {
    /// The group was created with these members.
    Created(ConfState),
    /// The group and all its data were deleted.
    Deleted,
    /// New entries, which replace all existing entries from their first index on.
    Entries(RunRecord),
    /// Entries that were copied out of an old log file. Unlike new entries, they do not truncate
    /// the log.
    Moved(RunRecord),
    HardState(HardState),
    /// The membership after the entry at `index`.
    Members {
        index: Index,
        conf_state: ConfState,
    },
    /// A snapshot was stored. `replaces_log` is true if the snapshot came from the leader.
    Snapshot {
        snapshot: StoredSnapshot,
        replaces_log: bool,
    },
    /// The log has the entries in `(base, last]`.
    Extent {
        base: Position,
        last: Index,
    },
    /// A key-value pair that the application stores with the group. An empty value removes the key.
    Program {
        key: u64,
        value: Bytes,
    },
}

/// Appends a record.
pub(crate) fn put(out: &mut Vec<u8>, group: u64, record: &Record) {
    match record {
        Record::Created(conf_state) => {
            put_with(out, CREATED, group, |out| out.extend(wire::encode_conf_state(conf_state)));
        }
        Record::Deleted => put_with(out, DELETED, group, |_| {}),
        Record::HardState(HardState { term, vote, commit }) => {
            put_with(out, HARD_STATE, group, |out| {
                put_numbers(out, &[term.0, NodeId::or_zero(*vote), commit.0]);
            });
        }
        Record::Members { index, conf_state } => put_with(out, MEMBERS, group, |out| {
            put_numbers(out, &[index.0]);
            out.extend(wire::encode_conf_state(conf_state));
        }),
        Record::Snapshot { snapshot, replaces_log } => put_with(out, SNAPSHOT, group, |out| {
            out.push(u8::from(*replaces_log) | u8::from(snapshot.is_stream) << 1);
            let Position { term, index } = snapshot.position;
            put_numbers(out, &[term.0, index.0, snapshot.file, snapshot.bytes]);
            out.extend(wire::encode_conf_state(&snapshot.conf_state));
        }),
        Record::Extent { base, last } => put_with(out, EXTENT, group, |out| {
            put_numbers(out, &[base.term.0, base.index.0, last.0]);
        }),
        Record::Program { key, value } => put_with(out, PROGRAM, group, |out| {
            put_numbers(out, &[*key]);
            out.extend_from_slice(value);
        }),
        Record::Entries(_) | Record::Moved(_) => debug_assert!(false, "put_entries writes these"),
    }
}

fn put_numbers(out: &mut Vec<u8>, numbers: &[u64]) {
    numbers.iter().for_each(|number| out.extend_from_slice(&number.to_le_bytes()));
}

fn put_with(out: &mut Vec<u8>, kind: u8, group: u64, body: impl FnOnce(&mut Vec<u8>)) {
    out.push(kind);
    put_numbers(out, &[group]);
    let start = out.len();
    out.extend_from_slice(&[0; 4]);
    body(out);
    let bytes = (out.len() - start - 4) as u32;
    out[start..start + 4].copy_from_slice(&bytes.to_le_bytes());
}

/// Encodes consecutive entries as records, and calls `on_run` for each record. `is_copy` is true if
/// the entries are copied from an older file.
pub(crate) fn put_entries(
    out: &mut Vec<u8>,
    group: u64,
    entries: &Entries,
    is_copy: bool,
    mut on_run: impl FnMut(&RunRecord),
) {
    let kind = if is_copy { MOVED } else { ENTRIES };
    let mut entries = entries.slices().flatten().peekable();
    while let Some(&&Entry { index: Index(first), term, .. }) = entries.peek() {
        let offset = out.len();
        let mut count = 0u32;
        put_with(out, kind, group, |out| {
            put_numbers(out, &[first, term.0]);
            let start = out.len();
            out.extend_from_slice(&[0; 4]);
            let fits = |out: &Vec<u8>, entry: &Entry| {
                out.len() - start + entry.data.len() <= RUN_BYTES && entry.term == term
            };
            while let Some(entry) = entries.next_if(|entry| count == 0 || fits(out, entry)) {
                let mut header = [entry.kind as u8; ENTRY_HEADER];
                header[1..].copy_from_slice(&(entry.data.len() as u32).to_le_bytes());
                out.extend_from_slice(&header);
                out.extend_from_slice(&entry.data);
                count += 1;
            }
            out[start..start + 4].copy_from_slice(&count.to_le_bytes());
        });
        let bytes = (out.len() - offset) as u32;
        let offset = offset as u32;
        on_run(&RunRecord { first, term: term.0, count, offset, bytes });
    }
}

/// Decodes the entries of `group` from `records` and adds them to `found`, whose first entry has
/// index `first`. `records` holds complete records of one batch, possibly followed by zero padding.
/// As in the log itself, a record overwrites any earlier entries at or after the record's first
/// index. Returns `None` if a record is malformed.
pub(crate) fn read_entries(
    records: &Bytes,
    group: u64,
    first: u64,
    found: &mut Vec<Entry>,
) -> Option<()> {
    let mut fields = Fields { rest: records, offset: 0 };
    while fields.rest.first().is_some_and(|kind| *kind != 0) {
        let (kind, id, bytes) = fields.header()?;
        let mut body = Fields { offset: fields.offset, rest: fields.take(bytes)? };
        // An `ENTRIES` record replaces earlier entries. A `MOVED` record only holds copies of
        // entries from an old log file, and must not replace anything. So use a `MOVED` record only
        // if no entries have been found yet.
        if id == group && (kind == ENTRIES || kind == MOVED && found.is_empty()) {
            let run = body.run()?;
            found.truncate(run.first.checked_sub(first)? as usize);
            for index in (run.first..).take(run.count as usize) {
                found.push(body.entry(Term(run.term), Index(index), records)?);
            }
        }
    }
    Some(())
}

/// An iterator over the records of a batch.
pub(crate) struct Records<'a> {
    fields: Fields<'a>,
}

/// A malformed record: its offset in the payload, and the group that it names.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct BadRecord {
    pub(crate) offset: usize,
    pub(crate) group: Option<u64>,
}

impl<'a> Records<'a> {
    /// Starts reading a batch's payload. The caller has already cut `payload` to the length that
    /// its header gives.
    pub(crate) fn new(payload: &'a [u8]) -> Self {
        let rest = payload.get(BATCH_HEADER..).unwrap_or_default();
        Self { fields: Fields { rest, offset: BATCH_HEADER } }
    }

    /// Returns the id of the group whose record in a batch's `payload` is damaged. That is the
    /// first record that extends past the offset `damaged`. If the damage may include the record's
    /// header, the group id in it is unreliable. Such an id is returned only if `is_known` accepts
    /// it, or if an earlier record of the batch has the same id.
    pub(crate) fn group_at(
        payload: &'a [u8],
        damaged: usize,
        is_known: impl Fn(u64) -> bool,
    ) -> Option<u64> {
        let mut fields = Self::new(payload).fields;
        let mut named = Vec::new();
        loop {
            let (_, group, bytes) = fields.header()?;
            let is_certain = fields.offset <= damaged;
            if fields.offset + bytes > damaged {
                let is_plausible = is_certain || named.contains(&group) || is_known(group);
                return is_plausible.then_some(group);
            }
            named.push(group);
            fields.take(bytes)?;
        }
    }

    fn record(&mut self) -> Option<(u64, Record)> {
        let (kind, group, bytes) = self.fields.header()?;
        let offset = self.fields.offset;
        let mut body = Fields { rest: self.fields.take(bytes)?, offset };
        Some((group, body.record(kind)?))
    }
}

impl Iterator for Records<'_> {
    type Item = Result<(u64, Record), BadRecord>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.fields.rest.is_empty() {
            return None;
        }
        let before = self.fields;
        let found = self.record().ok_or_else(|| {
            let group = Fields::header(&mut { before }).map(|(_, group, _)| group);
            BadRecord { offset: before.offset, group }
        });
        if found.is_err() {
            self.fields.rest = &[];
        }
        Some(found)
    }
}

/// A cursor that decodes fields from the front of a byte slice.
#[derive(Clone, Copy)]
struct Fields<'a> {
    rest: &'a [u8],
    /// The offset of the unread bytes in the payload.
    offset: usize,
}

impl<'a> Fields<'a> {
    fn take(&mut self, bytes: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.rest.split_at_checked(bytes)?;
        self.rest = rest;
        self.offset += bytes;
        Some(taken)
    }

    fn u32(&mut self) -> Option<u32> {
        Some(u32::from_le_bytes(self.take(4)?.try_into().ok()?))
    }

    fn u64(&mut self) -> Option<u64> {
        Some(u64::from_le_bytes(self.take(8)?.try_into().ok()?))
    }

    fn header(&mut self) -> Option<(u8, u64, usize)> {
        let header = self.take(HEADER)?;
        let mut fields = Fields { rest: header.get(1..)?, offset: 0 };
        Some((header[0], fields.u64()?, fields.u32()? as usize))
    }

    fn index(&mut self) -> Option<Index> {
        self.u64().filter(|index| *index <= MAX_INDEX).map(Index)
    }

    fn position(&mut self) -> Option<Position> {
        Some(Position { term: Term(self.u64()?), index: self.index()? })
    }

    /// Decodes the remaining bytes as a membership.
    fn conf_state(&mut self) -> Option<ConfState> {
        wire::decode_conf_state(Bytes::copy_from_slice(self.rest)).ok()
    }

    /// Decodes the header of an entries record: first index, term and count.
    fn run(&mut self) -> Option<RunRecord> {
        let offset = self.offset - HEADER;
        let bytes = HEADER + self.rest.len();
        let first = self.index()?.0;
        let term = self.u64()?;
        let count = self.u32()?;
        let is_possible = first > 0
            && count > 0
            && (count as usize).checked_mul(ENTRY_HEADER)? <= self.rest.len();
        let offset = offset as u32;
        let bytes = bytes as u32;
        is_possible.then_some(RunRecord { first, term, count, offset, bytes })
    }

    /// Decodes the next entry. Its data is a slice of `source`, the buffer that this cursor reads.
    fn entry(&mut self, term: Term, index: Index, source: &Bytes) -> Option<Entry> {
        let kind = match self.take(1)? {
            [0] => EntryKind::Normal,
            [1] => EntryKind::ConfChange,
            [2] => EntryKind::ConfChangeV2,
            _ => return None,
        };
        let len = self.u32()? as usize;
        let start = self.offset;
        self.take(len)?;
        Some(Entry { term, index, kind, data: source.slice(start..start + len) })
    }

    /// Decodes the remaining bytes as the body of a record of this kind.
    fn record(&mut self, kind: u8) -> Option<Record> {
        Some(match kind {
            CREATED => Record::Created(self.conf_state()?),
            DELETED => Record::Deleted,
            ENTRIES => Record::Entries(self.run()?),
            MOVED => Record::Moved(self.run()?),
            HARD_STATE => {
                let term = Term(self.u64()?);
                let vote = self.u64()?;
                let commit = self.index()?;
                let vote = if vote == 0 { None } else { Some(NodeId::new(vote)?) };
                Record::HardState(HardState { term, vote, commit })
            }
            MEMBERS => Record::Members { index: self.index()?, conf_state: self.conf_state()? },
            SNAPSHOT => {
                let flags = self.take(1)?[0];
                let position = self.position()?;
                let file = self.u64()?;
                let bytes = self.u64()?;
                let conf_state = self.conf_state()?;
                let snapshot =
                    StoredSnapshot { position, conf_state, file, bytes, is_stream: flags & 2 != 0 };
                Record::Snapshot { snapshot, replaces_log: flags & 1 != 0 }
            }
            EXTENT => Record::Extent { base: self.position()?, last: self.index()? },
            PROGRAM => {
                let key = self.u64()?;
                Record::Program { key, value: Bytes::copy_from_slice(self.rest) }
            }
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all_kinds() -> Vec<Record> {
        let position = Position { term: Term(3), index: Index(9) };
        let conf_state = ConfState::with_voters([1, 2, 3]);
        let snapshot = StoredSnapshot {
            position,
            conf_state: conf_state.clone(),
            file: 12,
            bytes: 99,
            is_stream: true,
        };
        vec![
            Record::Created(conf_state.clone()),
            Record::HardState(HardState { term: Term(5), vote: NodeId::new(2), commit: Index(8) }),
            Record::Members { index: Index(7), conf_state },
            Record::Snapshot { snapshot, replaces_log: true },
            Record::Extent { base: position, last: Index(20) },
            Record::Program { key: 4, value: "value".into() },
            Record::Deleted,
        ]
    }

    #[test]
    fn records_round_trip() {
        let mut payload = vec![0; BATCH_HEADER];
        for record in &all_kinds() {
            put(&mut payload, 6, record);
        }
        let read: Vec<_> = Records::new(&payload).map(Result::unwrap).collect();
        let expected: Vec<_> = all_kinds().into_iter().map(|record| (6, record)).collect();
        assert_eq!(read, expected);
    }

    #[test]
    fn truncated_record_reports_its_group() {
        let mut payload = vec![0; BATCH_HEADER];
        put(&mut payload, 6, &all_kinds()[1]);
        payload.pop();
        let read: Vec<_> = Records::new(&payload).collect();
        assert_eq!(read, [Err(BadRecord { offset: BATCH_HEADER, group: Some(6) })]);
    }

    #[test]
    fn entries_are_split_into_records_by_term_and_size() {
        let entry = |term, index, bytes: usize| Entry {
            term: Term(term),
            index: Index(index),
            kind: EntryKind::Normal,
            data: vec![index as u8; bytes].into(),
        };
        let entries: Entries =
            [entry(1, 5, 3), entry(2, 6, 0), entry(2, 7, RUN_BYTES), entry(2, 8, 9)]
                .into_iter()
                .collect();
        let mut payload = vec![0; BATCH_HEADER];
        let mut runs = Vec::new();
        put_entries(&mut payload, 1, &entries, false, |run| runs.push((1, Record::Entries(*run))));
        assert_eq!(runs.len(), 4);
        let read: Vec<_> = Records::new(&payload).map(Result::unwrap).collect();
        assert_eq!(read, runs);
        let mut found = Vec::new();
        read_entries(&Bytes::from(payload).slice(BATCH_HEADER..), 1, 5, &mut found).unwrap();
        assert_eq!(Entries::from(found), entries);
    }
}
