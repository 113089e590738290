package raft_test

import (
	"fmt"
	"testing"

	ours "github.com/raftcore/raftcore/bindings/go"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// staleRequests passes requests from term 1 to a node in term 5, and returns the messages of its
// Ready.
func staleRequests(t *testing.T, n rawNode) []string {
	t.Helper()
	for _, kind := range []pb.MessageType{pb.MsgHeartbeat, pb.MsgVote} {
		must(t, n.Step(&pb.Message{Type: kind.Enum(), To: ref(uint64(1)), From: ref(uint64(2)),
			Term: ref(uint64(1))}))
	}
	var sent []string
	if n.HasReady() {
		for _, m := range n.Ready().Messages {
			sent = append(sent, raft.DescribeMessage(m, nil))
		}
	}
	return sent
}

func TestAnswerStaleRequestsOptionMakesANodeRespondToRequestsOfOldTerms(t *testing.T) {
	prepare := func(s memory) memory {
		withVoters(t, s, 1, 2, 3)
		must(t, s.SetHardState(&pb.HardState{Term: ref(uint64(5))}))
		return s
	}
	s := prepare(raft.NewMemoryStorage())
	upstream, err := raft.NewRawNode(&raft.Config{ID: 1, ElectionTick: 10, HeartbeatTick: 1,
		Storage: s, MaxInflightMsgs: 256, Logger: silent})
	must(t, err)
	said := map[string][]string{"upstream": staleRequests(t, upstream)}
	for name, answers := range map[string]bool{"default": false, "answers": true} {
		s := prepare(ours.NewMemoryStorage())
		n, err := ours.NewRawNode(&ours.Config{ID: 1, ElectionTick: 10, HeartbeatTick: 1,
			Storage: s, MaxInflightMsgs: 256, Logger: silent, AnswerStaleRequests: answers})
		must(t, err)
		defer n.Close()
		said[name] = staleRequests(t, n)
	}
	if len(said["upstream"]) != 0 || len(said["default"]) != 0 {
		t.Errorf("stale requests got responses although AnswerStaleRequests is off: %v", said)
	}
	want := "[1->2 MsgAppResp Term:5 Log:0/0 1->2 MsgVoteResp Term:5 Log:0/0 Rejected (Hint: 0)]"
	if got := fmt.Sprint(said["answers"]); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
