module github.com/raftcore/raftcore/benches/go/raftcore

go 1.27.0

require (
	github.com/raftcore/raftcore/benches/go/api37 v0.0.0
	github.com/raftcore/raftcore/benches/go/harness v0.0.0
	github.com/raftcore/raftcore/bindings/go v0.0.0
	go.etcd.io/raft/v3 v3.7.0
)

require google.golang.org/protobuf v1.36.12 // indirect

replace (
	github.com/raftcore/raftcore/benches/go/harness => ../harness
	github.com/raftcore/raftcore/bindings/go => ../../../bindings/go
)

replace github.com/raftcore/raftcore/benches/go/api37 => ../api37
