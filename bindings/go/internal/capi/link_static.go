//go:build raftcore_static

package capi

// This is a separate file because Go's build cache ignores the arguments to pkg-config.

// #cgo LDFLAGS: -L${SRCDIR}/../lib
// #cgo pkg-config: ../lib/here.pc raftcore-static
import "C"

import _ "github.com/raftcore/raftcore/bindings/go/internal/lib" // here.pc, and where it leads to
