module github.com/raftcore/raftcore/tests/peers/etcd/shared

go 1.27.0
