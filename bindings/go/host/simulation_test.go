package host

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// pool is a test state machine in which workers wait for jobs. If no new worker arrives for 30
// seconds, all waiting workers are removed.
type pool struct {
	mistake string
	Waiting map[int]bool
	Expiry  int64
}

func newPool(uint64) *pool { return &pool{Waiting: map[int]bool{}} }

// Apply treats the command 0 as a job, and assigns it to a waiting worker. Any other command is the
// id of a worker, which is added to the waiting workers.
func (p *pool) Apply(worker int, at At) (int, error) {
	if p.mistake == "clock" {
		at.Time = at.Time.Add(time.Duration(time.Now().Nanosecond()))
	}
	if worker != 0 {
		p.Waiting[worker], p.Expiry = true, at.Time.Add(30*time.Second).UnixNano()
		return len(p.Waiting), nil
	}
	waiting := slices.Collect(maps.Keys(p.Waiting))
	if len(waiting) == 0 {
		return 0, Rejection("nobody waits")
	}
	if p.mistake != "order" {
		slices.Sort(waiting)
	}
	delete(p.Waiting, waiting[0])
	return waiting[0], nil
}

func (p *pool) NextDeadline() time.Time {
	if p.mistake == "prune" {
		maps.DeleteFunc(p.Waiting, func(worker int, _ bool) bool { return worker%2 == 0 })
	}
	if p.Expiry == 0 {
		return time.Time{}
	}
	return time.Unix(0, p.Expiry)
}

func (p *pool) OnDeadline(At) error { clear(p.Waiting); p.Expiry = 0; return nil }

// Save writes different bytes for equal states, because gob does not sort maps.
func (p *pool) Save(w io.Writer) error { return gob.NewEncoder(w).Encode(p) }

func (p *pool) Restore(r io.Reader) error {
	saved := newPool(0)
	err := gob.NewDecoder(r).Decode(saved)
	p.Waiting = saved.Waiting
	if p.mistake != "restore" {
		p.Expiry = saved.Expiry
	}
	return err
}

// describePool returns a digest of the pool's state. The digest is deterministic because fmt sorts
// maps.
func describePool(p *pool) []byte { return fmt.Append(nil, p.Waiting, p.Expiry) }

type poolGroup = *TypedGroup[*pool, int, int]

func simulatePool(t TB, seed uint64, mistake string) *Simulation[poolGroup] {
	options := SimulationOptions[*pool]{Seed: seed, Digest: describePool}
	mistaken := func(uint64) *pool { return &pool{mistake, map[int]bool{}, 0} }
	return SimulateTyped(t, options, mistaken)
}

func runPool(t *testing.T, simulation *Simulation[poolGroup]) error {
	return simulation.Run(100, func(group poolGroup, random *rand.Rand) {
		_, _ = group.Propose(t.Context(), max(0, random.IntN(100)-25))
	})
}

func TestSimulationAcceptsACorrectStateMachine(t *testing.T) {
	// ANCHOR: run
	for seed := range uint64(3) {
		options := SimulationOptions[*pool]{Seed: seed, Digest: describePool}
		simulation := SimulateTyped(t, options, newPool)
		err := simulation.Run(100, func(group poolGroup, random *rand.Rand) {
			_, _ = group.Propose(t.Context(), random.IntN(4))
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	// ANCHOR_END: run
}

func TestSimulationFindsStateMachineBugs(t *testing.T) {
	for mistake, report := range map[string]string{
		"clock":   "state on member",
		"order":   "command: 0\n  result on member",
		"prune":   "`next_deadline` has changed the state",
		"restore": "differs after it has restored the snapshot",
	} {
		err := runPool(t, simulatePool(t, 1, mistake))
		failure, ok := errors.AsType[*SimulationFailure](err)
		if !ok || failure.Index == 0 || !strings.Contains(failure.Text, report) {
			t.Errorf("%s: %v; wanted %q", mistake, err, report)
		}
	}
}

func TestSimulationWithoutDigestComparesTheOutputOfSave(t *testing.T) {
	err := runPool(t, SimulateTyped(t, SimulationOptions[*pool]{}, newPool))
	if err == nil || !strings.Contains(err.Error(), "give the simulation a digest") {
		t.Fatal(err)
	}
}

func TestSimulationIsDeterministicForTheSameSeed(t *testing.T) {
	trace := func(seed uint64) (lines []string) {
		err := simulatePool(t, seed, "").Run(40, func(group poolGroup, random *rand.Rand) {
			result, err := group.Propose(t.Context(), random.IntN(4))
			status, _ := group.Status()
			lines = append(lines, fmt.Sprint(result, err, status))
		})
		if err != nil {
			t.Fatal(err)
		}
		return lines
	}
	if first := trace(5); !slices.Equal(first, trace(5)) || slices.Equal(first, trace(6)) {
		t.Fatal(first)
	}
}

func TestSimulatedTimerFiresDespiteAPartitionAndACrash(t *testing.T) {
	simulation := simulatePool(t, 1, "")
	wantWaiting := func(member uint64, wanted int) {
		t.Helper()
		size := func(p *pool) (int, error) { return len(p.Waiting), nil }
		if got, err := ReadTyped(t.Context(), simulation.Group(member), size); got != wanted ||
			err != nil {
			t.Fatalf("%d, %v; wanted %d", got, err, wanted)
		}
	}
	old := simulation.Leader()
	if _, err := simulation.Group(old).Propose(t.Context(), 7); err != nil {
		t.Fatal(err)
	}
	simulation.Cut(old)
	simulation.Advance(20 * time.Second)
	wantWaiting(simulation.Leader(), 1)
	simulation.Heal()
	simulation.Crash(old)
	if _, err := simulation.Group(old).Propose(t.Context(), 8); !errors.Is(err, ErrCannotContinue) {
		t.Fatal(err)
	}
	simulation.Advance(11 * time.Second)
	simulation.Restart(old)
	wantWaiting(old, 0)
}

// fatalOf runs a nested test with its cleanups, and returns the message that it passed to Fatal.
func fatalOf(test func(TB)) string {
	inner := &innerTest{}
	await := func(act func()) {
		done := make(chan struct{})
		go func() { defer close(done); act() }()
		<-done
	}
	await(func() { test(inner) })
	for _, cleanup := range inner.cleanups {
		await(cleanup)
	}
	return inner.fatal
}

type innerTest struct {
	fatal    string
	cleanups []func()
}

func (*innerTest) Helper()              {}
func (i *innerTest) Fatal(args ...any)  { i.fatal = fmt.Sprint(args...); runtime.Goexit() }
func (i *innerTest) Cleanup(act func()) { i.cleanups = append(i.cleanups, act) }

func TestSimulationFailsTheTestOnMisuseOrDivergence(t *testing.T) {
	for wanted, test := range map[string]func(TB){
		"there is no member 4":     func(inner TB) { simulatePool(inner, 1, "").Group(4) },
		"the duration is negative": func(inner TB) { simulatePool(inner, 1, "").Advance(-1) },
		"panicked: no database": func(inner TB) {
			broken := func(uint64) StateMachine { panic("no database") }
			Simulate(inner, SimulationOptions[StateMachine]{}, broken)
		},
		"does not implement host.Durable": func(inner TB) {
			half := func(uint64) StateMachine { return onlyPersist{} }
			Simulate(inner, SimulationOptions[StateMachine]{}, half)
		},
		reuseAdvice: func(inner TB) {
			shared := &list{}
			Simulate(inner, SimulationOptions[*list]{}, func(uint64) *list { return shared })
		},
		"restored the snapshot of command 1": func(inner TB) {
			_, _ = simulatePool(inner, 1, "restore").Group(1).Propose(t.Context(), 1)
		},
	} {
		if got := fatalOf(test); !strings.Contains(got, wanted) {
			t.Errorf("%q; wanted %q", got, wanted)
		}
	}
}

// The simulation must finish a running backup before it handles its next call. Otherwise the backup
// could outlive the simulation, and write its result to freed memory.
func TestSimulationAdvanceWaitsForARunningBackup(t *testing.T) {
	simulation := simulatePool(t, 1, "")
	writing, began := context.WithCancel(t.Context())
	defer began()
	var writes atomic.Int32
	backup := simulation.Group(1).BackupAsync(t.Context(), writerFunc(func(b []byte) (int, error) {
		began()
		// Slow the backup down. If Advance wrongly does not wait for the backup, it then returns
		// before the writes end, and the test detects that.
		time.Sleep(10 * time.Millisecond)
		writes.Add(1)
		return len(b), nil
	}))
	select {
	case <-writing.Done():
	case <-backup.Done():
	}
	simulation.Advance(0)
	atReturn := writes.Load()
	returns(t, uint64(0))(backup.Wait(t.Context()))
	if atReturn != writes.Load() {
		t.Errorf("the backup kept writing after Advance returned: %d writes then, %d at the end",
			atReturn, writes.Load())
	}
}

func TestSimulationReportsWhyABatchHasFailedAsAWhole(t *testing.T) {
	simulation := Simulate(t, SimulationOptions[*quiet]{}, func(uint64) *quiet { return &quiet{} })
	_, _ = simulation.Group(1).Propose(t.Context(), []byte("late"))
	if err := simulation.Check(); err == nil || !strings.Contains(err.Error(), "on purpose") {
		t.Error(err)
	}
}

func TestSimulationReportsAReadThatChangesTheState(t *testing.T) {
	simulation := simulatePool(t, 1, "")
	_, err := ReadTyped(t.Context(), simulation.Group(2), func(p *pool) (int, error) {
		p.Waiting[7] = true
		return 0, nil
	})
	if err == nil {
		err = simulation.Check()
	}
	if err == nil || !strings.Contains(err.Error(), "a read has changed the state of member 2") {
		t.Error(err)
	}
}

// A channel belongs to the synctest bubble that made it, and its use elsewhere ends the process.
func TestHostsInDifferentSynctestBubblesShareNoChannel(t *testing.T) {
	use := func(t *testing.T) {
		simulation := Simulate(t, SimulationOptions[stateless]{},
			func(uint64) stateless { return stateless{} })
		_, real := open(t, t.TempDir(), alone(), stateless{})
		for range 20 {
			propose(t, simulation.Group(1), "a", "")
			propose(t, real, "a", "")
		}
	}
	synctest.Test(t, use)
	synctest.Test(t, use)
	use(t)
}
