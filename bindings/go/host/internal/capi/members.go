package capi

/*
#include <stdlib.h>
#include "shim.h"
*/
import "C"

import (
	"context"
	"unsafe"
)

// AddMember adds a host.
func (g *Group) AddMember(ctx context.Context, host uint64, address string) *Call {
	name := C.CString(address)
	defer C.free(unsafe.Pointer(name))
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_add_member_async(g.pointer, C.uint64_t(host), name,
			milliseconds(ctx), onNumber, unsafe.Pointer(slot), &slot.error)
	})
}

// AddLearner adds a host that never votes.
func (g *Group) AddLearner(ctx context.Context, host uint64, address string) *Call {
	name := C.CString(address)
	defer C.free(unsafe.Pointer(name))
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_add_learner_async(g.pointer, C.uint64_t(host), name,
			milliseconds(ctx), onNumber, unsafe.Pointer(slot), &slot.error)
	})
}

// ReplaceMember replaces a member by another host.
func (g *Group) ReplaceMember(ctx context.Context, oldHost, newHost uint64, address string) *Call {
	name := C.CString(address)
	defer C.free(unsafe.Pointer(name))
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_replace_member_async(g.pointer, C.uint64_t(oldHost),
			C.uint64_t(newHost), name, milliseconds(ctx), onAnswer, unsafe.Pointer(slot),
			&slot.error)
	})
}

// RemoveMember removes a host.
func (g *Group) RemoveMember(ctx context.Context, host uint64) *Call {
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_remove_member_async(g.pointer, C.uint64_t(host),
			milliseconds(ctx), onAnswer, unsafe.Pointer(slot), &slot.error)
	})
}

// WaitUntilVoter waits until the given host is a voter of the group.
func (g *Group) WaitUntilVoter(ctx context.Context, host uint64) *Call {
	return g.startCancellable(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_wait_until_voter_async(g.pointer, C.uint64_t(host),
			milliseconds(ctx), onAnswer, unsafe.Pointer(slot), &slot.error)
	})
}
