package interop

// A Node is a simulated server with a disk and a state machine. While it is up, it also runs a Raft
// node of raftcore or of etcd's raft.
type Node struct {
	ID     uint64
	Kind   Kind
	Disk   *Disk
	config Config
	member Member
	// The state of the application in memory.
	machine Machine
	state   State
	// The pending work of the storage threads, with asynchronous storage writes.
	appends, applies []*Ready
	// crashAt is the step of Ready handling at which the node crashes, or zero for no crash. If
	// crashIf is set, the node crashes only in a Ready for which crashIf returns true.
	crashAt int
	crashIf func(*Ready) bool
	lives   uint64
}

// The points at which a node can crash while it handles a Ready.
const (
	crashBeforeWrite = iota + 1
	crashAfterWrite
	crashBeforeAdvance
)

// Up reports whether the node is running.
func (n *Node) Up() bool { return n.member != nil }

// Applied returns the index of the last applied entry.
func (n *Node) Applied() uint64 { return n.machine.Index }

// start starts the node from its disk.
func (n *Node) start(peers []uint64) {
	n.lives++
	n.config.Seed = n.config.Seed*31 + n.lives
	n.machine = Machine{}
	if s := n.Disk.Snapshot; s != nil {
		n.machine, _ = DecodeMachine(s.Data)
	}
	if n.Disk.Applied > n.machine.Index {
		n.machine = n.Disk.Machine
	}
	n.appends, n.applies = nil, nil
	n.crashAt, n.crashIf = 0, nil
	n.member = n.Kind.New(n.config, n.Disk, peers)
	n.state = n.member.State()
}

// crash stops the node. It loses everything that is not on its disk.
func (n *Node) crash() {
	n.member.Close()
	n.member = nil
	n.state = State{}
}

// crashesAt reports whether the node should crash at this point in handling the Ready r.
func (n *Node) crashesAt(place int, r *Ready) bool {
	return n.crashAt == place && (n.crashIf == nil || n.crashIf(r))
}

// termAt returns the term of an entry that is on the disk or in this Ready.
func (n *Node) termAt(r *Ready, index uint64) uint64 {
	lists := [][]Entry{r.Entries, n.Disk.Entries}
	for _, waiting := range n.appends {
		lists = append(lists, waiting.Entries)
	}
	for _, entries := range lists {
		for _, e := range entries {
			if e.Index == index {
				return e.Term
			}
		}
	}
	return 0
}

// compact takes a snapshot of the application's state, and compacts the log before the snapshot's
// index.
func (n *Node) compact(kept uint64) bool {
	index := n.machine.Index
	if s := n.Disk.Snapshot; s != nil && index <= s.Index || index == 0 {
		return false
	}
	// Snapshot returns nil if the member reports an error. With asynchronous storage writes, the
	// snapshot must not cover entries that are not durable yet.
	snapshot := n.member.Snapshot(index, n.machine.Encode(), kept)
	if snapshot == nil {
		return false
	}
	n.Disk.Compact(snapshot, kept)
	return true
}

// mark stores the applied index, the membership and the state machine on the node's disk,
// separately from the log.
func (n *Node) mark() {
	if !n.config.Async && n.machine.Index > 0 {
		n.Disk.Mark(n.machine.Index, n.member.ConfState(), n.machine)
	}
}
