package raft

// replaces is the version of go.etcd.io/raft/v3 whose place this package takes, or empty in
// raftcore's own module. The command raftcore-replace writes another copy of this file.
const replaces = ""
