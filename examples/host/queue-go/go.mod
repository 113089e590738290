module github.com/raftcore/raftcore/examples/host/queue-go

go 1.27.0

require github.com/raftcore/raftcore/bindings/go v0.2.0
