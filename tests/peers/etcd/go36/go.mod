module github.com/raftcore/raftcore/tests/peers/etcd/go36

go 1.27.0

require (
	github.com/raftcore/raftcore/tests/peers/etcd/shared v0.0.0
	go.etcd.io/raft/v3 v3.6.0 // This module exists to run the 3.6 series.
)

require (
	github.com/gogo/protobuf v1.3.2 // indirect
	github.com/golang/protobuf v1.5.4 // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)

replace github.com/raftcore/raftcore/tests/peers/etcd/shared => ../shared
