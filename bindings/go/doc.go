// Package raft has the API of go.etcd.io/raft/v3, version 3.7, and is implemented by libraftcore. A
// program changes one import.
//
//	import "github.com/raftcore/raftcore/bindings/go" // was "go.etcd.io/raft/v3"
//
// Messages, entries, plain types and errors are upstream's own, so that packages written for
// upstream work with this one. The guide's page "Coming from etcd's raft" lists the differences.
//
// Start a [Node] with [StartNode] or [RestartNode] and serve its channels, or drive a [RawNode].
// The README says how a program gets the library, which is written in Rust.
//
// A [MemoryStorage] loses the log when the process exits. [OpenStorage] opens a [DurableStorage],
// which keeps the log on disk and is used in the same way.
//
// This package does not panic on bad input. A [Node] created from bad input is stopped, and its
// [Diagnostics] report the error. RawNode.Err returns the error of a method that has no result.
package raft
