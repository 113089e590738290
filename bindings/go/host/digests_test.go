package host

// This file tests digests that are computed from frozen copies, while commands go on.

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// freezingList is a list whose copies, for snapshots and for digests, wait for mayWrite.
type freezingList struct {
	list
	taken    chan struct{}
	mayWrite <-chan struct{}
}

func (l *freezingList) Freeze() func(io.Writer) error {
	frozen := &list{lines: slices.Clip(l.lines)}
	l.taken <- struct{}{}
	return func(w io.Writer) error { <-l.mayWrite; return frozen.Save(w) }
}

func (l *freezingList) FreezeDigest() func(io.Writer) error { return l.Freeze() }

// pairOf opens a group of two members, and returns the first.
func pairOf(t *testing.T, first, second StateMachine) *Group {
	options := alone()
	options.Members = twoFreeAddresses(t)
	_, group := open(t, t.TempDir(), options, first)
	options.ID = 2
	open(t, t.TempDir(), options, second)
	return group
}

func wantAgreement(t *testing.T, check *Pending[Verification]) {
	t.Helper()
	found, err := check.Wait(t.Context())
	if err != nil || len(found.Differing)+len(found.Silent) > 0 {
		t.Errorf("got %+v, %v; want equal digests", found, err)
	}
}

func TestCommandsGoOnWhileFrozenDigestsAndASnapshotWait(t *testing.T) {
	t.Parallel()
	blocked, release := context.WithCancel(t.Context())
	machine := &freezingList{taken: make(chan struct{}, 4), mayWrite: blocked.Done()}
	group := pairOf(t, machine, &list{})
	propose(t, group, "first", "0")
	var checks []*Pending[Verification]
	for i := range 3 {
		checks = append(checks, group.VerifyAsync(t.Context()))
		<-machine.taken
		propose(t, group, "a", fmt.Sprint(i+1))
	}
	snapshot := group.SnapshotAsync(t.Context())
	<-machine.taken
	propose(t, group, "last", "4")
	release()
	for _, check := range checks {
		wantAgreement(t, check)
	}
	if _, err := snapshot.Wait(t.Context()); err != nil {
		t.Error(err)
	}
}

// digestingPool is a typed state machine whose digest is not the output of Save.
type digestingPool struct{ *pool }

func (p digestingPool) StateDigest() ([]byte, error) { return describePool(p.pool), nil }

type freezingPool struct {
	digestingPool
	copies atomic.Int32
}

func (p *freezingPool) FreezeDigest() func(io.Writer) error {
	p.copies.Add(1)
	frozen := p.pool
	if p.mistake != "shared" {
		frozen = &pool{Waiting: maps.Clone(p.Waiting), Expiry: p.Expiry}
	}
	return func(w io.Writer) error { _, err := w.Write(describePool(frozen)); return err }
}

func TestFrozenDigestOfATypedMachineEqualsTheStateDigestOfAnotherMember(t *testing.T) {
	t.Parallel()
	machine := &freezingPool{digestingPool: digestingPool{newPool(1)}}
	group := pairOf(t, Untyped(machine), Untyped(digestingPool{newPool(2)}))
	propose(t, group, "7", "1")
	wantAgreement(t, group.VerifyAsync(t.Context()))
	if copies := machine.copies.Load(); copies != 1 {
		t.Errorf("got %d copies, want 1", copies)
	}
}

// scriptedDigest is a list whose FreezeDigest is a function of the test.
type scriptedDigest struct {
	list
	freeze func() func(io.Writer) error
}

func (s *scriptedDigest) FreezeDigest() func(io.Writer) error { return s.freeze() }

func writing(write func(io.Writer) error) *scriptedDigest {
	return &scriptedDigest{freeze: func() func(io.Writer) error { return write }}
}

func TestFailureOfAFrozenDigestCostsOnlyTheDigest(t *testing.T) {
	t.Parallel()
	for name, one := range map[string]struct {
		machine *scriptedDigest
		silent  int
	}{
		"no copy":        {writing(nil), 0},
		"error":          {writing(func(io.Writer) error { return errors.New("on purpose") }), 1},
		"panic in write": {writing(func(io.Writer) error { panic("on purpose") }), 1},
		"panic in FreezeDigest": {
			&scriptedDigest{freeze: func() func(io.Writer) error { panic("on purpose") }}, 1,
		},
	} {
		_, group := open(t, t.TempDir(), alone(), one.machine)
		if found, err := group.Verify(t.Context()); err != nil || len(found.Silent) != one.silent {
			t.Errorf("%s: got %+v, %v; want %d silent", name, found, err, one.silent)
		}
		propose(t, group, "a", "0")
	}
}

func TestCloseFailsTheWritesOfAFrozenDigestAndWaitsForIt(t *testing.T) {
	t.Parallel()
	started := make(chan struct{})
	var hasReturned atomic.Bool
	h, group := open(t, t.TempDir(), alone(), writing(func(w io.Writer) (err error) {
		close(started)
		for ; err == nil; time.Sleep(10 * time.Millisecond) {
			_, err = w.Write(make([]byte, 64))
		}
		hasReturned.Store(true)
		return err
	}))
	group.VerifyAsync(t.Context())
	<-started
	if err := h.Close(); err != nil || !hasReturned.Load() {
		t.Errorf("Close returned %v; the function has returned: %t", err, hasReturned.Load())
	}
}

func TestCloseFailsTheFlushOfASlowFrozenDigest(t *testing.T) {
	t.Parallel()
	started := make(chan struct{})
	h, group := open(t, t.TempDir(), alone(), writing(func(w io.Writer) (err error) {
		close(started)
		for ; err == nil; time.Sleep(10 * time.Millisecond) {
			_, _ = w.Write([]byte{0})
			err = w.(*bufio.Writer).Flush()
		}
		return err
	}))
	group.VerifyAsync(t.Context())
	<-started
	if err := h.Close(); err != nil {
		t.Error(err)
	}
}

func TestWrappingAFrozenDigestsWriterInBufioHidesNoDifference(t *testing.T) {
	t.Parallel()
	unflushed := func(b byte) StateMachine {
		return writing(func(w io.Writer) error { return bufio.NewWriter(w).WriteByte(b) })
	}
	found, err := pairOf(t, unflushed(1), unflushed(2)).Verify(t.Context())
	if err != nil || len(found.Differing) != 2 {
		t.Errorf("got %+v, %v; want two differing hosts", found, err)
	}
}

func simulateFreezingPool(t *testing.T, mistake string) error {
	newMachine := func(uint64) *freezingPool {
		return &freezingPool{digestingPool: digestingPool{&pool{mistake, map[int]bool{}, 0}}}
	}
	simulation := SimulateTyped(t, SimulationOptions[*freezingPool]{Seed: 1}, newMachine)
	return simulation.Run(30, func(group *TypedGroup[*freezingPool, int, int], random *rand.Rand) {
		_, _ = group.Propose(t.Context(), random.IntN(100))
	})
}

func TestSimulationReportsOnlyADigestThatIsNotFrozen(t *testing.T) {
	if err := simulateFreezingPool(t, ""); err != nil {
		t.Error(err)
	}
	err := simulateFreezingPool(t, "shared")
	if err == nil || !strings.Contains(err.Error(), "freeze_digest") {
		t.Errorf("got %v, want a report that names freeze_digest", err)
	}
}
