// Package raft has the API of go.etcd.io/raft/v3, version 3.7, and is implemented by libraftcore.
// To switch from etcd's raft, a program changes only one import path.
//
//	import "github.com/raftcore/raftcore/bindings/go" // was "go.etcd.io/raft/v3"
//
// Messages, entries, plain data types and errors are shared with etcd's raft (called upstream), so
// that packages written for upstream work with this package. The guide's page "Coming from etcd's
// raft" lists the differences.
//
// Start a [Node] with [StartNode] or [RestartNode] and serve its channels, or drive a [RawNode].
// The README explains how to obtain libraftcore, which is written in Rust.
//
// A program that only puts messages on a network can treat them as bytes: see [EncodedReady].
//
// A [MemoryStorage] loses the log when the process exits. [OpenStorage] opens a [DurableStorage],
// which keeps the log on disk and is used in the same way.
//
// This package does not panic on bad input. A [Node] that cannot work stops, and its [Diagnostics]
// report the error. If a RawNode method without an error result fails, RawNode.Err returns the
// error.
package raft
