package trace

// A group of up to five members on a network that loses, repeats and reorders messages.

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

const groupSize = 5

type group struct {
	r       *rand.Rand
	config  raft.Config
	start   starter
	members []*member
	network []message
	// The number of reads, and the term of the last read while it is pending.
	reads    int
	readTerm uint64
	// Whether membership changes remove voters and are joint. Otherwise the group has reads and
	// leadership transfers.
	//
	// Differs: in raftcore, a change to a smaller quorum immediately answers the reads that the new
	// quorum confirms, and a leader leaves a joint membership as soon as a transfer has failed.
	shrinks bool
}

func groupCalls(r *rand.Rand, start starter) {
	g := &group{r: r, config: randomConfig(r), start: start, shrinks: r.IntN(2) == 0}
	voters := pick[uint64](r, 3, 4)
	if g.shrinks {
		voters = pick[uint64](r, 1, 2, 3)
	}
	var peers []raft.Peer
	for id := range voters {
		peers = append(peers, raft.Peer{ID: id + 1, Context: payload(r)})
	}
	for id := range uint64(groupSize) {
		m := &member{group: g, id: id + 1, storage: raft.NewMemoryStorage()}
		g.members = append(g.members, m)
		if int(id) < len(peers) {
			m.start(peers)
		} else {
			m.start(nil)
		}
		m.ready()
		m.write()
	}
	for range 3000 {
		m := pick(r, g.members...)
		switch n := r.IntN(100); {
		case n < 35:
			g.deliver()
		case n < 80:
			g.work(m)
		default:
			g.call(m)
		}
	}
	for _, m := range g.members {
		m.showStatus()
		showStorage(m.storage)
		m.stop()
	}
}

func randomConfig(r *rand.Rand) raft.Config {
	often := func() bool { return r.IntN(2) == 0 }
	rarely := func() bool { return r.IntN(6) == 0 }
	c := raft.Config{
		ElectionTick: 10, HeartbeatTick: 1 + r.IntN(2), Logger: quiet,
		// Differs: raftcore's entry size does not count zero fields. With these size limits, a
		// batch has one entry or all entries in both libraries.
		MaxSizePerMsg:             pick[uint64](r, 0, math.MaxUint64),
		MaxInflightMsgs:           pick(r, 1, 3, 256),
		MaxUncommittedEntriesSize: pick[uint64](r, 0, 0, 0, 30),
		CheckQuorum:               often(), PreVote: often(), AsyncStorageWrites: often(),
		StepDownOnRemoval: often(), DisableProposalForwarding: rarely(),
	}
	if c.MaxSizePerMsg == 0 {
		c.MaxInflightBytes = pick[uint64](r, 0, 15)
		c.MaxCommittedSizePerReady = math.MaxUint64
	}
	if c.CheckQuorum && rarely() {
		c.ReadOnlyOption = raft.ReadOnlyLeaseBased
	}
	return c
}

func (g *group) send(m message) { g.network = append(g.network, withoutCommitHints(m)) }

// deliver takes a message from the network, mostly the oldest one.
func (g *group) deliver() {
	if len(g.network) == 0 {
		return
	}
	at := pick(g.r, 0, 0, 0, g.r.IntN(len(g.network)))
	sent := g.network[at]
	if g.r.IntN(30) != 0 || is36 && number(sent, "Type") == uint64(pb.MsgReadIndex) {
		g.network = slices.Delete(g.network, at, at+1)
	}
	from, to := g.members[number(sent, "From")-1], g.members[number(sent, "To")-1]
	isSnapshot, isLost := number(sent, "Type") == uint64(pb.MsgSnap), g.r.IntN(20) == 0
	// Differs: raftcore skips a membership change that a snapshot has overtaken.
	if isSnapshot && (to.outstanding != nil || len(to.applies) > 0) {
		isLost = true
	}
	// Differs: raftcore's leader does not resend a snapshot whose membership lacks the receiver.
	if isSnapshot && !isIn(membersOf(snapshotOf(sent)), to.id) {
		isLost = true
	}
	switch pb.MessageType(number(sent, "Type")) {
	case pb.MsgProp:
		isLost = isLost || !to.mayPropose()
	case pb.MsgReadIndex:
		isLost = isLost || !to.mayRead() || is36 && !g.isLastRead(sent.Entries[0].Data)
	}
	if !isLost {
		to.show("Step", shown(sent), to.Step(overTheWire(sent)))
		to.settle()
	}
	switch {
	case isSnapshot && isLost:
		from.ReportSnapshot(to.id, raft.SnapshotFailure)
	case isSnapshot:
		from.ReportSnapshot(to.id, raft.SnapshotFinish)
	case isLost && from != to:
		from.ReportUnreachable(to.id)
	}
	from.settle()
}

func isIn(cs *pb.ConfState, id uint64) bool {
	return slices.Contains(slices.Concat(cs.Voters, cs.VotersOutgoing, cs.Learners), id)
}

func (g *group) work(m *member) {
	m.ready()
	if g.r.IntN(4) != 0 {
		m.writeOne()
	}
	if g.r.IntN(4) != 0 {
		m.finish()
	}
	m.settle()
}

// call makes one random API call that an application would make, mostly on a leader.
func (g *group) call(m *member) {
	leader := slices.IndexFunc(g.members, (*member).leads)
	if leader >= 0 && g.r.IntN(2) == 0 {
		m = g.members[leader]
	}
	switch n := g.r.IntN(100); {
	case n < 1 || leader < 0 && n < 15:
		m.show("Campaign", m.Campaign())
	case n < 47:
		g.propose(m)
	case n < 67:
		m.tick()
	case n < 75:
		g.read(m)
	case n < 77:
		g.transfer(m)
	case n < 80:
		m.show("ForgetLeader", m.ForgetLeader())
	case n < 86:
		m.compact()
	case n < 87:
		m.stop()
		m.start(nil)
	default:
		m.showStatus()
	}
	m.settle()
}

// tick lets time pass. Only a leader acts on it, because the election timeouts of etcd's raft
// cannot be seeded.
func (m *member) tick() {
	m.show("Tick")
	// Differs: raftcore's leader steps down if its append thread hangs.
	m.write()
	if m.leads() {
		m.Tick()
	} else if rn, ok := m.driver.(rawNode); ok {
		for range 4 {
			//lint:ignore SA1019 It is the only way to let time pass without an election.
			rn.TickQuiesced()
		}
	}
}

// Differs: etcd's raft counts a membership change as pending although the limit on uncommitted
// entries has dropped it.
func (g *group) mayChange() bool { return g.config.MaxUncommittedEntriesSize == 0 }

// randomChange never touches member 1.
//
// Differs: etcd's raft appends a change that leaves no voter, and panics when it is applied.
func (g *group) randomChange() pb.ConfChangeI {
	kind := func() pb.ConfChangeType {
		return pick(g.r, pb.ConfChangeAddNode, pb.ConfChangeAddNode, pb.ConfChangeAddLearnerNode,
			pb.ConfChangeRemoveNode, pb.ConfChangeUpdateNode)
	}
	id := func() uint64 { return 2 + g.r.Uint64N(groupSize-1) }
	if !g.shrinks {
		return newChange(pb.ConfChangeAddNode, id(), payload(g.r))
	}
	switch g.r.IntN(5) {
	case 0:
		return newChangeV2(pb.ConfChangeTransitionAuto)
	case 1:
		return newChangeV2(pb.ConfChangeTransition(g.r.IntN(3)), newSingle(kind(), id()),
			newSingle(kind(), id()))
	}
	return newChange(kind(), id(), payload(g.r))
}

func (g *group) propose(m *member) {
	switch n := g.r.IntN(10); {
	case !m.mayPropose():
	case n < 2 && g.mayChange():
		change := g.randomChange()
		m.show("ProposeConfChange", change, m.ProposeConfChange(change))
	case n < 3:
		g.stepOwn(m)
	default:
		m.show("Propose", m.Propose(payload(g.r)))
	}
}

func (g *group) transfer(m *member) {
	if to := 1 + g.r.Uint64N(groupSize); !g.shrinks {
		m.show("TransferLeader", to)
		m.TransferLeader(to)
	}
}

func (g *group) read(m *member) {
	// Differs: raftcore confirms reads as 3.7 does, where a response covers all earlier reads too,
	// and a repeated request is a new one. So 3.6 gets one read at a time.
	term := number(m.Status().HardState, "Term")
	if !m.mayRead() || is36 && term <= g.readTerm {
		return
	}
	g.reads, g.readTerm = g.reads+1, term
	m.show("ReadIndex", g.reads)
	m.ReadIndex(fmt.Append(nil, g.reads))
}

func (g *group) isLastRead(request []byte) bool { return string(request) == fmt.Sprint(g.reads) }

// stepOwn steps a message that the application has built, and that came from no peer.
func (g *group) stepOwn(m *member) {
	from := pick(g.r, raft.None, m.id)
	entries := []entry{
		newEntry(0, 0, pb.EntryNormal, payload(g.r)), newEntry(0, 0, pb.EntryNormal, payload(g.r)),
	}
	// Differs: raftcore's follower forwards a membership change in a separate message.
	if m.leads() && g.mayChange() && g.r.IntN(2) == 0 {
		kind, data, err := pb.MarshalConfChange(g.randomChange())
		check(err)
		entries = append(entries, newEntry(0, 0, kind, data))
	}
	own := pick(g.r, newMessage(pb.MsgProp, from, m.id, 0, 0, entries...),
		newMessage(pb.MsgProp, from, raft.None, 0, 0, entries...),
		newMessage(pb.MsgHup, from, m.id, 0, 0),
		newMessage(pb.MsgAppResp, groupSize+1, m.id, 1, 0))
	m.show("Step of its own", own, m.Step(overTheWire(own)))
}
