//go:build !cgo

package capi

// This package needs cgo: set CGO_ENABLED=1 and install a C compiler. The undefined name below puts
// that hint into the compiler's error.
const _ = raftcore_needs_cgo
