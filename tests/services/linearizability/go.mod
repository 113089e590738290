module github.com/raftcore/raftcore/tests/services/linearizability

go 1.27.0

require (
	github.com/anishathalye/porcupine v1.3.1
	github.com/raftcore/raftcore/tests/support/go v0.0.0
	golang.org/x/sys v0.51.0
)

replace github.com/raftcore/raftcore/tests/support/go => ../../support/go
