module github.com/raftcore/raftcore/tests/peers/etcd/binding

go 1.27.0

require (
	github.com/raftcore/raftcore/bindings/go v0.0.0
	github.com/raftcore/raftcore/tests/peers/etcd/go37 v0.0.0
	github.com/raftcore/raftcore/tests/peers/etcd/shared v0.0.0
	go.etcd.io/raft/v3 v3.7.0
	google.golang.org/protobuf v1.36.12
)

replace (
	github.com/raftcore/raftcore/bindings/go => ../../../../bindings/go
	github.com/raftcore/raftcore/tests/peers/etcd/go37 => ../go37
	github.com/raftcore/raftcore/tests/peers/etcd/shared => ../shared
)
