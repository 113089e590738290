package host

import (
	"context"
	"errors"
	"math"
	"runtime"
	"strings"
	"testing"
	"time"
)

func TestGroupsOpenedInOneCallHaveSeparateStates(t *testing.T) {
	var list []NewTypedGroup[*bank]
	for id := range uint64(20) {
		list = append(list, NewTypedGroup[*bank]{ID: id + 1, Machine: newBank()})
	}
	groups, err := OpenTypedGroups(openHost(t), list...)
	if err != nil {
		t.Fatal(err)
	}
	var calls []*Pending[float64]
	for i, group := range groups {
		calls = append(calls, group.ProposeAsync(t.Context(), deposit{"ada", float64(i)}))
	}
	for i, call := range calls {
		returns(t, float64(i))(call.Wait(t.Context()))
		returns(t, float64(i))(ReadTyped(t.Context(), groups[i], balanceOfAda))
	}
}

func TestOldHandleCannotUseAReopenedGroup(t *testing.T) {
	h, closed := open(t, t.TempDir(), alone(), &list{})
	propose(t, closed, "a", "0")
	if err := closed.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	group, err := h.Group(1, &list{})
	if err != nil {
		t.Fatal(err)
	}
	_, err = closed.Local(0).Read(t.Context(), nil)
	fails(t, err, ErrMisuse, "new handle")
	_, err = closed.Status()
	fails(t, err, ErrMisuse, "new handle")
	fails(t, closed.Delete(t.Context()), ErrMisuse, "new handle")
	read(t, group, "a")
}

func TestAClosedGroupCanOnlyBeDeleted(t *testing.T) {
	h, group := open(t, t.TempDir(), alone(), &list{})
	propose(t, group, "a", "0")
	if err := group.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	_, err := group.Local(0).Read(t.Context(), nil)
	fails(t, err, ErrCannotContinue, "closed")
	_, err = group.Status()
	fails(t, err, ErrCannotContinue, "closed")
	if err := group.Delete(t.Context()); err != nil {
		t.Fatal(err)
	}
	fails(t, group.Delete(t.Context()), ErrCannotContinue, "closed")
	if group, err = h.Group(1, &list{}); err != nil {
		t.Fatal(err)
	}
	if status, err := group.Status(); err != nil || status.Last != 0 {
		t.Errorf("%+v, %v", status, err)
	}
}

func TestLeadWaitsForItsTaskWhenTheContextEndsOrTheHostCloses(t *testing.T) {
	for _, wanted := range []error{context.Canceled, ErrCannotContinue} {
		h, group := open(t, t.TempDir(), alone(), &list{})
		ctx, cancel := context.WithCancel(t.Context())
		var terms []uint64
		err := group.Lead(ctx, func(ctx context.Context, term uint64) {
			if wanted == context.Canceled {
				cancel()
			} else if err := h.Close(); err != nil {
				t.Error(err)
			}
			<-ctx.Done()
			terms = append(terms, term)
		})
		cancel()
		if !errors.Is(err, wanted) || len(terms) != 1 || terms[0] == 0 {
			t.Errorf("Lead returned %v and ran tasks in terms %v; wanted %v and one task",
				err, terms, wanted)
		}
	}
}

func TestLeadRerunsAFailedLeaderOnlyTaskInALaterTerm(t *testing.T) {
	_, group := open(t, t.TempDir(), alone(), &list{})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var terms []uint64
	err := group.Lead(ctx, func(_ context.Context, term uint64) {
		if terms = append(terms, term); len(terms) == 1 {
			runtime.Goexit()
		}
		cancel()
	})
	if !errors.Is(err, context.Canceled) || len(terms) != 2 || terms[1] <= terms[0] {
		t.Errorf("Lead returned %v and ran tasks in terms %v; wanted two increasing terms",
			err, terms)
	}
}

func TestCancelledReadsStopCountingTowardsMaxWaitingBytes(t *testing.T) {
	options := alone()
	options.MaxWaitingBytes = 1000
	_, group := open(t, t.TempDir(), options, &list{})
	for range 10 {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Millisecond, cancel)
		_, err := group.Local(9).Read(ctx, make([]byte, 500))
		if !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
	}
	if _, err := group.Propose(t.Context(), []byte("x")); err != nil {
		t.Error(err)
	}
}

// expiring is the bank state machine with a timer that immediately clears the account "ada".
type expiring struct {
	*bank
	// fault selects the method that fails.
	fault string
}

func (e expiring) NextDeadline() time.Time {
	if e.Balances["ada"] == 0 {
		return time.Time{}
	}
	if e.fault == "NextDeadline" {
		panic("on purpose")
	}
	return time.Unix(1, 0)
}

func (e expiring) OnDeadline(At) error {
	if e.fault == "OnDeadline" {
		return errors.New("on purpose")
	}
	clear(e.Balances)
	return nil
}

func TestTimersFireInATypedStateMachine(t *testing.T) {
	group := openTyped(t, expiring{bank: newBank()})
	returns(t, 1.0)(group.Propose(t.Context(), deposit{"ada", 1}))
	returns(t, uint64(2))(group.WaitForNewer(t.Context(), 1))
	returns(t, 0.0)(ReadTyped(t.Context(), group, func(e expiring) (float64, error) {
		return balanceOfAda(e.bank)
	}))
}

func TestAFailingStateMachineTimerStopsTheMember(t *testing.T) {
	for _, method := range []string{"NextDeadline", "OnDeadline"} {
		group := openTyped(t, expiring{newBank(), method})
		group.ProposeAsync(t.Context(), deposit{"ada", 1})
		_, err := group.WaitForNewer(t.Context(), 1)
		if err == nil || !strings.Contains(err.Error(), "on purpose") {
			t.Errorf("%s: %v", method, err)
		}
	}
}

func TestTimerDeadlineRoundsUpToMicrosecondsAndZeroMeansUnset(t *testing.T) {
	for deadline, wanted := range map[time.Time]uint64{
		{}: 0, time.Unix(0, 0): 1, time.Unix(-5, 0): 1, time.Unix(1, 0): 1_000_000,
		time.Unix(1, 1): 1_000_001, time.Unix(1<<60, 0): math.MaxInt64,
	} {
		returns(t, wanted)(deadlineMicros(deadline), nil)
	}
}

func TestAnAsynchronousCallAllocatesOnce(t *testing.T) {
	machine := &list{}
	group, release := held(t, machine, machine)
	defer release()
	ctx, command := context.Background(), []byte("x")
	// AllocsPerRun rounds its average down, so the occasional growth of the table of pending calls
	// does not count.
	if count := testing.AllocsPerRun(1000, func() { group.ProposeAsync(ctx, command) }); count > 1 {
		t.Errorf("%v allocations per call, want at most 1", count)
	}
}
