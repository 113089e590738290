// Package capi wraps the C library's host API with cgo.
//
// Calls across the cgo boundary are batched. C calls Go once per batch of commands. Go fetches a
// batch of results with one call and, under load, also submits a batch of requests with one call.
// All data is copied at the boundary: C keeps no pointer into Go memory, and Go keeps none into C
// memory. C refers to a Go value by a cgo handle.
package capi

/*
#include <stdlib.h>
#include "shim.h"
*/
import "C"

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"math"
	"runtime"
	"runtime/cgo"
	"strings"
	"sync"
	"time"
	"unsafe"
)

// The status and detail codes of the C API that the Go API distinguishes.
const (
	StatusOK             = C.RAFTCORE_OK
	StatusNotAccepted    = C.RAFTCORE_ERR_NOT_ACCEPTED
	StatusMisuse         = C.RAFTCORE_ERR_MISUSE
	StatusReentry        = C.RAFTCORE_ERR_REENTRY
	StatusStorage        = C.RAFTCORE_ERR_STORAGE
	StatusCannotContinue = C.RAFTCORE_ERR_CANNOT_CONTINUE
	StatusOutcomeUnknown = C.RAFTCORE_ERR_OUTCOME_UNKNOWN
	StatusRejected       = C.RAFTCORE_ERR_REJECTED

	DetailRequestIDReused = C.RAFTCORE_MISUSE_REQUEST_ID_REUSED
)

// Error is the error of a call into the library.
type Error struct {
	Status int32
	// Detail is an error code that refines Status. It is set only if the call started and then
	// failed asynchronously, not if the call failed to start.
	Detail int32
	Text   string
	Silent []uint64
	// Cause is the error that ended the call, if it came from the context or from a backup's writer
	// or reader.
	Cause error
}

func (e *Error) Error() string { return e.Text }

// ErrClosed is returned by calls on a closed host.
var ErrClosed = errors.New("the host is closed")

// failure converts the status and error struct of a C call to a Go error, or to nil on success. It
// may read the C library's thread-local last error, so the goroutine must have stayed locked to its
// thread since the C call.
func failure(status C.int32_t, e *C.raftcore_error) error {
	if status == C.RAFTCORE_OK {
		return nil
	}
	text := C.GoString(C.raftcore_status_text(status))
	if e.status == status && e.message[0] != 0 {
		text = message(e)
	}
	return &Error{Status: int32(status), Text: text}
}

// message returns the full message of an error. e.message has a fixed size, so it may be truncated.
// In that case the full text is fetched with raftcore_last_error, which is thread-local.
func message(e *C.raftcore_error) string {
	text := C.GoString(&e.message[0])
	// This suffix comes from raft-ffi/src/abi/text.rs.
	if beginning, isCut := strings.CutSuffix(text, "[...]"); isCut {
		if whole := C.GoString(C.raftcore_last_error()); strings.HasPrefix(whole, beginning) {
			return whole
		}
	}
	return text
}

// setError fills e as a failing C function would, and returns the status.
func setError(e *C.raftcore_error, status C.int32_t, text string) C.int32_t {
	e.status = status
	copy(unsafe.Slice((*byte)(unsafe.Pointer(&e.message[0])), len(e.message)), text+"\x00")
	return status
}

// do calls a C function with an error struct, and converts a failure to a Go error.
func do(act func(e *C.raftcore_error) C.int32_t) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var e C.raftcore_error
	e.struct_size = C.size_t(unsafe.Sizeof(e))
	return failure(act(&e), &e)
}

// bytes returns a C pointer to the first byte of data. The pointer is valid only for one C call.
func bytes(data []byte) *C.uint8_t { return (*C.uint8_t)(unsafe.Pointer(unsafe.SliceData(data))) }

func nativeEndian(number []byte) uint64 { return binary.NativeEndian.Uint64(number) }

func ids(list C.raftcore_ids) []uint64 {
	var out []uint64
	for _, id := range unsafe.Slice(list.items, int(list.count)) {
		out = append(out, uint64(id))
	}
	return out
}

// text returns the contents of a buffer as a string, and frees the buffer.
func text(buffer *C.raftcore_buffer) string {
	defer C.raftcore_buffer_free(buffer)
	return C.GoStringN((*C.char)(unsafe.Pointer(buffer.data)), C.int(buffer.len))
}

// Options configures a host. It mirrors the C struct raftcore_host_options.
type Options struct {
	ID                                                       uint64
	Members                                                  map[uint64]string
	FirstStart                                               int32
	Cluster, Listen, Address                                 string
	Timeout, ElectionTimeout                                 time.Duration
	SnapshotBytes, SnapshotEntries, SnapshotBytesPerSecond   uint64
	MaxWaitingBytes, SegmentBytes, ReserveBytes, MemoryBytes uint64
	TLSAuthority, TLSCertificate, TLSKey                     string
	AllowUnencryptedNetwork, BalanceLeaders, DisableControl  bool
	SingleThread, SnapshotsOnDemand                          bool
	Metadata                                                 string
	PersistInterval, RequestWindow, VerifyInterval           time.Duration
	MaxRequestBytes                                          uint64
	PreferredLeaders                                         []uint64
	OnEvent                                                  func(Event)
	Logger                                                   *slog.Logger
}

func flag(isSet bool) C.uint32_t {
	if isSet {
		return 1
	}
	return 0
}

// roundedUp converts a duration to milliseconds, rounding up. Rounding down could give zero, which
// selects the default.
func roundedUp(duration time.Duration) int64 {
	if duration%time.Millisecond != 0 {
		return duration.Milliseconds() + 1
	}
	return duration.Milliseconds()
}

// saturated converts a non-negative duration to milliseconds, capped at 49.7 days.
func saturated(duration time.Duration) C.uint32_t {
	return C.uint32_t(min(roundedUp(duration), math.MaxUint32))
}

// timeoutOption converts a timeout to milliseconds. For less than a millisecond it returns 0, which
// selects the default timeout. Such a short duration is probably a number whose unit was forgotten,
// which Go reads as nanoseconds.
func timeoutOption(duration time.Duration) C.uint32_t {
	if duration < time.Millisecond {
		return 0
	}
	return saturated(duration)
}

// arena owns C copies of arguments until the arena is freed.
type arena []unsafe.Pointer

func (a *arena) text(text string) *C.char {
	if text == "" {
		return nil
	}
	copied := C.CString(text)
	*a = append(*a, unsafe.Pointer(copied))
	return copied
}

func (a *arena) slice(data string) C.raftcore_slice {
	return C.raftcore_slice{(*C.uint8_t)(unsafe.Pointer(a.text(data))), C.size_t(len(data))}
}

// array returns zeroed C memory for count values.
func array[T any](a *arena, count int) []T {
	var one T
	first := C.calloc(C.size_t(max(count, 1)), C.size_t(unsafe.Sizeof(one)))
	if first == nil {
		panic("raftcore: out of memory")
	}
	*a = append(*a, first)
	return unsafe.Slice((*T)(first), count)
}

func (a *arena) addresses(members map[uint64]string) *C.raftcore_address {
	list := array[C.raftcore_address](a, len(members))[:0]
	for id, address := range members {
		list = append(list, C.raftcore_address{C.uint64_t(id), a.text(address)})
	}
	return unsafe.SliceData(list)
}

// ids copies a list of ids. An empty list gets no pointer, because a library refuses a struct in
// which a field that it does not know is not zero.
func (a *arena) ids(list []uint64) C.raftcore_ids {
	if len(list) == 0 {
		return C.raftcore_ids{}
	}
	copied := array[uint64](a, len(list))
	copy(copied, list)
	return C.raftcore_ids{(*C.uint64_t)(unsafe.SliceData(copied)), C.size_t(len(list))}
}

// machine returns the callback table of a state machine. The library frees the cgo handle in the
// table, even if opening fails.
func (a *arena) machine(machine Machine) *C.raftcore_state_machine {
	table := &array[C.raftcore_state_machine](a, 1)[0]
	version := machine.MachineVersion()
	C.rh_set_machine(table, C.uint64_t(cgo.NewHandle(&replica{Machine: machine})),
		C.int32_t(flag(machine.IsDurable())), C.int32_t(flag(machine.HasTimers())),
		C.int32_t(flag(machine.HasStateDigest())))
	table.machine_version = C.uint32_t(version)
	return table
}

func (a *arena) free() {
	for _, one := range *a {
		C.free(one)
	}
}

// Host wraps a raftcore_host. Its groups do not outlive it.
type Host struct {
	// mu is held for reading while a call starts. Never block on the C library while holding mu,
	// because a callback may need mu. Lock order: mu, slots.mu, batcher.mu.
	mu       sync.RWMutex
	isClosed bool
	// opening counts the Open calls in progress. They use h.pointer without holding mu, so Close
	// waits for them before it frees the host.
	opening sync.WaitGroup
	// The first call of Close stores its result in closeErr when it finishes, and then closes this
	// channel.
	closed   chan struct{}
	closeErr error
	pointer  *C.raftcore_host
	slots    slots
	batcher  batcher
	groups   map[*Group]struct{}
	sessions map[*Session]struct{}
	// latest maps each group id to the group's newest handle. Deleted groups are not listed.
	latest map[uint64]*Group
	// end closes the C library's host or, for a simulated host, the simulation.
	end func() error
	// logger receives the panics of read functions and of backup writers.
	logger *slog.Logger
	// unusedCalls is not shared among hosts, because a Call keeps a channel. A channel that was
	// made in a bubble of testing/synctest ends the process if it is used outside that bubble.
	unusedCalls *sync.Pool
}

func newHost(logger *slog.Logger) *Host {
	h := &Host{slots: slots{queue: C.rh_queue_new()}, sessions: map[*Session]struct{}{}}
	h.groups, h.closed = map[*Group]struct{}{}, make(chan struct{})
	h.latest, h.logger = map[uint64]*Group{}, logger
	h.unusedCalls = &sync.Pool{New: func() any { return &Call{} }}
	return h
}

// checkPath rejects a path that cannot be passed to C. An empty path would arrive as NULL, and a
// zero byte would truncate the path.
func checkPath(path string) error {
	if path == "" {
		text := "the path of the host's folder is empty: name a folder"
		return &Error{Status: StatusMisuse, Text: text}
	}
	if strings.IndexByte(path, 0) >= 0 {
		return &Error{Status: StatusMisuse, Text: "the path contains a zero byte"}
	}
	return nil
}

// Open opens a host.
func Open(path string, o Options) (*Host, error) {
	if err := checkLibrary(); err != nil {
		return nil, err
	}
	if err := checkPath(path); err != nil {
		return nil, err
	}
	if strings.IndexByte(o.Cluster, 0) >= 0 {
		return nil, &Error{Status: StatusMisuse, Text: "the cluster name contains a zero byte"}
	}
	if o.PersistInterval < 0 || o.RequestWindow < 0 {
		text := "PersistInterval and RequestWindow must not be negative"
		return nil, &Error{Status: StatusMisuse, Text: text}
	}
	if o.VerifyInterval < 0 {
		return nil, &Error{Status: StatusMisuse, Text: "VerifyInterval must not be negative"}
	}
	var memory arena
	defer memory.free()
	options := C.raftcore_host_options{
		id: C.uint64_t(o.ID), members: memory.addresses(o.Members),
		member_count: C.size_t(len(o.Members)),
		first_start:  C.raftcore_first_start(o.FirstStart), cluster: memory.text(o.Cluster),
		listen: memory.text(o.Listen), address: memory.text(o.Address),
		timeout_ms:                timeoutOption(o.Timeout),
		election_timeout_ms:       timeoutOption(o.ElectionTimeout),
		snapshot_bytes:            C.uint64_t(o.SnapshotBytes),
		snapshot_entries:          C.uint64_t(o.SnapshotEntries),
		snapshot_bytes_per_second: C.uint64_t(o.SnapshotBytesPerSecond),
		max_waiting_bytes:         C.uint64_t(o.MaxWaitingBytes),
		segment_bytes:             C.uint64_t(o.SegmentBytes),
		reserve_bytes:             C.uint64_t(o.ReserveBytes),
		memory_bytes:              C.uint64_t(o.MemoryBytes),
		tls_authority:             memory.text(o.TLSAuthority),
		tls_certificate:           memory.text(o.TLSCertificate),
		tls_key:                   memory.text(o.TLSKey),
		allow_unencrypted_network: flag(o.AllowUnencryptedNetwork),
		balance_leaders:           flag(o.BalanceLeaders),
		disable_control:           flag(o.DisableControl),
		// With the value 2, the library runs all state machines and read functions on one thread.
		// It still uses its thread pool for the callbacks that deliver the results of calls. That
		// is safe, because those callbacks (in shim.c) run no application code.
		single_thread:       2 * flag(o.SingleThread),
		metadata:            memory.slice(o.Metadata),
		persist_interval_ms: saturated(o.PersistInterval),
		request_window_ms:   C.uint64_t(roundedUp(o.RequestWindow)),
		max_request_bytes:   C.uint64_t(o.MaxRequestBytes),
		verify_interval_ms:  C.uint64_t(roundedUp(o.VerifyInterval)),
		preferred_leaders:   memory.ids(o.PreferredLeaders),
		snapshots_on_demand: flag(o.SnapshotsOnDemand),
	}
	options.struct_size = C.size_t(unsafe.Sizeof(options))
	// The library frees the cgo handle of OnEvent, even if opening the host fails.
	C.rh_set_events(&options, C.uint64_t(cgo.NewHandle(o.OnEvent)))
	h := newHost(o.Logger)
	name := C.CString(path)
	memory = append(memory, unsafe.Pointer(name))
	var pointer *C.raftcore_host
	err := do(func(e *C.raftcore_error) C.int32_t {
		return C.raftcore_host_open(name, &options, &pointer, e)
	})
	if err != nil {
		C.rh_queue_free(h.slots.queue)
		return nil, err
	}
	h.pointer = pointer
	h.end = func() error {
		return do(func(e *C.raftcore_error) C.int32_t { return C.raftcore_host_close(pointer, e) })
	}
	go h.deliver()
	return h, nil
}

// openingTimeout is how long Close waits for groups that are being opened.
const openingTimeout = 5 * time.Second

var errInside = &Error{
	Status: StatusReentry,
	Text:   "a callback of the host cannot wait for the host: that would deadlock",
}

// Close hands leadership over and closes the host. It must not be called by a callback.
func (h *Host) Close() error {
	if C.rh_is_inside() != 0 {
		return &Error{Status: StatusReentry, Text: "a callback of the host cannot close the host"}
	}
	select {
	case <-h.closed:
		return ErrClosed
	default:
	}
	h.mu.Lock()
	isFirst := !h.isClosed
	h.markClosed(&h.isClosed)
	h.mu.Unlock()
	if isFirst {
		h.closeErr = h.freeAfterOpening()
		close(h.closed)
	}
	<-h.closed
	return h.closeErr
}

// freeAfterOpening waits until no group is being opened, and then frees the host.
func (h *Host) freeAfterOpening() error {
	opened, closed := make(chan struct{}), make(chan error, 1)
	go func() {
		h.opening.Wait()
		close(opened)
		closed <- h.free()
	}()
	select {
	case <-opened:
		return <-closed
	case <-time.After(openingTimeout):
		return &Error{Status: StatusCannotContinue, Text: "a state machine is still being " +
			"restored or hangs: the host closes when that call returns"}
	}
}

// free closes the C library's host, and frees its groups and sessions. By the time free is called,
// no new call can start.
func (h *Host) free() error {
	err := h.end()
	h.mu.Lock()
	defer h.mu.Unlock()
	for group := range h.groups {
		group.free()
	}
	for session := range h.sessions {
		session.free()
	}
	// Close the result queue only if the host closed successfully. After a failure, a thread of the
	// host is still running and may add results to the queue.
	if err == nil {
		C.rh_queue_close(h.slots.queue)
	}
	return err
}

// call calls a non-blocking C function, if the host is open.
func (h *Host) call(act func(e *C.raftcore_error) C.int32_t) error {
	if err := CheckMayWait(); err != nil {
		return err
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	if h.isClosed {
		return ErrClosed
	}
	h.submit()
	return do(act)
}

// Address returns where the host listens.
func (h *Host) Address() (address string, err error) {
	err = h.call(func(e *C.raftcore_error) C.int32_t {
		var buffer C.raftcore_buffer
		status := C.raftcore_host_address(h.pointer, &buffer, e)
		address = text(&buffer)
		return status
	})
	return address, err
}

// Metrics returns the metrics in Prometheus's text format.
func (h *Host) Metrics() (metrics string, err error) {
	err = h.call(func(e *C.raftcore_error) C.int32_t {
		var buffer C.raftcore_buffer
		status := C.raftcore_host_metrics(h.pointer, &buffer, e)
		metrics = text(&buffer)
		return status
	})
	return metrics, err
}

// MetricValues holds a host's counters and gauges. It mirrors the C struct raftcore_metric_values.
type MetricValues struct {
	Answered, NotAccepted, Unknown, Rejected, Connections                         uint64
	LogSyncs, LogBytesWritten, LogUnfinishedWrites, LogSegments, LogBytesInMemory uint64
	IsSpaceShort                                                                  bool
	CertificateDays, AuthorityDays                                                float64
}

// MetricValues returns the host's counters.
func (h *Host) MetricValues() (MetricValues, error) {
	var m C.raftcore_metric_values
	m.struct_size = C.size_t(unsafe.Sizeof(m))
	err := h.call(func(e *C.raftcore_error) C.int32_t {
		return C.raftcore_host_metric_values(h.pointer, &m, e)
	})
	return MetricValues{
		Answered:            uint64(m.answered),
		NotAccepted:         uint64(m.not_accepted),
		Unknown:             uint64(m.unknown),
		Rejected:            uint64(m.rejected),
		Connections:         uint64(m.connections),
		LogSyncs:            uint64(m.log_syncs),
		LogBytesWritten:     uint64(m.log_bytes_written),
		LogUnfinishedWrites: uint64(m.log_unfinished_writes),
		LogSegments:         uint64(m.log_segments),
		LogBytesInMemory:    uint64(m.log_bytes_in_memory),
		IsSpaceShort:        m.is_space_short != 0,
		CertificateDays:     float64(m.certificate_days),
		AuthorityDays:       float64(m.authority_days),
	}, err
}
