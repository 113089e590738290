// This command runs one member of an etcd cluster. Its argument is the path of the configuration
// file.
package main

import (
	"log"
	"os"

	"go.etcd.io/etcd/server/v3/embed"
)

func main() {
	config, err := embed.ConfigFromFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	// Keep the log short, so that a slow member soon needs a snapshot.
	config.SnapshotCount, config.SnapshotCatchUpEntries = 50, 10
	etcd, err := embed.StartEtcd(config)
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(<-etcd.Err())
}
