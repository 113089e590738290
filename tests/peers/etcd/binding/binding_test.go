// Package binding runs the cases with raftcore's Go module and upstream in one process.
//
// `run` writes the folder `ours`: the files of go37 with another import.
package binding

import (
	"testing"

	"github.com/raftcore/raftcore/tests/peers/etcd/binding/ours"
	"github.com/raftcore/raftcore/tests/peers/etcd/go37"
	interop "github.com/raftcore/raftcore/tests/peers/etcd/shared"
)

// Ours makes members of raftcore's Go module.
type Ours struct{ ours.Upstream }

// Name implements [interop.Kind].
func (Ours) Name() string { return "ours" }

// TestInterop runs every case with nodes of both libraries in this process.
func TestInterop(t *testing.T) { interop.RunInProcess(t, upstream.Upstream{}, Ours{}) }
