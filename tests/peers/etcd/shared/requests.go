package interop

import "fmt"

// Leader returns the leader of the highest term, or nil.
func (c *Cluster) Leader() *Node {
	var leader *Node
	for _, n := range c.Nodes() {
		if n.state.Role == Leader && (leader == nil || n.state.Term > leader.state.Term) {
			leader = n
		}
	}
	return leader
}

// Leads reports whether node id is the leader and all nodes on its side of the partition follow it.
func (c *Cluster) Leads(id uint64) bool {
	leader := c.Leader()
	if leader == nil || leader.ID != id {
		return false
	}
	for _, n := range c.Nodes() {
		if c.Net.connected(id, n.ID) && n.member.ConfState().member(n.ID) && n.state.Leader != id {
			return false
		}
	}
	return true
}

// MakeLeader makes node id the leader. The network must deliver at least some packets. If there is
// no leader and the log of node id is behind, another node is elected first and then transfers
// leadership to node id.
func (c *Cluster) MakeLeader(id uint64) {
	c.Helper()
	for range 150 {
		if c.Leads(id) {
			return
		}
		switch leader := c.Leader(); {
		case leader == nil:
			c.mostUpToDate(id).member.Campaign()
		case leader.ID != id:
			_ = leader.member.Transfer(id)
		}
		c.Within(6, func() bool { return c.Leads(id) })
	}
	c.Fatalf("node %d did not become the leader\n%s", id, c.describe())
}

// mostUpToDate returns the node with the most up-to-date log. It returns the given node unless a
// voter has a strictly newer log.
func (c *Cluster) mostUpToDate(id uint64) *Node {
	best := c.Node(id)
	for _, n := range c.Nodes() {
		if term, last := n.Disk.last(); n.member.ConfState().voter(n.ID) {
			if bestTerm, bestLast := best.Disk.last(); term > bestTerm ||
				term == bestTerm && last > bestLast {
				best = n
			}
		}
	}
	return best
}

// Propose proposes a new payload at a node, and returns the payload if the node accepted it.
func (c *Cluster) Propose(id uint64) (payload string, err error) {
	c.props++
	payload = fmt.Sprintf("p%d", c.props)
	c.Checker.proposed[payload] = true
	return payload, c.Node(id).member.Propose([]byte(payload))
}

// ProposeMany proposes payloads at a node, with one round of packet delivery between proposals, and
// returns the accepted payloads.
func (c *Cluster) ProposeMany(id uint64, count int) (taken []string) {
	for range count {
		if !c.Node(id).Up() {
			break
		}
		if payload, err := c.Propose(id); err == nil {
			taken = append(taken, payload)
		}
		c.Phase()
	}
	return taken
}

// Replicate proposes the given number of payloads at one node. After each proposal, it waits until
// that node has applied the payload. If the wait times out, it tries again with a new payload.
func (c *Cluster) Replicate(id uint64, count int) {
	c.Helper()
	for range count {
		c.retry(fmt.Sprintf("node %d applies its own proposal", id), 40, 10, func() func() bool {
			payload, _ := c.Propose(id)
			return func() bool { return c.HasApplied(id, payload) }
		})
	}
}

// HasApplied reports whether a node has applied a payload.
func (c *Cluster) HasApplied(id uint64, payload string) bool {
	at, ok := c.Checker.applied[payload]
	return ok && c.Node(id).Applied() >= at
}

// Read requests a read index at a node.
func (c *Cluster) Read(id uint64) error {
	c.reads++
	context := fmt.Sprintf("read %d", c.reads)
	c.Checker.reads[context] = c.Checker.committed
	return c.Node(id).member.ReadIndex([]byte(context))
}

// ReadUntilAnswered repeats a read at a node until it is answered.
func (c *Cluster) ReadUntilAnswered(id uint64) {
	c.Helper()
	c.retry(fmt.Sprintf("node %d's read is answered", id), 40, 10, func() func() bool {
		before := c.Checker.answered[id]
		_ = c.Read(id)
		return func() bool { return c.Checker.answered[id] > before }
	})
}

// Change proposes a membership change at node id, and retries until the group's membership is want.
func (c *Cluster) Change(id uint64, change ConfChange, want ConfState) {
	c.Helper()
	c.retry(fmt.Sprintf("%s leads to %s", change, want), 40, 15, func() func() bool {
		if n := c.Node(id); n.Up() {
			_ = n.member.ProposeConfChange(change)
		}
		return func() bool { return c.hasMembership(want) }
	})
}

// hasMembership reports whether the leader, and all members that the leader can reach, have the
// membership want.
func (c *Cluster) hasMembership(want ConfState) bool {
	leader := c.Leader()
	if leader == nil || leader.member.ConfState().String() != want.String() {
		return false
	}
	for _, n := range c.Nodes() {
		if want.member(n.ID) && c.Net.connected(leader.ID, n.ID) &&
			n.member.ConfState().String() != want.String() {
			return false
		}
	}
	return true
}

// retry repeats a call until it succeeds, with some ticks between the attempts.
func (c *Cluster) retry(what string, times, ticks int, try func() func() bool) {
	c.Helper()
	for range times {
		if c.Within(ticks, try()) {
			return
		}
	}
	c.Fatalf("gave up after %d attempts waiting until %s\n%s", times, what, c.describe())
}
