// Package load is the load generator of the contenders in Go. It runs in the leader's process and
// takes its orders from standard input, one line each, as examples/host/load.rs does.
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
	Write(command []byte) error // returns once it is committed and applied
	Read() error                // linearizable
	Close()
}

// run keeps so many calls going, and measures them for a time after a warm-up of half of it.
func run(flight int, seconds float64, call func() error) map[string]any {
	var hasEnded, isCounting atomic.Bool
	var failed atomic.Int64
	var callers sync.WaitGroup
	took := make([][]uint32, flight)
	for caller := range flight {
		callers.Go(func() {
			for !hasEnded.Load() {
				began := time.Now()
				if err := call(); err != nil {
					if failed.Add(1) == 1 {
						fmt.Fprintln(os.Stderr, "first failure:", err)
					}
					time.Sleep(time.Millisecond)
				} else if isCounting.Load() && !hasEnded.Load() {
					took[caller] = append(took[caller], uint32(time.Since(began).Microseconds()))
				}
			}
		})
	}
	time.Sleep(time.Duration(seconds / 2 * float64(time.Second)))
	say(map[string]any{"begin": true})
	began := time.Now()
	isCounting.Store(true)
	time.Sleep(time.Duration(seconds * float64(time.Second)))
	hasEnded.Store(true)
	elapsed := time.Since(began).Seconds()
	say(map[string]any{"end": true})
	callers.Wait()
	all := slices.Concat(took...)
	slices.Sort(all)
	result := map[string]any{"n": len(all), "secs": elapsed, "fails": failed.Load()}
	if len(all) > 0 {
		result["p50"], result["p99"] = all[len(all)/2], all[len(all)*99/100]
	}
	return result
}

func say(value any) {
	text, _ := json.Marshal(value)
	fmt.Printf("@%s\n", text)
}

// Serve takes orders until the last one: leader, write FLIGHT BYTES SECONDS, read FLIGHT SECONDS.
func Serve(n Node) {
	say(map[string]any{"up": true})
	lines := bufio.NewScanner(os.Stdin)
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
			say(run(flight, seconds, func() error { return n.Write(command) }))
		case "read":
			_, _ = fmt.Sscan(rest, &flight, &seconds)
			say(run(flight, seconds, n.Read))
		default:
			n.Close()
			return
		}
	}
}
