package host

import (
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// TB is the part of [testing.TB] that a [Simulation] uses.
type TB interface {
	Helper()
	Fatal(args ...any)
	Cleanup(func())
}

// SimulationOptions says how a [Simulation] of the state machine M is set up.
type SimulationOptions[M any] struct {
	// Seed decides the timing, the elections, and the faults of [Simulation.Run].
	Seed uint64
	// Members is the number of members, at most 9. Their ids count from one. Default: 3.
	Members uint32
	// Digest returns bytes that are equal for equal states, preferably readable text. Default: the
	// members are compared by what Save writes, which must then not depend on map iteration order.
	Digest func(M) []byte
	// IgnoreResults leaves the bytes of results and rejections out of the comparison.
	IgnoreResults bool
}

// SimulationFailure is a failure that a [Simulation] has found.
type SimulationFailure struct {
	// Index is the [At.Index] of the first command after which the members differ. It is zero for
	// other failures, such as a member that has stopped.
	Index uint64
	// Text is the whole report, with the seed.
	Text string
}

func (f *SimulationFailure) Error() string { return f.Text }

// Simulation tests a state machine on simulated hosts: the real engine with a simulated disk and
// network, in virtual time. G is the handle of a member's group.
//
// After each command and each Restore, it compares the result, the state and the next deadline with
// those of the member that applied the command first.
//
// Time passes only in its methods, and in calls on its groups. Each call completes before the next
// one begins, so the same seed with the same calls gives the same run. Use contexts without a
// deadline for that. [Group.WaitForNewer] and [Group.WatchLeadership] do not advance time: use
// their forms that return a [Pending].
//
// Only the test's goroutine may call its methods. An invalid call fails the test at once. When the
// test ends, [Simulation.Check] runs unless the test has called it, and the simulation is freed.
type Simulation[G any] struct {
	t      TB
	native *capi.Simulation
	// wraps has, for each member, the function that creates a handle for its current state machine.
	wraps      map[uint64]func(*Group) G
	groups     map[uint64]G
	needsCheck bool
}

// Simulate starts the members of a [Simulation], and runs until they have a leader. newMachine gets
// the id of a member at each of its starts, and returns its state machine as a new process would.
// It must not call t.Fatal.
func Simulate[M StateMachine](t TB, options SimulationOptions[M],
	newMachine func(member uint64) M) *Simulation[*Group] {
	t.Helper()
	return simulate(t, options, newMachine, func(machine M) (StateMachine, func(*Group) *Group) {
		return machine, func(group *Group) *Group { return group }
	})
}

// SimulateTyped is [Simulate] for a [TypedMachine].
func SimulateTyped[M TypedMachine[C, R], C, R any](t TB, options SimulationOptions[M],
	newMachine func(member uint64) M) *Simulation[*TypedGroup[M, C, R]] {
	t.Helper()
	adapt := func(machine M) (StateMachine, func(*Group) *TypedGroup[M, C, R]) {
		plain := Untyped[C, R](machine)
		return plain, func(group *Group) *TypedGroup[M, C, R] {
			return &TypedGroup[M, C, R]{group, machine, plain.(untyped[C, R]).values}
		}
	}
	return simulate(t, options, newMachine, adapt)
}

func simulate[M, G any](t TB, options SimulationOptions[M], newMachine func(uint64) M,
	adapt func(M) (StateMachine, func(*Group) G)) *Simulation[G] {
	t.Helper()
	s := &Simulation[G]{t: t, wraps: map[uint64]func(*Group) G{}, groups: map[uint64]G{}}
	inspector := &inspector{logger: slog.Default()}
	start := func(member uint64) capi.Tested {
		machine := newMachine(member)
		plain, wrap := adapt(machine)
		inspector.inspect(1, plain)
		delete(s.groups, member)
		s.wraps[member] = func(group *Group) G {
			if _, ok := (adapter{plain}).program().(Querier); !ok {
				group.noQuerier = &queryWarning{logger: slog.Default(), group: 1}
			}
			return wrap(group)
		}
		digest := func() []byte { return options.Digest(machine) }
		return capi.Tested{Machine: adapter{plain}, Digest: digest}
	}
	native, err := capi.Simulate(capi.SimulationOptions{
		Seed: options.Seed, Members: options.Members, HasDigest: options.Digest != nil,
		IgnoreResults: options.IgnoreResults, Make: start,
	})
	s.must(err)
	s.native = native
	t.Cleanup(func() {
		defer native.Host.Close()
		if s.needsCheck {
			if err := s.Check(); err != nil {
				t.Fatal(err)
			}
		}
	})
	return s
}

func (s *Simulation[G]) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(translate(err))
	}
}

// Group returns the group's handle on a member. Calls on the handle fail with [ErrCannotContinue]
// once the member has crashed or restarted.
func (s *Simulation[G]) Group(member uint64) G {
	s.t.Helper()
	s.needsCheck = true
	if _, ok := s.groups[member]; !ok {
		group, err := s.native.Group(member)
		s.must(err)
		s.groups[member] = s.wraps[member](&Group{host: s.native.Host, group: group})
	}
	return s.groups[member]
}

// Leader returns the member that leads in the latest term, or zero.
func (s *Simulation[G]) Leader() uint64 {
	s.t.Helper()
	leader, err := s.native.Leader()
	s.must(err)
	return leader
}

// Advance lets virtual time pass, a week at most.
func (s *Simulation[G]) Advance(by time.Duration) { s.t.Helper(); s.must(s.native.Advance(by)) }

// Cut disconnects a member from all other members, until [Simulation.Heal].
func (s *Simulation[G]) Cut(member uint64) { s.t.Helper(); s.must(s.native.Cut(member)) }

// Heal reconnects all members.
func (s *Simulation[G]) Heal() { s.t.Helper(); s.must(s.native.Heal()) }

// Crash simulates a power loss on a member: its disk loses all unsynced writes.
func (s *Simulation[G]) Crash(member uint64) { s.t.Helper(); s.must(s.native.Crash(member)) }

// Restart starts a member again with a new state machine. A member that runs is crashed first.
func (s *Simulation[G]) Restart(member uint64) { s.t.Helper(); s.must(s.native.Restart(member)) }

// Run disconnects, reconnects, crashes, snapshots and restarts members as the seed decides, and
// ends with [Simulation.Check]. After each step, client gets the group on a member and a random
// generator, and makes a few calls. These calls may fail because of the faults.
func (s *Simulation[G]) Run(steps int, client func(group G, random *rand.Rand)) error {
	s.t.Helper()
	for range steps {
		member, number, err := s.native.Step()
		if err != nil {
			return s.verdict(err)
		}
		client(s.Group(member), rand.New(rand.NewPCG(number, 0)))
	}
	return s.Check()
}

// Check heals all cuts, restarts the members that are down, and lets all catch up. Then each member
// makes a snapshot and is restarted from it. It returns a [SimulationFailure] for the first
// difference or stop in the whole simulation.
func (s *Simulation[G]) Check() error { return s.verdict(s.native.Check()) }

func (s *Simulation[G]) verdict(err error) error {
	s.needsCheck = false
	if index, text := s.native.Report(); text != "" {
		return &SimulationFailure{index, text}
	}
	return translate(err)
}
