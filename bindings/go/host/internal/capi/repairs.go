package capi

/*
#include "shim.h"
*/
import "C"

import (
	"context"
	"slices"
	"unsafe"
)

// Upgrade raises the group's version.
func (g *Group) Upgrade(ctx context.Context) *Call {
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_upgrade_async(g.pointer, milliseconds(ctx),
			onNumber, unsafe.Pointer(slot), &slot.error)
	})
}

// Verify compares the members' states. [Answer.Verification] returns the result.
func (g *Group) Verify(ctx context.Context) *Call {
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		// If a member does not respond, the library returns only at its timeout, which must
		// therefore expire before ctx does.
		timeout := milliseconds(ctx)
		return C.raftcore_group_verify_async(g.pointer, timeout-timeout/4,
			C.raftcore_verification_fn(C.rh_verified), unsafe.Pointer(slot), &slot.error)
	})
}

// Verification has the fields of raftcore_verification.
type Verification struct {
	Index             uint64
	Differing, Silent []uint64
}

// Verification decodes the result that rh_verified has encoded.
func (a *Answer) Verification() Verification {
	found := Verification{Index: a.Number, Silent: slices.Clone(a.Silent)}
	for host := range slices.Chunk(a.Data, 8) {
		found.Differing = append(found.Differing, nativeEndian(host))
	}
	return found
}

// FailedCommand returns the command at which this member has stopped.
func (g *Group) FailedCommand(ctx context.Context) *Call {
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_failed_command_async(g.pointer, milliseconds(ctx),
			onAnswer, unsafe.Pointer(slot), &slot.error)
	})
}

// SkipCommand skips the command at which this member has stopped.
func (g *Group) SkipCommand(ctx context.Context, index uint64) *Call {
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_skip_command_async(g.pointer, C.uint64_t(index), milliseconds(ctx),
			onAnswer, unsafe.Pointer(slot), &slot.error)
	})
}
