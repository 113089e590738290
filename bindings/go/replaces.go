package raft

// replaces is the version of go.etcd.io/raft/v3 that this package replaces, or empty in raftcore's
// own module. The command raftcore-replace generates its own copy of this file.
const replaces = ""
