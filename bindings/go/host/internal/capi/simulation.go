package capi

/*
#include "simulation.h"
*/
import "C"

import (
	"cmp"
	"fmt"
	"log/slog"
	"runtime/cgo"
	"runtime/debug"
	"sync"
	"time"
)

// SimulationOptions configures a simulation. It mirrors the C struct raftcore_simulation_options.
type SimulationOptions struct {
	Seed                     uint64
	Members                  uint32
	HasDigest, IgnoreResults bool
	Make                     func(member uint64) (Tested, error)
}

// Tested is a state machine under test in a simulation.
type Tested struct {
	Machine
	Digest func() []byte
}

// Simulation wraps a raftcore_simulation. It rejects concurrent and reentrant calls.
type Simulation struct {
	// Host is a placeholder with no raftcore_host behind it. One such Host serves all simulated
	// members: it delivers the results of their calls, and owns their group handles.
	Host *Host
	// mu is held during every C call on the raftcore_simulation.
	mu      sync.Mutex
	pointer *C.raftcore_simulation
	handle  cgo.Handle
	make    func(member uint64) (Tested, error)
	// table owns the C callback table of the most recently created state machine.
	table arena
	// failure is the first panic or error of s.make, the function that creates state machines.
	failure *Error
}

// Simulate creates a simulation.
func Simulate(o SimulationOptions) (*Simulation, error) {
	if err := checkLibrary(); err != nil {
		return nil, err
	}
	s := &Simulation{make: o.Make}
	s.handle = cgo.NewHandle(s)
	var pointer *C.raftcore_simulation
	err := do(func(e *C.raftcore_error) C.int32_t {
		return C.rh_simulation_create(C.uint64_t(s.handle), C.uint64_t(o.Seed),
			C.uint32_t(o.Members), flag(o.HasDigest), flag(o.IgnoreResults), &pointer, e)
	})
	if err != nil {
		s.free()
		return nil, s.explain(err)
	}
	s.pointer, s.Host = pointer, newHost(slog.Default())
	s.Host.end = func() error { s.free(); return nil }
	go s.Host.deliver()
	return s, nil
}

func (s *Simulation) free() {
	s.mu.Lock()
	defer s.mu.Unlock()
	C.raftcore_simulation_destroy(s.pointer)
	s.pointer = nil
	s.table.free()
	s.handle.Delete()
}

// explain returns the real cause of a failed call. If err is not nil and the state machine factory
// s.make has failed, it returns that failure. Otherwise it returns err.
func (s *Simulation) explain(err error) error {
	if err != nil && s.failure != nil {
		return s.failure
	}
	return err
}

func (s *Simulation) call(act func(e *C.raftcore_error) C.int32_t) error {
	if !s.mu.TryLock() {
		return &Error{Status: StatusMisuse, Text: "another call is still running: use the " +
			"simulation from the test's goroutine only, and not in a state machine"}
	}
	defer s.mu.Unlock()
	if s.pointer == nil {
		return ErrClosed
	}
	return s.explain(do(act))
}

//export raftcoreHostMakeMachine
func raftcoreHostMakeMachine(simulation, member C.uint64_t) *C.raftcore_state_machine {
	s := cgo.Handle(simulation).Value().(*Simulation)
	defer func() {
		if p := recover(); p != nil && s.failure == nil {
			text := fmt.Sprintf("the function that creates a state machine panicked: %v\n%s",
				p, debug.Stack())
			s.failure = &Error{Status: StatusCannotContinue, Text: text}
		}
	}()
	s.table.free()
	s.table = nil
	machine, err := s.make(uint64(member))
	if err != nil {
		s.failure = cmp.Or(s.failure, &Error{Status: StatusMisuse, Text: err.Error()})
		return nil
	}
	return s.table.machine(machine)
}

//export raftcoreHostDigest
func raftcoreHostDigest(machine C.uint64_t, to *C.raftcore_output) C.int32_t {
	r := replicaOf(machine)
	return run(r.Logger(), func() error { return write(to, r.Machine.(Tested).Digest()) })
}

// Group returns a new handle for calling the group through the given member.
func (s *Simulation) Group(member uint64) (*Group, error) {
	var pointer *C.raftcore_group
	err := s.call(func(e *C.raftcore_error) C.int32_t {
		return C.raftcore_simulation_group(s.pointer, C.uint64_t(member), &pointer, e)
	})
	if err != nil {
		return nil, err
	}
	group := &Group{host: s.Host, pointer: pointer}
	s.Host.mu.Lock()
	defer s.Host.mu.Unlock()
	s.Host.groups[group] = struct{}{}
	return group, nil
}

// Leader returns the member that leads, or zero.
func (s *Simulation) Leader() (uint64, error) {
	var leader C.uint64_t
	err := s.call(func(e *C.raftcore_error) C.int32_t {
		return C.raftcore_simulation_leader(s.pointer, &leader, e)
	})
	return uint64(leader), err
}

// Advance lets virtual time pass.
func (s *Simulation) Advance(by time.Duration) error {
	if by < 0 {
		return &Error{Status: StatusMisuse, Text: "the duration is negative"}
	}
	return s.call(func(e *C.raftcore_error) C.int32_t {
		return C.raftcore_simulation_advance(s.pointer, C.uint64_t(roundedUp(by)), e)
	})
}

// Cut disconnects a member from all other members.
func (s *Simulation) Cut(member uint64) error {
	return s.call(func(e *C.raftcore_error) C.int32_t {
		return C.raftcore_simulation_cut(s.pointer, C.uint64_t(member), e)
	})
}

// Heal reconnects all members.
func (s *Simulation) Heal() error {
	return s.call(func(e *C.raftcore_error) C.int32_t {
		return C.raftcore_simulation_heal(s.pointer, e)
	})
}

// Crash simulates a power loss on a member.
func (s *Simulation) Crash(member uint64) error {
	return s.call(func(e *C.raftcore_error) C.int32_t {
		return C.raftcore_simulation_crash(s.pointer, C.uint64_t(member), e)
	})
}

// Restart starts a member again.
func (s *Simulation) Restart(member uint64) error {
	return s.call(func(e *C.raftcore_error) C.int32_t {
		return C.raftcore_simulation_restart(s.pointer, C.uint64_t(member), e)
	})
}

// Step runs one simulation step, in which the seed may select a fault to inject. It returns the id
// of a running member, and a random number.
func (s *Simulation) Step() (uint64, uint64, error) {
	var member, number C.uint64_t
	err := s.call(func(e *C.raftcore_error) C.int32_t {
		return C.raftcore_simulation_step(s.pointer, &member, &number, e)
	})
	return uint64(member), uint64(number), err
}

// Check compares the states of all members at the end of a simulation.
func (s *Simulation) Check() error {
	return s.call(func(e *C.raftcore_error) C.int32_t {
		return C.raftcore_simulation_check(s.pointer, e)
	})
}

// Report returns the failure that Step or Check found. The string is empty if there is none.
func (s *Simulation) Report() (uint64, string) {
	var index C.uint64_t
	var report C.raftcore_buffer
	_ = s.call(func(*C.raftcore_error) C.int32_t {
		if s.failure == nil {
			C.raftcore_simulation_report(s.pointer, &index, &report, nil)
		}
		return C.RAFTCORE_OK
	})
	return uint64(index), text(&report)
}
