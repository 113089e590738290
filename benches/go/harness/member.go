// Package harness implements the benchmark workloads that all Go Raft libraries share. Each
// library's benchmark program implements Member and calls Main. benches/README.md defines the
// workloads.
package harness

// Setup is the configuration of a group. Timeouts fire only if the workload calls Tick.
type Setup struct {
	Voters          uint64
	ElectionTicks   int
	HeartbeatTicks  int
	MaxMessageBytes uint64
	MaxInflight     int
	Lease           bool
	// Whether storage writes are asynchronous.
	Async bool
}

// Member is one group member, implemented with the Raft library under test. M is that library's
// message type.
type Member[M any] interface {
	Campaign()
	Propose(payload []byte)
	ProposeMany(payloads [][]byte)
	Step(message M)
	StepEncoded(message []byte)
	HasReady() bool
	// HandleReady processes the pending Ready: it stores new entries, sends messages, applies
	// committed entries and calls Advance.
	HandleReady(out *Out[M])
	Compact(index uint64)
	Tick()
	ReadIndex(context []byte)
	IsLeader() bool
}

// Library adapts the Raft library under test. Its functions create members and encode messages.
type Library[M any] struct {
	New    func(id uint64, setup Setup) Member[M]
	Encode func(message M) []byte
	// NewNode is nil if the program does not run the workload "nodes".
	NewNode func(id uint64, setup Setup) Node[M]
}

// Out receives a member's messages, applied entries and read results.
type Out[M any] struct {
	network *network[M]
	applied *applied
}

// Send sends a message.
func (o *Out[M]) Send(to uint64, message M) { o.network.send(to, message) }

// Apply applies an entry.
func (o *Out[M]) Apply(index uint64, data []byte) {
	o.applied.index = index
	if len(data) > 0 { // a new leader's first entry has no data
		o.applied.count++
		o.applied.sum += index ^ uint64(data[0])
	}
}

// AnswerRead counts an answered read.
func (o *Out[M]) AnswerRead(index uint64) {
	check(index <= o.applied.index, "read index above the applied index")
	o.applied.reads++
}

type applied struct{ count, sum, index, reads uint64 }

// queue is a ring buffer, so that the harness does not allocate in the steady state.
type queue[T any] struct {
	items       []T
	head, count int
}

func (q *queue[T]) push(item T) {
	if q.count == len(q.items) {
		items := make([]T, max(16, 2*len(q.items)))
		for i := range q.count {
			items[i] = q.items[(q.head+i)%len(q.items)]
		}
		q.items, q.head = items, 0
	}
	q.items[(q.head+q.count)&(len(q.items)-1)] = item
	q.count++
}

func (q *queue[T]) pop() T {
	var none T
	item := q.items[q.head]
	q.items[q.head] = none
	q.head = (q.head + 1) & (len(q.items) - 1)
	q.count--
	return item
}

// network has an inbox for each member.
type network[M any] struct {
	library             *Library[M]
	plain               []queue[M]
	encoded             []queue[[]byte]
	encodes             bool
	messages, wireBytes uint64
}

func newNetwork[M any](library *Library[M], members uint64, encodes bool) *network[M] {
	return &network[M]{
		library: library, encodes: encodes,
		plain: make([]queue[M], members), encoded: make([]queue[[]byte], members),
	}
}

func (n *network[M]) send(to uint64, message M) {
	n.messages++
	if n.encodes {
		bytes := n.library.Encode(message)
		n.wireBytes += uint64(len(bytes))
		n.encoded[to-1].push(bytes)
	} else {
		n.plain[to-1].push(message)
	}
}

func (n *network[M]) deliver(at int, member Member[M]) bool {
	delivered := false
	for q := &n.plain[at]; q.count > 0; delivered = true {
		member.Step(q.pop())
	}
	for q := &n.encoded[at]; q.count > 0; delivered = true {
		member.StepEncoded(q.pop())
	}
	return delivered
}

type group[M any] struct {
	members []Member[M]
	applied []applied
}

func newGroup[M any](library *Library[M], setup Setup) *group[M] {
	g := &group[M]{applied: make([]applied, setup.Voters)}
	for id := uint64(1); id <= setup.Voters; id++ {
		g.members = append(g.members, library.New(id, setup))
	}
	return g
}

func (g *group[M]) elect(n *network[M]) {
	g.members[0].Campaign()
	g.drive(n)
	check(g.members[0].IsLeader(), "node 1 was not elected")
}

// drive delivers messages and handles Readies until no member has work left.
func (g *group[M]) drive(n *network[M]) {
	out := Out[M]{network: n}
	for progress := true; progress; {
		progress = false
		for at, member := range g.members {
			if n.deliver(at, member) {
				progress = true
			}
			for member.HasReady() {
				out.applied = &g.applied[at]
				member.HandleReady(&out)
				progress = true
			}
		}
	}
}

// checkApplied checks that all members have applied the same entries, and prints their checksum.
func checkApplied(all []applied, entries uint64) {
	for _, a := range all {
		check(a.count == entries, "entries applied")
		check(a.sum == all[0].sum, "the same entries")
	}
	figure("check_sum", float64(all[0].sum))
}
