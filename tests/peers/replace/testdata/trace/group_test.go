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
	// reads counts the ReadIndex calls so far. readTerm is the term of the last call, or zero once
	// that call is answered.
	reads    int
	readTerm uint64
	// If true, membership changes may remove voters and use joint consensus. If false, changes only
	// add voters, and the test also makes reads and leadership transfers.
	//
	// Differs from etcd's raft: raftcore acts sooner in two situations. First, removing a voter can
	// shrink the quorum. raftcore then immediately answers the reads that the smaller quorum has
	// confirmed. Second, a leadership transfer can fail during a joint membership. raftcore's
	// leader then immediately ends the joint phase. To avoid both, one run never combines removals
	// with reads or transfers.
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
		// Differs: unlike etcd's raft, raftcore does not count zero-valued fields in an
		// entry's size. With a size limit, the two libraries could split entries into messages
		// differently. So the test uses only the limits 0 (one entry per message) and unlimited
		// (all entries in one message).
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
	// Differs: unlike etcd's raft, raftcore skips a membership change if a newer snapshot arrives
	// before the change is applied. To avoid that case, drop the snapshot while the receiver may
	// have entries to apply.
	if isSnapshot && (to.outstanding != nil || len(to.applies) > 0) {
		isLost = true
	}
	// Differs between the libraries: if a snapshot's membership omits the receiver, etcd's raft
	// sends the snapshot again, but raftcore does not. So the test drops such snapshots.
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

// tick advances a member's clock. Only a leader gets a real Tick. On other members, Tick could
// start an election at a time that is not reproducible, because etcd's raft cannot be given a seed
// for its election timeouts.
func (m *member) tick() {
	m.show("Tick")
	// Differs: unlike a leader in etcd's raft, raftcore's leader steps down if its append thread
	// hangs. So complete the pending writes before each tick.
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

// Differs between the libraries: a proposed membership change can be dropped for exceeding
// MaxUncommittedEntriesSize. etcd's raft still treats the dropped change as pending, but raftcore
// does not. So the test proposes membership changes only when that limit is off.
func (g *group) mayChange() bool { return g.config.MaxUncommittedEntriesSize == 0 }

// randomChange returns a random membership change. It never affects member 1, so one voter always
// remains.
//
// Differs: unlike raftcore, etcd's raft accepts a membership change that removes all voters, and
// panics when the change is applied.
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
	// Differs from etcd's raft 3.6: raftcore handles overlapping reads as 3.7 does. A heartbeat
	// response also confirms all earlier reads, and a repeated request counts as a new read. So
	// reads must not overlap in a comparison with 3.6. Wait until the previous read is answered, or
	// its term has ended.
	term := number(m.Status().HardState, "Term")
	if !m.mayRead() || is36 && term <= g.readTerm {
		return
	}
	g.reads, g.readTerm = g.reads+1, term
	m.show("ReadIndex", g.reads)
	m.ReadIndex(fmt.Append(nil, g.reads))
}

func (g *group) isLastRead(request []byte) bool { return string(request) == fmt.Sprint(g.reads) }

// stepOwn calls Step with a message that the application built itself, rather than received from a
// peer.
func (g *group) stepOwn(m *member) {
	from := pick(g.r, raft.None, m.id)
	entries := []entry{
		newEntry(0, 0, pb.EntryNormal, payload(g.r)), newEntry(0, 0, pb.EntryNormal, payload(g.r)),
	}
	// Differs: unlike etcd's raft, a raftcore follower forwards a membership change separately from
	// other entries. So the test mixes normal entries and a membership change in one proposal only
	// if the member is the leader.
	if m.leads() && g.mayChange() && g.r.IntN(2) == 0 {
		kind, data, err := pb.MarshalConfChange(g.randomChange())
		check(err)
		entries = append(entries, newEntry(0, 0, kind, data))
	}
	own := pick(g.r, newMessage(pb.MsgProp, from, m.id, 0, 0, entries...),
		newMessage(pb.MsgProp, from, raft.None, 0, 0, entries...),
		newMessage(pb.MsgHup, from, m.id, 0, 0),
		newMessage(pb.MsgAppResp, groupSize+1, m.id, 1, 0))
	m.show("Step of a locally built message", own, m.Step(overTheWire(own)))
}
