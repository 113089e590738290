//go:build !raftcore_static

package capi

// A build tag selects this file for shared linking, or another file for static linking. One file
// with varying pkg-config arguments would not work, because Go's build cache does not notice a
// change in those arguments.

// #cgo LDFLAGS: -L${SRCDIR}/../../../internal/lib
// #cgo pkg-config: ../../../internal/lib/here.pc raftcore
import "C"

// Package lib has the pkg-config files that the cgo directives above refer to.
import _ "github.com/raftcore/raftcore/bindings/go/internal/lib"
