package trace

import (
	"fmt"
	"math"
	"math/rand/v2"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// storageCalls calls every method of a MemoryStorage. TestPanics has the indexes beyond the log.
func storageCalls(r *rand.Rand) {
	s := raft.NewMemoryStorage()
	if r.IntN(2) == 0 {
		show("ApplySnapshot without an index", s.ApplySnapshot(newSnapshot(0, 0, members(r), nil)))
	}
	term := uint64(1)
	for range 200 {
		first, last := must(s.FirstIndex()), must(s.LastIndex())
		// Pick an index that is at most the last index, and may be compacted.
		i := last - r.Uint64N(min(last, last-first+4)+1)
		term += r.Uint64N(8) / 7
		switch r.IntN(12) {
		case 0:
			show(fmt.Sprint("Compact ", i), s.Compact(i))
		case 1:
			if i+1 >= first {
				snap, err := s.CreateSnapshot(i, pick(r, nil, members(r)), payload(r))
				show(fmt.Sprint("CreateSnapshot ", i), snap, err, encoded(snap, err))
			}
		case 2:
			snap := newSnapshot(i+1+r.Uint64N(3), term, members(r), payload(r))
			show("ApplySnapshot", snap, s.ApplySnapshot(snap))
		case 3:
			hard := newHardState(term, r.Uint64N(3), i)
			show("SetHardState", hard, s.SetHardState(hard))
		case 4, 5, 6:
			hi, limit := i+r.Uint64N(last+2-i), pick(r, 0, r.Uint64N(60), math.MaxUint64)
			entries, err := s.Entries(i, hi, limit)
			show(fmt.Sprint("Entries ", i, hi, limit), entries, err)
		default:
			var entries []entry
			for n := range r.Uint64N(6) {
				kind := pick(r, pb.EntryNormal, pb.EntryNormal, pb.EntryConfChange)
				entries = append(entries, newEntry(i+1+n, term, kind, payload(r)))
			}
			show("Append", entries, s.Append(entries))
		}
		at, err := s.Term(i + 1)
		show(fmt.Sprint("Term ", i+1), at, err)
		showStorage(s)
	}
}

func showStorage(s raft.Storage) {
	first, last := must(s.FirstIndex()), must(s.LastIndex())
	hard, conf, err := s.InitialState()
	entries, entriesErr := s.Entries(first, last+1, math.MaxUint64)
	snap := must(s.Snapshot())
	show("storage", first, last, hard, conf, err, snap, encoded(snap, nil), entries, entriesErr)
}

// encoded returns a snapshot's membership in protobuf encoding, which reveals which optional fields
// are set.
func encoded(snap snapshot, err error) []byte {
	if err != nil {
		return nil
	}
	return encode(membersOf(snap))
}

// members returns a random membership with unsorted ids.
func members(r *rand.Rand) *pb.ConfState {
	ids := []uint64{1, 2, 3, 4, 5}
	r.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	voters := 1 + r.IntN(3)
	cs := &pb.ConfState{Voters: ids[:voters], Learners: ids[3 : 3+r.IntN(3)]}
	if r.IntN(3) == 0 {
		cs.VotersOutgoing = ids[1:3]
	}
	return cs
}
