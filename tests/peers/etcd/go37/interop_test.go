package upstream

import (
	"testing"

	interop "github.com/raftcore/raftcore/tests/peers/etcd/shared"
)

// TestInterop runs every interoperability test on clusters that mix raftcore and etcd's raft 3.7.
func TestInterop(t *testing.T) { interop.Run(t, Upstream{}) }
