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

// The lineups say which library each member runs: 'o' is raftcore, 'u' etcd's raft. Each library is
// the first member, which leads first, in one lineup, and the last in another.
var (
	three = []Lineup{"ouu", "uoo"}
	both  = []Lineup{"ouu", "uoo", "oou", "uuo"}
	five  = []Lineup{"oouuu", "uuooo"}
	// Lineups that include the previous version of etcd's raft ('v'), if a program for it is given.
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
		t.Fatalf("%s does not name the host program: use tests/peers/etcd/run", hostVariable)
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
	t.Logf("%d cases, runs %d times with %s", len(cases), runs, up.Name())
}

// seedFactor returns the factor for the number of seeds, from INTEROP_SEEDS.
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
			t.Logf("the last that happened:\n%s", c.trace.String())
			t.Logf("you can reproduce this failure with: tests/peers/etcd/run '^%s$'", t.Name())
			// A child process that runs nodes may have crashed, so stop them all.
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

// host returns a child process for running nodes, reset to have none. It starts the process if
// necessary.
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
