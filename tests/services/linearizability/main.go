// Command linearizability runs clusters of the key-value services under faults, and checks that the
// clients' history is linearizable. See README.md.
package main

import (
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raftcore/raftcore/tests/support/go/register"
)

// plan holds the command-line options.
type plan struct {
	commands  [][]string
	shim      string
	directory string
	schedule  *schedule // a fault schedule to replay, or nil for random ones
	seed      uint64
	nodes     int
	keys      int
	length    time.Duration
	rounds    int
	duration  time.Duration // total run time; if set, rounds is ignored
	isPlanted bool
}

func parse() (*plan, error) {
	p := new(plan)
	var nodes string
	flag.StringVar(&nodes, "nodes", "",
		"the commands that start the nodes, used round-robin: COMMAND,COMMAND,...")
	flag.StringVar(&p.shim, "shim", "", "the library that injects disk faults")
	flag.StringVar(&p.directory, "dir", "", "the folder for all output")
	file := flag.String("schedule", "", "replay the fault schedule in this file, once")
	flag.Uint64Var(&p.seed, "seed", 0,
		"seed of the first round (default: 1, or the current time with -for)")
	flag.IntVar(&p.nodes, "size", 0, "number of nodes (default: 3 for odd seeds, 5 for even ones)")
	flag.IntVar(&p.keys, "keys", 4, "how many keys are in use at a time")
	flag.DurationVar(&p.length, "round", 12*time.Second, "how long each round injects faults")
	flag.IntVar(&p.rounds, "rounds", 5, "number of test rounds; they use consecutive seeds")
	flag.DurationVar(&p.duration, "for", 0, "start new rounds for this long; overrides -rounds")
	flag.BoolVar(&p.isPlanted, "planted", false,
		"the service has a deliberate bug, which the test must detect")
	flag.Parse()
	for command := range strings.SplitSeq(nodes, ",") {
		p.commands = append(p.commands, strings.Fields(command))
	}
	if nodes == "" || p.shim == "" || p.directory == "" || flag.NArg() > 0 {
		return nil, errors.New("-nodes, -shim and -dir are needed")
	}
	if p.seed == 0 && p.duration > 0 {
		p.seed = uint64(time.Now().Unix())
	}
	p.seed = max(p.seed, 1)
	if *file != "" {
		var err error
		if p.schedule, err = readSchedule(*file); err != nil {
			return nil, err
		}
		p.seed, p.rounds, p.duration = p.schedule.seed, 1, 0
	}
	return p, nil
}

func (p *plan) isOver(rounds int, elapsed time.Duration) bool {
	if p.duration > 0 {
		return elapsed >= p.duration
	}
	return rounds >= p.rounds
}

// result is the outcome of one test round.
type result struct {
	tally  tally
	played map[string]int
	err    error
}

func round(p *plan, s *schedule) (r result) {
	directory := filepath.Join(p.directory, fmt.Sprintf("seed-%d", s.seed))
	r.played = map[string]int{}
	if r.err = errors.Join(os.RemoveAll(directory), os.MkdirAll(directory, 0o755)); r.err != nil {
		return r
	}
	if r.err = s.write(filepath.Join(directory, "schedule.txt")); r.err != nil {
		return r
	}
	c, err := newCluster(directory, p.commands, p.shim, s.size)
	if r.err = err; err != nil {
		return r
	}
	defer c.destroy()
	if r.err = c.settle(); r.err != nil {
		return r
	}
	users, stop, rested := newClients(c, s.seed, p.keys), make(chan struct{}), make(chan struct{})
	go func() { users.run(stop); close(rested) }()
	(&nemesis{cluster: c, played: r.played}).play(s)
	err = users.awaitProgress()
	close(stop)
	<-rested
	if err == nil {
		err = c.settle()
	}
	if err == nil {
		err = errors.Join(users.readAll(), c.stop(), c.err())
	}
	r.tally, err = users.tally, errors.Join(err, users.problem)
	r.err = errors.Join(check(users.ended(), filepath.Join(directory, "history.html")), err)
	if r.err == nil {
		r.err = os.RemoveAll(directory)
	}
	return r
}

func main() {
	p, err := parse()
	if err != nil {
		fmt.Fprintln(os.Stderr, "linearizability:", err)
		os.Exit(2)
	}
	http.DefaultTransport.(*http.Transport).MaxIdleConnsPerHost = 2 * clientCount
	if !play(p) {
		os.Exit(1)
	}
}

// play runs the test rounds, stops at the first failure, and prints a report.
func play(p *plan) bool {
	started, rounds := time.Now(), 0
	var all tally
	faults := map[string]int{}
	seed := p.seed
	var failure error
	for ; failure == nil && (rounds == 0 || !p.isOver(rounds, time.Since(started))); rounds++ {
		size := p.nodes
		if size == 0 {
			size = 5 - 2*int(seed%2)
		}
		s := draw(seed, size, int(p.length.Milliseconds()))
		if p.schedule != nil {
			s = p.schedule
		}
		r := round(p, s)
		fmt.Printf("seed %d, %d nodes: %d operations, %s\n", s.seed, s.size, r.tally.operations(),
			describe(r.played))
		all.add(r.tally)
		for kind, count := range r.played {
			faults[kind] += count
		}
		if r.err != nil {
			failure = fmt.Errorf("seed %d: %w", s.seed, r.err)
			fmt.Printf("%v\nagain: tests/services/linearizability/run -schedule %s\n", failure,
				filepath.Join(p.directory, fmt.Sprintf("seed-%d", s.seed), "schedule.txt"))
		}
		seed++
	}
	fmt.Printf("in %d s: %d reads, %d writes, %d of unknown outcome, %d refused, %d retried, "+
		"%d stale reads\n", int(time.Since(started).Seconds()), all.reads, all.writes, all.unknown,
		all.refused, all.retried, all.stale)
	fmt.Printf("faults: %s\n", describe(faults))
	verdict := "no violation"
	if failure != nil {
		verdict = "FAILED"
	}
	fmt.Printf("seeds %d to %d, %d operations: %s\n", p.seed, seed-1, all.operations(), verdict)
	if p.isPlanted {
		return errors.Is(failure, register.ErrViolation)
	}
	return failure == nil
}

func describe(faults map[string]int) string {
	var all []string
	for kind, count := range faults {
		all = append(all, fmt.Sprintf("%d %s", count, kind))
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}
