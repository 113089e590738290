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

// SimulationOptions configures a [Simulation] of the state machine type M.
type SimulationOptions[M any] struct {
	// Seed decides the timing, the elections, and the faults of [Simulation.Run].
	Seed uint64
	// Members is the number of members, at most 9. Their ids count from one. Default: 3.
	Members uint32
	// Digest returns the bytes by which the members' states are compared, preferably readable text.
	// Equal states must give equal bytes. By default the output of Save is compared, which must
	// then not depend on map iteration order.
	Digest func(M) []byte
	// IgnoreResults lets members return different bytes for the same command. By default, the
	// simulation checks that they all return the same result or rejection. With this option, it
	// still compares their states, and whether they accepted or rejected the command.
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

// Simulation tests a state machine on simulated hosts. They run the real host code with a simulated
// disk and network, in virtual time. G is the type of the group handles, such as *Group.
//
// The simulation checks that members do not diverge. After each command and each Restore, it
// compares a member's result, state and next timer deadline with those of the first member that
// applied the same command.
//
// Virtual time advances only during calls on the Simulation or on its groups. Each call completes
// before the next one begins. So the same seed and the same calls give the same execution, provided
// that the contexts have no deadline. [Group.WaitForNewer] and [Group.WatchLeadership] do not
// advance time: use their Async forms, which return a [Pending].
//
// Only the test's goroutine may call the methods of a Simulation. An invalid call fails the test at
// once. When the test ends, [Simulation.Check] runs unless the test has already called it, and the
// simulation is freed.
type Simulation[G any] struct {
	t      TB
	native *capi.Simulation
	// wraps maps each member id to a function. The function converts a *Group to the handle type G,
	// using that member's current state machine.
	wraps      map[uint64]func(*Group) G
	groups     map[uint64]G
	needsCheck bool
}

// Simulate starts the members of a [Simulation], and runs until they have a leader. Each time a
// member starts, newMachine is called with the member's id, and returns a state machine as a new
// process would create it. newMachine must not call t.Fatal.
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
	start := func(member uint64) (capi.Tested, error) {
		machine := newMachine(member)
		plain, wrap := adapt(machine)
		admitted, err := inspector.admit(1, plain)
		if err != nil {
			return capi.Tested{}, err
		}
		delete(s.groups, member)
		s.wraps[member] = func(group *Group) G {
			if _, ok := programOf(plain).(Querier); !ok {
				group.noQuerier = &queryWarning{logger: slog.Default(), group: 1}
			}
			return wrap(group)
		}
		digest := func() []byte { return options.Digest(machine) }
		return capi.Tested{Machine: admitted, Digest: digest}, nil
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

// Restart starts a member again with a new state machine. If the member is running, Restart crashes
// it first.
func (s *Simulation[G]) Restart(member uint64) { s.t.Helper(); s.must(s.native.Restart(member)) }

// Run disconnects, reconnects, crashes, snapshots and restarts members as the seed decides, and
// ends with [Simulation.Check]. It takes the given number of steps, each of which may inject such a
// fault. After each step it calls the function `client` with one member's group handle and a random
// generator. client should make a few calls on the group, which may fail because of the faults.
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

// Check reconnects all members, restarts those that are down, and lets all catch up. Then each
// member takes a snapshot and is restarted from it. [Durable] state machines restart from their
// databases instead, and then one of them also restores its snapshot. If members diverged or a
// member stopped at any time during the simulation, Check returns a [SimulationFailure] that
// describes the first such failure.
func (s *Simulation[G]) Check() error { return s.verdict(s.native.Check()) }

func (s *Simulation[G]) verdict(err error) error {
	s.needsCheck = false
	if index, text := s.native.Report(); text != "" {
		return &SimulationFailure{index, text}
	}
	return translate(err)
}
