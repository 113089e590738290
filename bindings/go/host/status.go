package host

import "time"

// Member is the state of a member.
type Member struct {
	Host uint64
	// Number is the member's Raft node id, which the group never reuses.
	Number  uint64
	Address string
	// IsVoter is false while the member is catching up, or if it is a permanent learner.
	IsVoter bool
	// Lag is the number of entries by which the member is behind the leader. It is -1 if this host
	// is not the leader, or if the member has lost its disk.
	Lag int64
	// LastContact is the time since this host last received a message from the member. It is
	// negative if no message was ever received, or if the member is this host.
	LastContact time.Duration
	// IsLost is true if the member's host has lost its disk. The member does not count towards the
	// quorum until it is added again.
	IsLost bool
	// Metadata is the [Options.Metadata] of the member's host.
	Metadata string
	// NeverVotes is true if the member was added by [Group.AddLearner].
	NeverVotes bool
	// Health is the leader's view of the member: "healthy", "slow_disk", "behind", "disk_full",
	// "not_running", "down" or "lost". It is empty if this host is not the leader.
	Health string
	// SnapshotSentBytes is how many bytes of the snapshot that this host is sending have reached
	// the member. SnapshotTotalBytes is the size of that snapshot, or zero if this host sends none.
	SnapshotSentBytes, SnapshotTotalBytes uint64
}

// Status is the state of a group as this host sees it. It is at most one tick out of date.
type Status struct {
	Group, Host uint64
	// Number is this host's member number (Raft node id) in the group; zero before it is a member.
	Number uint64
	// Leader is the host that leads, or zero.
	Leader, Term uint64
	// Commit, Applied and Last are the commit index, this member's applied index, and the last
	// index of its log.
	Commit, Applied, Last uint64
	// Commands is the number of commands applied since the group was created.
	Commands uint64
	Members  []Member
	// WaitsFor lists the hosts that have not responded yet, while the group is waiting to start
	// for the first time. In a restored group that lacks a majority, it lists the hosts that have
	// not joined.
	WaitsFor []uint64
	// Stopped is the reason why this host's member of the group has stopped. It is empty if the
	// member has not stopped.
	Stopped string
	// IsReady is true if this member has caught up and sees a leader, so it can serve clients.
	IsReady bool
	// IsResting is true if the group is idle. It sends nothing until a call or a fault wakes it.
	IsResting bool
	// MachineVersion is the version of the state machine that is in force; zero before this host is
	// a member.
	MachineVersion uint32
	// FailedCommand is the index of the command that failed and stopped this member, or zero.
	FailedCommand uint64
	// SkippedCommands has the indexes of the commands that an operator has skipped.
	SkippedCommands []uint64
	// Saves counts the snapshots that this member has begun to save since the group opened, with
	// Freeze or Save. A stub does not count.
	Saves uint64
	// Restores counts the snapshots that the state machine has restored since the group opened.
	Restores uint64
	// Persists counts the calls of Persist that have stored the state since the group opened.
	Persists uint64
}

// Status returns the state of the group.
func (g *Group) Status() (Status, error) {
	s, err := g.group.Status()
	status := Status{
		Group: s.Group, Host: s.Host, Number: s.Number, Leader: s.Leader, Term: s.Term,
		Commit: s.Commit, Applied: s.Applied, Last: s.Last, Commands: s.Commands,
		WaitsFor: s.WaitsFor, Stopped: s.Stopped, IsReady: s.IsReady, IsResting: s.IsResting,
		MachineVersion: s.MachineVersion, FailedCommand: s.FailedCommand,
		SkippedCommands: s.SkippedCommands,
		Saves:           s.Saves, Restores: s.Restores, Persists: s.Persists,
	}
	for _, member := range s.Members {
		status.Members = append(status.Members, Member(member))
	}
	return status, translate(err)
}

// StatusJSON returns the state of the group as a JSON object, whose format is the same in all of
// raftcore's language bindings.
func (g *Group) StatusJSON() ([]byte, error) {
	status, err := g.group.StatusJSON()
	if err != nil {
		return nil, translate(err)
	}
	return []byte(status), nil
}
