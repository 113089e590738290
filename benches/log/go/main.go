// The Go program of the log benchmark, benches/log/run. Each invocation measures one log
// implementation, with the same workload and output as ../src/main.rs.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	raftwal "github.com/hashicorp/raft-wal"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	etcdpb "go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"
)

type work struct {
	folder         string
	entries, batch uint64
	data           []byte
}

// A contender is a log implementation under test. Calling it prepares a batch of entries that
// starts at index first. The returned function appends the batch and returns when it is durable.
// Only the returned function is timed.
type contender func(first uint64) func() error

// optional holds the benchmark functions of optional log implementations, which a build tag can
// exclude.
var optional = map[string]func(work){}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func main() {
	if len(os.Args) != 7 {
		check(fmt.Errorf("usage: CONTENDER append|open FOLDER ENTRIES BATCH BYTES"))
	}
	number := func(at int) uint64 {
		n, err := strconv.ParseUint(os.Args[at], 10, 64)
		check(err)
		return n
	}
	w := work{folder: os.Args[3], entries: number(4), batch: number(5)}
	w.data = make([]byte, number(6))
	check(os.MkdirAll(w.folder, 0o755))
	switch os.Args[1] + " " + os.Args[2] {
	case "etcd append":
		measure(w, etcd(w))
	case "raft-wal append":
		measure(w, hashicorp(w))
	case "etcd open":
		open(func() uint64 {
			log, err := wal.Open(zap.NewNop(), filepath.Join(w.folder, "wal"), &walpb.Snapshot{})
			check(err)
			_, _, entries, err := log.ReadAll()
			check(err)
			return entries[len(entries)-1].GetIndex()
		})
	case "raft-wal open":
		open(func() uint64 {
			log, err := raftwal.Open(w.folder)
			check(err)
			last, err := log.LastIndex()
			check(err)
			// Read every entry, as hashicorp/raft does when it starts. Reading an entry also
			// verifies it.
			for index := uint64(1); index <= last; index++ {
				check(log.GetLog(index, new(raft.Log)))
			}
			return last
		})
	default:
		action, exists := optional[os.Args[1]+" "+os.Args[2]]
		if !exists {
			check(fmt.Errorf("unknown log implementation or action"))
		}
		action(w)
	}
}

// User and system time of all threads of this process.
func cpuTime() time.Duration {
	var now unix.Timespec
	check(unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &now))
	return time.Duration(now.Nano())
}

func measure(w work, prepare contender) {
	var times []time.Duration
	var sum, cpu time.Duration
	for first := uint64(1); first <= w.entries; first += w.batch {
		appendBatch := prepare(first)
		start, cpuBefore := time.Now(), cpuTime()
		check(appendBatch())
		elapsed := time.Since(start)
		cpu += cpuTime() - cpuBefore
		times = append(times, elapsed)
		sum += elapsed
	}
	slices.Sort(times)
	us := func(d time.Duration) float64 { return float64(d.Nanoseconds()) / 1e3 }
	print(map[string]float64{
		"p50_us":           us(times[len(times)/2]),
		"p99_us":           us(times[len(times)*99/100]),
		"mean_us":          us(sum) / float64(len(times)),
		"cpu_ns_per_entry": float64(cpu.Nanoseconds()) / float64(uint64(len(times))*w.batch),
	})
}

func open(last func() uint64) {
	start := time.Now()
	entries := last()
	elapsed := time.Since(start)
	status, err := os.ReadFile("/proc/self/status")
	check(err)
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	kib, err := strconv.ParseFloat(strings.Fields(peak)[0], 64)
	check(err)
	print(map[string]float64{
		"open_ms": float64(elapsed.Microseconds()) / 1e3,
		"cpu_ms":  float64(cpuTime().Microseconds()) / 1e3,
		"peak_mb": kib / 1000,
		"entries": float64(entries),
	})
}

func print(result map[string]float64) {
	line, err := json.Marshal(result)
	check(err)
	fmt.Println(string(line))
}

func etcd(w work) contender {
	log, err := wal.Create(zap.NewNop(), filepath.Join(w.folder, "wal"), nil)
	check(err)
	term := uint64(1)
	return func(first uint64) func() error {
		entries := make([]*etcdpb.Entry, w.batch)
		for i := range entries {
			index := first + uint64(i)
			entries[i] = &etcdpb.Entry{Term: &term, Index: &index, Data: w.data}
		}
		commit := first - 1
		state := &etcdpb.HardState{Term: &term, Commit: &commit}
		return func() error { return log.Save(state, entries) }
	}
}

func hashicorp(w work) contender {
	log, err := raftwal.Open(w.folder)
	check(err)
	return func(first uint64) func() error {
		entries := make([]*raft.Log, w.batch)
		for i := range entries {
			entries[i] = &raft.Log{Term: 1, Index: first + uint64(i), Data: w.data}
		}
		return func() error { return log.StoreLogs(entries) }
	}
}
