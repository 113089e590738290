package interop

import (
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Case is a test for clusters that mix raftcore and etcd's raft. It runs once for each of its seeds
// and each of its lineups (assignments of libraries to members).
type Case struct {
	Name    string
	Lineups []Lineup
	Seeds   uint64
	// Config changes the nodes' configuration. If it is nil, they use the defaults.
	Config func(*Config)
	// Faults is the packet loss, duplication and delay with which the network starts.
	Faults Faults
	Run    func(*Cluster)
}

// A lineup is a string with one letter per member, which selects the member's library: 'o' is
// raftcore, 'u' is etcd's raft. The first member becomes the initial leader. In each list below,
// every library appears at least once as the first member and at least once as the last.
var (
	three = []Lineup{"ouu", "uoo"}
	both  = []Lineup{"ouu", "uoo", "oou", "uuo"}
	five  = []Lineup{"oouuu", "uuooo"}
	// These lineups have a member ('v') that runs the previous version of etcd's raft. They are
	// used only if the tests are given a program that runs nodes of that version.
	mixed = []Lineup{"ouv", "vou", "uvo", "vovuo"}
	all   = slices.Concat(both, five, mixed)
)

// Cases returns all interoperability tests in order.
func Cases() (cases []Case) {
	for _, chapter := range [][]Case{
		elections(), replication(), snapshots(), membership(), transfers(), reads(),
		restarts(), upgrades(), wire(), chaos(),
	} {
		cases = append(cases, chapter...)
	}
	return cases
}

// Run runs all interoperability tests with the given version of etcd's raft.
func Run(t *testing.T, up Upstream) {
	if os.Getenv(hostVariable) == "" {
		t.Fatalf("the environment variable %s is not set: run the tests with tests/peers/etcd/run",
			hostVariable)
	}
	defer closeHosts()
	runAll(t, up, nil, Cases())
}

// RunInProcess runs the tests with raftcore's nodes in this process. It leaves out the tests of the
// wire format, which need raftcore in a child process.
func RunInProcess(t *testing.T, up Upstream, ours Kind) {
	runAll(t, up, ours, slices.DeleteFunc(Cases(), func(s Case) bool {
		return slices.ContainsFunc(wire(), func(w Case) bool { return w.Name == s.Name })
	}))
}

func runAll(t *testing.T, up Upstream, ours Kind, cases []Case) {
	more := seedFactor(t)
	runs := 0
	for _, testCase := range cases {
		t.Run(testCase.Name, func(t *testing.T) {
			for _, lineup := range testCase.Lineups {
				if strings.Contains(string(lineup), "v") && os.Getenv(hostBeforeVariable) == "" {
					continue
				}
				seeds := testCase.Seeds * more
				if slices.Contains(mixed, lineup) {
					seeds = (seeds + 1) / 2
				}
				t.Run(string(lineup), func(t *testing.T) {
					for seed := uint64(1); seed <= seeds; seed++ {
						runs++
						t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
							runCase(t, up, ours, testCase, lineup, seed)
						})
					}
				})
			}
		})
	}
	t.Logf("ran %d cases, %d runs in total, with %s", len(cases), runs, up.Name())
}

// seedFactor returns INTEROP_SEEDS, the factor by which each case's number of seeds is multiplied.
func seedFactor(t *testing.T) uint64 {
	text := os.Getenv("INTEROP_SEEDS")
	if text == "" {
		return 1
	}
	factor, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		t.Fatalf("INTEROP_SEEDS=%s: %v", text, err)
	}
	return factor
}

// runCase runs a case once, and returns the trace of its last events.
func runCase(
	t *testing.T, up Upstream, ours Kind, testCase Case, lineup Lineup, seed uint64,
) string {
	var hosts []*Host
	if ours == nil {
		hosts = append(hosts, host(t, hostVariable, seed))
	}
	if strings.Contains(string(lineup), "v") {
		hosts = append(hosts, host(t, hostBeforeVariable, seed))
	}
	config := DefaultConfig()
	if testCase.Config != nil {
		testCase.Config(&config)
	}
	c := NewCluster(t, up, ours, hosts, seed, config)
	c.lineup = lineup
	defer func() {
		if reason := recover(); reason != nil {
			t.Errorf("panic: %v\n%s", reason, debug.Stack())
		}
		if t.Failed() {
			t.Logf("the last events before the failure:\n%s", c.trace.String())
			t.Logf("you can reproduce this failure with: tests/peers/etcd/run '^%s$'", t.Name())
			// The failure may have crashed one of the child processes that run the nodes, so stop
			// all of those processes.
			closeHosts()
		}
	}()
	if testCase.Faults != (Faults{}) {
		c.Net.Faults = testCase.Faults
	}
	testCase.Run(c)
	return c.trace.String()
}

// The running child processes, keyed by the environment variable that names their program.
var running = map[string]*Host{}

// host returns a child process that runs Raft nodes. The given environment variable names the
// program to run. host starts the process if necessary, and removes any nodes left in it.
func host(t *testing.T, variable string, seed uint64) *Host {
	h := running[variable]
	if h == nil {
		var err error
		if h, err = StartHost(os.Getenv(variable)); err != nil {
			t.Fatal(err)
		}
		running[variable] = h
	}
	// Give the child process a different seed, or its nodes would draw the same election timeouts
	// as the nodes in this process.
	h.Reset(seed ^ 0x686f_7374)
	return h
}

func closeHosts() {
	for _, h := range running {
		h.Close()
	}
	clear(running)
}
