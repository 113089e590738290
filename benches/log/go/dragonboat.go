//go:build !without_dragonboat

// The log benchmark for dragonboat's log store, Tan.

package main

import (
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

func init() {
	optional["dragonboat append"] = func(w work) { measure(w, dragonboat(w)) }
	optional["dragonboat open"] = func(w work) {
		open(func() uint64 {
			state, err := tanLog(w).ReadRaftState(1, 1, 0)
			check(err)
			return state.FirstIndex + state.EntryCount - 1
		})
	}
}

func tanLog(w work) raftio.ILogDB {
	for _, name := range []string{"tan", "logdb", "config", "settings"} {
		logger.GetLogger(name).SetLevel(logger.ERROR)
	}
	// The address serves only as a name for this host; nothing listens on it.
	host := config.NodeHostConfig{NodeHostDir: w.folder, RaftAddress: "localhost:1"}
	host.RTTMillisecond = 100
	check(host.Prepare())
	ignore := func(config.LogDBInfo) {}
	log, err := tan.Factory.Create(host, ignore, []string{w.folder}, []string{})
	check(err)
	return log
}

func dragonboat(w work) contender {
	log := tanLog(w)
	return func(first uint64) func() error {
		entries := make([]raftpb.Entry, w.batch)
		for i := range entries {
			entries[i] = raftpb.Entry{Term: 1, Index: first + uint64(i), Cmd: w.data}
		}
		update := raftpb.Update{ShardID: 1, ReplicaID: 1, EntriesToSave: entries}
		update.State = raftpb.State{Term: 1, Commit: first - 1}
		return func() error { return log.SaveRaftState([]raftpb.Update{update}, 1) }
	}
}
