package capi

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

func TestChangesThatAreNeverAppliedTakeBoundedMemory(t *testing.T) {
	var u unappliedChanges
	leave := []*pb.Entry{{Type: pb.EntryConfChangeV2.Enum()}}
	for range maxUnapplied {
		u.onCommitted(leave)
	}
	u.onSnapshot()
	u.onCommitted(leave)
	if len(u.list) != maxUnapplied || u.overtaken != maxUnapplied-1 {
		t.Errorf("%d changes are kept, and %d of them are overtaken", len(u.list), u.overtaken)
	}
}
