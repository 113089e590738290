package capi

// This file recognises the membership changes that a snapshot has overtaken. The library can tell
// that by an entry's index, but the API of etcd's raft passes a change without its entry. Without
// the index, the library skips a change only until the apply work is answered or its Ready is
// advanced. Programs for etcd's raft may apply it later.

import (
	"hash/crc32"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// maxUnapplied bounds the memory of a node whose application never applies a membership change.
const maxUnapplied = 1 << 16

// unappliedChanges has the membership changes that Readies have returned as committed, and that the
// application may still apply.
type unappliedChanges struct {
	// The changes in log order. A snapshot has overtaken the first `overtaken` of them.
	list      []change
	overtaken int
}

// change has the fields by which a membership change is recognised.
type change struct {
	steps      []*pb.ConfChangeSingle
	transition pb.ConfChangeTransition
	id         uint64
	// The checksum of the context, which is zero for an empty context.
	context uint32
}

func changeOf(cc pb.ConfChangeI) change {
	v1, _ := cc.AsV1()
	v2 := cc.AsV2()
	return change{steps: v2.GetChanges(), transition: v2.GetTransition(), id: v1.GetId(),
		context: crc32.ChecksumIEEE(v2.GetContext())}
}

// matches reports whether the application may have made c from the logged change. A field that is
// zero in c matches any value: an application vetoes a step by clearing its node id, and may leave
// out the id and the context.
func (c change) matches(logged change) bool {
	return c.transition == logged.transition && isZeroOr(c.id, logged.id) &&
		isZeroOr(c.context, logged.context) &&
		slices.EqualFunc(c.steps, logged.steps, func(a, b *pb.ConfChangeSingle) bool {
			return a.GetType() == b.GetType() && isZeroOr(a.GetNodeId(), b.GetNodeId())
		})
}

func isZeroOr[T uint32 | uint64](value, other T) bool { return value == 0 || value == other }

// onSnapshot records that a snapshot has replaced the log.
func (u *unappliedChanges) onSnapshot() { u.overtaken = len(u.list) }

// onCommitted records the membership changes among the committed entries of a Ready.
func (u *unappliedChanges) onCommitted(entries []*pb.Entry) {
	for _, e := range entries {
		switch e.GetType() {
		case pb.EntryConfChange:
			u.add(e.Data, new(pb.ConfChange))
		case pb.EntryConfChangeV2:
			u.add(e.Data, new(pb.ConfChangeV2))
		}
	}
}

func (u *unappliedChanges) add(data []byte, into interface {
	proto.Message
	pb.ConfChangeI
}) {
	if proto.Unmarshal(data, into) != nil {
		return // The application cannot decode the change either.
	}
	if len(u.list) == maxUnapplied {
		u.drop(1)
	}
	u.list = append(u.list, changeOf(into))
}

// take records that the application applies c, and reports whether c must be skipped: it matches an
// overtaken change and no later one. If c matches both, the application may have vetoed or
// discarded the overtaken change, and skipping the later one would lose it for good.
func (u *unappliedChanges) take(c change) (isOvertaken bool) {
	hasNode := func(step *pb.ConfChangeSingle) bool { return step.GetNodeId() != 0 }
	if len(c.steps) > 0 && !slices.ContainsFunc(c.steps, hasNode) {
		return false // A veto of all steps does not show which change it stands for.
	}
	oldest := slices.IndexFunc(u.list, c.matches)
	if oldest < 0 {
		return false
	}
	// Changes are applied in log order, so the application has vetoed the earlier ones.
	u.drop(oldest)
	if !slices.ContainsFunc(u.list[u.overtaken:], c.matches) {
		return true // The change stays in the list, so that a second call is skipped too.
	}
	u.drop(1)
	return false
}

// drop forgets the oldest changes.
func (u *unappliedChanges) drop(count int) {
	u.list, u.overtaken = u.list[count:], max(u.overtaken-count, 0)
	if len(u.list) == 0 {
		u.list = nil // An idle node keeps no memory.
	}
}
