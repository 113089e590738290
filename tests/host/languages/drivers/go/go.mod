module github.com/raftcore/raftcore/tests/host/languages/drivers/go

go 1.27.0

require github.com/raftcore/raftcore/bindings/go v0.2.0

replace github.com/raftcore/raftcore/bindings/go => ../../../../../bindings/go
