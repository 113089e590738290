package interop

import "fmt"

// Test cases for elections: each candidate needs votes from the other library's nodes (raftcore
// from etcd's raft, and vice versa).
func elections() (cases []Case) {
	for _, preVote := range []bool{false, true} {
		for _, checkQuorum := range []bool{false, true} {
			switches := func(c *Config) { c.PreVote, c.CheckQuorum = preVote, checkQuorum }
			suffix := fmt.Sprintf("_prevote_%v_checkquorum_%v", preVote, checkQuorum)
			add := func(name string, where []Lineup, faults Faults, run func(*Cluster)) {
				cases = append(cases,
					Case{name + suffix, where, 2, switches, faults, run})
			}
			add("election_won", all, Clean, electionWon)
			add("election_under_faults", both, Harsh, electionsUnderFaults)
			add("stale_log_is_denied", both, Clean, staleLogIsDenied)
			add("absent_member_returns", both, Clean, absentMemberReturns)
		}
	}
	lease := func(c *Config) { c.PreVote = false }
	switchedOn := func(c *Config) { c.CheckQuorum = false }
	return append(cases,
		Case{"leader_without_quorum_steps_down", all, 2, nil, Clean, leaderWithoutQuorum},
		Case{"lease_denies_votes", both, 2, lease, Clean, leaseDeniesVotes},
		Case{"forgotten_leader_frees_votes", both, 2, nil, Clean, forgottenLeader},
		Case{"prevote_is_switched_on_later", both, 2, switchedOn, Clean, preVoteSwitchedOn},
		Case{"group_given_from_the_start", three, 2, nil, Mild, groupGiven},
	)
}

// Every node wins an election in turn, with the votes of a majority.
func electionWon(c *Cluster) {
	c.Found(c.lineup)
	for _, n := range c.Nodes() {
		if old := c.Leader(); old != nil {
			c.Crash(old.ID)
			// Wait until the followers have timed out on the old leader, so that they grant votes.
			// A node other than n may campaign in the meantime.
			c.Within(30, c.nobodyFollows)
			c.Restart(old.ID)
		}
		c.MakeLeader(n.ID)
		votes := 0
		for _, voter := range c.Nodes() {
			if voter.member.State().Vote == n.ID {
				votes++
			}
		}
		if votes <= len(c.lineup)/2 {
			c.Fatalf("node %d became leader with only %d votes", n.ID, votes)
		}
		c.Replicate(n.ID, 1)
	}
	c.Checker.Settle()
}

// nobodyFollows reports whether every running node is without a known leader.
func (c *Cluster) nobodyFollows() bool {
	for _, n := range c.Nodes() {
		if n.state.Leader != 0 {
			return false
		}
	}
	return true
}

func electionsUnderFaults(c *Cluster) {
	c.Found(c.lineup)
	for range 4 {
		c.Until("somebody leads", 1000, func() bool { return c.Leader() != nil })
		leader := c.Leader().ID
		c.ProposeMany(leader, 5)
		c.Crash(leader)
		c.Ticks(3 * ElectionTicks)
		c.Restart(leader)
	}
	c.Checker.Settle()
}

// A candidate that lacks a committed entry cannot win.
func staleLogIsDenied(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	stale := c.Node(3)
	c.Replicate(1, 1)
	c.Net.Hold = func(p Packet) bool { return p.To == stale.ID && p.Kind == MsgApp }
	c.Replicate(1, 3)
	before := len(c.Checker.leaders)
	if !c.defaults.CheckQuorum {
		stale.member.Campaign()
	} else {
		// With CheckQuorum, voters ignore vote requests while they have an active leader. So crash
		// the leader before the stale node campaigns.
		c.Crash(1)
		c.Ticks(2 * ElectionTicks)
		stale.member.Campaign()
		c.Ticks(5)
		c.Restart(1)
	}
	c.Ticks(40)
	if c.Checker.led(stale.ID, before) {
		c.Fatalf("node %d won with a stale log", stale.ID)
	}
	c.Checker.Settle()
}

// A partitioned member reconnects. With pre-vote, it does not disturb the group. Without pre-vote,
// the group still ends up with a leader.
func absentMemberReturns(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	absent := c.Node(3)
	term := absent.member.State().Term
	c.Net.Partition([]uint64{absent.ID})
	c.Replicate(1, 2)
	c.Ticks(6 * ElectionTicks)
	raised := absent.member.State().Term
	if c.defaults.PreVote == (raised > term) {
		c.Fatalf("partitioned node %d went from term %d to %d; the term must rise if and only if "+
			"pre-vote is off", absent.ID, term, raised)
	}
	c.Net.Heal(c.now)
	if c.defaults.PreVote {
		// The member campaigns before it receives a message from the leader.
		absent.member.Campaign()
	}
	c.Ticks(4 * ElectionTicks)
	if c.defaults.PreVote && c.Node(1).member.State().Term != term {
		c.Fatalf("the reconnected member changed the leader's term from %d to %d despite pre-vote",
			term, c.Node(1).member.State().Term)
	}
	c.Checker.Settle()
	if got := c.Leader().state.Term; got < raised {
		c.Fatalf("the group's term %d is below the term of the reconnected node %d, which was %d",
			got, absent.ID, raised)
	}
}

func leaderWithoutQuorum(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	c.Net.Partition([]uint64{1})
	c.Until("the leader steps down", 3*ElectionTicks, func() bool {
		return c.Node(1).state.Role != Leader
	})
	c.Until("somebody else leads", 200, func() bool {
		leader := c.Leader()
		return leader != nil && leader.ID != 1
	})
	c.Replicate(c.Leader().ID, 2)
	c.Checker.Settle()
}

// While there is a leader, the members ignore a candidate: they do not answer its vote requests,
// and do not adopt its term.
func leaseDeniesVotes(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	c.Ticks(2)
	answers := 0
	c.Net.Spy = func(p Packet) {
		if p.Kind == MsgVoteResp {
			answers++
		}
	}
	c.Net.Hold = func(p Packet) bool { return p.To == 1 && p.Kind == MsgAppResp }
	c.Node(3).member.Campaign()
	c.Ticks(2)
	if answers > 0 {
		c.Fatalf("%d vote requests were answered during the leader's lease", answers)
	}
	if c.Node(2).member.State().Term == c.Node(3).member.State().Term {
		c.Fatalf("a candidate raised a follower's term during the leader's lease")
	}
	c.Checker.Settle()
}

// One member ran without pre-vote, so it has a higher term, but a shorter log. The member with the
// longer log must learn that term from the response to its pre-vote request. Otherwise no leader
// would ever be elected.
func preVoteSwitchedOn(c *Cluster) {
	c.Found(c.lineup)
	for i, high := range []uint64{3, 2} {
		long := []uint64{2, 3}[i]
		c.MakeLeader(1)
		c.Replicate(1, 1)
		c.Node(high).config.PreVote = false
		c.Restart(high)
		c.Net.Partition([]uint64{high})
		c.Replicate(1, 2)
		c.Ticks(8 * ElectionTicks)
		c.Until("the connected follower is up to date", 10, func() bool {
			return c.Node(long).Applied() == c.Node(1).Applied()
		})
		c.Crash(1)
		c.Node(high).config.PreVote = true
		c.Restart(high)
		c.Net.Partition()
		c.Until("the node with the longer log wins", 200, func() bool { return c.Leads(long) })
		c.Restart(1)
	}
	c.Checker.Settle()
}

// After ForgetLeader, followers grant votes without waiting for the election timeout.
func forgottenLeader(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	c.Replicate(1, 2)
	c.Until("node 3 is up to date", 10, func() bool {
		return c.Node(3).Applied() == c.Node(1).Applied()
	})
	c.Crash(1)
	for _, n := range c.Nodes() {
		n.member.ForgetLeader()
	}
	c.Node(3).member.Campaign()
	c.Until("node 3 becomes leader without waiting for an election timeout", 4, func() bool {
		return c.Leader() != nil && c.Leader().ID == 3
	})
	c.Checker.Settle()
}

// Tests a group whose initial membership is in the storage, and not in log entries.
func groupGiven(c *Cluster) {
	c.FoundGiven(c.lineup)
	c.Until("somebody leads", 400, func() bool { return c.Leader() != nil })
	c.Replicate(1, 5)
	c.Checker.Settle()
}
