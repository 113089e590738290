package replace

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
)

// The program in testdata/trace must print the same output whether it is built with etcd's raft or
// with raftcore.
func TestSeededCallsGiveTheSameResultsAsEtcdRaft(t *testing.T) {
	first := must(strconv.Atoi(cmp.Or(os.Getenv("FIRST_SEED"), "1")))
	seeds := must(strconv.Atoi(cmp.Or(os.Getenv("SEEDS"), "60")))
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			p := buildTraces(t, version)
			p.compare("Panics", 1)
			p.compare("StoredMembership", 1)
			p.compare("MessagesWithoutATerm", 1)
			for _, calls := range []string{"MemoryStorage", "RawNode", "Node"} {
				lines := 0
				for seed := first; seed < first+seeds; seed++ {
					lines += p.compare(calls, seed)
				}
				t.Logf("%s: %d lines of results are equal", calls, lines)
			}
		})
	}
}

// buildTraces builds the program in testdata/trace twice: with etcd's raft as "upstream", and with
// raftcore as "raftcore". It also lints that program and raftcore's adapter for etcd's raft 3.6,
// which compile only in this test project.
func buildTraces(t *testing.T, version string) project {
	p := emptyProject(t, "program "+version)
	p.copyFrom("testdata/trace")
	p.write("go.mod", goMod("example.com/trace", "1.26", upstream+" "+version))
	p.run("go", "mod", "tidy")
	tags := "-tags=" + strings.ReplaceAll(version[:len("v3.6")], ".", "")
	p.run("go", "test", "-c", "-vet=off", "-ldflags=-w", tags, "-o", "upstream")
	p.replace()
	p.run("go", "test", "-c", "-vet=off", "-ldflags=-w", tags, "-o", "raftcore")
	for _, name := range []string{"upstream", "raftcore"} {
		expect(t, "the program's Raft", name, implementations(p.path(name)))
	}
	p.run("go", "vet", tags, ".", upstream)
	if staticcheck := os.Getenv("STATICCHECK"); staticcheck != "" {
		p.run(staticcheck, tags, ".", upstream)
	}
	return p
}

// compare runs testdata/trace with one seed on etcd's raft and on raftcore, and fails if their
// outputs differ. It returns the number of lines compared.
func (p project) compare(calls string, seed int) int {
	args := []string{"-test.run=^Test" + calls + "$", fmt.Sprint("-seed=", seed)}
	adapted := append(args, "-hold-votes", "-sync-changes")
	want := strings.Split(p.run(p.path("upstream"), adapted...), "\n")
	// Ignore the exit code: after a crash, the output shows where it happened.
	out, _ := p.command(p.path("raftcore"), args...).CombinedOutput()
	got := strings.Split(string(out), "\n")
	for i := range want {
		if i >= len(got) || want[i] != got[i] {
			part := func(lines []string, from, to int) string {
				return strings.Join(lines[max(from, 0):min(to, len(lines))], "\n")
			}
			p.t.Fatalf("%s, line %d. After:\n%s\n\nupstream:\n%s\n\nraftcore:\n%s\n\n"+
				"Replay: FIRST_SEED=%d SEEDS=1 tests/peers/replace/run",
				calls, i+1, part(want, i-12, i),
				part(want, i, i+3), part(got, i, i+3), seed)
		}
	}
	expect(p.t, "the program has printed results", true, len(want) > 5)
	return len(want)
}
