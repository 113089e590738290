package interop

import "bytes"

// Test cases for encodings: raftcore and etcd's raft can each decode and re-encode the bytes that
// the other writes.
func wire() []Case {
	return []Case{
		{"bytes_mean_the_same", both, 1, nil, Mild, bytesMeanTheSame},
		{"bytes_mean_the_same_after_chaos", all, 2, nil, Mild, bytesAfterChaos},
	}
}

// peerKinds lists every kind of message that members send to each other.
var peerKinds = []int{
	MsgProp, MsgApp, MsgAppResp, MsgVote, MsgVoteResp, MsgSnap, MsgHeartbeat, MsgHeartbeatResp,
	MsgTransfer, MsgTimeoutNow, MsgReadIndex, MsgReadIndexResp, MsgPreVote, MsgPreVoteResp,
}

// recorder stores the messages that members of both libraries send.
type recorder struct {
	c    *Cluster
	seen map[string]map[int]int
}

func (c *Cluster) record() *recorder {
	r := &recorder{c: c, seen: map[string]map[int]int{}}
	c.spySender = func(n *Node, p Packet) {
		name := n.Kind.Name()
		if r.seen[name] == nil {
			r.seen[name] = map[int]int{}
		}
		r.seen[name][p.Kind]++
		c.checkBytes(FormMessage, p.Bytes, name)
	}
	return r
}

// checkBytes compares how raftcore and etcd's raft decode and encode the same bytes.
func (c *Cluster) checkBytes(form Form, encoded []byte, writer string) {
	c.Helper()
	want, err := c.upstream.Fields(form, encoded)
	if err != nil {
		c.Fatalf("etcd's raft cannot decode the bytes that %s wrote: %v\n%x", writer, err, encoded)
	}
	ours, err := c.host.Reencode(form, encoded)
	if err != nil {
		c.Fatalf("raftcore cannot decode the bytes that %s wrote: %v\n%s", writer, err, want)
	}
	if got, err := c.upstream.Fields(form, ours); err != nil || got != want {
		c.Fatalf("%s wrote\n%s\nraftcore makes of it\n%s (%v)", writer, want, got, err)
	}
	theirs, err := c.upstream.Reencode(form, encoded)
	if err != nil {
		c.Fatalf("etcd's raft cannot encode %s: %v", want, err)
	}
	again, err := c.host.Reencode(form, theirs)
	if err != nil || !bytes.Equal(again, ours) {
		c.Fatalf("upstream encodes\n%s\nand raftcore reencodes it as\n%x, not\n%x (%v)",
			want, again, ours, err)
	}
	if writer == oursLabel && form != FormConfChange && !bytes.Equal(ours, encoded) {
		c.Fatalf("raftcore wrote\n%x\nand again\n%x", encoded, ours)
	}
}

func bytesMeanTheSame(c *Cluster) {
	r := c.record()
	c.Found(c.lineup)
	for _, n := range c.Nodes() {
		c.MakeLeader(n.ID)
		r.everyKindOnce(n)
		c.campaigns(n)
	}
	c.Checker.Settle()
	for name, seen := range r.seen {
		for _, kind := range peerKinds {
			if seen[kind] == 0 {
				c.Fatalf("%s never sent a %s: %v", name, kindNames[kind], seen)
			}
		}
	}
	c.checkDisks()
}

// campaigns crashes the leader twice, and lets a different node campaign each time. In this way
// raftcore and etcd's raft each request pre-votes from the other.
func (c *Cluster) campaigns(leader *Node) {
	for i := range 2 {
		c.MakeLeader(leader.ID)
		c.Replicate(leader.ID, 1)
		c.Crash(leader.ID)
		for _, n := range c.Nodes() {
			n.member.ForgetLeader()
		}
		next := c.Nodes()[0]
		if i > 0 {
			next = c.Nodes()[len(c.Nodes())-1]
		}
		next.member.Campaign()
		c.Within(5, func() bool { return c.Leads(next.ID) })
		c.Restart(leader.ID)
	}
}

// everyKindOnce makes a leader send and receive every kind of message.
func (r *recorder) everyKindOnce(leader *Node) {
	c := r.c
	c.Replicate(leader.ID, 2)
	for _, n := range c.Nodes() {
		if n == leader {
			continue
		}
		// Send a proposal and a read request to this node. A follower forwards both, and the leader
		// responds.
		c.Replicate(n.ID, 1)
		c.ReadUntilAnswered(n.ID)
		_ = n.member.ProposeConfChange(ConfChange{
			Transition: JointImplicit, Changes: []Change{{Update, n.ID}}, Context: []byte("wire"),
		})
		c.Until("the joint membership is left", 200, func() bool { return !leader.joint() })
		c.Net.Partition([]uint64{n.ID})
		c.Replicate(leader.ID, 3)
		leader.compact(0)
		c.Ticks(2 * ElectionTicks)
		c.Net.Partition()
		c.Replicate(n.ID, 1)
		_ = n.member.Transfer(n.ID)
		c.Within(20, func() bool { return c.Leads(n.ID) })
		c.MakeLeader(leader.ID)
	}
}

func bytesAfterChaos(c *Cluster) {
	c.record()
	chaotic(c)
	c.checkDisks()
}

// checkDisks runs checkBytes on the data stored on every node's disk.
func (c *Cluster) checkDisks() {
	for _, n := range c.nodes {
		name := n.Kind.Name()
		for _, e := range n.Disk.Entries {
			c.checkBytes(FormEntry, e.Encoded, name)
			switch e.Type {
			case EntryConfChange:
				c.checkBytes(FormConfChange, e.Data, "a leader")
			case EntryConfChangeV2:
				c.checkBytes(FormConfChangeV2, e.Data, "a leader")
			}
		}
		c.checkBytes(FormHardState, n.Disk.HardState, name)
		if n.Disk.Snapshot != nil {
			c.checkBytes(FormSnapshot, n.Disk.Snapshot.Encoded, "a leader")
		}
	}
}
