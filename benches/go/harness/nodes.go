package harness

// This file has the workload for members that run in goroutines, and are driven through channels.

import (
	"sync"
	"sync/atomic"
	"time"
)

// Node is a member that has a goroutine of its own. Its methods may be called concurrently.
type Node[M any] interface {
	Campaign()
	Propose(payload []byte)
	Step(message M)
	// HandleReady waits for a Ready, and processes it as [Member] does.
	HandleReady(send func(to uint64, message M), apply func(index uint64, data []byte))
	Compact(index uint64)
	Tick()
}

const (
	inboxMessages = 4096
	// The places of two bytes of a payload: its writer, and whether that writer waits for it.
	writerByte, awaitedByte = 1, 2
)

// running is a group of nodes. Each has a goroutine for its Readies, and one for its inbox.
type running[M any] struct {
	nodes   []Node[M]
	inboxes []chan M
	applied []applied
	// The index up to which each node has applied and advanced.
	advanced []atomic.Uint64
	// The leader wakes a writer here when it has applied the payload that the writer waits for.
	answers []chan struct{}
}

func startNodes[M any](library *Library[M], writers uint64) *running[M] {
	s := setup()
	r := &running[M]{applied: make([]applied, s.Voters), advanced: make([]atomic.Uint64, s.Voters)}
	for range writers {
		r.answers = append(r.answers, make(chan struct{}, 1))
	}
	for at := range s.Voters {
		r.nodes = append(r.nodes, library.NewNode(at+1, s))
		r.inboxes = append(r.inboxes, make(chan M, inboxMessages))
	}
	for at, node := range r.nodes {
		go r.serve(at)
		go func() {
			for message := range r.inboxes[at] {
				node.Step(message)
			}
		}()
	}
	return r
}

// serve handles the Readies of a node. It compacts only what all nodes have applied, so that none
// needs a snapshot.
func (r *running[M]) serve(at int) {
	out := Out[M]{applied: &r.applied[at]}
	send := func(to uint64, message M) { r.inboxes[to-1] <- message }
	apply := func(index uint64, data []byte) {
		out.Apply(index, data)
		if at == 0 && len(data) > 0 && data[awaitedByte] == 1 {
			r.answers[data[writerByte]] <- struct{}{}
		}
	}
	for compacted, compact := uint64(0), number("compact", 4096); ; {
		r.nodes[at].HandleReady(send, apply)
		r.advanced[at].Store(out.applied.index)
		if index := r.slowest(); compact > 0 && index-compacted >= compact {
			r.nodes[at].Compact(index)
			compacted = index
		}
	}
}

func (r *running[M]) slowest() uint64 {
	index := r.advanced[0].Load()
	for at := range r.advanced {
		index = min(index, r.advanced[at].Load())
	}
	return index
}

// await waits until all nodes have applied index. Only the leader ticks, so no election starts.
func (r *running[M]) await(index uint64) {
	for began := time.Now(); r.slowest() < index; time.Sleep(time.Millisecond) {
		check(time.Since(began) < time.Minute, "all nodes apply the entries")
		r.nodes[0].Tick()
	}
}

// write proposes count payloads. After each burst, it waits until the leader has applied it.
func (r *running[M]) write(writer, count, burst, bytes uint64) {
	for i := uint64(1); i <= count; i++ {
		// All payloads start alike, so that the checksum does not depend on the writers' order.
		data := payload(0, bytes)
		data[writerByte] = byte(writer)
		isAwaited := i%burst == 0 || i == count
		if isAwaited {
			data[awaitedByte] = 1
		}
		r.nodes[0].Propose(data)
		if isAwaited {
			<-r.answers[writer]
		}
	}
}

func runNodes[M any](library *Library[M]) {
	writers, burst, bytes := number("writers", 1), number("burst", 1), number("payload", 128)
	check(library.NewNode != nil, "the library has nodes with channels")
	check(writers <= 256 && bytes > awaitedByte, "a payload can name its writer")
	each := number("entries", 20_000) / writers
	r := startNodes(library, writers)
	r.nodes[0].Campaign()
	r.await(1)

	m := start()
	var writing sync.WaitGroup
	for writer := range writers {
		writing.Go(func() { r.write(writer, each, burst, bytes) })
	}
	writing.Wait()
	r.await(1 + each*writers)
	m.stop().report("entry", each*writers)
	checkApplied(r.applied, each*writers)
}
