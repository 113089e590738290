module github.com/raftcore/raftcore/examples/core/go

go 1.27.0

require (
	github.com/raftcore/raftcore/bindings/go v0.2.0
	go.etcd.io/raft/v3 v3.7.0
	google.golang.org/protobuf v1.36.12
)
