//go:build raftcore_shared && !raftcore_static

package capi

// #cgo pkg-config: raftcore
import "C"
