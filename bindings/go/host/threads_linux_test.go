package host

import (
	"errors"
	"syscall"
	"testing"
	"time"
)

func TestSingleThreadOptionRunsAllStateMachineMethodsOnOneThread(t *testing.T) {
	options, threads := alone(), map[int]int{}
	options.SingleThread = true
	note := func() { threads[syscall.Gettid()]++ }
	host, group := open(t, t.TempDir(), options, &saving{list: list{inside: note}, onSave: note})
	propose(t, group, "inside", "0")
	if _, err := group.Snapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := host.Close(); err != nil || len(threads) != 1 {
		t.Errorf("want all calls on one thread; Close returned %v, and the calls per thread are %v",
			err, threads)
	}
}

func TestCallTimesOutEvenIfASingleThreadedHostHangs(t *testing.T) {
	options, released := alone(), make(chan struct{})
	options.SingleThread, options.Timeout = true, 200*time.Millisecond
	_, group := open(t, t.TempDir(), options, &list{inside: func() { <-released }})
	defer close(released)
	_, err := group.Propose(t.Context(), []byte("inside"))
	if !errors.Is(err, ErrOutcomeUnknown) && !errors.Is(err, ErrNotAccepted) {
		t.Error(err)
	}
}
