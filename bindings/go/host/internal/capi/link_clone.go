//go:build !raftcore_shared && !raftcore_static

package capi

// Without a build tag, the module links the library that `make lib` has built in the clone.

// #cgo CFLAGS: -DRAFTCORE_CLONE
// #cgo LDFLAGS: -L${SRCDIR}/../../../internal/lib -lraftcore-clone -lpthread -ldl -lm
import "C"

import _ "github.com/raftcore/raftcore/bindings/go/internal/lib" // its folder, for `go mod vendor`
