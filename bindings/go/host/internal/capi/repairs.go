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

// Upgrade raises the state machine version that the group uses.
func (g *Group) Upgrade(ctx context.Context) *Call {
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_upgrade_async(g.pointer, milliseconds(ctx),
			onNumber, unsafe.Pointer(slot), &slot.error)
	})
}

// Verify compares the members' states. [Answer.Verification] returns the result.
func (g *Group) Verify(ctx context.Context) *Call {
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		// If a member does not respond, the library returns a result only when the library's
		// timeout expires. That must happen before ctx expires, so give the library three quarters
		// of the time that ctx has left.
		timeout := milliseconds(ctx)
		return C.raftcore_group_verify_async(g.pointer, timeout-timeout/4,
			C.raftcore_verification_fn(C.rh_verified), unsafe.Pointer(slot), &slot.error)
	})
}

// Verification is the outcome of comparing the members' states. It mirrors raftcore_verification.
type Verification struct {
	Index             uint64
	Differing, Silent []uint64
}

// Verification returns the outcome of a check that compared the members' states. The C callback
// rh_verified (in shim.c) packs that outcome into an ordinary Answer, and this method unpacks it.
func (a *Answer) Verification() Verification {
	found := Verification{Index: a.Number, Silent: slices.Clone(a.Silent)}
	for host := range slices.Chunk(a.Data, 8) {
		found.Differing = append(found.Differing, nativeEndian(host))
	}
	return found
}

// FailedCommand returns the command that failed in the state machine and stopped this member.
func (g *Group) FailedCommand(ctx context.Context) *Call {
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_failed_command_async(g.pointer, milliseconds(ctx),
			onAnswer, unsafe.Pointer(slot), &slot.error)
	})
}

// SkipCommand makes the group skip the command that failed and stopped this member.
func (g *Group) SkipCommand(ctx context.Context, index uint64) *Call {
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_skip_command_async(g.pointer, C.uint64_t(index), milliseconds(ctx),
			onAnswer, unsafe.Pointer(slot), &slot.error)
	})
}
