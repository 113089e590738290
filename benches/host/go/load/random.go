package load

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// LocalReader is a [Node] that can read its state machine without asking other members.
type LocalReader interface {
	ReadLocally() error
}

// mixed times reads while one goroutine writes. The reads start at a fixed pace and do not wait for
// each other: a reader that waited would make most of its reads between two syncs.
func mixed(n Node, kind string, seconds float64) map[string]any {
	read := n.Read
	if kind == "local" {
		read = n.(LocalReader).ReadLocally
	}
	var failed failures
	microseconds := func(call func() error) float64 {
		began := time.Now()
		failed.note(call())
		return time.Since(began).Seconds() * 1e6
	}
	var hasEnded atomic.Bool
	var running sync.WaitGroup
	var writes []float64
	running.Go(func() {
		write := func() error { return n.Write(make([]byte, commandBytes)) }
		for len(writes) == 0 || !hasEnded.Load() {
			writes = append(writes, microseconds(write))
		}
	})
	began, reads := time.Now(), make([]float64, duration(seconds)/pace)
	for i := range reads {
		time.Sleep(time.Until(began.Add(pace * time.Duration(i+1))))
		running.Go(func() { reads[i] = microseconds(read) })
	}
	hasEnded.Store(true)
	running.Wait()
	slices.Sort(writes)
	result := summary(reads, seconds, failed.Load())
	result["write_min"], result["write_p50"] = writes[0], writes[len(writes)/2]
	return result
}
