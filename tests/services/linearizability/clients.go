package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/raftcore/raftcore/tests/support/go/processes"
	"github.com/raftcore/raftcore/tests/support/go/register"
)

const (
	clientCount = 8
	keyLife     = 120 // operations on a key before a new key replaces it
	attempts    = 4   // maximum tries for a write that has a request id
)

// clients holds the state of all test clients, and the history of their operations.
type clients struct {
	cluster *cluster
	seed    uint64
	started time.Time
	// The clients work on a fixed number of keys at a time, with one counter for each. After
	// keyLife operations, a fresh key takes the old key's place, and the counter keeps running. So
	// the counter divided by keyLife gives the current key's number.
	used []atomic.Int64

	mu      sync.Mutex
	history []porcupine.Operation
	// Every pair of key and value that a client has tried to write, with the time of the attempt.
	// readStale checks that each value it reads is in this map.
	sent    map[[2]string]int64
	tally   tally
	problem error
}

// tally counts the outcomes of the operations.
type tally struct {
	reads, writes, retried, refused, unknown, stale int
}

func (t *tally) add(o tally) {
	t.reads += o.reads
	t.writes += o.writes
	t.retried += o.retried
	t.refused += o.refused
	t.unknown += o.unknown
	t.stale += o.stale
}

func (t *tally) operations() int { return t.reads + t.writes + t.unknown + t.stale }

func newClients(c *cluster, seed uint64, keys int) *clients {
	return &clients{cluster: c, seed: seed, started: time.Now(),
		used: make([]atomic.Int64, keys), sent: map[[2]string]int64{}}
}

func (c *clients) now() int64 { return int64(time.Since(c.started)) }

// run runs all clients until the stop channel signals.
func (c *clients) run(stop <-chan struct{}) {
	var working sync.WaitGroup
	for number := range clientCount {
		working.Go(func() {
			chance := rand.New(rand.NewPCG(c.seed, uint64(number)))
			for operation := 0; ; operation++ {
				select {
				case <-stop:
					return
				case <-time.After(time.Duration(chance.IntN(8)) * time.Millisecond):
					c.operate(number, operation, chance)
				}
			}
		})
	}
	working.Wait()
}

func (c *clients) operate(number, operation int, chance *rand.Rand) {
	place := chance.IntN(len(c.used))
	key := fmt.Sprintf("k%d-%d", place, c.used[place].Add(1)/keyLife)
	slot := chance.IntN(len(c.cluster.nodes()))
	value := fmt.Sprintf("%d.%d", number, operation)
	switch p := chance.IntN(100); {
	case p < 45:
		c.read(number, slot, key)
	case p < 50:
		c.readStale(slot, key)
	case p < 90:
		c.write(number, slot, key, value, kinds[chance.IntN(len(kinds))])
	default:
		c.write(number, slot, key, "", kinds[chance.IntN(len(kinds))])
	}
}

// The type sending selects whether a client retries a write. The mode `once` makes a single
// attempt. The mode `untilKnown` retries with a request id until the outcome is known. The mode
// `onceMore` does the same, and then sends the write one extra time, as if the response had been
// lost.
type sending int

const (
	once sending = iota
	untilKnown
	onceMore
)

var kinds = []sending{once, once, once, untilKnown, untilKnown, onceMore}

func (c *clients) keyURL(slot int, key string) string {
	return c.cluster.at(slot).url + "/_/kv/" + key
}

// get reads a key. It returns the value (empty for a missing key), and whether the read
// succeeded.
func get(url string) (string, bool) {
	response, text, err := request(http.MethodGet, url, "", nil)
	switch {
	case err != nil:
		return "", false
	case response.StatusCode == http.StatusNotFound:
		return "", true
	}
	return text, response.StatusCode == http.StatusOK
}

func (c *clients) read(number, slot int, key string) (string, bool) {
	call := c.now()
	value, ok := get(c.keyURL(slot, key))
	if ok {
		c.note(number, call, register.Input{Key: key}, register.Output{Value: value})
	}
	return value, ok
}

// readStale reads a key from a node's local state. The value may be old, but some client must have
// sent a write of that value before the read ended.
func (c *clients) readStale(slot int, key string) {
	value, ok := get(c.keyURL(slot, key) + "?stale=1")
	c.mu.Lock()
	defer c.mu.Unlock()
	if !ok {
		return
	}
	c.tally.stale++
	if _, isSent := c.sent[[2]string{key, value}]; !isSent && value != "" {
		c.problem = fmt.Errorf("%w: reading %s with ?stale=1 returned %q, but no client wrote "+
			"that value",
			register.ErrViolation, key, value)
	}
}

// write writes or deletes a value. A write with a request id is retried on other nodes until its
// outcome is known, and counts as one operation in the history.
func (c *clients) write(number, slot int, key, value string, how sending) {
	call := c.now()
	headers, tries := map[string]string{}, 1
	if how != once {
		headers["Request-Id"], tries = fmt.Sprintf("%d-%d-%d", c.seed, number, call), attempts
	}
	c.mu.Lock()
	c.sent[[2]string{key, value}] = call
	c.mu.Unlock()
	in, mayBeApplied := register.Input{Key: key, IsWrite: true, Value: value}, false
	for try := range tries {
		index, unknown := put(c.keyURL((slot+try)%len(c.cluster.nodes()), key), value, headers)
		if index != 0 {
			c.note(number, call, in, register.Output{Index: index})
			if how == onceMore {
				c.repeat(slot, in, index, headers)
			}
			return
		}
		mayBeApplied = mayBeApplied || unknown
		if try+1 < tries {
			c.mu.Lock()
			c.tally.retried++
			c.mu.Unlock()
			time.Sleep(50 * time.Millisecond)
		}
	}
	if mayBeApplied {
		c.note(number, call, in, register.Output{IsUnknown: true})
		return
	}
	c.mu.Lock()
	c.tally.refused++ // a refused write is not recorded, so no read may return its value
	c.mu.Unlock()
}

// repeat resends an acknowledged write. The repetition must have no effect, and must get the same
// response as the original.
func (c *clients) repeat(slot int, in register.Input, index uint64, headers map[string]string) {
	time.Sleep(20 * time.Millisecond)
	again, _ := put(c.keyURL(slot, in.Key), in.Value, headers)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tally.retried++
	if again != 0 && again != index {
		c.problem = fmt.Errorf(
			"%w: write %v was applied at index %d, but resending it returned index %d",
			register.ErrViolation, in, index, again)
	}
}

// put sends a write once. It returns the index at which the write was applied (0 without an
// acknowledgement), and whether the write may have been applied.
func put(url, value string, headers map[string]string) (uint64, bool) {
	method := http.MethodPut
	if value == "" {
		method = http.MethodDelete
	}
	response, _, err := request(method, url, value, headers)
	var netErr *net.OpError
	switch {
	case errors.As(err, &netErr) && netErr.Op == "dial":
		return 0, false
	case err != nil:
		return 0, true
	case response.StatusCode == http.StatusNoContent:
		index, _ := strconv.ParseUint(response.Header.Get("Raft-Index"), 10, 64)
		return index, true
	}
	return 0, response.Header.Get("Raft-Outcome") != "refused"
}

func (c *clients) note(number int, call int64, in register.Input, out register.Output) {
	end := c.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case out.IsUnknown:
		c.tally.unknown++
	case in.IsWrite:
		c.tally.writes++
	default:
		c.tally.reads++
	}
	c.history = append(c.history, porcupine.Operation{
		ClientId: number, Input: in, Call: call, Output: out, Return: end,
	})
}

// awaitProgress waits until 50 more writes and one more stale read (a read that need not be
// linearizable) have succeeded.
func (c *clients) awaitProgress() error {
	sofar := func() tally {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.tally
	}
	before := sofar()
	if !processes.Await(func() bool {
		now := sofar()
		return now.writes >= before.writes+50 && now.stale > before.stale || c.cluster.err() != nil
	}) {
		return errors.New("the cluster did not resume serving requests after the faults ended")
	}
	return nil
}

// readAll reads every key that was ever used from every node, after all faults have ended.
func (c *clients) readAll() error {
	for place := range c.used {
		for age := range c.used[place].Load()/keyLife + 1 {
			for slot := range c.cluster.nodes() {
				if err := c.compareReads(slot, fmt.Sprintf("k%d-%d", place, age)); err != nil {
					return fmt.Errorf("node %d: %w", c.cluster.at(slot).id, err)
				}
			}
		}
	}
	return nil
}

// compareReads checks that a stale read returns the same value as the linearizable reads before and
// after it. It retries if the two linearizable reads differ, which happens only if a write of
// unknown outcome takes effect between them.
func (c *clients) compareReads(slot int, key string) error {
	var value, stale string
	if !processes.Await(func() bool {
		before, hasBefore := c.read(clientCount, slot, key)
		between, hasBetween := get(c.keyURL(slot, key) + "?stale=1")
		after, hasAfter := c.read(clientCount, slot, key)
		value, stale = after, between
		return hasBefore && hasBetween && hasAfter && before == after
	}) {
		return fmt.Errorf("timed out waiting for responses to reads of %s", key)
	}
	if stale != value {
		return fmt.Errorf("a linearizable read of %s returned %q, but a stale read returned %q",
			key, value, stale)
	}
	return nil
}

// ended returns the history of all client operations. One without a response counts as lasting
// until the end of the history.
func (c *clients) ended() []porcupine.Operation {
	end := c.now()
	for i := range c.history {
		if c.history[i].Output.(register.Output).IsUnknown {
			c.history[i].Return = end
		}
	}
	return c.history
}
