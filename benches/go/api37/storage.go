package api37

// This file has the members' storages.

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Storage is a log in memory.
type Storage interface {
	raft.Storage
	Append(entries []*pb.Entry) error
	SetHardState(state *pb.HardState) error
	Compact(index uint64) error
}

// own stands for a storage that the program has written. It has fixed initial members.
type own struct {
	*raft.MemoryStorage
	members *pb.ConfState
}

// OwnStorage returns an empty storage whose type neither library knows.
func OwnStorage(voters uint64) Storage { return &own{raft.NewMemoryStorage(), Members(voters)} }

func (s *own) InitialState() (*pb.HardState, *pb.ConfState, error) {
	hard, _, err := s.MemoryStorage.InitialState()
	return hard, s.members, err
}

// Members returns the membership of a group whose ids are 1 to voters.
func Members(voters uint64) *pb.ConfState {
	members := &pb.ConfState{}
	for voter := range voters {
		members.Voters = append(members.Voters, voter+1)
	}
	return members
}

// Save stores entries, and a hard state unless it is empty.
func Save(store Storage, entries []*pb.Entry, hard *pb.HardState) {
	Must(store.Append(entries))
	if !raft.IsEmptyHardState(hard) {
		Must(store.SetHardState(hard))
	}
}
