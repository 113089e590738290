package capi

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"
)

// echo is a state machine that answers a command with its index and bytes, and a query with its
// bytes.
type echo struct{ Machine }

func (echo) Apply(commands []Command, applied []Applied) error {
	for i, command := range commands {
		applied[i].Data = fmt.Appendf(nil, "%d %s", command.Index, command.Data)
		if string(command.Data) == "reject" {
			applied[i].Status = StatusRejected
		}
	}
	return nil
}

func (echo) Query(query []byte) []byte     { return query }
func (echo) Save(io.Writer) error          { return nil }
func (echo) Freeze() func(io.Writer) error { return nil }
func (echo) IsDurable() bool               { return false }
func (echo) HasTimers() bool               { return false }
func (echo) HasStateDigest() bool          { return false }
func (echo) MachineVersion() uint32        { return 1 }
func (echo) Logger() *slog.Logger          { return slog.Default() }

// auto and join are values of Options.FirstStart. A host opened with join waits to be added to a
// group, so calls on that group stay pending.
const auto, join = 0, 2

func openEcho(t *testing.T, firstStart int32) (*Host, *Group) {
	t.Helper()
	h, err := Open(t.TempDir(), Options{
		ID: 1, Members: map[uint64]string{1: "127.0.0.1:0"}, FirstStart: firstStart,
		Timeout: time.Hour, ElectionTimeout: 300 * time.Millisecond, OnEvent: func(Event) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	groups, err := h.Open([]NewGroup{{ID: 1, Machine: echo{}}})
	if err != nil {
		t.Fatal(err)
	}
	return h, groups[0]
}

// queued turns batching on, starts a call, and returns that call while it is still in the queue.
// The call stays queued, because the host submits the queue in the background only after a large
// burst of results, which these tests have not produced.
func queued(t *testing.T, h *Host, begin func() *Call) *Call {
	t.Helper()
	h.openBatcher()
	call := begin()
	h.batcher.mu.Lock()
	defer h.batcher.mu.Unlock()
	if requests := h.batcher.queued.requests; len(requests) != 1 || requests[0].call != call {
		t.Fatalf("the call is not in the queue: %v", requests)
	}
	return call
}

func outcome(call *Call) string {
	<-call.Done()
	return fmt.Sprintf("%q, %v", call.answer.Data, call.answer.Err)
}

// mixedCalls makes calls of several kinds, reusing one buffer for their data, and returns their
// outcomes.
func mixedCalls(t *testing.T, g *Group, beforeEach func()) (outcomes []string) {
	var calls []*Call
	var buffer []byte
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	texts := []string{"a", "", "reject", "bc", strings.Repeat("d", maxQueuedBytes)}
	for range maxBatchCalls {
		texts = append(texts, fmt.Sprint(len(texts)))
	}
	texts = append(texts, strings.Repeat("e", blockBytes+1), "f")
	for i, text := range texts {
		beforeEach()
		buffer = append(buffer[:0], text...)
		calls = append(calls, g.Propose(t.Context(), buffer))
		calls = append(calls, g.Read(t.Context(), Locality{}, buffer))
		if i == 3 {
			calls = append(calls, g.Propose(ended, buffer))
			calls = append(calls, g.ProposeOnce(t.Context(), "id", buffer))
		}
	}
	for _, call := range append(calls, g.Barrier(t.Context())) {
		outcomes = append(outcomes, outcome(call))
	}
	return outcomes
}

func TestQueuedCallsGetTheSameResultsAsUnqueuedCalls(t *testing.T) {
	h, g := openEcho(t, auto)
	batched := mixedCalls(t, g, func() { h.openBatcher() })
	h, g = openEcho(t, auto)
	// Clear h.pointer to disable batching: only a host with a C pointer opens its batcher.
	// Simulated hosts have no C pointer, so they always run without batching.
	h.batcher.mu.Lock()
	h.pointer = nil
	h.batcher.mu.Unlock()
	general := mixedCalls(t, g, func() {})
	if !slices.Equal(batched, general) {
		t.Errorf("batched: %v\ngeneral: %v", batched, general)
	}
}

func TestAQueuedReadCanBeCancelled(t *testing.T) {
	h, g := openEcho(t, join)
	call := queued(t, h, func() *Call { return g.Read(t.Context(), Locality{}, nil) })
	call.Cancel()
	if <-call.Done(); call.answer.Err == nil {
		t.Error("it has succeeded")
	}
}

func TestAQueuedCallKeepsItsDeadline(t *testing.T) {
	h, g := openEcho(t, join)
	call := queued(t, h, func() *Call { return g.Propose(overdue{t.Context()}, nil) })
	h.submitOrCloseBatcher()
	if <-call.Done(); call.answer.Err == nil {
		t.Error("it has succeeded")
	}
}

// overdue is a context whose deadline has passed, but whose Done channel is still open.
type overdue struct{ context.Context }

func (overdue) Deadline() (time.Time, bool) { return time.Now(), true }

func TestClosingTheHostAnswersQueuedCallsAndRefusesLaterOnes(t *testing.T) {
	h, g := openEcho(t, join)
	call := queued(t, h, func() *Call { return g.Propose(t.Context(), nil) })
	if err := h.Close(); err != nil {
		t.Fatal(err)
	}
	h.openBatcher()
	later := g.Propose(t.Context(), nil)
	if !strings.Contains(outcome(call), "closed") || later.answer.Err != ErrClosed {
		t.Errorf("queued: %s; later: %v", outcome(call), later.answer.Err)
	}
}

func TestFreeingAGroupSubmitsQueuedCallsAndRefusesLaterOnes(t *testing.T) {
	h, g := openEcho(t, auto)
	call := queued(t, h, func() *Call { return g.Propose(t.Context(), []byte("a")) })
	g.onDeleted(&Answer{})
	h.openBatcher()
	later := g.Propose(t.Context(), nil)
	if outcome(call) != `"1 a", <nil>` || !strings.Contains(outcome(later), "open it again") {
		t.Errorf("queued: %s; later: %s", outcome(call), outcome(later))
	}
}
