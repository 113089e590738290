module github.com/raftcore/raftcore/benches/go/api37

go 1.27.0

require (
	github.com/raftcore/raftcore/benches/go/harness v0.0.0
	go.etcd.io/raft/v3 v3.7.0
	google.golang.org/protobuf v1.36.12
)

replace github.com/raftcore/raftcore/benches/go/harness => ../harness
