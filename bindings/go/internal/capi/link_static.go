//go:build raftcore_static

package capi

// Static and shared linking each have their own Go file, selected by a build tag. Go's build cache
// ignores the arguments to pkg-config, so changing only those would not cause a rebuild.

// #cgo LDFLAGS: -L${SRCDIR}/../lib
// #cgo pkg-config: ../lib/here.pc raftcore-static
import "C"

import _ "github.com/raftcore/raftcore/bindings/go/internal/lib" // its folder has the .pc files
