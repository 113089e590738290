// This program runs nodes of etcd's raft 3.6 in a child process, for test clusters that mix 3.6,
// 3.7 and raftcore.
package main

import (
	"log"
	"os"

	upstream "github.com/raftcore/raftcore/tests/peers/etcd/go36"
	interop "github.com/raftcore/raftcore/tests/peers/etcd/shared"
)

func main() {
	if err := interop.Serve(upstream.Upstream{}, os.Stdin, os.Stdout); err != nil {
		log.Fatal(err)
	}
}
