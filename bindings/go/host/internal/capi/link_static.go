//go:build raftcore_static

package capi

// Build tags select shared or static linking, each in its own file. Switching through the arguments
// to pkg-config would not work, because Go's build cache does not notice when they change.

// #cgo LDFLAGS: -L${SRCDIR}/../../../internal/lib
// #cgo pkg-config: ../../../internal/lib/here.pc raftcore-static
import "C"

// Package lib has the pkg-config files that the cgo directives above refer to.
import _ "github.com/raftcore/raftcore/bindings/go/internal/lib"
