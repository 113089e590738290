// The clients' requests that wait for an answer. A write waits until the log entry with its serial
// number is applied on this node. A read waits until the leader has confirmed its read index, and
// until that index is applied. Reads that arrive while a read index request is in flight share the
// next request. A thousand reads thus cost one round of heartbeats.

package main

import (
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

const readAgainTicks = 3

// request is a client's request that is waiting for its result.
type request struct {
	deadline    time.Time
	done        chan answer
	term        uint64 // for writes: the term in which the write was proposed
	entry       []byte // for writes: the entry, kept only if it may be proposed again
	key         string // for reads: the key to read
	readRequest uint64 // for reads: the number of the read index request that covers this read
	isConfirmed bool   // for reads: whether readIndex is known
	readIndex   uint64 // for reads: the index that must be applied before responding
}

// answer is the result of a request: a refusal, the index at which a write was applied, or a value.
type answer struct {
	refused *refusal
	outcome string // for a failed write: "refused" or "unknown"
	index   uint64
	value   []byte
	isFound bool
}

// requests holds the client requests that are waiting for a result. Its methods must be called in
// the node's goroutine, except for newRequest.
type requests struct {
	node   *node
	writes map[uint64]*request // waiting writes, by serial number
	reads  []*request          // oldest first
	serial uint64
	// The sequence numbers of the next read index request and of the last one sent.
	nextRead, sentRead uint64
	isReadPending      bool // the last read index request has no response yet
	sentTicksAgo       int
}

func newRequests(n *node) *requests {
	return &requests{
		node: n, writes: map[uint64]*request{},
		// Start both counters at random values, so that numbers from before a restart are not
		// reused: see PROTOCOL.md. Read request numbers are compared with < and >, so they must not
		// wrap.
		serial: rand.Uint64(), nextRead: rand.Uint64() >> 1,
	}
}

func (r *requests) full() bool {
	return uint64(len(r.writes)+len(r.reads)) >= r.node.options.maxPending
}

func (r *requests) nextSerial() uint64 {
	r.serial++
	return r.serial
}

func (r *requests) newRequest() *request {
	deadline := time.Now().Add(r.node.options.timeout())
	return &request{deadline: deadline, done: make(chan answer, 1)}
}

// ---- writes

// awaitWrite holds a request until the log entry with this serial number is applied on this node.
// If `entry` is not nil, it is proposed again after a leader change. That is safe only for a write
// with a request id, so pass nil for other writes.
func (r *requests) awaitWrite(q *request, serial uint64, entry []byte) {
	q.term, q.entry = r.node.term, entry
	r.writes[serial] = q
}

func (r *requests) dropWrite(serial uint64, a answer) {
	r.writes[serial].done <- a
	delete(r.writes, serial)
}

func (r *requests) writeApplied(serial, index uint64) {
	if r.writes[serial] != nil {
		r.dropWrite(serial, answer{index: index})
	}
}

func unknown(format string, args ...any) answer {
	return answer{refused: refuse(503, "outcome unknown: "+format, args...), outcome: "unknown"}
}

// newLeader proposes pending entries again, because the previous leader may have lost them.
func (r *requests) newLeader() {
	for _, serial := range slices.Sorted(maps.Keys(r.writes)) {
		q := r.writes[serial]
		if q.entry != nil && r.node.propose(q.entry) == nil {
			q.term = r.node.term
		}
	}
}

// termApplied must be called when the first entry of a term is applied. No entry of an earlier term
// can be applied after that. So a write from an earlier term that is still waiting may have been
// lost, and termApplied answers it with an unknown outcome.
func (r *requests) termApplied(term uint64) {
	for serial, q := range r.writes {
		if q.term < term {
			r.dropWrite(serial,
				unknown("the leader changed, the write may be lost with the old one"))
		}
	}
}

// ---- reads

// sendRead sends a read index request. A leader change may lose the request, and tick then sends a
// new one. The response to the new request also confirms all earlier reads.
func (r *requests) sendRead() {
	r.sentRead, r.isReadPending, r.sentTicksAgo = r.nextRead, true, 0
	r.nextRead++
	r.node.readIndex(binary.BigEndian.AppendUint64(nil, r.sentRead))
}

func (r *requests) awaitRead(q *request, key string) {
	q.key, q.readRequest = key, r.nextRead
	r.reads = append(r.reads, q)
	if !r.isReadPending {
		r.sendRead()
	}
}

func (r *requests) readConfirmed(context []byte, index uint64) {
	if len(context) != 8 {
		return
	}
	number := binary.BigEndian.Uint64(context)
	// Ignore a response to a read request number that this process has not used yet. That request
	// was sent before a restart, so the read index is stale.
	if number > r.sentRead {
		return
	}
	more := false
	for _, q := range r.reads {
		if !q.isConfirmed && q.readRequest <= number {
			q.isConfirmed, q.readIndex = true, index
		}
		more = more || !q.isConfirmed
	}
	if number == r.sentRead {
		r.isReadPending = false
	}
	if more && !r.isReadPending {
		r.sendRead()
	}
}

// applied takes the newly applied log index, and answers the reads that waited for it.
func (r *requests) applied(index uint64) {
	for len(r.reads) > 0 && r.reads[0].isConfirmed && r.reads[0].readIndex <= index {
		value, isFound := r.node.state.get(r.reads[0].key)
		r.dropRead(answer{value: value, isFound: isFound})
	}
}

// dropRead answers the oldest waiting read and removes it from the queue.
func (r *requests) dropRead(a answer) {
	r.reads[0].done <- a
	r.reads = r.reads[1:]
}

// ---- time

func (r *requests) tick(now time.Time) {
	ms, reason := r.node.options.timeoutMS, r.node.stalled
	if reason != "" {
		reason = ": " + reason
	}
	for serial, q := range r.writes {
		if !now.Before(q.deadline) {
			r.dropWrite(serial, unknown("not applied within %d ms%s", ms, reason))
		}
	}
	for len(r.reads) > 0 && !now.Before(r.reads[0].deadline) {
		r.dropRead(answer{refused: refuse(503, "no leader confirmed the read within %d ms", ms)})
	}
	if r.sentTicksAgo++; r.isReadPending && r.sentTicksAgo >= readAgainTicks {
		r.isReadPending = false
		if slices.ContainsFunc(r.reads, func(q *request) bool { return !q.isConfirmed }) {
			r.sendRead()
		}
	}
}

// answerAll answers all requests when the node stops.
func (r *requests) answerAll(why string) {
	for serial := range r.writes {
		r.dropWrite(serial, unknown("%s", why))
	}
	for len(r.reads) > 0 {
		r.dropRead(answer{refused: refuse(503, "%s", why)})
	}
}
