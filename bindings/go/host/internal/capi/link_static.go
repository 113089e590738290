//go:build raftcore_static

package capi

// Static and shared linking each have their own Go file, selected by a build tag. Go's build cache
// ignores the arguments to pkg-config, so changing only those would not cause a rebuild.

// #cgo pkg-config: raftcore-static
import "C"
