package interop

// Test cases for simple and joint membership changes, proposed at a leader or follower that runs
// raftcore or etcd's raft.
func membership() []Case {
	return []Case{
		{"learner_joins_and_is_promoted", all, 2, nil, Clean, learnerIsPromoted},
		{"learner_joins_under_faults", both, 3, nil, Mild, learnerIsPromoted},
		{"joint_change_is_left_by_itself", all, 2, nil, Clean, jointAuto},
		{"joint_change_under_faults", both, 4, nil, Mild, jointAuto},
		{"joint_change_under_harsh_faults", three, 4, nil, Harsh, jointAuto},
		{"joint_change_is_left_explicitly", all, 2, nil, Clean, jointExplicit},
		{"joint_change_is_left_under_faults", both, 3, nil, Mild, jointExplicit},
		{"changes_through_followers", all, 2, nil, Clean, changesThroughFollowers},
		{"leader_is_removed", all, 2, nil, Clean, leaderIsRemoved},
		{"leader_is_removed_under_faults", both, 3, nil, Mild, leaderIsRemoved},
		{"leader_leads_on_without_stepping_down", both, 2, leadOn, Clean, leaderIsRemoved},
		{"leader_is_demoted", both, 2, nil, Clean, leaderIsDemoted},
		{"auto_leave_by_the_next_leader", all, 3, nil, Clean, autoLeaveByNextLeader},
		{"refused_changes_are_replaced", both, 1, nil, Clean, refusedChanges},
		{"restart_in_a_joint_membership", both, 3, nil, Clean, restartWhileJoint},
	}
}

func leadOn(c *Config) { c.StepDownOnRemoval = false }

// single returns a change of one member, as a version 1 ConfChange.
func single(operation int, id uint64) ConfChange {
	return ConfChange{V1: true, Changes: []Change{{operation, id}}, Context: []byte("v1")}
}

// founders returns the ids of the group's initial members.
func (c *Cluster) founders() (ids []uint64) {
	for i := range c.lineup {
		ids = append(ids, uint64(i+1))
	}
	return ids
}

func without(ids []uint64, gone uint64) (left []uint64) {
	for _, id := range ids {
		if id != gone {
			left = append(left, id)
		}
	}
	return left
}

func with(ids []uint64, more ...uint64) []uint64 {
	return append(append([]uint64(nil), ids...), more...)
}

// A learner joins, catches up, is promoted, becomes leader, and is removed again. This is done
// twice: with a learner that runs etcd's raft, and with one that runs raftcore.
func learnerIsPromoted(c *Cluster) {
	c.Found(c.lineup)
	voters := c.founders()
	for i, kind := range []rune{'u', 'o'} {
		c.MakeLeader(1)
		id := uint64(len(c.lineup) + 1 + i)
		c.Join(id, kind)
		c.Change(1, single(AddLearner, id), ConfState{Voters: voters, Learners: []uint64{id}})
		c.Replicate(1, 3)
		promote := ConfChange{Changes: []Change{{AddVoter, id}}, Context: []byte("v2")}
		c.Change(1, promote, ConfState{Voters: with(voters, id)})
		c.MakeLeader(id)
		c.Replicate(id, 2)
		c.MakeLeader(1)
		c.Change(1, single(Remove, id), ConfState{Voters: voters})
		c.Forget(id)
	}
	c.Checker.Settle()
}

// One member replaces another in a single joint change, and the group leaves the joint membership
// automatically.
func jointAuto(c *Cluster) {
	c.Found(c.lineup)
	voters := c.founders()
	next := uint64(len(voters) + 1)
	for i, kind := range []rune{'u', 'o'} {
		c.MakeLeader(1)
		c.Join(next, kind)
		gone := voters[len(voters)-1]
		swap := ConfChange{Changes: []Change{{AddVoter, next}, {Remove, gone}}}
		if i == 1 {
			swap = ConfChange{
				Transition: JointImplicit, Changes: []Change{{Remove, gone}, {AddVoter, next}},
			}
		}
		voters = with(without(voters, gone), next)
		c.Change(1, swap, ConfState{Voters: voters})
		c.Forget(gone)
		c.Replicate(next, 1)
		next++
	}
	// Demote one voter to a learner, using a joint membership.
	c.MakeLeader(1)
	demote := ConfChange{Transition: JointImplicit, Changes: []Change{{AddLearner, 2}}}
	c.Change(1, demote, ConfState{Voters: without(voters, 2), Learners: []uint64{2}})
	c.Checker.Settle()
}

// The application decides when the group leaves a joint membership. Until then, decisions need a
// majority of both voter sets.
func jointExplicit(c *Cluster) {
	c.Found(c.lineup)
	voters := c.founders()
	next := uint64(len(voters) + 1)
	for _, kind := range []rune{'o', 'u'} {
		c.MakeLeader(1)
		c.Join(next, kind)
		enter := ConfChange{
			Transition: JointExplicit, Context: []byte("enter"),
			Changes: []Change{{AddVoter, next}, {AddLearner, 2}},
		}
		c.Change(1, enter, ConfState{
			Voters: with(without(voters, 2), next), VotersOutgoing: voters,
			LearnersNext: []uint64{2},
		})
		c.Replicate(1, 2)
		// A voter in both the old and the new set can also propose to leave the joint membership.
		c.MakeLeader(3)
		c.Change(3, ConfChange{Context: []byte("leave")}, ConfState{
			Voters: with(without(voters, 2), next), Learners: []uint64{2},
		})
		c.Change(3, ConfChange{
			Transition: JointImplicit, Changes: []Change{{AddVoter, 2}, {Remove, next}},
		}, ConfState{Voters: voters})
		c.Forget(next)
		next++
	}
	c.Checker.Settle()
}

// A follower can propose a membership change, just as the leader can.
func changesThroughFollowers(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	voters := c.founders()
	next := uint64(len(voters) + 1)
	for _, follower := range []uint64{2, 3} {
		for _, kind := range []rune{'o', 'u'} {
			c.Join(next, kind)
			c.Change(follower, single(AddLearner, next),
				ConfState{Voters: voters, Learners: []uint64{next}})
			enter := ConfChange{
				Transition: JointExplicit, Changes: []Change{{AddVoter, next}, {Update, 1}},
			}
			c.Change(follower, enter,
				ConfState{Voters: with(voters, next), VotersOutgoing: voters})
			c.Change(follower, ConfChange{}, ConfState{Voters: with(voters, next)})
			c.Change(follower, single(Remove, next), ConfState{Voters: voters})
			c.Forget(next)
			next++
		}
	}
	c.Checker.Settle()
}

// The leader is removed, in one step or through a joint membership. The remaining members continue
// to work.
func leaderIsRemoved(c *Cluster) {
	c.Found(c.lineup)
	voters := c.founders()
	c.Join(9, 'u')
	c.MakeLeader(1)
	voters = with(voters, 9)
	c.Change(1, single(AddVoter, 9), ConfState{Voters: voters})
	c.removeLeader(single(Remove, 1), 1, ConfState{Voters: without(voters, 1)})
	voters = without(voters, 1)
	c.Until("somebody else leads", 300, func() bool { return c.Leader() != nil })
	leader := c.Leader().ID
	c.Replicate(leader, 2)
	c.MakeLeader(leader)
	c.Join(8, 'o')
	voters = with(without(voters, leader), 8)
	c.removeLeader(ConfChange{Changes: []Change{{Remove, leader}, {AddVoter, 8}}}, leader,
		ConfState{Voters: voters})
	c.Until("somebody else leads", 300, func() bool { return c.Leader() != nil })
	c.Replicate(c.Leader().ID, 2)
	c.Checker.Settle()
}

// removeLeader makes the leader propose its own removal, and stops that node once the other members
// know of the removal.
func (c *Cluster) removeLeader(change ConfChange, id uint64, want ConfState) {
	c.Helper()
	c.retry("the leader is removed", 30, 15, func() func() bool {
		leader := c.Leader()
		if leader != nil && leader.member.ConfState().String() != want.String() {
			_ = leader.member.ProposeConfChange(change)
		}
		return func() bool {
			known := 0
			for _, n := range c.Nodes() {
				if n.ID != id && n.member.ConfState().String() == want.String() {
					known++
				}
			}
			return known == len(want.Voters)
		}
	})
	c.Forget(id)
}

func leaderIsDemoted(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	want := ConfState{Voters: []uint64{2, 3}, Learners: []uint64{1}}
	c.retry("the leader is demoted", 30, 15, func() func() bool {
		_ = c.Node(1).member.ProposeConfChange(ConfChange{
			Transition: JointImplicit, Changes: []Change{{AddLearner, 1}},
		})
		return func() bool { return c.Node(3).member.ConfState().String() == want.String() }
	})
	c.Until("somebody else leads", 100, func() bool {
		return c.Leader() != nil && c.Leader().ID != 1
	})
	c.Replicate(c.Leader().ID, 2)
	c.Checker.Settle()
	// Make node 1 a voter again, so that it can lead again.
	c.Change(c.Leader().ID, single(AddVoter, 1), ConfState{Voters: []uint64{1, 2, 3}})
	c.MakeLeader(1)
	c.Checker.Settle()
}

// The leader crashes just before it would leave a joint membership. The next leader must leave it
// instead. Each of the two leaders may run raftcore or etcd's raft.
func autoLeaveByNextLeader(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	next := uint64(len(c.lineup) + 1)
	c.Join(next, c.kindOf(2))
	n := c.Node(1)
	n.crashAt, n.crashIf = crashBeforeAdvance, func(r *Ready) bool {
		for _, e := range r.Committed {
			if e.Type == EntryConfChangeV2 {
				return true
			}
		}
		return false
	}
	_ = n.member.ProposeConfChange(ConfChange{
		Changes: []Change{{AddVoter, next}, {Update, 1}},
	})
	c.Until("the leader dies", 50, func() bool { return !n.Up() })
	want := ConfState{Voters: with(c.founders(), next)}
	c.Until("the next leader leaves the joint membership", 200, func() bool {
		return c.hasMembership(want)
	})
	c.Restart(1)
	c.Checker.Settle()
}

// If a proposed membership change is currently not allowed, the leader appends an empty entry
// instead. This holds for both raftcore and etcd's raft.
func refusedChanges(c *Cluster) {
	c.Found(c.lineup)
	for _, leader := range []uint64{1, 3} {
		c.MakeLeader(leader)
		voters := ConfState{Voters: []uint64{1, 2, 3}}
		c.Replicate(leader, 1)
		m := c.Node(leader).member
		// Two invalid proposals: leaving a membership that is not joint, and a second change before
		// the first is applied.
		_ = m.ProposeConfChange(ConfChange{})
		c.Ticks(5)
		_ = m.ProposeConfChange(ConfChange{
			Transition: JointExplicit, Changes: []Change{{AddLearner, 2}},
		})
		_ = m.ProposeConfChange(single(Remove, 2))
		joint := ConfState{
			Voters: []uint64{1, 3}, VotersOutgoing: []uint64{1, 2, 3}, LearnersNext: []uint64{2},
		}
		c.Until("the first change is applied", 20, func() bool { return c.hasMembership(joint) })
		// In a joint membership, any change other than leaving the joint membership is invalid.
		_ = m.ProposeConfChange(single(Remove, 2))
		c.Ticks(5)
		if !c.hasMembership(joint) {
			c.Fatalf("a membership change was accepted while the membership was joint\n%s",
				c.describe())
		}
		c.Change(leader, ConfChange{}, ConfState{Voters: []uint64{1, 3}, Learners: []uint64{2}})
		c.Change(leader, single(AddVoter, 2), voters)
	}
	c.Checker.Settle()
}

// Every node restarts while the configuration is joint. Some nodes restart from their log alone,
// and others also from the application state that they have stored.
func restartWhileJoint(c *Cluster) {
	c.Found(c.lineup)
	c.MakeLeader(1)
	joint := ConfState{
		Voters: []uint64{1, 3}, VotersOutgoing: []uint64{1, 2, 3}, LearnersNext: []uint64{2},
	}
	c.Change(1, ConfChange{
		Transition: JointExplicit, Changes: []Change{{AddLearner, 2}, {Update, 3}},
	}, joint)
	for _, n := range c.Nodes() {
		switch c.rng.IntN(3) {
		case 0:
			n.mark()
		case 1:
			n.compact(0)
		}
	}
	for _, id := range c.founders() {
		c.Restart(id)
	}
	c.Until("the group is joint again", 200, func() bool { return c.hasMembership(joint) })
	c.Change(c.Leader().ID, ConfChange{}, ConfState{Voters: []uint64{1, 3}, Learners: []uint64{2}})
	c.Checker.Settle()
}
