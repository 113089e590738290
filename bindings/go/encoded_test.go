package raft

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	upstream "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// store has the methods with which an application writes to a storage of any kind.
type store interface {
	Storage
	Append([]*pb.Entry) error
	SetHardState(*pb.HardState) error
	ApplySnapshot(*pb.Snapshot) error
	CreateSnapshot(uint64, *pb.ConfState, []byte) (*pb.Snapshot, error)
	Compact(uint64) error
}

func withEachStore(t *testing.T, test func(t *testing.T, newStore func() store, async bool)) {
	for name, newStore := range map[string]func(*testing.T) store{
		"memory":  func(*testing.T) store { return NewMemoryStorage() },
		"durable": func(t *testing.T) store { return openStorage(t, t.TempDir()) },
		"own":     func(*testing.T) store { return upstream.NewMemoryStorage() },
	} {
		for _, async := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/async=%v", name, async), func(t *testing.T) {
				test(t, func() store { return newStore(t) }, async)
			})
		}
	}
}

func marshal(m *pb.Message) []byte {
	data, _ := proto.Marshal(m)
	return data
}

// wired is a member of a group whose network carries bytes.
type wired struct {
	id    uint64
	store store
	node  interface {
		Campaign() error
		Propose([]byte) error
		ReadIndex([]byte)
		Tick()
		Step(*pb.Message) error
		HasReady() bool
		Ready() Ready
		Advance(Ready)
	}
	// usesBytes is asked before each call that has both forms.
	usesBytes func() bool
	async     bool
	inbox     [][]byte
	isCutOff  bool
	applied   []string
	index     uint64
	reads     []string
}

// mixedGroup has four members: 1 and 2 use bytes, 3 alternates between the forms, and 4 is a node
// of etcd's raft.
type mixedGroup struct {
	t         *testing.T
	members   []*wired
	snapshots int
}

func newMixedGroup(t *testing.T, newStore func() store, async bool) *mixedGroup {
	g, calls := &mixedGroup{t: t}, 0
	always, never := func() bool { return true }, func() bool { return false }
	sometimes := func() bool { calls++; return calls%3 == 0 }
	for i, usesBytes := range []func() bool{always, always, sometimes} {
		m := &wired{id: uint64(i + 1), store: newStore(), usesBytes: usesBytes, async: async}
		must(t, m.store.ApplySnapshot(membership(1, 2, 3, 4)))
		c := testConfig(m.id, m.store)
		c.AsyncStorageWrites = async
		node, err := NewRawNode(c)
		must(t, err)
		t.Cleanup(node.Close)
		m.node, g.members = node, append(g.members, m)
	}
	m := &wired{id: 4, store: upstream.NewMemoryStorage(), usesBytes: never}
	must(t, m.store.ApplySnapshot(membership(1, 2, 3, 4)))
	node, err := upstream.NewRawNode(&upstream.Config{ID: 4, ElectionTick: 10, HeartbeatTick: 1,
		Storage: m.store, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256, Logger: discard})
	must(t, err)
	m.node, g.members = node, append(g.members, m)
	return g
}

func (g *mixedGroup) settle() {
	for busy := true; busy; {
		busy = false
		for _, m := range g.members {
			for ; len(m.inbox) > 0; m.inbox, busy = m.inbox[1:], true {
				g.step(m, m.inbox[0])
			}
			for ; m.node.HasReady(); busy = true {
				g.handle(m)
			}
		}
	}
}

func (g *mixedGroup) step(m *wired, data []byte) {
	if message := new(pb.Message); m.usesBytes() {
		must(g.t, m.node.(*RawNode).StepEncoded(data))
	} else {
		must(g.t, proto.Unmarshal(data, message))
		must(g.t, m.node.Step(message))
	}
	clear(data) // A transport reuses its buffer.
}

func (g *mixedGroup) send(from *wired, messages ...EncodedMessage) {
	for _, message := range messages {
		decoded := new(pb.Message)
		must(g.t, proto.Unmarshal(message.Data, decoded))
		if message.To != decoded.GetTo() || message.IsSnapshot != (decoded.Snapshot != nil) {
			g.t.Fatalf("%+v does not describe %v", message, decoded)
		}
		if message.IsSnapshot {
			g.snapshots++
		}
		if to := g.members[message.To-1]; !to.isCutOff && !from.isCutOff {
			to.inbox = append(to.inbox, append(message.Data, 0xff)[:len(message.Data)])
		}
	}
}

func (g *mixedGroup) handle(m *wired) {
	var rd EncodedReady
	if m.usesBytes() {
		rd = m.node.(*RawNode).ReadyEncoded()
	} else {
		rd.Ready = m.node.Ready()
	}
	g.send(m, rd.Outgoing...)
	if !IsEmptySnap(rd.Snapshot) {
		must(g.t, m.store.ApplySnapshot(rd.Snapshot))
		m.applied = strings.Fields(string(rd.Snapshot.Data))
	}
	must(g.t, m.store.Append(rd.Entries))
	if !IsEmptyHardState(rd.HardState) {
		must(g.t, m.store.SetHardState(rd.HardState))
	}
	g.send(m, rd.OutgoingAfterSync...)
	for _, e := range rd.CommittedEntries {
		m.applied, m.index = append(m.applied, strings.Fields(string(e.Data))...), e.GetIndex()
	}
	for _, read := range rd.ReadStates {
		m.reads = append(m.reads, string(read.RequestCtx))
	}
	g.dispatch(m, rd.Messages)
	if !m.async {
		m.node.Advance(rd.Ready)
	}
}

// dispatch delivers messages that are not encoded, and the responses of the storage threads.
func (g *mixedGroup) dispatch(m *wired, messages []*pb.Message) {
	for _, message := range messages {
		switch to := message.GetTo(); {
		case IsLocalMsgTarget(to):
			g.dispatch(m, message.Responses)
		case to == m.id:
			must(g.t, m.node.Step(message))
		default:
			g.send(m, EncodedMessage{to, marshal(message), message.GetType() == pb.MsgSnap})
		}
	}
}

func (g *mixedGroup) wantApplied(want ...string) {
	g.t.Helper()
	for _, m := range g.members {
		if !slices.Equal(m.applied, want) {
			g.t.Fatalf("member %d applied %.20q, want %.20q", m.id, m.applied, want)
		}
	}
}

func TestMixedGroupReplicatesAndReadsUnderEachLeader(t *testing.T) {
	withEachStore(t, func(t *testing.T, newStore func() store, async bool) {
		g := newMixedGroup(t, newStore, async)
		var want []string
		for _, leader := range append(g.members, g.members[0]) {
			must(t, leader.node.Campaign())
			g.settle()
			for _, m := range g.members {
				// Member 2 proposes an entry that is large enough to be decoded in Go.
				word := fmt.Sprint(leader.id, "/", m.id)
				if m.id == 2 {
					word += strings.Repeat("x", 140<<10)
				}
				want, m.reads = append(want, word), nil
				must(t, m.node.Propose([]byte(word)))
				m.node.ReadIndex([]byte(word[:3]))
				g.settle()
				if !slices.Equal(m.reads, []string{word[:3]}) {
					t.Fatalf("member %d has the reads %q", m.id, m.reads)
				}
			}
		}
		g.wantApplied(want...)
	})
}

// Member 1 leads and then loses its entry. As the leader again, it must send its successor's entry.
func TestBytesOverwriteAnEntryThatIsKeptInGo(t *testing.T) {
	withEachStore(t, func(t *testing.T, newStore func() store, async bool) {
		g := newMixedGroup(t, newStore, async)
		first, second, late := g.members[0], g.members[1], g.members[3]
		must(t, first.node.Campaign())
		g.settle()
		first.isCutOff = true
		must(t, first.node.Propose([]byte("old")))
		must(t, first.node.Propose([]byte("old")))
		must(t, second.node.Campaign())
		g.settle()
		first.isCutOff, late.isCutOff = false, true
		second.node.Tick()
		must(t, second.node.Propose([]byte("new")))
		g.settle()
		late.isCutOff = false
		must(t, first.node.Campaign())
		g.settle()
		g.wantApplied("new")
	})
}

// The replaced entries must not reappear when Go's copy of the log grows again.
func TestBytesOverwriteEntriesBetweenTwoThatAreKeptInGo(t *testing.T) {
	g := newGroup(t, 2, nil)
	n := g.members[1]
	must(t, n.Step(appended(1, 0, 0, "a", "b")))
	g.handle(n)
	must(t, n.StepEncoded(marshal(appended(2, 1, 1, "B"))))
	g.handle(n)
	last := appended(2, 2, 2, "c")
	last.Commit = ref(uint64(3))
	must(t, n.Step(last))
	g.handle(n)
	want, stored := []string{"a", "B", "c"}, texts(t, n.storage)
	if !slices.Equal(stored, want) || !slices.Equal(n.applied, want) {
		t.Fatalf("stored %q and applied %q, want %q", stored, n.applied, want)
	}
}

func TestLateMemberGetsAnEncodedSnapshot(t *testing.T) {
	withEachStore(t, func(t *testing.T, newStore func() store, async bool) {
		g := newMixedGroup(t, newStore, async)
		leader, late := g.members[0], g.members[1]
		late.isCutOff = true
		must(t, leader.node.Campaign())
		g.settle()
		must(t, leader.node.Propose([]byte("a")))
		g.settle()
		members := membership(1, 2, 3, 4).Metadata.ConfState
		_, err := leader.store.CreateSnapshot(leader.index, members, []byte("a"))
		must(t, errors.Join(err, leader.store.Compact(leader.index)))
		late.isCutOff = false
		leader.node.Tick()
		g.settle()
		g.wantApplied("a")
		if g.snapshots != 1 {
			t.Fatalf("%d snapshots were sent, want 1", g.snapshots)
		}
	})
}

func from2(kind pb.MessageType, term uint64, entries ...*pb.Entry) []byte {
	return marshal(&pb.Message{Type: &kind, From: ref(uint64(2)), To: ref(uint64(1)), Term: &term,
		Entries: entries})
}

// The test's nodes do not set VotesWaitForSync.
func TestVotesAndAcknowledgementsWaitForTheSync(t *testing.T) {
	for name, act := range map[string]func(*RawNode) error{
		"vote request": (*RawNode).Campaign,
		"vote":         func(n *RawNode) error { return n.StepEncoded(from2(pb.MsgVote, 1)) },
		"acknowledgement": func(n *RawNode) error {
			return n.StepEncoded(from2(pb.MsgApp, 1, entry(1, 1, "a")))
		},
	} {
		for _, async := range []bool{false, true} {
			n := newGroup(t, 2, func(c *Config) { c.AsyncStorageWrites = async }).members[1]
			must(t, act(n.RawNode))
			rd := n.ReadyEncoded()
			waits := len(rd.OutgoingAfterSync) == 1 && len(rd.Messages) == 0
			if async {
				waits = len(rd.OutgoingAfterSync) == 0 && len(rd.Messages) == 1 &&
					slices.ContainsFunc(rd.Messages[0].Responses,
						func(m *pb.Message) bool { return m.GetTo() == 2 })
			}
			if len(rd.Outgoing) > 0 || !waits {
				t.Errorf("%s, async %v: %+v", name, async, rd)
			}
		}
	}
}

func TestLeadersAppendsLeaveBeforeTheSyncInOneAllocation(t *testing.T) {
	g := newGroup(t, 3, nil)
	leader := g.members[1]
	must(t, leader.Campaign())
	g.settle()
	must(t, leader.ProposeMany([][]byte{[]byte("a"), nil, bytes.Repeat([]byte("b"), 300)}))
	rd := leader.ReadyEncoded()
	if len(rd.Outgoing) != 2 || len(rd.OutgoingAfterSync)+len(rd.Messages) > 0 {
		t.Fatalf("%+v", rd)
	}
	first, second := rd.Outgoing[0].Data, rd.Outgoing[1].Data
	if cap(first) != len(first) || address(second)-address(first) != uintptr(len(first)) {
		t.Fatalf("%d of %d bytes at %p, then %p", len(first), cap(first), first, second)
	}
}

func address(data []byte) uintptr { return reflect.ValueOf(data).Pointer() }

func startEncoded(t *testing.T, id uint64, voters ...uint64) (EncodedNode, *MemoryStorage) {
	storage := NewMemoryStorage()
	must(t, storage.ApplySnapshot(membership(voters...)))
	n := RestartNode(testConfig(id, storage)).(EncodedNode)
	t.Cleanup(n.Stop)
	return n, storage
}

func TestInvalidAndLocalBytesAreRefused(t *testing.T) {
	raw := newGroup(t, 2, func(c *Config) { c.AsyncStorageWrites = true }).members[1]
	node, _ := startEncoded(t, 1, 1, 2)
	large := from2(pb.MsgApp, 1, entry(1, 1, strings.Repeat("x", 140<<10)))
	proposal := from2(pb.MsgProp, 0, entry(0, 0, "a"))
	invalid := [][]byte{nil, []byte("no message"), large[:len(large)-1], proposal[:len(proposal)-1],
		bytes.Repeat([]byte{0xff}, len(large)), from2(pb.MsgHeartbeat, 0)}
	local := [][]byte{from2(pb.MsgHup, 0), marshal(&pb.Message{
		Type: pb.MsgStorageAppendResp.Enum(), From: ref(LocalAppendThread), To: ref(uint64(1))})}
	for _, step := range []func([]byte) error{
		raw.StepEncoded, func(data []byte) error { return node.StepEncoded(t.Context(), data) },
	} {
		for _, data := range invalid {
			if err := step(data); !errors.As(err, new(*RefusedError)) {
				t.Errorf("%.20q: %v", data, err)
			}
		}
		for _, data := range local {
			if err := step(data); err != ErrStepLocalMsg {
				t.Errorf("%q: %v", data, err)
			}
		}
	}
	if raw.HasReady() {
		t.Errorf("a refused message had an effect: %s", DescribeReady(raw.Ready(), nil))
	}
}

func TestNodeOffersAReadyOnceInEitherForm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, storage := startEncoded(t, 1, 1, 2)
		must(t, n.Campaign(t.Context()))
		synctest.Wait() // The Ready is built before the node learns of the second form.
		rd := <-n.ReadyEncoded()
		if _, again := offered(n); again || len(rd.Outgoing) > 0 || len(rd.OutgoingAfterSync) != 1 {
			t.Fatalf("offered again: %v; %+v", again, rd)
		}
		must(t, storage.SetHardState(rd.HardState))
		n.Advance()
		synctest.Wait()
		must(t, n.StepEncoded(t.Context(), from2(pb.MsgHeartbeat, 2)))
		if plain, _ := offered(n); len(plain.Messages) != 1 {
			t.Fatalf("want a response: %s", DescribeReady(plain, nil))
		}
	})
}

func TestEncodedProposalWaitsForALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := startEncoded(t, 1, 1, 2)
		proposal := from2(pb.MsgProp, 0, entry(0, 0, "a"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := n.StepEncoded(ctx, proposal); err != context.DeadlineExceeded {
			t.Fatal(err)
		}
		must(t, n.StepEncoded(t.Context(), from2(pb.MsgHeartbeat, 1)))
		must(t, n.StepEncoded(t.Context(), proposal))
	})
}

func TestBytesDoNotOvertakeAnEarlierStep(t *testing.T) {
	for range 20 {
		n, _ := startEncoded(t, 1, 1, 2)
		heartbeat := &pb.Message{
			Type: pb.MsgHeartbeat.Enum(), From: ref(uint64(2)), To: ref(uint64(1)),
			Term: ref(uint64(5)),
		}
		must(t, n.Step(t.Context(), heartbeat))
		// If the earlier term came first, the node would append this entry.
		must(t, n.StepEncoded(t.Context(), from2(pb.MsgApp, 4, entry(1, 4, "stale"))))
		if rd := <-n.ReadyEncoded(); len(rd.Entries) > 0 {
			t.Fatalf("the node appended %v", rd.Entries)
		}
		n.Stop()
	}
}

func TestStoppedNodeRefusesBytes(t *testing.T) {
	stopped, _ := startEncoded(t, 1, 1, 2)
	stopped.Stop()
	for _, n := range []EncodedNode{stopped, RestartNode(&Config{Logger: discard}).(EncodedNode)} {
		n.ReadyEncoded()
		if err := n.StepEncoded(t.Context(), from2(pb.MsgHeartbeat, 1)); err != ErrStopped {
			t.Error(err)
		}
	}
}

func TestNodesReplicateConcurrentProposalsAsBytes(t *testing.T) {
	const each = 30
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var nodes [3]EncodedNode
	var storages [3]*MemoryStorage
	for i := range nodes {
		nodes[i], storages[i] = startEncoded(t, uint64(i+1), 1, 2, 3)
	}
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	send := func(messages []EncodedMessage) {
		for _, m := range messages {
			running.Go(func() { _ = nodes[m.To-1].StepEncoded(ctx, m.Data); clear(m.Data) })
		}
	}
	finished := make(chan int, len(nodes))
	for i, n := range nodes {
		running.Go(func() {
			for applied, ticks := 0, time.Tick(5*time.Millisecond); ctx.Err() == nil; {
				select {
				case <-ticks:
					nodes[0].Tick() // Only this node campaigns.
				case rd := <-n.ReadyEncoded():
					send(rd.Outgoing)
					_ = storages[i].Append(rd.Entries)
					if rd.HardState != nil {
						_ = storages[i].SetHardState(rd.HardState)
					}
					send(rd.OutgoingAfterSync)
					for _, e := range rd.CommittedEntries {
						if string(e.Data) != "word" {
							continue
						}
						if applied++; applied == each*len(nodes) {
							finished <- i
						}
					}
					n.Advance()
				}
			}
		})
		running.Go(func() {
			for range each {
				_ = n.Propose(ctx, []byte("word"))
			}
		})
	}
	for range nodes {
		select {
		case <-finished:
		case <-ctx.Done():
			t.Fatal("not all proposals were applied")
		}
	}
}
