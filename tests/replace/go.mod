module github.com/raftcore/raftcore/tests/replace

go 1.26

require github.com/raftcore/raftcore/tests/processes v0.0.0

replace github.com/raftcore/raftcore/tests/processes => ../processes
