package capi

/*
#include <stdlib.h>
#include <string.h>
#include "shim.h"
*/
import "C"

import (
	"fmt"
	"io"
	"log/slog"
	"runtime/cgo"
	"runtime/debug"
	"slices"
	"strings"
	"unsafe"
)

// Command is a command with its position among the group's commands.
type Command struct {
	Index, TimeMicros, Term uint64
	// Data is a copy, which the state machine may keep.
	Data []byte
}

// Applied is the outcome of a command. Any Status other than StatusOK or StatusRejected stops this
// member. Data is the command's result or the error message.
type Applied struct {
	Status int32
	Data   []byte
}

// Machine is the state machine that a host replicates.
type Machine interface {
	// Apply returns an error if the whole batch failed. All results in applied are then ignored.
	Apply(commands []Command, applied []Applied) error
	Query(query []byte) []byte
	Save(io.Writer) error
	Restore(io.Reader) error
	// Freeze returns nil if the state machine cannot capture its state quickly.
	Freeze() func(io.Writer) error
	IsDurable() bool
	Persist(mark []byte) error
	Persisted() ([]byte, error)
	HasTimers() bool
	// NextDeadline returns the time of the next timer in microseconds since 1970, or 0 if there is
	// none.
	NextDeadline() uint64
	OnDeadline(at Command) error
	MachineVersion() uint32
	OnVersion(version uint32) error
	HasStateDigest() bool
	StateDigest() ([]byte, error)
	// FreezeDigest is like Freeze, but its function writes the digest.
	FreezeDigest() func(io.Writer) error
	// Logger receives the panics of the other methods.
	Logger() *slog.Logger
}

// replica is a state machine, plus C memory for the results of its last batch or query.
type replica struct {
	Machine
	memory   unsafe.Pointer
	capacity int
	commands []Command
	applied  []Applied
	// fault records a panic in NextDeadline, whose C callback cannot report errors. The next
	// OnDeadline callback or batch of commands then fails with this error.
	fault error
}

func replicaOf(handle C.uint64_t) *replica { return cgo.Handle(handle).Value().(*replica) }

// blockBytes limits the size of a block: a Go buffer shared by several slices copied from C.
// Retaining one slice keeps its whole block alive. Without a limit, one small slice could keep the
// data of a whole batch alive.
const blockBytes = 16 << 10

// copier copies byte strings from C memory to Go memory. To save allocations, it packs small
// strings into a shared Go buffer, called a block.
type copier struct {
	block []byte
	// left is an upper bound on the bytes still to be copied, so that a small batch gets a small
	// block.
	left int
}

func (c *copier) copy(data *C.uint8_t, length C.size_t) []byte {
	n := int(length)
	if n == 0 {
		return nil
	}
	left := max(c.left, n)
	c.left = left - n
	if n > cap(c.block)-len(c.block) {
		if n > blockBytes/4 {
			return slices.Clone(unsafe.Slice((*byte)(unsafe.Pointer(data)), n))
		}
		c.block = make([]byte, 0, min(left, blockBytes))
	}
	start := len(c.block)
	c.block = append(c.block, unsafe.Slice((*byte)(unsafe.Pointer(data)), n)...)
	return c.block[start : start+n : start+n]
}

//export raftcoreHostApply
func raftcoreHostApply(machine C.uint64_t, commands *C.raftcore_commands,
	applied *C.raftcore_applied) {
	r := replicaOf(machine)
	count := int(commands.count)
	// r.commands and r.applied were cleared after the previous batch, so they can be resized
	// without zeroing their elements.
	r.commands = slices.Grow(r.commands[:0], count)[:count]
	r.applied = slices.Grow(r.applied[:0], count)[:count]
	copier := copier{}
	first, stride := unsafe.Pointer(commands.items), int(commands.stride)
	for i := range count {
		copier.left += int((*C.raftcore_command)(unsafe.Add(first, i*stride)).data.len)
	}
	for i := range count {
		c := (*C.raftcore_command)(unsafe.Add(first, i*stride))
		command := &r.commands[i]
		command.Index, command.TimeMicros = uint64(c.index), uint64(c.time_us)
		command.Term = uint64(c.term)
		command.Data = copier.copy(c.data.data, c.data.len)
	}
	run(r.Logger(), r.apply)
	size := 0
	for _, one := range r.applied {
		size += len(one.Data)
	}
	r.reserve(size)
	out, at := unsafe.Slice(applied, len(r.applied)), r.memory
	for i, one := range r.applied {
		out[i].status = C.raftcore_status(one.Status)
		if len(one.Data) > 0 {
			copy(unsafe.Slice((*byte)(at), len(one.Data)), one.Data)
			out[i].data = C.raftcore_slice{(*C.uint8_t)(at), C.size_t(len(one.Data))}
			at = unsafe.Add(at, len(one.Data))
		}
	}
	clear(r.commands)
	clear(r.applied)
}

// reserve allocates size bytes of C memory for results. It invalidates earlier results.
func (r *replica) reserve(size int) {
	if size > r.capacity {
		C.free(r.memory)
		r.capacity = 2 * size
		r.memory = C.malloc(C.size_t(r.capacity))
	}
}

func (r *replica) apply() error {
	if r.fault != nil {
		return r.fault
	}
	return r.Apply(r.commands, r.applied)
}

// Panicked logs a recovered panic with its stack, and converts it to an error. Call it from the
// deferred function, while the stack still has the frames that panicked. The error has no stack,
// because it reaches callers and other members. It does not wrap the value, because a panic must
// stop this member even if the value is a rejection.
func Panicked(logger *slog.Logger, text string, value any) (err error) {
	err = fmt.Errorf("%s: %v", text, value)
	// A panic of the logger must not unwind into C.
	defer func() { _ = recover() }()
	logger.Error(text, "panic", value, "stack", string(debug.Stack()))
	return err
}

// run calls a method of the state machine, and passes the message of any error or panic to the
// library.
func run(logger *slog.Logger, act func() error) (status C.int32_t) {
	defer func() {
		if p := recover(); p != nil {
			status = fail(Panicked(logger, "the state machine panicked", p).Error())
		}
	}()
	if err := act(); err != nil {
		return fail(err.Error())
	}
	return C.RAFTCORE_OK
}

// fail reports the error of the running callback to the C library. The library stores the error in
// thread-local storage. That is safe, because a Go callback stays on the C thread that called it.
func fail(reason string) C.int32_t {
	text := C.CString(strings.ReplaceAll(reason, "\x00", `\x00`))
	defer C.free(unsafe.Pointer(text))
	C.raftcore_state_machine_fail(text, nil)
	return C.RAFTCORE_ERR_STORAGE
}

func (r *replica) save(to *C.raftcore_output, bufferBytes int,
	save func(io.Writer) error) C.int32_t {
	return run(r.Logger(), func() error { return withWriter(to, bufferBytes, save) })
}

// raftcoreHostQuery runs a query. A large result is written directly to the output. A small result
// is returned to shim.c, which writes it to the output; that saves a call from Go into C.
//
//export raftcoreHostQuery
func raftcoreHostQuery(machine C.uint64_t, query *C.uint8_t, length C.size_t,
	answer *C.raftcore_output) (short C.raftcore_slice) {
	r := replicaOf(machine)
	run(r.Logger(), func() error {
		data := r.Query(C.GoBytes(unsafe.Pointer(query), C.int(length)))
		if len(data) > blockBytes {
			return write(answer, data)
		}
		r.reserve(len(data))
		copy(unsafe.Slice((*byte)(r.memory), len(data)), data)
		short = C.raftcore_slice{(*C.uint8_t)(r.memory), C.size_t(len(data))}
		return nil
	})
	return short
}

//export raftcoreHostSave
func raftcoreHostSave(machine C.uint64_t, to *C.raftcore_output) C.int32_t {
	r := replicaOf(machine)
	return r.save(to, streamBufferBytes, r.Save)
}

//export raftcoreHostRestore
func raftcoreHostRestore(machine C.uint64_t, from *C.raftcore_input) C.int32_t {
	r := replicaOf(machine)
	return run(r.Logger(), func() error { return withReader(from, r.Restore) })
}

//export raftcoreHostFreeze
func raftcoreHostFreeze(machine C.uint64_t) C.uint64_t {
	r := replicaOf(machine)
	return r.takeCopy(r.Freeze, streamBufferBytes)
}

//export raftcoreHostFreezeDigest
func raftcoreHostFreezeDigest(machine C.uint64_t) C.uint64_t {
	r := replicaOf(machine)
	return r.takeCopy(r.FreezeDigest, digestBufferBytes)
}

// takeCopy returns a handle for raftcoreHostSaveFrozen, or 0 if freeze has made no copy.
func (r *replica) takeCopy(freeze func() func(io.Writer) error,
	bufferBytes int) (frozen C.uint64_t) {
	run(r.Logger(), func() error {
		if write := freeze(); write != nil {
			save := func(to *C.raftcore_output) C.int32_t { return r.save(to, bufferBytes, write) }
			frozen = C.uint64_t(cgo.NewHandle(save))
		}
		return nil
	})
	return frozen
}

//export raftcoreHostSaveFrozen
func raftcoreHostSaveFrozen(frozen C.uint64_t, to *C.raftcore_output) C.int32_t {
	return cgo.Handle(frozen).Value().(func(*C.raftcore_output) C.int32_t)(to)
}

//export raftcoreHostPersist
func raftcoreHostPersist(machine C.uint64_t, mark *C.uint8_t, length C.size_t) C.int32_t {
	r := replicaOf(machine)
	return run(r.Logger(), func() error {
		return r.Persist(C.GoBytes(unsafe.Pointer(mark), C.int(length)))
	})
}

//export raftcoreHostPersisted
func raftcoreHostPersisted(machine C.uint64_t, mark *C.raftcore_output) C.int32_t {
	r := replicaOf(machine)
	return run(r.Logger(), func() error {
		last, err := r.Persisted()
		if err != nil {
			return err
		}
		return write(mark, last)
	})
}

//export raftcoreHostNextDeadline
func raftcoreHostNextDeadline(machine C.uint64_t) (micros C.uint64_t) {
	r := replicaOf(machine)
	defer func() {
		if p := recover(); p != nil {
			// Return a deadline in the past, so that the host calls OnDeadline, which reports the
			// panic and stops this member.
			r.fault = Panicked(r.Logger(), "the state machine panicked in NextDeadline", p)
			micros = 1
		}
	}()
	return C.uint64_t(r.NextDeadline())
}

//export raftcoreHostOnDeadline
func raftcoreHostOnDeadline(machine C.uint64_t, at *C.raftcore_command) C.int32_t {
	r := replicaOf(machine)
	return run(r.Logger(), func() error {
		if r.fault != nil {
			return r.fault
		}
		return r.OnDeadline(Command{
			Index: uint64(at.index), TimeMicros: uint64(at.time_us), Term: uint64(at.term),
		})
	})
}

//export raftcoreHostOnVersion
func raftcoreHostOnVersion(machine C.uint64_t, version C.uint32_t) C.int32_t {
	r := replicaOf(machine)
	return run(r.Logger(), func() error { return r.OnVersion(uint32(version)) })
}

//export raftcoreHostStateDigest
func raftcoreHostStateDigest(machine C.uint64_t, to *C.raftcore_output) C.int32_t {
	r := replicaOf(machine)
	return run(r.Logger(), func() error {
		digest, err := r.StateDigest()
		if err != nil {
			return err
		}
		return write(to, digest)
	})
}

//export raftcoreHostRead
func raftcoreHostRead(reader C.uint64_t) { cgo.Handle(reader).Value().(func())() }

// Event is a notification from a host to the application.
type Event struct {
	Kind                int32
	Group, Host, Number uint64
	Hosts, Learners     []uint64
	Text                string
}

//export raftcoreHostEvent
func raftcoreHostEvent(events C.uint64_t, event *C.raftcore_event) {
	// A panic must not unwind into C. It can be discarded here, because the event handler has
	// already logged any panic in the application's code.
	defer func() { _ = recover() }()
	cgo.Handle(events).Value().(func(Event))(Event{
		Kind: int32(event.kind), Group: uint64(event.group), Host: uint64(event.host),
		Number: uint64(event.number), Hosts: ids(event.hosts), Learners: ids(event.learners),
		Text: C.GoString(event.text),
	})
}

//export raftcoreHostRelease
func raftcoreHostRelease(handle C.uint64_t) {
	h := cgo.Handle(handle)
	if r, ok := h.Value().(*replica); ok {
		C.free(r.memory)
	}
	h.Delete()
}
