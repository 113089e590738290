package interop

import (
	"bytes"
	"fmt"
	"sort"
)

// Checker checks the rules of Raft while a test runs, and compares all nodes when the test ends.
type Checker struct {
	c *Cluster
	// The leader of each term.
	leaders map[uint64]uint64
	// The entry that was first applied at each index.
	history map[uint64]string
	// The highest commit index of all nodes so far.
	committed uint64
	// The pending reads, each with the lowest read index that would be a correct answer.
	reads map[string]uint64
	// The number of answered reads of each node.
	answered map[uint64]int
	// proposed holds every payload that was proposed. applied gives the log index of each payload
	// that was applied.
	proposed map[string]bool
	applied  map[string]uint64
	// The latest term observed on each node.
	terms map[uint64]uint64
}

func newChecker(c *Cluster) *Checker {
	return &Checker{
		c: c, leaders: map[uint64]uint64{}, history: map[uint64]string{},
		reads: map[string]uint64{}, answered: map[uint64]int{}, proposed: map[string]bool{},
		applied: map[string]uint64{}, terms: map[uint64]uint64{},
	}
}

// observe checks a node's Ready against the rules of Raft.
func (j *Checker) observe(n *Node, r *Ready) {
	s := r.State
	if s.Term < j.terms[n.ID] {
		j.c.Fatalf("node %d went back from term %d to %d", n.ID, j.terms[n.ID], s.Term)
	}
	j.terms[n.ID] = s.Term
	if s.Role == Leader {
		if other, ok := j.leaders[s.Term]; ok && other != n.ID {
			j.c.Fatalf("nodes %d and %d are both leaders in term %d", other, n.ID, s.Term)
		}
		j.leaders[s.Term] = n.ID
	}
	was := n.state
	if was.Role == Leader && s.Role == Leader && was.Term == s.Term && s.Commit > was.Commit {
		if term := n.termAt(r, s.Commit); term != s.Term {
			j.c.Fatalf("node %d, the leader of term %d, advanced its commit index to %d, "+
				"an entry of term %d", n.ID, s.Term, s.Commit, term)
		}
	}
	j.committed = max(j.committed, s.Commit)
	for _, read := range r.Reads {
		floor, asked := j.reads[string(read.Context)]
		if !asked {
			j.c.Fatalf("node %d answers a read %q that was never requested", n.ID, read.Context)
		}
		if read.Index < floor {
			j.c.Fatalf("node %d returned read index %d, but index %d was committed before "+
				"the read was requested", n.ID, read.Index, floor)
		}
		j.answered[n.ID]++
	}
}

// led reports whether node id was ever the leader, ignoring the first `after` terms that had a
// leader.
func (j *Checker) led(id uint64, after int) bool {
	var terms []uint64
	for term := range j.leaders {
		terms = append(terms, term)
	}
	for _, term := range sorted(terms)[after:] {
		if j.leaders[term] == id {
			return true
		}
	}
	return false
}

// apply checks an entry that a node applies.
func (j *Checker) apply(n *Node, e Entry) {
	if e.Index != n.machine.Index+1 {
		j.c.Fatalf("node %d applies %d after %d", n.ID, e.Index, n.machine.Index)
	}
	text := j.canonical(e)
	if first, ok := j.history[e.Index]; ok && first != text {
		j.c.Fatalf("node %d applied %s at index %d, but another node applied %s",
			n.ID, text, e.Index, first)
	}
	j.history[e.Index] = text
	if e.Type != EntryNormal || len(e.Data) == 0 {
		return
	}
	if !j.proposed[string(e.Data)] {
		j.c.Fatalf("node %d applies %q, which was never proposed", n.ID, e.Data)
	}
	if _, ok := j.applied[string(e.Data)]; !ok {
		j.applied[string(e.Data)] = e.Index
	}
}

// canonical returns an entry as text. Membership changes are decoded, because raftcore and the two
// versions of etcd's raft each encode the same change differently.
func (j *Checker) canonical(e Entry) string {
	if e.Type == EntryNormal {
		return fmt.Sprintf("%d/%d %q", e.Term, e.Index, e.Data)
	}
	change, err := j.c.upstream.DecodeConfChange(e.Type, e.Data)
	if err != nil {
		j.c.Fatalf("the membership change at index %d cannot be decoded: %v", e.Index, err)
	}
	return fmt.Sprintf("%d/%d type %d %s %q", e.Term, e.Index, e.Type, change, change.Context)
}

// checkErrors fails the test if a node reported an error that never occurs in a correct group.
func (j *Checker) checkErrors(n *Node, memberErrors []*MemberError) {
	for _, o := range memberErrors {
		if o.Reason >= Refused {
			j.c.Fatalf("node %d (%s) objects: %s: %s", n.ID, n.Kind.Name(), o.Call, o.Text)
		}
	}
}

// Settle repairs the network, runs the group until there is nothing left to do, and compares all
// nodes: logs entry by entry, commit indexes, memberships and state machines.
func (j *Checker) Settle() {
	c := j.c
	c.Helper()
	c.Net.Heal(c.now)
	c.Slow = 0
	for _, n := range c.nodes {
		if !n.Up() {
			c.Restart(n.ID)
		}
		n.crashAt = 0
	}
	c.Until("all nodes agree", 600, j.agree)
	j.compare()
}

// agree reports whether all members follow one leader and have applied that leader's whole log.
func (j *Checker) agree() bool {
	c := j.c
	leader := c.Leader()
	if leader == nil {
		return false
	}
	conf := leader.member.ConfState()
	for _, n := range c.Nodes() {
		s := n.state
		if !conf.member(n.ID) {
			continue
		}
		if s.Leader != leader.ID || s.Term != leader.state.Term ||
			s.Commit != leader.state.Commit || n.Applied() != s.Commit || n.member.HasReady() ||
			len(n.appends) > 0 || len(n.applies) > 0 {
			return false
		}
	}
	_, last := leader.Disk.last()
	return !conf.AutoLeave && last == leader.state.Commit
}

func (j *Checker) compare() {
	c := j.c
	leader := c.Leader()
	conf := leader.member.ConfState()
	reference := map[uint64]string{}
	for _, e := range leader.member.Log() {
		reference[e.Index] = j.canonical(e)
	}
	for _, n := range c.Nodes() {
		if !conf.member(n.ID) {
			continue
		}
		if got := n.member.State(); got.Commit != leader.state.Commit {
			c.Fatalf("node %d's commit index is %d, but the leader's is %d",
				n.ID, got.Commit, leader.state.Commit)
		}
		if n.machine != leader.machine {
			c.Fatalf("node %d's state machine is %+v, but the leader's is %+v",
				n.ID, n.machine, leader.machine)
		}
		if got := n.member.ConfState(); got.String() != conf.String() {
			c.Fatalf("node %d's membership is %s, the leader's %s", n.ID, got, conf)
		}
		j.compareLogs(n, reference)
	}
}

// compareLogs compares a node's log with the leader's log, with the entries that were applied, and
// with the node's disk. The disk is read with the decoder of etcd's raft.
func (j *Checker) compareLogs(n *Node, reference map[uint64]string) {
	c := j.c
	last := uint64(0)
	if s := n.Disk.Snapshot; s != nil {
		last = s.Index
	}
	log := n.member.Log()
	for _, e := range log {
		text := j.canonical(e)
		if want, ok := reference[e.Index]; ok && want != text {
			c.Fatalf("node %d has the entry %s, but the leader has %s", n.ID, text, want)
		}
		if want, ok := j.history[e.Index]; ok && want != text {
			c.Fatalf("node %d has the entry %s, but the entry applied at that index was %s",
				n.ID, text, want)
		}
		last = max(last, e.Index)
	}
	if leader := c.Leader(); last != leader.state.Commit {
		c.Fatalf("node %d's log ends at %d, the leader's at %d", n.ID, last, leader.state.Commit)
	}
	if len(log) > len(n.Disk.Entries) {
		c.Fatalf("node %d has %d entries in its log, but only %d on its disk",
			n.ID, len(log), len(n.Disk.Entries))
	}
	stored := n.Disk.Entries[len(n.Disk.Entries)-len(log):]
	for i, e := range log {
		decoded, err := c.upstream.DecodeEntry(stored[i].Encoded)
		if err != nil {
			c.Fatalf("node %d: cannot decode the entry on disk at index %d: %v", n.ID, e.Index, err)
		}
		if j.canonical(decoded) != j.canonical(e) {
			c.Fatalf("node %d has the entry %s in its log, but %s on its disk",
				n.ID, j.canonical(e), j.canonical(decoded))
		}
		if !bytes.Equal(decoded.Data, e.Data) {
			c.Fatalf("node %d: the entry data on disk differs from the log at index %d",
				n.ID, e.Index)
		}
	}
}

func (s ConfState) member(id uint64) bool {
	return contains(s.Voters, id) || contains(s.Learners, id) ||
		contains(s.VotersOutgoing, id) || contains(s.LearnersNext, id)
}

func (s ConfState) voter(id uint64) bool {
	return contains(s.Voters, id) || contains(s.VotersOutgoing, id)
}

func (s ConfState) String() string {
	return fmt.Sprintf("voters %v learners %v outgoing %v next %v auto %v", sorted(s.Voters),
		sorted(s.Learners), sorted(s.VotersOutgoing), sorted(s.LearnersNext), s.AutoLeave)
}

func sorted(ids []uint64) []uint64 {
	ids = append([]uint64{}, ids...)
	sort.Slice(ids, func(i, j int) bool { return ids[i] < ids[j] })
	return ids
}
