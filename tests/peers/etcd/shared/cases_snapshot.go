package interop

// Test cases for snapshots, sent by raftcore or by etcd's raft. A member that needs entries that
// the leader has compacted is restored from the leader's snapshot.
func snapshots() []Case {
	return []Case{
		{"lagging_follower_gets_a_snapshot", all, 3, nil, Clean, laggingFollower},
		{"lagging_follower_under_faults", all, 4, nil, Harsh, laggingFollower},
		{"snapshot_whose_fate_is_not_reported", both, 3, nil, Clean, snapshotNotReported},
		{"lagging_follower_needs_no_snapshot", all, 3, nil, Clean, noSnapshotNeeded},
		{"new_member_gets_a_snapshot", both, 3, nil, Mild, newMemberBySnapshot},
		{"snapshot_in_a_joint_membership", both, 3, nil, Clean, snapshotWhileJoint},
		{"snapshot_that_the_log_has_already", both, 2, nil, Clean, snapshotAlreadyThere},
		{"everybody_compacts", all, 4, nil, Mild, everybodyCompacts},
	}
}

func laggingFollower(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	c.Replicate(1, 2)
	for _, lagging := range c.Nodes()[1:] {
		c.Net.Partition([]uint64{lagging.ID})
		c.Replicate(1, 6)
		compacted := false
		for _, n := range c.Nodes() {
			if n != lagging && n.compact(uint64(c.rng.IntN(3))) {
				compacted = true
			}
		}
		before := lagging.Disk.Snapshot
		c.Net.Partition()
		c.Until("the lagging node catches up", 400, func() bool {
			leader := c.Leader()
			return leader != nil && lagging.Applied() >= leader.state.Commit
		})
		if compacted && lagging.Disk.Snapshot == before {
			c.Fatalf("node %d caught up without a snapshot", lagging.ID)
		}
		c.MakeLeader(1)
	}
	// A member that was restored from a snapshot can become the leader.
	c.MakeLeader(3)
	c.Replicate(3, 2)
	c.Checker.Settle()
}

// If the application never calls ReportSnapshot, the follower's response to the snapshot is enough
// for the leader to resume replication.
func snapshotNotReported(c *Cluster) {
	c.silent = true
	laggingFollower(c)
}

// A lagging member gets entries rather than a snapshot if the leader has not compacted those
// entries.
func noSnapshotNeeded(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	c.Replicate(1, 3)
	for _, lagging := range c.Nodes()[1:] {
		c.Until("all nodes are up to date", 20, c.Checker.agree)
		c.Node(1).compact(0)
		c.Net.Partition([]uint64{lagging.ID})
		c.Replicate(1, 8)
		c.Net.Partition()
		c.Until("the lagging node catches up", 100, func() bool {
			return lagging.Applied() == c.Node(1).Applied()
		})
		if lagging.Disk.Snapshot != nil {
			c.Fatalf("node %d was sent a snapshot although the leader still had the missing "+
				"entries", lagging.ID)
		}
		c.MakeLeader(1)
	}
	c.Checker.Settle()
}

func newMemberBySnapshot(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	c.Replicate(1, 10)
	c.Node(1).compact(0)
	for i, kind := range []rune{'o', 'u'} {
		id := uint64(4 + i)
		c.MakeLeader(1)
		c.Join(id, kind)
		want := c.Node(1).member.ConfState()
		want.Voters = append(sorted(want.Voters), id)
		leader := c.Node(1)
		c.retry("the leader knows the new member", 40, 10, func() func() bool {
			_ = leader.member.ProposeConfChange(single(AddVoter, id))
			return func() bool { return leader.member.ConfState().voter(id) }
		})
		// Take a new snapshot, whose membership includes the new member. The new member would
		// ignore an older snapshot, which does not include it.
		leader.compact(0)
		c.Until("the new member is restored", 200, func() bool { return c.hasMembership(want) })
		if c.Node(id).Disk.Snapshot == nil {
			c.Fatalf("node %d joined without a snapshot", id)
		}
		c.Replicate(id, 1)
	}
	c.Checker.Settle()
}

// A snapshot that is taken during a joint configuration contains both the incoming and the outgoing
// voters.
func snapshotWhileJoint(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	for _, absent := range []uint64{3, 2} {
		c.MakeLeader(1)
		c.Net.Partition([]uint64{absent})
		voters := []uint64{1, 2, 3}
		joint := ConfState{
			Voters: without(voters, absent), VotersOutgoing: voters, LearnersNext: []uint64{absent},
		}
		c.Change(1, ConfChange{
			Transition: JointExplicit, Changes: []Change{{AddLearner, absent}, {Update, 1}},
		}, joint)
		c.Replicate(1, 3)
		c.Node(1).compact(0)
		c.Net.Partition()
		c.Until("the absent node is restored", 100, func() bool {
			return c.Node(absent).member.ConfState().String() == joint.String() &&
				c.Node(absent).Applied() == c.Node(1).state.Commit
		})
		c.Change(1, ConfChange{},
			ConfState{Voters: without(voters, absent), Learners: []uint64{absent}})
		c.Change(1, single(AddVoter, absent), ConfState{Voters: voters})
	}
	c.Checker.Settle()
}

// A follower's responses are lost, so the leader wrongly assumes that the follower needs a
// snapshot. The snapshot only raises the follower's commit index, and replication continues.
func snapshotAlreadyThere(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	c.Replicate(1, 2)
	c.Ticks(2)
	sent := 0
	c.Net.Spy = func(p Packet) {
		if p.Kind == MsgSnap {
			sent++
		}
	}
	c.Net.Cut(3, 1)
	c.Replicate(1, 5)
	c.Node(1).compact(0)
	c.Node(1).member.ReportUnreachable(3)
	c.Ticks(1)
	c.Net.Heal(c.now)
	c.Until("a snapshot is sent", 20, func() bool { return sent > 0 })
	c.Replicate(1, 3)
	c.Until("node 3 follows", 20, func() bool { return c.Node(3).Applied() == c.Node(1).Applied() })
	if c.Node(3).Disk.Snapshot != nil {
		c.Fatalf("node 3 replaced its log with a snapshot although it already had the snapshot's " +
			"entries")
	}
	c.Checker.Settle()
}

func everybodyCompacts(c *Cluster) {
	c.Found(c.lineup)
	for range 6 {
		c.Until("somebody leads", 1000, func() bool { return c.Leader() != nil })
		victim := c.other(0)
		c.Net.Partition([]uint64{victim})
		c.ProposeMany(c.Leader().ID, 10)
		c.Ticks(c.rng.IntN(15))
		for _, n := range c.Nodes() {
			n.compact(uint64(c.rng.IntN(5)))
		}
		c.Net.Partition()
		c.Ticks(c.rng.IntN(20))
		if c.rng.IntN(3) == 0 {
			c.Restart(victim)
		}
	}
	c.Checker.Settle()
}
