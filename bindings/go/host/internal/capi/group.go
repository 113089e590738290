package capi

/*
#cgo nocallback raftcore_binding_take_call
#cgo nocallback rh_propose
#cgo nocallback rh_propose_once
#cgo nocallback rh_read
#cgo noescape rh_propose
#cgo noescape rh_propose_once
#cgo noescape rh_read
#include "shim.h"
*/
import "C"

import (
	"context"
	"runtime/cgo"
	"unsafe"
)

// Group wraps a raftcore_group. The C handle outlives Close, because a closed group can still be
// deleted. It is freed when the group is deleted or reopened, or when its host is closed.
type Group struct {
	host *Host
	id   uint64
	// The host's lock guards the fields below. pointer is nil when the handle is freed.
	pointer *C.raftcore_group
	// isClosed must be set only through Host.markClosed. isOutdated is true if a newer handle
	// exists for the same group.
	isClosed, isOutdated bool
}

// NewGroup describes a group to open. It mirrors the C struct raftcore_new_group.
type NewGroup struct {
	ID      uint64
	Machine Machine
	Members map[uint64]string
}

// Open opens the given groups. If one fails to open, none is opened.
func (h *Host) Open(groups []NewGroup) ([]*Group, error) {
	begin := func(*C.raftcore_error) C.int32_t { h.opening.Add(1); return C.RAFTCORE_OK }
	if err := h.call(begin); err != nil {
		return nil, err
	}
	defer h.opening.Done()
	var memory arena
	defer memory.free()
	items := array[C.raftcore_new_group](&memory, len(groups))
	for i, group := range groups {
		items[i].id, items[i].machine = C.uint64_t(group.ID), memory.machine(group.Machine)
		items[i].members = memory.addresses(group.Members)
		items[i].member_count = C.size_t(len(group.Members))
	}
	list := C.raftcore_new_groups{
		unsafe.SliceData(items), C.size_t(len(items)), C.sizeof_raftcore_new_group}
	pointers := array[*C.raftcore_group](&memory, len(groups))
	err := do(func(e *C.raftcore_error) C.int32_t {
		return C.raftcore_group_open_many(h.pointer, &list, unsafe.SliceData(pointers), e)
	})
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	opened := make([]*Group, len(groups))
	for i, pointer := range pointers {
		opened[i] = &Group{host: h, id: groups[i].ID, pointer: pointer}
		h.groups[opened[i]] = struct{}{}
		if earlier := h.latest[groups[i].ID]; earlier != nil {
			earlier.isOutdated = true
			earlier.free()
		}
		h.latest[groups[i].ID] = opened[i]
	}
	return opened, nil
}

// StoredGroups returns the sorted ids of the groups that the data folder stores.
func (h *Host) StoredGroups() ([]uint64, error) {
	var ids []uint64
	for {
		var count C.size_t
		err := h.call(func(e *C.raftcore_error) C.int32_t {
			first := (*C.uint64_t)(unsafe.SliceData(ids))
			return C.raftcore_host_stored_groups(h.pointer, first, C.size_t(len(ids)), &count, e)
		})
		if err != nil {
			return nil, err
		}
		if int(count) <= len(ids) {
			return ids[:count], nil
		}
		ids = make([]uint64, count)
	}
}

// DeleteGroup deletes this host's data of a group that is not open, or has stopped.
func (h *Host) DeleteGroup(ctx context.Context, id uint64) *Call {
	// Look the handle up first, because the group may be open again when the answer is delivered.
	var freeHandle func(*Answer)
	h.mu.RLock()
	if group := h.latest[id]; group != nil {
		freeHandle = group.onDeleted
	}
	h.mu.RUnlock()
	return h.start(ctx, freeHandle, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_host_delete_group_async(h.pointer, C.uint64_t(id), milliseconds(ctx),
			onAnswer, unsafe.Pointer(slot), &slot.error)
	})
}

// onClosed marks the group as closed if Close succeeded.
func (g *Group) onClosed(answer *Answer) {
	g.host.mu.Lock()
	defer g.host.mu.Unlock()
	if answer.Err == nil {
		g.host.markClosed(&g.isClosed)
	}
}

// onDeleted frees the handle if Delete succeeded.
func (g *Group) onDeleted(answer *Answer) {
	if answer.Err != nil {
		return
	}
	g.host.mu.Lock()
	defer g.host.mu.Unlock()
	g.free()
	if g.host.latest[g.id] == g {
		delete(g.host.latest, g.id)
	}
}

// free destroys the handle. The caller holds the host's lock.
func (g *Group) free() {
	g.host.markClosed(&g.isClosed)
	C.raftcore_group_destroy(g.pointer)
	g.pointer = nil
	delete(g.host.groups, g)
}

// refuse reports the error for a call on a closed group, as a C function would.
func (g *Group) refuse(e *C.raftcore_error) C.int32_t {
	if g.isOutdated {
		return setError(e, StatusMisuse,
			"the group was closed and opened again: use its new handle")
	}
	return setError(e, StatusCannotContinue, "the group is closed on this host: open it again")
}

// start starts an asynchronous call that uses the group's C handle. The call fails if the
// group is closed.
func (g *Group) start(ctx context.Context, begin func(*C.rh_slot) C.int32_t) *Call {
	return g.host.start(ctx, nil, g.ifOpen(begin))
}

// startCancellable starts a call that [Call.Cancel] can end. The call must only read or wait.
func (g *Group) startCancellable(ctx context.Context, begin func(*C.rh_slot) C.int32_t) *Call {
	if ctx.Done() == nil {
		return g.start(ctx, begin)
	}
	var number C.uint64_t
	call := g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		status := begin(slot)
		number = C.raftcore_binding_take_call()
		return status
	})
	call.group, call.number = g, uint64(number)
	return call
}

// Cancel aborts the call if it is a read or only waits for a condition. The library then stops
// counting it as pending. Cancel has no effect on other kinds of calls.
func (c *Call) Cancel() {
	if c.group != nil && !c.IsDone() {
		c.group.notify(func() { C.raftcore_binding_cancel(c.group.pointer, C.uint64_t(c.number)) })
	}
}

// ReportFailedTask reports that the application's leader-only task failed in the given term. The
// member emits a warning, and transfers leadership or starts a new term.
func (g *Group) ReportFailedTask(term uint64) {
	g.notify(func() { C.raftcore_binding_report_failed_task(g.pointer, C.uint64_t(term)) })
}

// notify calls a C function that has no result. It does nothing if the group is closed.
func (g *Group) notify(act func()) {
	_ = g.call(func(*C.raftcore_error) C.int32_t { act(); return C.RAFTCORE_OK })
}

func (g *Group) ifOpen(begin func(*C.rh_slot) C.int32_t) func(*C.rh_slot) C.int32_t {
	return func(slot *C.rh_slot) C.int32_t {
		if g.isClosed {
			return g.refuse(&slot.error)
		}
		return begin(slot)
	}
}

// call runs a non-blocking C function on the group's handle, if the host and the group are open.
func (g *Group) call(act func(e *C.raftcore_error) C.int32_t) error {
	return g.host.call(func(e *C.raftcore_error) C.int32_t {
		if g.isClosed {
			return g.refuse(e)
		}
		return act(e)
	})
}

// The C callbacks that put a call's result into the host's result queue.
var (
	onAnswer  = C.raftcore_answer_fn(C.rh_answered)
	onNumber  = C.raftcore_number_fn(C.rh_number_answered)
	onSession = C.raftcore_session_fn(C.rh_session_opened)
)

// Propose replicates a command.
func (g *Group) Propose(ctx context.Context, command []byte) *Call {
	if call := g.enqueue(ctx, command, false); call != nil {
		return call
	}
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.rh_propose(g.pointer, bytes(command), C.size_t(len(command)), milliseconds(ctx),
			slot)
	})
}

// ProposeOnce replicates a command that is applied only once per request id.
func (g *Group) ProposeOnce(ctx context.Context, id string, command []byte) *Call {
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.rh_propose_once(g.pointer, (*C.uint8_t)(unsafe.StringData(id)), C.size_t(len(id)),
			bytes(command), C.size_t(len(command)), milliseconds(ctx), slot)
	})
}

// Locality selects whether a read is local, and the minimum index for a local read. It mirrors the
// C struct rh_locality.
type Locality struct {
	IsLocal  bool
	MinIndex uint64
}

func (l Locality) toC() C.rh_locality {
	return C.rh_locality{min_index: C.uint64_t(l.MinIndex), is_local: C.int32_t(flag(l.IsLocal))}
}

// Read sends a query to the state machine.
func (g *Group) Read(ctx context.Context, locality Locality, query []byte) *Call {
	if !locality.IsLocal {
		if call := g.enqueue(ctx, query, true); call != nil {
			return call
		}
	}
	return g.startCancellable(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.rh_read(g.pointer, locality.toC(), bytes(query), C.size_t(len(query)),
			milliseconds(ctx), slot)
	})
}

// ReadFunc runs the callback `read` while no method of the state machine is running. When the call
// succeeds, the callback has finished. When the call fails, the callback may still run afterwards.
func (g *Group) ReadFunc(ctx context.Context, locality Locality, read func()) *Call {
	guarded := func() { run(g.host.logger, func() error { read(); return nil }) }
	return g.startCancellable(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.rh_read_fn(g.pointer, locality.toC(), C.uint64_t(cgo.NewHandle(guarded)),
			milliseconds(ctx), slot)
	})
}

// Barrier waits until this member has applied every command that was acknowledged before the call.
func (g *Group) Barrier(ctx context.Context) *Call {
	return g.startCancellable(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_barrier_async(g.pointer, milliseconds(ctx),
			onNumber, unsafe.Pointer(slot), &slot.error)
	})
}

// WaitForNewer waits until this member has applied a command with an index above the given one.
func (g *Group) WaitForNewer(ctx context.Context, index uint64) *Call {
	return g.startCancellable(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_wait_for_newer_async(g.pointer, C.uint64_t(index),
			milliseconds(ctx), onNumber, unsafe.Pointer(slot), &slot.error)
	})
}

// OpenSession opens a session.
func (g *Group) OpenSession(ctx context.Context) *Call {
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_open_session_async(g.pointer, milliseconds(ctx), onSession,
			unsafe.Pointer(slot), &slot.error)
	})
}

// TransferLeadership transfers leadership to a host.
func (g *Group) TransferLeadership(ctx context.Context, host uint64) *Call {
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_transfer_leadership_async(g.pointer, C.uint64_t(host),
			milliseconds(ctx), onAnswer, unsafe.Pointer(slot), &slot.error)
	})
}

// HandOver transfers leadership to any other member.
func (g *Group) HandOver(ctx context.Context) *Call {
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_hand_over_async(g.pointer, milliseconds(ctx),
			onAnswer, unsafe.Pointer(slot), &slot.error)
	})
}

// WatchLeadership waits until this member's term as leader differs from knownTerm. That term is 0
// while the member is not an up-to-date leader.
func (g *Group) WatchLeadership(ctx context.Context, knownTerm uint64) *Call {
	return g.startCancellable(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_watch_leadership_async(g.pointer, C.uint64_t(knownTerm),
			milliseconds(ctx), onNumber, unsafe.Pointer(slot), &slot.error)
	})
}

// Snapshot stores a snapshot.
func (g *Group) Snapshot(ctx context.Context) *Call {
	return g.start(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_snapshot_async(g.pointer, milliseconds(ctx),
			onNumber, unsafe.Pointer(slot), &slot.error)
	})
}

// WaitUntilSafeToStop waits until the voters other than this member form a live, up-to-date
// majority.
func (g *Group) WaitUntilSafeToStop(ctx context.Context) *Call {
	return g.startCancellable(ctx, func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_wait_until_safe_to_stop_async(g.pointer, milliseconds(ctx),
			onAnswer, unsafe.Pointer(slot), &slot.error)
	})
}

// Close closes the group on this host.
func (g *Group) Close(ctx context.Context) *Call {
	return g.host.start(ctx, g.onClosed, g.ifOpen(func(slot *C.rh_slot) C.int32_t {
		return C.raftcore_group_close_async(g.pointer, milliseconds(ctx),
			onAnswer, unsafe.Pointer(slot), &slot.error)
	}))
}

// Delete closes the group and deletes this host's data of it.
func (g *Group) Delete(ctx context.Context) *Call {
	return g.host.start(ctx, g.onDeleted, func(slot *C.rh_slot) C.int32_t {
		if g.pointer == nil {
			return g.refuse(&slot.error)
		}
		return C.raftcore_group_delete_async(g.pointer, milliseconds(ctx),
			onAnswer, unsafe.Pointer(slot), &slot.error)
	})
}
