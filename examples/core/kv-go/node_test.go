package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

func quiet(t *testing.T) {
	before := log.Writer()
	log.SetOutput(io.Discard)
	t.Cleanup(func() { log.SetOutput(before) })
}

// stateOf returns a state with the given number of keys.
func stateOf(keys int) *state {
	s := newState()
	s.members[1] = member{url: "http://127.0.0.1:1"}
	for i := range keys {
		s.put(fmt.Sprint("key ", i), bytes.Repeat([]byte{'x'}, 100))
	}
	return s
}

// alone starts a single-member cluster whose store begins with the state s.
func alone(t *testing.T, s *state, arguments ...string) *node {
	t.Helper()
	quiet(t)
	folder := filepath.Join(t.TempDir(), "data")
	o, err := parseOptions(append(arguments, "--id", "1", "--listen", "http://127.0.0.1:1",
		"--cluster", "1=http://127.0.0.1:1", "--data", folder, "--tick-ms", "10"))
	must(t, err)
	store, _, err := openStore(o)
	must(t, err)
	snapshot := snapshotAt(1, 1, s.freeze().dump())
	must(t, store.writeSnapshot(snapshot))
	must(t, store.recordSnapshot(snapshot.Metadata))
	must(t, store.wal.Save(&raftpb.HardState{Term: ref(uint64(1)), Commit: ref(uint64(1))}, nil))
	must(t, store.close())
	n, err := startNode(o)
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- n.run(ctx) }()
	t.Cleanup(func() {
		cancel()
		must(t, <-done)
	})
	for leads := false; !leads; time.Sleep(time.Millisecond) {
		n.now(func() { leads = n.leader == 1 && n.appliedTerm == n.term })
	}
	return n
}

// put writes a key and waits until that is applied.
func (n *node) put(t *testing.T, key string, value []byte) {
	t.Helper()
	a := n.ask(func(q *request) *refusal {
		w := &write{operation: opPut, origin: 1, serial: n.requests.nextSerial(), key: key}
		w.value = value
		refused := n.propose(w.encode())
		n.requests.awaitWrite(q, w.serial, nil)
		return refused
	})
	if a.refused != nil {
		t.Fatal(a.refused.why)
	}
}

// A node serves requests while it writes a snapshot. The snapshot's file is a pipe that is never
// read, so the write blocks.
func TestWritesDoNotWaitForASnapshot(t *testing.T) {
	var pipe *os.File
	// Close the pipe after the node has stopped, so that the blocked snapshot write fails and
	// returns.
	t.Cleanup(func() { pipe.Close() })
	n := alone(t, stateOf(200_000))
	var err error
	n.now(func() {
		name := fmt.Sprintf("%016x-%016x.snap", n.term, n.state.index)
		path := filepath.Join(n.store.snapsDir, name)
		made := syscall.Mkfifo(path, 0o600)
		pipe, err = os.OpenFile(path, os.O_RDWR, 0)
		err = errors.Join(made, err, n.beginSnapshot())
	})
	must(t, err)
	_, err = pipe.Read(make([]byte, 1))
	must(t, err)
	for range 100 {
		n.put(t, "small", []byte("x"))
	}
	var isWriting bool
	n.now(func() { isWriting = n.isWritingSnapshot })
	if !isWriting {
		t.Error(
			"the snapshot finished before the client writes did; expected it to be still blocked")
	}
	if stack := stackOfDump(); stack == "" || strings.Contains(stack, "(*node).run") {
		t.Errorf(
			"the snapshot must be encoded outside the node's event loop, but the call stack was %q",
			stack)
	}
}

// stackOfDump returns the call stack that allocated the data of a node's snapshot. It finds the
// stack in the memory profile. The profile takes about two samples per MiB allocated, so it does
// not miss a snapshot of 20 MiB.
func stackOfDump() (stack string) {
	// The memory profile lags by up to two garbage collections.
	runtime.GC()
	runtime.GC()
	count, _ := runtime.MemProfile(nil, true)
	records := make([]runtime.MemProfileRecord, 2*count)
	count, _ = runtime.MemProfile(records, true)
	for _, record := range records[:count] {
		names, frames := "", runtime.CallersFrames(record.Stack())
		for more := true; more; {
			var frame runtime.Frame
			frame, more = frames.Next()
			names += frame.Function + " "
		}
		if strings.Contains(names, "(*frozen).dump") && strings.Contains(names, "(*node).") {
			stack += names
		}
	}
	return stack
}

func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var usage syscall.Rusage
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// Ten times the input should take ten times the CPU time, or up to 30 times once the data no longer
// fits into the CPU caches. A quadratic algorithm would take a hundred times as much.
func TestCostGrowsLinearlyWithTheWork(t *testing.T) {
	quiet(t)
	for _, operation := range []struct {
		name    string
		size    int
		most    float64
		prepare func(size int) func()
	}{
		{"write a snapshot", 10_000, 40, func(size int) func() {
			s := stateOf(size)
			return func() { s.freeze().dump() }
		}},
		{"restore a snapshot", 10_000, 40, func(size int) func() {
			data := stateOf(size).freeze().dump()
			return func() { must(t, newState().restore(1, data)) }
		}},
		{"merge the changes made during a snapshot", 10_000, 3, func(size int) func() {
			s := stateOf(size)
			return func() {
				for range 1000 { // each iteration changes 20 keys during a snapshot
					s.freeze()
					for i := range 20 {
						s.put(fmt.Sprint("key ", i), nil)
					}
					s.thaw()
				}
			}
		}},
		{"start from a log", 2000, 40, func(size int) func() {
			folder := written(t, ready(1, 1, make([]string, size)...))
			return func() {
				s, found, err := open(t, folder)
				must(t, err)
				if len(found.entries) != size {
					t.Fatalf("%d entries, not %d", len(found.entries), size)
				}
				must(t, s.close())
			}
		}},
		{"answer writes and reads", 2000, 40, func(size int) func() {
			n := alone(t, newState(), "--max-pending", "1000000")
			return func() {
				waits := make(chan answer, size)
				for i := range size {
					go func() {
						waits <- n.ask(func(q *request) *refusal {
							if i%2 == 0 {
								n.requests.awaitRead(q, "key")
								return nil
							}
							w := &write{operation: opPut, origin: 1, key: "key"}
							w.serial = n.requests.nextSerial()
							n.requests.awaitWrite(q, w.serial, nil)
							return n.propose(w.encode())
						})
					}()
				}
				for range size {
					if a := <-waits; a.refused != nil {
						t.Error(a.refused.why)
					}
				}
			}
		}},
	} {
		t.Run(operation.name, func(t *testing.T) {
			cost := func(size int) time.Duration {
				least := time.Duration(math.MaxInt64)
				for range 3 {
					act := operation.prepare(size)
					// Disable garbage collection during the measurement. Only the larger workloads
					// would trigger it, which would distort the ratio.
					runtime.GC()
					percent := debug.SetGCPercent(-1)
					before := cpuTime(t)
					act()
					least = min(least, cpuTime(t)-before)
					debug.SetGCPercent(percent)
				}
				return least
			}
			once, tenfold := cost(operation.size), cost(10*operation.size)
			ratio := float64(tenfold) / float64(once)
			t.Logf("%d: %v, tenfold: %v, ratio %.1f", operation.size, once, tenfold, ratio)
			if ratio > operation.most {
				t.Errorf("CPU time grew by a factor of %.1f for ten times the work, which is "+
					"above the limit", ratio)
			}
		})
	}
}
