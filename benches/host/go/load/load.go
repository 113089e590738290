// Package load is the load generator for the benchmark programs in Go. It runs in the leader's
// process and reads commands from standard input, one per line, as examples/host/load.rs does.
package load

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// commandBytes is the size of a command where the benchmark does not choose one.
const commandBytes = 16

// Node is one member of a replicated counter.
type Node interface {
	Leads() bool
	// StartWrite begins a write. The function that it returns waits until the command is committed
	// and applied.
	StartWrite(command []byte) (wait func() error)
	// StartRead begins a linearizable read.
	StartRead() (wait func() error)
	// Write and Read are the best blocking forms of these calls.
	Write(command []byte) error
	Read() error
	// WriteDuringElection returns when a write is acknowledged, even if there is no leader yet.
	WriteDuringElection(command []byte) error
	// Applied returns how many commands this member's state machine has applied.
	Applied() uint64
	Close()
}

// Retry starts a write every millisecond until one succeeds. It does not wait for earlier attempts,
// because a write that was forwarded to a dead leader fails only at its timeout.
func Retry(write func() error) {
	succeeded := make(chan struct{})
	succeed := sync.OnceFunc(func() { close(succeeded) })
	for {
		go func() {
			if write() == nil {
				succeed()
			}
		}()
		select {
		case <-succeeded:
			return
		case <-time.After(time.Millisecond):
		}
	}
}

// A caller is a function that generates load. Each invocation blocks until one write or read
// completes, and returns the start time of that write or read.
type caller func() (began time.Time, err error)

func timed(call func() error) caller {
	return func() (time.Time, error) { return time.Now(), call() }
}

// blocking returns count callers, each of which makes one call at a time.
func blocking(count int, call func() error) []caller {
	return slices.Repeat([]caller{timed(call)}, count)
}

// pipeline returns a function that keeps `flight` calls in progress. Each time the function runs,
// it waits for the oldest call and then starts a new one.
func pipeline(flight int, start func() (wait func() error)) caller {
	type call struct {
		began time.Time
		wait  func() error
	}
	calls := make([]call, flight)
	for i := range calls {
		calls[i] = call{time.Now(), start()}
	}
	oldest := 0
	return func() (time.Time, error) {
		began, err := calls[oldest].began, calls[oldest].wait()
		calls[oldest] = call{time.Now(), start()}
		oldest = (oldest + 1) % flight
		return began, err
	}
}

// failures counts the calls that have failed, and prints the first error.
type failures struct{ atomic.Int64 }

func (f *failures) note(err error) {
	if err != nil && f.Add(1) == 1 {
		fmt.Fprintln(os.Stderr, "first failure:", err)
	}
}

// run starts a goroutine for each caller, and measures for the given number of seconds after a
// warm-up of half that time.
func run(callers []caller, seconds float64) map[string]any {
	var hasEnded, isCounting atomic.Bool
	var failed failures
	var acknowledged atomic.Uint64 // includes the warm-up
	var running sync.WaitGroup
	took := make([][]uint32, len(callers))
	for i, call := range callers {
		running.Go(func() {
			var successes uint64
			for !hasEnded.Load() {
				began, err := call()
				if err != nil {
					failed.note(err)
					time.Sleep(time.Millisecond)
					continue
				}
				successes++
				if isCounting.Load() && !hasEnded.Load() {
					took[i] = append(took[i], uint32(time.Since(began).Microseconds()))
				}
			}
			acknowledged.Add(successes)
		})
	}
	time.Sleep(duration(seconds / 2))
	say(map[string]any{"begin": true})
	began := time.Now()
	isCounting.Store(true)
	time.Sleep(duration(seconds))
	hasEnded.Store(true)
	elapsed := time.Since(began).Seconds()
	say(map[string]any{"end": true})
	running.Wait()
	result := summary(slices.Concat(took...), elapsed, failed.Load())
	result["acknowledged"] = acknowledged.Load()
	return result
}

// runWrites measures the benchmark command "write", "async" or "packed". Its result also says how
// many commands were applied, so that the benchmark can refuse acknowledgements without them.
func runWrites(n Node, order string, flight int, command []byte, seconds float64) map[string]any {
	before := n.Applied()
	var callers []caller
	switch order {
	case "write":
		callers = blocking(flight, func() error { return n.Write(command) })
	case "async":
		callers = []caller{pipeline(flight, func() func() error { return n.StartWrite(command) })}
	case "packed":
		packer := startBatcher(n.Write)
		defer packer.stop()
		callers = blocking(flight, func() error { return packer.write(command) })
	}
	result := run(callers, seconds)
	result["applied"] = n.Applied() - before
	return result
}

func duration(seconds float64) time.Duration {
	return time.Duration(seconds * float64(time.Second))
}

// summary returns the result of a measurement. The latencies are in microseconds.
func summary(took []uint32, seconds float64, fails int64) map[string]any {
	slices.Sort(took)
	result := map[string]any{"n": len(took), "secs": seconds, "fails": fails}
	if len(took) > 0 {
		result["p50"], result["p99"] = took[len(took)/2], took[len(took)*99/100]
	}
	return result
}

func say(value any) {
	text, _ := json.Marshal(value)
	fmt.Printf("@%s\n", text)
}

// Arguments returns the arguments of every member's program: ID FOLDER PORT. Member N listens at
// PORT + N.
func Arguments() (id uint64, folder string, port uint64) {
	flag.Parse()
	if _, err := fmt.Sscan(flag.Arg(0)+" "+flag.Arg(2), &id, &port); err != nil {
		log.Fatalf("usage: %s ID FOLDER PORT", os.Args[0])
	}
	return id, flag.Arg(1), port
}

// Serve executes commands from standard input, and returns at the first unknown command.
//
//	leader                        says whether this member leads
//	write FLIGHT BYTES SECONDS    FLIGHT goroutines write
//	async FLIGHT BYTES SECONDS    one goroutine keeps FLIGHT writes in flight
//	packed FLIGHT BYTES SECONDS   FLIGHT goroutines write through the batcher
//	read FLIGHT SECONDS           FLIGHT goroutines read
//	async-read FLIGHT SECONDS     one goroutine keeps FLIGHT reads in flight
//	fill 1                        one write, which outlasts an election
//	random local|read WRITES READS SEED SECONDS
//	                              so many writes and reads a second arrive at random
//
// A node that implements [Groups] also supports the commands in groups.go.
func Serve(n Node) {
	say(map[string]any{"up": true})
	lines := bufio.NewScanner(os.Stdin)
	many := manyGroups{}
	many.Groups, _ = n.(Groups)
	for lines.Scan() {
		var flight, bytes int
		var seconds float64
		order, rest, _ := strings.Cut(lines.Text(), " ")
		switch order {
		case "leader":
			say(n.Leads())
		case "write", "async", "packed":
			_, _ = fmt.Sscan(rest, &flight, &bytes, &seconds)
			say(runWrites(n, order, flight, make([]byte, bytes), seconds))
		case "read":
			_, _ = fmt.Sscan(rest, &flight, &seconds)
			say(run(blocking(flight, n.Read), seconds))
		case "async-read":
			_, _ = fmt.Sscan(rest, &flight, &seconds)
			say(run([]caller{pipeline(flight, n.StartRead)}, seconds))
		case "fill":
			var failed failures
			failed.note(n.WriteDuringElection(make([]byte, commandBytes)))
			say(map[string]any{"fails": failed.Load()})
		case "random":
			var kind string
			var calls arrivals
			_, _ = fmt.Sscan(rest, &kind, &calls.writeRate, &calls.readRate, &calls.seed, &seconds)
			say(calls.measure(n, kind, seconds))
		case "open", "leaders", "spread", "beside":
			say(many.obey(order, rest))
		default:
			n.Close()
			return
		}
	}
}
