package capi

/*
#include "shim.h"
*/
import "C"

import (
	"time"
	"unsafe"
)

// Member describes a group member, and mirrors the C struct raftcore_member. An unknown Lag is -1,
// and an unknown LastContact is negative.
type Member struct {
	Host, Number uint64
	Address      string
	IsVoter      bool
	Lag          int64
	LastContact  time.Duration
	IsLost       bool
	Metadata     string
	NeverVotes   bool
	Health       string

	SnapshotSentBytes, SnapshotTotalBytes uint64
}

var healthNames = map[C.raftcore_health]string{
	C.RAFTCORE_HEALTH_HEALTHY:     "healthy",
	C.RAFTCORE_HEALTH_SLOW_DISK:   "slow_disk",
	C.RAFTCORE_HEALTH_BEHIND:      "behind",
	C.RAFTCORE_HEALTH_DISK_FULL:   "disk_full",
	C.RAFTCORE_HEALTH_NOT_RUNNING: "not_running",
	C.RAFTCORE_HEALTH_DOWN:        "down",
	C.RAFTCORE_HEALTH_LOST:        "lost",
}

// Status is one member's view of its group. It mirrors the C struct raftcore_group_state.
type Status struct {
	Group, Host, Number, Leader, Term, Commit, Applied, Last, Commands uint64

	Members  []Member
	WaitsFor []uint64
	Stopped  string

	IsReady, IsResting bool

	MachineVersion  uint32
	FailedCommand   uint64
	SkippedCommands []uint64

	Saves, Restores, Persists uint64
}

// Status returns the state of the group.
func (g *Group) Status() (s Status, err error) {
	err = g.call(func(e *C.raftcore_error) C.int32_t {
		var state *C.raftcore_group_state
		status := C.raftcore_group_status(g.pointer, &state, e)
		if status != C.RAFTCORE_OK {
			return status
		}
		defer C.raftcore_group_state_destroy(state)
		s = Status{
			Group: uint64(state.group), Host: uint64(state.host), Number: uint64(state.number),
			Leader: uint64(state.leader), Term: uint64(state.term), Commit: uint64(state.commit),
			Applied: uint64(state.applied), Last: uint64(state.last),
			Commands: uint64(state.commands), WaitsFor: ids(state.waits_for),
			Stopped: C.GoString(state.stopped),
			IsReady: state.is_ready != 0, IsResting: state.is_resting != 0,
			MachineVersion:  uint32(state.machine_version),
			FailedCommand:   uint64(state.failed_command),
			SkippedCommands: ids(state.skipped_commands),
			Saves:           uint64(state.saves),
			Restores:        uint64(state.restores),
			Persists:        uint64(state.persists),
		}
		for i := range int(state.members.count) {
			m := (*C.raftcore_member)(unsafe.Add(unsafe.Pointer(state.members.items),
				i*int(state.members.stride)))
			s.Members = append(s.Members, Member{
				Host: uint64(m.host), Number: uint64(m.number), Address: C.GoString(m.address),
				IsVoter: m.is_voter != 0, IsLost: m.is_lost != 0, Lag: int64(m.lag),
				LastContact: time.Duration(m.last_contact_ms) * time.Millisecond,
				Metadata:    string(unsafe.Slice((*byte)(m.metadata.data), m.metadata.len)),
				NeverVotes:  m.never_votes != 0,
				Health:      healthNames[m.health],

				SnapshotSentBytes:  uint64(m.snapshot_sent_bytes),
				SnapshotTotalBytes: uint64(m.snapshot_total_bytes),
			})
		}
		return status
	})
	return s, err
}

// StatusJSON returns the state of the group as a JSON object.
func (g *Group) StatusJSON() (status string, err error) {
	err = g.call(func(e *C.raftcore_error) C.int32_t {
		var buffer C.raftcore_buffer
		defer func() { status = text(&buffer) }()
		return C.raftcore_group_status_json(g.pointer, &buffer, e)
	})
	return status, err
}

// Index returns the index of the last command that this member has applied.
func (g *Group) Index() (uint64, error) {
	var index C.uint64_t
	err := g.call(func(e *C.raftcore_error) C.int32_t {
		return C.raftcore_group_index(g.pointer, &index, e)
	})
	return uint64(index), err
}
