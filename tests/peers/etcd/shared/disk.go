package interop

// Disk holds the data that survives a member's crash. A member encodes the data with the Raft
// library that it runs, raftcore or etcd's raft. The member can restart from that data with either
// library.
type Disk struct {
	HardState []byte
	Snapshot  *Snapshot
	Entries   []Entry
	// Applied is the applied index that the application stored, or zero if it stores none. After a
	// restart, only the entries after Applied are applied again. ConfState is the membership at
	// index Applied.
	Applied   uint64
	ConfState *ConfState
	Machine   Machine
}

// Save makes a write durable, atomically.
func (d *Disk) Save(w *Write) {
	if w.Snapshot != nil {
		d.Snapshot, d.Entries = w.Snapshot, nil
		d.Applied, d.ConfState = 0, nil
	}
	if len(w.Entries) > 0 {
		kept := d.Entries
		for len(kept) > 0 && kept[len(kept)-1].Index >= w.Entries[0].Index {
			kept = kept[:len(kept)-1]
		}
		d.Entries = append(kept[:len(kept):len(kept)], w.Entries...)
	}
	if len(w.HardState) > 0 {
		d.HardState = w.HardState
	}
}

// Compact stores a snapshot of the application, and drops the entries that the snapshot covers,
// except for the last `kept` entries.
func (d *Disk) Compact(s *Snapshot, kept uint64) {
	d.Snapshot = s
	if s.Index >= d.Applied {
		d.Applied, d.ConfState = 0, nil
	}
	for len(d.Entries) > 0 && d.Entries[0].Index+kept <= s.Index {
		d.Entries = d.Entries[1:]
	}
}

// last returns the term and index of the last entry, or of the snapshot if the log is empty.
func (d *Disk) last() (term, index uint64) {
	if count := len(d.Entries); count > 0 {
		return d.Entries[count-1].Term, d.Entries[count-1].Index
	}
	if d.Snapshot != nil {
		return d.Snapshot.Term, d.Snapshot.Index
	}
	return 0, 0
}

// Mark stores the application's applied index, membership and state machine, separately from the
// log.
func (d *Disk) Mark(applied uint64, state ConfState, m Machine) {
	d.Applied, d.ConfState, d.Machine = applied, &state, m
}
