// The host program of upstream 3.6, for the clusters with 3.7, 3.6 and raftcore.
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
