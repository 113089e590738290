module github.com/raftcore/raftcore/tests/services/linearizability

go 1.26.0

require github.com/anishathalye/porcupine v1.3.1

require (
	github.com/raftcore/raftcore/tests/support/go v0.0.0
	golang.org/x/sys v0.45.0
)

replace github.com/raftcore/raftcore/tests/support/go => ../../support/go
