package raft

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"time"

	upstream "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// The benchmarks run the same code with raftcore and with etcd's raft. Each group runs in one
// process, without a network or a disk. One benchmark operation is one entry, committed and applied
// by every member.
//
//	go test -run '^$' -bench . -benchmem

// rawNode has the methods that raftcore's RawNode and etcd's RawNode have in common.
type rawNode interface {
	Tick()
	Campaign() error
	Propose([]byte) error
	Step(*pb.Message) error
	HasReady() bool
	Ready() Ready
	Advance(Ready)
	ApplyConfChange(pb.ConfChangeI) *pb.ConfState
	Bootstrap([]Peer) error
}

// library creates the nodes of one Raft implementation.
type library struct {
	name    string
	storage func() memory
	raw     func(id uint64, storage memory) (rawNode, error)
	start   func(storage memory) Node
}

func libraries() []library {
	config := func(id uint64, storage Storage) upstream.Config {
		return upstream.Config{
			ID: id, ElectionTick: 1000, HeartbeatTick: 100, Storage: storage, Logger: discard,
			MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 512,
		}
	}
	ours := func(id uint64, storage Storage) *Config {
		return &Config{
			ID: id, ElectionTick: 1000, HeartbeatTick: 100, Storage: storage, Logger: discard,
			MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 512,
		}
	}
	peers := []Peer{{ID: 1}}
	return []library{
		{
			name:    "raftcore",
			storage: func() memory { return NewMemoryStorage() },
			raw:     func(id uint64, s memory) (rawNode, error) { return NewRawNode(ours(id, s)) },
			start:   func(s memory) Node { return StartNode(ours(1, s), peers) },
		},
		{
			name:    "upstream",
			storage: func() memory { return upstream.NewMemoryStorage() },
			raw: func(id uint64, s memory) (rawNode, error) {
				c := config(id, s)
				return upstream.NewRawNode(&c)
			},
			start: func(s memory) Node {
				c := config(1, s)
				return upstream.StartNode(&c, peers)
			},
		},
	}
}

// testGroup is a group of RawNodes that the benchmark drives directly.
type testGroup struct {
	nodes    []rawNode
	storages []memory
	inboxes  [][]any
	applied  []int
	// Whether messages are encoded and decoded in transit.
	encode bool
	// If not nil, sent messages are recorded here.
	sent *[]*pb.Message
}

func newCrowd(b testing.TB, lib library, size int, encode bool) *testGroup {
	c := &testGroup{inboxes: make([][]any, size), applied: make([]int, size), encode: encode}
	var peers []Peer
	for id := 1; id <= size; id++ {
		peers = append(peers, Peer{ID: uint64(id)})
	}
	for id := 1; id <= size; id++ {
		storage := lib.storage()
		node, err := lib.raw(uint64(id), storage)
		must(b, err)
		must(b, node.Bootstrap(peers))
		c.nodes, c.storages = append(c.nodes, node), append(c.storages, storage)
	}
	c.settle(b)
	must(b, c.nodes[0].Campaign())
	c.settle(b)
	clear(c.applied)
	return c
}

func (c *testGroup) settle(b testing.TB) {
	for progress := true; progress; {
		progress = false
		for i, node := range c.nodes {
			inbox := c.inboxes[i]
			c.inboxes[i] = nil
			for _, message := range inbox {
				c.step(b, node, message)
				progress = true
			}
			for node.HasReady() {
				c.handle(b, i)
				progress = true
			}
		}
	}
}

func (c *testGroup) step(b testing.TB, node rawNode, message any) {
	m, isPlain := message.(*pb.Message)
	if !isPlain {
		m = new(pb.Message)
		check(b, proto.Unmarshal(message.([]byte), m))
	}
	check(b, node.Step(m))
}

func (c *testGroup) handle(b testing.TB, i int) {
	node := c.nodes[i]
	rd := node.Ready()
	check(b, c.storages[i].Append(rd.Entries))
	if !IsEmptyHardState(rd.HardState) {
		check(b, c.storages[i].SetHardState(rd.HardState))
	}
	for _, m := range rd.Messages {
		if c.sent != nil {
			*c.sent = append(*c.sent, m)
		}
		to := m.GetTo() - 1
		if !c.encode {
			c.inboxes[to] = append(c.inboxes[to], m)
			continue
		}
		encoded, err := proto.Marshal(m)
		check(b, err)
		c.inboxes[to] = append(c.inboxes[to], encoded)
	}
	for _, e := range rd.CommittedEntries {
		if e.GetType() != pb.EntryNormal {
			node.ApplyConfChange(decoded(e))
		} else if len(e.Data) > 0 {
			c.applied[i]++
		}
	}
	node.Advance(rd)
}

func benchmarkRaw(b *testing.B, members int, encode bool) {
	for _, mode := range []string{"each", "batch"} {
		for _, batch := range []int{1, 16, 256} {
			for _, size := range []int{128, 4096} {
				for _, lib := range libraries() {
					name := fmt.Sprintf("%s=%d/bytes=%d/%s", mode, batch, size, lib.name)
					b.Run(name, func(b *testing.B) {
						c := newCrowd(b, lib, members, encode)
						c.commit(b, batch, size, mode == "batch")
					})
				}
			}
		}
	}
}

// commit proposes entries in batches, and has every member apply them. Each entry is proposed
// separately, unless together is set: then one message carries the whole batch.
func (c *testGroup) commit(b *testing.B, batch, size int, together bool) {
	b.ReportAllocs()
	b.ResetTimer()
	before := cpuTime(b)
	for done := 0; done < b.N; {
		count := min(batch, b.N-done)
		message := &pb.Message{Type: pb.MsgProp.Enum()}
		for range count {
			payload := make([]byte, size)
			payload[0] = byte(done)
			if together {
				message.Entries = append(message.Entries, &pb.Entry{Data: payload})
			} else {
				check(b, c.nodes[0].Propose(payload))
			}
			done++
		}
		if together {
			must(b, c.nodes[0].Step(message))
		}
		c.settle(b)
		// Compact regularly, so that the benchmark does not measure the log's growth.
		if done/100_000 != (done-count)/100_000 {
			c.compact(b)
		}
	}
	b.StopTimer()
	b.ReportMetric(float64(cpuTime(b)-before)/float64(b.N), "cpu-ns/op")
	for i, applied := range c.applied {
		if applied != b.N {
			b.Fatalf("member %d applied %d of %d", i+1, applied, b.N)
		}
	}
}

// cpuTime returns the CPU time of all threads of this process. Other processes are not counted.
func cpuTime(b testing.TB) time.Duration {
	var usage syscall.Rusage
	must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// check fails the benchmark if err is not nil. Unlike must, it avoids the cost of b.Helper.
func check(b testing.TB, err error) {
	if err != nil {
		b.Fatal(err)
	}
}

// compact compacts the log of every member.
func (c *testGroup) compact(b *testing.B) {
	for _, storage := range c.storages {
		last, err := storage.LastIndex()
		must(b, err)
		must(b, storage.Compact(last-1000))
	}
}

func BenchmarkRawNodeAlone(b *testing.B) { benchmarkRaw(b, 1, false) }

// BenchmarkRawNodes commits entries in a three-member group (workload W1 of benches/README.md).
func BenchmarkRawNodes(b *testing.B) { benchmarkRaw(b, 3, false) }

// BenchmarkRawNodesEncoded commits entries in a three-member group whose messages are encoded
// (workload W2 of benches/README.md).
func BenchmarkRawNodesEncoded(b *testing.B) { benchmarkRaw(b, 3, true) }

// BenchmarkEncoding is the lower bound for BenchmarkRawNodesEncoded. It only allocates the payloads
// and passes the messages of a batch through proto.Marshal and proto.Unmarshal.
func BenchmarkEncoding(b *testing.B) {
	for _, batch := range []int{1, 16, 256} {
		for _, size := range []int{128, 4096} {
			b.Run(fmt.Sprintf("batch=%d/bytes=%d", batch, size), func(b *testing.B) {
				benchmarkEncoding(b, batch, size)
			})
		}
	}
}

func benchmarkEncoding(b *testing.B, batch, size int) {
	messages := recorded(b, batch, size)
	b.ReportAllocs()
	b.ResetTimer()
	before := cpuTime(b)
	for done := 0; done < b.N; done += batch {
		for range batch {
			payload := make([]byte, size)
			payload[0] = byte(done)
			sink = payload
		}
		for _, m := range messages {
			encoded, err := proto.Marshal(m)
			check(b, err)
			check(b, proto.Unmarshal(encoded, new(pb.Message)))
		}
	}
	b.StopTimer()
	b.ReportMetric(float64(cpuTime(b)-before)/float64(b.N), "cpu-ns/op")
}

// sink keeps the compiler from optimising the allocations away.
var sink []byte

// recorded returns the messages that a group sends to commit one batch.
func recorded(b *testing.B, batch, size int) []*pb.Message {
	c := newCrowd(b, libraries()[0], 3, false)
	message := &pb.Message{Type: pb.MsgProp.Enum()}
	for range batch {
		message.Entries = append(message.Entries, &pb.Entry{Data: make([]byte, size)})
	}
	c.sent = &[]*pb.Message{}
	must(b, c.nodes[0].Step(message))
	c.settle(b)
	return *c.sent
}

// BenchmarkNode measures concurrent proposals to the Node of a single-member group.
func BenchmarkNode(b *testing.B) {
	for _, clients := range []int{1, 16, 256} {
		for _, size := range []int{128, 4096} {
			for _, lib := range libraries() {
				name := fmt.Sprintf("clients=%d/bytes=%d/%s", clients, size, lib.name)
				b.Run(name, func(b *testing.B) { benchmarkNode(b, lib, clients, size) })
			}
		}
	}
}

func benchmarkNode(b *testing.B, lib library, clients, size int) {
	storage := lib.storage()
	n := lib.start(storage)
	defer n.Stop()
	ctx, cancel := context.WithCancel(b.Context())
	defer cancel()
	applied := make(chan int, 1024)
	go serve(ctx, n, storage, applied)
	// Retry, because Campaign has no effect until the node has applied its initial membership.
	for n.Status().RaftState != StateLeader {
		must(b, n.Campaign(ctx))
		time.Sleep(time.Millisecond)
	}
	must(b, n.Propose(ctx, []byte("first")))
	<-applied
	b.ReportAllocs()
	b.ResetTimer()
	before := cpuTime(b)
	for client := range clients {
		share := b.N / clients
		if client < b.N%clients {
			share++
		}
		go func() {
			for range share {
				_ = n.Propose(ctx, make([]byte, size))
			}
		}()
	}
	for done := 0; done < b.N; {
		done += <-applied
	}
	b.StopTimer()
	b.ReportMetric(float64(cpuTime(b)-before)/float64(b.N), "cpu-ns/op")
}

// serve runs a node's Ready loop, without ticks.
func serve(ctx context.Context, n Node, storage memory, applied chan<- int) {
	for {
		select {
		case rd := <-n.Ready():
			_ = storage.Append(rd.Entries)
			if !IsEmptyHardState(rd.HardState) {
				_ = storage.SetHardState(rd.HardState)
			}
			count := 0
			for _, e := range rd.CommittedEntries {
				if e.GetType() != pb.EntryNormal {
					n.ApplyConfChange(decoded(e))
				} else if len(e.Data) > 0 {
					count++
				}
			}
			n.Advance()
			if count > 0 {
				applied <- count
			}
		case <-ctx.Done():
			return
		}
	}
}
