package interop

// Test cases in which nodes crash at any step of handling a Ready and restart from their disks,
// with and without asynchronous storage writes.
func restarts() []Case {
	plain := func(c *Config) { c.PreVote, c.CheckQuorum = false, false }
	plainAsync := func(c *Config) { c.PreVote, c.CheckQuorum, c.Async = false, false, true }
	async := func(c *Config) { c.Async = true }
	asyncTiny := func(c *Config) {
		c.Async, c.MaxMessageBytes, c.MaxCommittedBytes, c.MaxInflightMessages = true, 0, 40, 4
	}
	return []Case{
		{"everybody_restarts_in_turn", all, 3, nil, Clean, restartInTurn},
		{"crashes_under_load", all, 4, nil, Mild, crashesUnderLoad},
		{"crashes_under_harsh_faults", both, 6, nil, Harsh, crashesUnderLoad},
		{"all_restart_at_once", all, 3, nil, Mild, restartAtOnce},
		{"candidate_dies_before_its_write", both, 1, plain, Clean, candidateDies},
		// With asynchronous writes, etcd's raft requests votes before its log is on disk. It would
		// fail this test, so the candidate (node 3) must run raftcore. Each letter of a lineup
		// selects one node's library: 'o' is raftcore, 'u' is etcd's raft.
		{"candidate_dies_async", []Lineup{"uoo", "uuo"}, 1, plainAsync, Clean, candidateDies},
		{"async_writes", all, 3, async, Clean, asyncWrites},
		{"async_writes_under_faults", all, 4, async, Harsh, replicationUnderFaults},
		{"async_writes_in_pages", both, 4, asyncTiny, Mild, replicationUnderFaults},
		{"async_writes_conflicting_tails", all, 4, async, Mild, conflictingTails},
		{"async_writes_snapshots", both, 3, async, Mild, laggingFollower},
		{"async_writes_joint_change", both, 3, async, Mild, jointAuto},
		{"async_writes_crashes", all, 4, async, Mild, crashesUnderLoad},
	}
}

func restartInTurn(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	for _, n := range c.Nodes() {
		c.Replicate(n.ID, 2)
		switch c.rng.IntN(4) {
		case 0:
			n.mark()
		case 1:
			n.compact(uint64(c.rng.IntN(3)))
		case 2:
			n.compact(2)
			c.Replicate(n.ID, 1)
			n.mark()
		}
		c.Restart(n.ID)
		c.Until("somebody leads", 200, func() bool { return c.Leader() != nil })
	}
	c.Checker.Settle()
}

func crashesUnderLoad(c *Cluster) {
	c.Slow = 0.2
	c.Found(c.lineup)
	for range 8 {
		c.Within(60, func() bool { return c.Leader() != nil })
		victim := c.other(0)
		if leader := c.Leader(); leader != nil {
			if c.rng.IntN(2) == 0 {
				victim = leader.ID
			}
			c.ProposeMany(leader.ID, 4)
		}
		if n := c.Node(victim); n.Up() {
			c.CrashSoon(victim)
			if leader := c.Leader(); leader != nil {
				c.ProposeMany(leader.ID, 4)
			}
			if n.Up() && c.rng.IntN(3) == 0 {
				n.compact(uint64(c.rng.IntN(4)))
			}
			c.Within(10, func() bool { return !n.Up() })
		}
		c.Ticks(c.rng.IntN(20))
		c.Restart(victim)
	}
	c.Checker.Settle()
}

func restartAtOnce(c *Cluster) {
	c.Found(c.lineup)
	for range 3 {
		c.Until("somebody leads", 400, func() bool { return c.Leader() != nil })
		c.ProposeMany(c.Leader().ID, 8)
		for _, n := range c.Nodes() {
			switch c.rng.IntN(3) {
			case 0:
				n.mark()
			case 1:
				n.compact(1)
			}
			c.Crash(n.ID)
		}
		for _, id := range c.founders() {
			c.Restart(id)
		}
	}
	c.Checker.Settle()
}

// Nodes of raftcore and of etcd's raft run with slow append threads. A message that depends on a
// write is sent only after that write has finished.
func asyncWrites(c *Cluster) {
	c.Found(c.lineup)
	for _, leader := range []uint64{1, 3} {
		c.MakeLeader(leader)
		c.ProposeMany(leader, 20)
		for _, n := range c.Nodes() {
			c.ReadUntilAnswered(n.ID)
		}
	}
	c.Checker.Settle()
}

// A member receives entries, campaigns, and crashes before it has written the entries to disk. It
// must not send its vote request before that write. If it did, it could win votes because of
// entries that it loses in the crash. After the restart it campaigns again in the same term, so
// those votes would still count. It could then become leader without a committed entry.
func candidateDies(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	c.Replicate(1, 1)
	c.Ticks(2)
	candidate := c.Node(3)
	c.Net.Hold = func(p Packet) bool { return p.To == 3 && p.Kind == MsgApp }
	c.Replicate(1, 1)
	// Propose one more entry, which only the future candidate receives.
	c.Net.Cut(1, 2)
	_, _ = c.Propose(1)
	c.Ticks(1)
	for _, f := range c.Net.held {
		candidate.member.Step(f.packet)
	}
	c.Net.held = nil
	c.Crash(1)
	candidate.member.Campaign()
	candidate.crashAt = crashBeforeWrite
	c.Net.Hold = func(p Packet) bool { return p.To == 3 && p.Kind == MsgVoteResp }
	c.Until("the candidate dies", 2, func() bool { return !candidate.Up() })
	c.Ticks(1)
	c.Restart(3)
	c.Phase()
	candidate.member.Campaign()
	c.Phase()
	c.Net.Release(c.now)
	c.Ticks(5)
	c.Restart(1)
	c.Checker.Settle()
}
