module github.com/raftcore/raftcore/tests/host/examples/store-go

go 1.27.0

require github.com/raftcore/raftcore/tests/support/go v0.0.0

replace github.com/raftcore/raftcore/tests/support/go => ../../../support/go
