// Package load is the load generator for the benchmark programs in Go. It runs in the leader's
// process and reads commands from standard input, one per line, as examples/host/load.rs does.
package load

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Node is one member of a replicated counter.
type Node interface {
	Leads() bool
	Write(command []byte) error // returns once the command is committed and applied
	Read() error                // linearizable
	Close()
}

// Starter is a [Node] with asynchronous writes.
type Starter interface {
	// StartWrite begins a write, and returns the function that waits for it.
	StartWrite(command []byte) (wait func() error)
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
	var running sync.WaitGroup
	took := make([][]uint32, len(callers))
	for i, call := range callers {
		running.Go(func() {
			for !hasEnded.Load() {
				if began, err := call(); err != nil {
					failed.note(err)
					time.Sleep(time.Millisecond)
				} else if isCounting.Load() && !hasEnded.Load() {
					took[i] = append(took[i], uint32(time.Since(began).Microseconds()))
				}
			}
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
	return summary(slices.Concat(took...), elapsed, failed.Load())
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

// Serve executes commands from standard input, and returns at the first unknown command. Every node
// supports "leader", "write FLIGHT BYTES SECONDS" and "read FLIGHT SECONDS". A [Starter] also
// supports "async FLIGHT BYTES SECONDS". A node that implements [Groups] also supports the commands
// in groups.go.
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
		case "write":
			_, _ = fmt.Sscan(rest, &flight, &bytes, &seconds)
			command := make([]byte, bytes)
			say(run(blocking(flight, func() error { return n.Write(command) }), seconds))
		case "async":
			_, _ = fmt.Sscan(rest, &flight, &bytes, &seconds)
			command, starter := make([]byte, bytes), n.(Starter)
			start := func() func() error { return starter.StartWrite(command) }
			say(run([]caller{pipeline(flight, start)}, seconds))
		case "read":
			_, _ = fmt.Sscan(rest, &flight, &seconds)
			say(run(blocking(flight, n.Read), seconds))
		case "open", "leaders", "spread", "beside":
			say(many.obey(order, rest))
		default:
			n.Close()
			return
		}
	}
}
