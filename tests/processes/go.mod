module github.com/raftcore/raftcore/tests/processes

go 1.26
