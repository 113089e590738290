package interop

import (
	"crypto/rand"
	mathrand "math/rand/v2"
)

// seedElectionTimeouts makes the election timeouts of etcd's raft depend on the seed. That library
// draws its timeouts from crypto/rand, so this function replaces crypto/rand's reader. The
// replacement affects the whole process, so tests cannot run in parallel.
func seedElectionTimeouts(seed uint64) {
	var key [32]byte
	for i := range 8 {
		key[i] = byte(seed >> (8 * i))
	}
	rand.Reader = mathrand.NewChaCha8(key)
}
