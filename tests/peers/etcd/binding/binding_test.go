// Package binding runs the interoperability tests with raftcore's Go module and etcd's raft in one
// process.
//
// The script `run` generates the package `ours`: a copy of ../go37 that imports raftcore's Go
// module instead of go.etcd.io/raft/v3.
package binding

import (
	"testing"

	"github.com/raftcore/raftcore/tests/peers/etcd/binding/ours"
	"github.com/raftcore/raftcore/tests/peers/etcd/go37"
	interop "github.com/raftcore/raftcore/tests/peers/etcd/shared"
)

// Ours creates Raft nodes that run on raftcore's Go module.
type Ours struct{ ours.Upstream }

// Name implements [interop.Kind].
func (Ours) Name() string { return "ours" }

// TestInterop runs every interoperability test with nodes of both libraries in this process.
func TestInterop(t *testing.T) { interop.RunInProcess(t, upstream.Upstream{}, Ours{}) }
