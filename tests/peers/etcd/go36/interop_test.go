package upstream

import (
	"testing"

	interop "github.com/raftcore/raftcore/tests/peers/etcd/shared"
)

// TestInterop runs every case with clusters of raftcore and of this version of upstream.
func TestInterop(t *testing.T) { interop.Run(t, Upstream{}) }
