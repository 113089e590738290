//go:build !raftcore_static

package capi

// The build tag raftcore_static switches from this file, which links the shared library, to a file
// that links statically. A single file with varying pkg-config arguments would not work, because
// Go's build cache does not notice a change in those arguments.

// #cgo LDFLAGS: -L${SRCDIR}/../lib
// #cgo pkg-config: ../lib/here.pc raftcore
import "C"

// This import makes `go mod vendor` copy the lib folder, which holds the pkg-config files.
import _ "github.com/raftcore/raftcore/bindings/go/internal/lib"
