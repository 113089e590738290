package host

import "time"

// Member is the state of a member.
type Member struct {
	Host uint64
	// Number is its number in the group, which is never used again.
	Number  uint64
	Address string
	// IsVoter is false while it is catching up, or if it never votes.
	IsVoter bool
	// Lag is how many entries it is behind, as the leader knows; -1 elsewhere, or if it is lost.
	Lag int64
	// LastContact is how long ago this host last heard from it; negative: never.
	LastContact time.Duration
	// IsLost says that its host has lost its disk. It does not count until it is added again.
	IsLost bool
	// Metadata is [Options.Metadata] of its host.
	Metadata string
	// NeverVotes says that [Group.AddLearner] has added it.
	NeverVotes bool
	// Health is how it is, as the leader knows: "healthy", "slow_disk", "behind", "disk_full",
	// "not_running", "down" or "lost". It is empty elsewhere.
	Health string
}

// Status is the state of a group as this host sees it, a tick old at most.
type Status struct {
	Group, Host uint64
	// Number is that of this host as a member of the group; zero before it is one.
	Number uint64
	// Leader is the host that leads, or zero.
	Leader, Term uint64
	// Commit, Applied and Last are the last entries that are committed, applied here, and in the
	// log.
	Commit, Applied, Last uint64
	// Commands is how many were applied since the group exists.
	Commands uint64
	Members  []Member
	// WaitsFor has the founders that have not answered yet, before the first start.
	WaitsFor []uint64
	// Stopped says why this host has stopped in this group; empty: it has not.
	Stopped string
	// IsReady says that this member has caught up and sees a leader, so it can serve clients.
	IsReady bool
	// IsResting says that the group has nothing to do, and sends nothing until a call or a fault
	// wakes it.
	IsResting bool
	// MachineVersion is the version of the state machine that is in force; zero before this host is
	// a member.
	MachineVersion uint32
	// FailedCommand is the index of the command at which this member has stopped, or zero.
	FailedCommand uint64
	// SkippedCommands has the indexes of the commands that an operator has skipped.
	SkippedCommands []uint64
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
	}
	for _, member := range s.Members {
		status.Members = append(status.Members, Member(member))
	}
	return status, translate(err)
}

// StatusJSON returns the state of the group as a JSON object, which is the same in all languages.
func (g *Group) StatusJSON() ([]byte, error) {
	status, err := g.group.StatusJSON()
	if err != nil {
		return nil, translate(err)
	}
	return []byte(status), nil
}
