package interop

// Test cases for linearizable reads at the leader and at followers, with a leader that runs
// raftcore or etcd's raft.
func reads() []Case {
	lease := func(c *Config) { c.LeaseBasedReads = true }
	verified := func(c *Config) { c.VerifiedLeases = true }
	return []Case{
		{"reads_at_everybody", all, 2, nil, Clean, readsAtEverybody},
		{"reads_by_lease", all, 2, lease, Clean, readsAtEverybody},
		{"reads_by_verified_lease", all, 2, verified, Clean, readsAtEverybody},
		{"reads_by_verified_lease_under_faults", all, 3, verified, Mild, readsUnderFaults},
		{"reads_under_faults", all, 4, nil, Mild, readsUnderFaults},
		{"reads_under_harsh_faults", both, 4, nil, Harsh, readsUnderFaults},
		{"read_before_the_first_commit", all, 2, nil, Clean, readBeforeCommit},
		{"read_at_a_deposed_leader", both, 3, nil, Clean, readAtDeposedLeader},
		{"read_in_a_joint_membership", both, 2, nil, Clean, readWhileJoint},
	}
}

// Many reads are confirmed together, each with its own context.
func readsAtEverybody(c *Cluster) {
	c.Found(c.lineup)
	for _, leader := range []uint64{1, 3} {
		c.MakeLeader(leader)
		c.Replicate(leader, 1)
		for _, n := range c.Nodes() {
			before := c.Checker.answered[n.ID]
			for range 5 {
				if err := c.Read(n.ID); err != nil {
					c.Fatalf("a read at node %d failed: %v", n.ID, err)
				}
			}
			c.ProposeMany(leader, 2)
			c.Until("all reads are answered", 5, func() bool {
				return c.Checker.answered[n.ID] == before+5
			})
		}
	}
	c.Checker.Settle()
}

func readsUnderFaults(c *Cluster) {
	c.Found(c.lineup)
	for range 4 {
		c.Until("somebody leads", 1000, func() bool { return c.Leader() != nil })
		for range 10 {
			if leader := c.Leader(); leader != nil {
				_, _ = c.Propose(leader.ID)
			}
			_ = c.Read(c.other(0))
			c.Phase()
		}
		if leader := c.Leader(); leader != nil && c.rng.IntN(2) == 0 {
			_ = leader.member.Transfer(c.other(leader.ID))
		}
	}
	for _, n := range c.Nodes() {
		c.ReadUntilAnswered(n.ID)
	}
	c.Checker.Settle()
}

// A new leader must delay reads: it does not know the previous leader's commit index yet.
func readBeforeCommit(c *Cluster) {
	c.Found(c.lineup)
	for _, leader := range []uint64{1, 3} {
		c.MakeLeader(without([]uint64{1, 3}, leader)[0])
		c.Replicate(1, 2)
		c.Net.Hold = func(p Packet) bool { return p.To == leader && p.Kind == MsgAppResp }
		_ = c.Leader().member.Transfer(leader)
		c.Until("the new leader is known", 10, func() bool { return c.Leads(leader) })
		before := map[uint64]int{}
		for _, n := range c.Nodes() {
			before[n.ID] = c.Checker.answered[n.ID]
			_ = c.Read(n.ID)
		}
		c.Ticks(3)
		for _, n := range c.Nodes() {
			if c.Checker.answered[n.ID] != before[n.ID] {
				c.Fatalf("node %d's read was answered before the leader committed", n.ID)
			}
		}
		c.Net.Release(c.now)
		c.Until("the reads are answered", 10, func() bool {
			for _, n := range c.Nodes() {
				if c.Checker.answered[n.ID] != before[n.ID]+1 {
					return false
				}
			}
			return true
		})
	}
	c.Checker.Settle()
}

// A deposed leader that still believes it is the leader cannot confirm a read.
func readAtDeposedLeader(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	c.Replicate(1, 1)
	c.Net.Partition([]uint64{1})
	c.Node(1).member.ReportUnreachable(2)
	// Nodes 2 and 3 forget leader 1, so that they can elect a new leader without waiting for its
	// lease to expire. Node 1 still acts as a leader until its next quorum check.
	c.Node(2).member.ForgetLeader()
	c.Node(3).member.ForgetLeader()
	c.Node(3).member.Campaign()
	c.Until("node 3 leads", 5, func() bool { return c.Node(3).state.Role == Leader })
	c.Replicate(3, 2)
	if c.Node(1).state.Role != Leader {
		c.Fatalf("node 1 knows already")
	}
	before := c.Checker.answered[1]
	for range 3 {
		_ = c.Read(1)
	}
	c.Ticks(2)
	c.Net.Heal(c.now)
	c.Ticks(10)
	if c.Checker.answered[1] != before {
		c.Fatalf("a deposed leader answered %d reads", c.Checker.answered[1]-before)
	}
	c.ReadUntilAnswered(1)
	c.Checker.Settle()
}

// In a joint membership, both majorities must confirm a read.
func readWhileJoint(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	c.Join(4, 'o')
	c.Join(5, 'u')
	c.Change(1, ConfChange{
		Transition: JointExplicit, Changes: []Change{{AddVoter, 4}, {AddVoter, 5}},
	}, ConfState{Voters: []uint64{1, 2, 3, 4, 5}, VotersOutgoing: []uint64{1, 2, 3}})
	for _, n := range c.Nodes() {
		c.ReadUntilAnswered(n.ID)
	}
	// Cut off nodes 2 and 3. Node 1 then reaches a majority of the incoming voters, but not of the
	// outgoing voters, so it must not answer a read.
	before := c.Checker.answered[1]
	c.Net.Partition([]uint64{2, 3})
	_ = c.Read(1)
	c.Ticks(5)
	if c.Checker.answered[1] != before {
		c.Fatalf("a read was answered with a majority of only one voter set of a joint membership")
	}
	c.Net.Heal(c.now)
	c.Until("the read is answered", 20, func() bool { return c.Checker.answered[1] > before })
	c.Change(1, ConfChange{}, ConfState{Voters: []uint64{1, 2, 3, 4, 5}})
	c.Checker.Settle()
}
