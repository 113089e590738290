package raft

// With a storage of the application's own, payloads stay in Go too. These tests check that the node
// shares no memory that the application or the storage may reuse, and that it releases its copies.

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"weak"

	upstream "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// thrifty is a storage that behaves like one on disk: it copies what it stores, returns at most two
// entries, and overwrites them at its next read.
type thrifty struct {
	*upstream.MemoryStorage
	t        *testing.T
	returned []*pb.Entry
	// If it is set, fault is called before each read.
	fault func() error
}

func (s *thrifty) Append(entries []*pb.Entry) error {
	return s.MemoryStorage.Append(deepCopy(entries))
}

func (s *thrifty) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	if last, _ := s.LastIndex(); hi > last+1 {
		s.t.Errorf("a read below %d, but the storage ends at %d", hi, last)
	}
	if s.fault != nil {
		if err := s.fault(); err != nil {
			return nil, err
		}
	}
	overwrite(s.returned)
	entries, err := s.MemoryStorage.Entries(lo, min(hi, lo+2), maxSize)
	s.returned = deepCopy(entries)
	return s.returned, err
}

func deepCopy(entries []*pb.Entry) []*pb.Entry {
	return proto.CloneOf(&pb.Message{Entries: entries}).Entries
}

// overwrite destroys entries as a program does that reuses their memory.
func overwrite(entries []*pb.Entry) {
	for _, e := range entries {
		clear(e.Data)
		if e.Index != nil {
			*e.Index, *e.Term = 0, 0
		}
	}
	clear(entries)
}

// ownMember is a member of three on a thrifty storage. It overwrites what it passes to its node.
type ownMember struct {
	*RawNode
	storage *thrifty
	applied []string
	// The messages to other members, as copies, and to the storage threads.
	sent, appends, applies []*pb.Message
}

func newOwnMember(t *testing.T, id uint64, async bool, change func(*Config)) *ownMember {
	m := &ownMember{storage: &thrifty{MemoryStorage: upstream.NewMemoryStorage(), t: t}}
	must(t, m.storage.ApplySnapshot(membership(1, 2, 3)))
	c := testConfig(id, m.storage)
	c.AsyncStorageWrites = async
	if change != nil {
		change(c)
	}
	var err error
	m.RawNode, err = NewRawNode(c)
	must(t, err)
	t.Cleanup(m.Close)
	return m
}

func withBothWrites(t *testing.T, test func(t *testing.T, async bool)) {
	for _, async := range []bool{false, true} {
		t.Run(fmt.Sprint("async=", async), func(t *testing.T) { test(t, async) })
	}
}

func (m *ownMember) propose(texts ...string) error {
	var payloads [][]byte
	for _, text := range texts {
		payloads = append(payloads, []byte(text))
		defer clear(payloads[len(payloads)-1])
	}
	if len(payloads) == 1 {
		return m.Propose(payloads[0])
	}
	return m.ProposeMany(payloads)
}

func (m *ownMember) receive(message *pb.Message) {
	must(m.storage.t, m.Step(message))
	overwrite(message.Entries)
}

// take takes a Ready. With asynchronous writes it leaves the work to the method work.
func (m *ownMember) take() {
	rd := m.Ready()
	if !m.async {
		m.save(rd.Snapshot, rd.Entries, rd.HardState)
	}
	m.send(rd.Messages)
	if !m.async {
		m.apply(rd.CommittedEntries)
		m.Advance(rd)
	}
	must(m.storage.t, m.Err())
}

func (m *ownMember) save(snapshot *pb.Snapshot, entries []*pb.Entry, hard *pb.HardState) {
	if !IsEmptySnap(snapshot) {
		must(m.storage.t, m.storage.ApplySnapshot(snapshot))
	}
	must(m.storage.t, m.storage.Append(entries))
	if !IsEmptyHardState(hard) {
		must(m.storage.t, m.storage.SetHardState(hard))
	}
}

func (m *ownMember) send(messages []*pb.Message) {
	for _, message := range messages {
		switch message.GetTo() {
		case LocalAppendThread:
			m.appends = append(m.appends, message)
		case LocalApplyThread:
			m.applies = append(m.applies, message)
		case m.id:
			must(m.storage.t, m.Step(message))
		default:
			m.sent = append(m.sent, proto.CloneOf(message))
		}
	}
}

func (m *ownMember) apply(entries []*pb.Entry) {
	m.applied = append(m.applied, payloadsOf(entries)...)
}

// work does the oldest work of a storage thread, if there is any.
func (m *ownMember) work(queue *[]*pb.Message) {
	if len(*queue) == 0 {
		return
	}
	w := (*queue)[0]
	*queue = slices.Delete(*queue, 0, 1)
	if w.GetTo() == LocalAppendThread {
		m.save(w.Snapshot, w.Entries, &pb.HardState{Term: w.Term, Vote: w.Vote, Commit: w.Commit})
	} else {
		m.apply(w.Entries)
	}
	m.send(w.Responses)
}

func (m *ownMember) settle() {
	for m.HasReady() || len(m.appends)+len(m.applies) > 0 {
		m.take()
		m.work(&m.appends)
		m.work(&m.applies)
	}
}

// lead makes member 1 the leader of term 1, with its empty entry committed by member 2.
func (m *ownMember) lead() *ownMember {
	must(m.storage.t, m.Campaign())
	m.settle()
	m.receive(answer(pb.MsgVoteResp, 2, 0))
	m.receive(answer(pb.MsgAppResp, 2, 1))
	m.settle()
	m.sent = nil
	return m
}

func answer(kind pb.MessageType, from, index uint64) *pb.Message {
	return &pb.Message{Type: &kind, From: &from, To: ref(uint64(1)), Term: ref(uint64(1)),
		Index: &index}
}

func payloadsOf(entries []*pb.Entry) (texts []string) {
	for _, e := range entries {
		if len(e.Data) > 0 {
			texts = append(texts, string(e.Data))
		}
	}
	return texts
}

func (m *ownMember) sentTo(id uint64) (texts []string) {
	for _, message := range m.sent {
		if message.GetTo() == id {
			texts = append(texts, payloadsOf(message.Entries)...)
		}
	}
	return texts
}

func wantTexts(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s %q, want %q", what, got, want)
	}
}

func TestProgramWithItsOwnStorageMayReuseAProposedBuffer(t *testing.T) {
	withBothWrites(t, func(t *testing.T, async bool) {
		m := newOwnMember(t, 1, async, nil).lead()
		must(t, m.propose("a"))
		must(t, m.propose("bb", "", "c"))
		m.receive(&pb.Message{Type: pb.MsgProp.Enum(), Entries: []*pb.Entry{{Data: []byte("d")}}})
		m.receive(answer(pb.MsgAppResp, 2, 6))
		m.settle()
		wantTexts(t, "sent", m.sentTo(2), "a", "bb", "c", "d")
		wantTexts(t, "applied", m.applied, "a", "bb", "c", "d")
	})
}

func TestProgramWithItsOwnStorageMayReuseAMessageThatItsNodeHasHandled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &thrifty{MemoryStorage: upstream.NewMemoryStorage(), t: t}
		must(t, s.ApplySnapshot(membership(1, 2, 3)))
		n := RestartNode(testConfig(1, s))
		defer n.Stop()
		first, second := appended(1, 0, 0, "a"), appended(1, 1, 1, "b")
		must(t, n.Step(t.Context(), first))
		must(t, s.Append((<-n.Ready()).Entries))
		n.Advance()
		overwrite(first.Entries)
		second.Commit = ref(uint64(1))
		must(t, n.Step(t.Context(), second))
		if applied := (<-n.Ready()).CommittedEntries; len(applied) != 1 ||
			string(applied[0].Data) != "a" {
			t.Errorf("applied %v", applied)
		}
	})
}

func TestProgramWithItsOwnStorageMayReuseASteppedMessage(t *testing.T) {
	withBothWrites(t, func(t *testing.T, async bool) {
		m, large := newOwnMember(t, 1, async, nil), bytes.Repeat([]byte("d"), 256<<10)
		m.receive(appended(1, 0, 0, "a", "b"))
		second, last := appended(1, 1, 2, "c"), appended(1, 1, 3, string(large))
		must(t, errors.Join(m.StepMany([]*pb.Message{second})...))
		overwrite(second.Entries)
		last.Commit = ref(uint64(4))
		encoded := marshal(last)
		must(t, m.StepEncoded(encoded))
		clear(encoded)
		m.settle()
		if !slices.Equal(m.applied, []string{"a", "b", "c", string(large)}) {
			t.Errorf("applied %.8q", m.applied)
		}
	})
}

// afterALateAnswer returns a leader with committed entries that member 3 lacks. Member 3 has
// answered while they were being applied, so the library has built an append from them.
func afterALateAnswer(t *testing.T, async bool) *ownMember {
	m := newOwnMember(t, 1, async, nil).lead()
	must(t, m.propose("a", "b", "c", "d", "e"))
	m.settle()
	m.receive(answer(pb.MsgAppResp, 2, 6))
	rd := m.Ready()
	m.receive(answer(pb.MsgAppResp, 3, 1))
	if !async {
		m.Advance(rd)
	}
	overwrite(slices.Clone(rd.CommittedEntries))
	m.sent = nil
	return m
}

func TestAppendOfAppliedEntriesHasCopiesOfTheStoredPayloads(t *testing.T) {
	withBothWrites(t, func(t *testing.T, async bool) {
		m := afterALateAnswer(t, async)
		m.take()
		wantTexts(t, "sent", m.sentTo(3), "a", "b", "c", "d", "e")
	})
}

func TestAppendThatTheStorageCannotFillIsDroppedAndSentLater(t *testing.T) {
	for name, fault := range map[string]func(*ownMember) error{
		"error":   func(*ownMember) error { return errors.New("the disk is on fire") },
		"panic":   func(*ownMember) error { panic("the disk is on fire") },
		"reentry": func(m *ownMember) error { return m.Campaign() },
	} {
		m := afterALateAnswer(t, false)
		m.storage.fault = func() error { return fault(m) }
		m.take()
		wantTexts(t, name+": sent", m.sentTo(3))
		m.storage.fault = nil
		m.ReportUnreachable(3)
		m.receive(answer(pb.MsgHeartbeatResp, 3, 0))
		m.settle()
		wantTexts(t, name+": sent later", m.sentTo(3), "a", "b")
	}
}

func TestAppendOfOverwrittenEntriesIsDroppedWithoutAReadBeyondTheStorage(t *testing.T) {
	withBothWrites(t, func(t *testing.T, async bool) {
		m := newOwnMember(t, 1, async, nil).lead()
		must(t, m.propose("a", "b"))
		m.receive(appended(2, 1, 1, "A"))
		m.settle()
		wantTexts(t, "sent", m.sentTo(2))
	})
}

func TestNodeWithItsOwnStorageReleasesPayloads(t *testing.T) {
	for name, end := range map[string]func(m *ownMember){
		"applied":     func(m *ownMember) { m.receive(answer(pb.MsgAppResp, 2, 2)) },
		"overwritten": func(m *ownMember) { m.receive(appended(2, 1, 1, "A")) },
		"closed":      func(m *ownMember) { m.Close() },
		"replaced by a snapshot": func(m *ownMember) {
			message := appended(2, 0, 0)
			message.Type, message.Snapshot = pb.MsgSnap.Enum(), snapshotAt(9, 2, 1, 2, 3)
			m.receive(message)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withBothWrites(t, func(t *testing.T, async bool) {
				m := newOwnMember(t, 1, async, nil).lead()
				must(t, m.Propose(make([]byte, 1000)))
				rd := m.Ready()
				payload := weak.Make(&rd.Entries[0].Data[0])
				m.save(nil, rd.Entries, nil)
				if m.send(rd.Messages); !async {
					m.Advance(rd)
				}
				m.settle()
				end(m)
				m.settle()
				if runtime.GC(); payload.Value() != nil {
					t.Error("the node still refers to the payload")
				}
				runtime.KeepAlive(m)
			})
		})
	}
}

// Three members lose, repeat and reorder messages, change leaders, and delay their storage threads.
func TestMembersWithTheirOwnStorageApplyTheProposedPayloads(t *testing.T) {
	withBothWrites(t, func(t *testing.T, async bool) {
		total := 0
		for seed := range uint64(20) {
			total += runOwnMembers(t, seed, async)
		}
		if total < 1000 {
			t.Errorf("only %d payloads were applied", total)
		}
	})
}

// runOwnMembers returns the number of applied payloads.
func runOwnMembers(t *testing.T, seed uint64, async bool) int {
	random, proposed := rand.New(rand.NewPCG(seed, 0)), map[string]bool{}
	var members []*ownMember
	for id := range uint64(3) {
		members = append(members, newOwnMember(t, id+1, async, func(c *Config) {
			c.MaxInflightMsgs, c.MaxSizePerMsg = 1+int(seed%4), 64<<(seed%5)
		}))
	}
	for step := range 4000 {
		m := members[random.IntN(3)]
		switch choice := random.IntN(200); {
		case choice < 1:
			_ = m.Campaign()
		case choice < 10:
			m.Tick()
		case choice < 25:
			texts := []string{fmt.Sprint(step), fmt.Sprint(-step)}[:1+random.IntN(2)]
			for _, text := range texts {
				proposed[text] = true
			}
			_ = m.propose(texts...)
		case choice < 60:
			m.take()
		case choice < 85:
			m.work(&m.appends)
		case choice < 100:
			m.work(&m.applies)
		case len(m.sent) > 0:
			at := random.IntN(min(len(m.sent), 2))
			message := proto.CloneOf(m.sent[at])
			if choice >= 105 {
				m.sent = slices.Delete(m.sent, at, at+1)
			}
			if to := members[message.GetTo()-1]; choice < 180 {
				_ = to.Step(message) // A forwarded proposal may be dropped.
				overwrite(message.Entries)
			} else if choice < 195 {
				_ = to.StepEncoded(marshal(message))
			}
		}
	}
	longest := slices.MaxFunc(members, func(a, b *ownMember) int {
		return cmp.Compare(len(a.applied), len(b.applied))
	}).applied
	for _, m := range members {
		wantTexts(t, fmt.Sprint("seed ", seed, ": applied"), m.applied, longest[:len(m.applied)]...)
	}
	if at := slices.IndexFunc(longest, func(text string) bool { return !proposed[text] }); at >= 0 {
		t.Errorf("seed %d: nobody has proposed %q", seed, longest[at])
	}
	return len(longest)
}

// A payload that went through the library would be allocated in Ready, as a second copy.
func TestProposalIsCopiedOnceAndInGo(t *testing.T) {
	withBothWrites(t, func(t *testing.T, async bool) {
		m := newOwnMember(t, 1, async, nil).lead()
		const size = 1 << 20
		payload := make([]byte, size)
		proposing := allocated(func() { must(t, m.Propose(payload)) })
		taking := allocated(func() { m.Ready() })
		if proposing/size != 1 || taking/size != 0 {
			t.Errorf("Propose allocated %d bytes and Ready %d, want one payload and none",
				proposing, taking)
		}
	})
}

func allocated(act func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	act()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}
