package host

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

// held opens a group whose state machine blocks in Apply until the returned function is called.
func held(t *testing.T, machine StateMachine, l *list) (*Group, func()) {
	t.Helper()
	inside, mayReturn := make(chan struct{}), make(chan struct{})
	l.inside = func() { close(inside); <-mayReturn }
	_, group := open(t, t.TempDir(), alone(), machine)
	group.ProposeAsync(t.Context(), []byte("inside"))
	<-inside
	return group, func() { close(mayReturn) }
}

func TestPendingCallsNeedNoGoroutinesAndKeepTheirOrder(t *testing.T) {
	machine := &list{}
	group, release := held(t, machine, machine)
	before, command := runtime.NumGoroutine(), []byte("x")
	var calls []*Pending[[]byte]
	for range 1000 {
		calls = append(calls, group.ProposeAsync(t.Context(), command))
	}
	command[0] = 'y'
	if grown := runtime.NumGoroutine() - before; grown > 100 {
		t.Errorf("%d more goroutines", grown)
	}
	release()
	for i, call := range calls {
		<-call.Done()
		if answer, err := call.Wait(t.Context()); err != nil || string(answer) != fmt.Sprint(i+1) {
			t.Fatalf("call %d: %q, %v", i, answer, err)
		}
	}
	read(t, group, "inside"+strings.Repeat(" x", 1000))
}

func TestWaitCanBeRepeatedAfterItsContextEnds(t *testing.T) {
	machine := &list{}
	group, release := held(t, machine, machine)
	ctx, cancel := context.WithCancel(t.Context())
	call := group.ProposeAsync(ctx, []byte("a"))
	cancel()
	_, err := call.Wait(ctx)
	if !errors.Is(err, ErrOutcomeUnknown) || !errors.Is(err, context.Canceled) {
		t.Errorf("Wait with a cancelled context returned %v, want ErrOutcomeUnknown and "+
			"context.Canceled", err)
	}
	if _, err := group.ProposeAsync(ctx, nil).Wait(t.Context()); !errors.Is(err, ErrNotAccepted) {
		t.Errorf("a call started with a cancelled context returned %v, want ErrNotAccepted", err)
	}
	release()
	for _, ctx := range []context.Context{t.Context(), ctx} {
		if answer, err := call.Wait(ctx); err != nil || string(answer) != "1" {
			t.Errorf("%q, %v", answer, err)
		}
	}
}

func TestACancelledReadIsNotAccepted(t *testing.T) {
	machine := &list{}
	group, release := held(t, machine, machine)
	defer release()
	ctx, cancel := context.WithCancel(t.Context())
	call := group.ReadAsync(ctx, nil)
	cancel()
	_, err := call.Wait(ctx)
	if !errors.Is(err, ErrNotAccepted) || !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want ErrNotAccepted and context.Canceled", err)
	}
}

// lateContext has a deadline, but its Done channel is not closed when the deadline passes. A call
// with this context therefore always returns the host's own timeout error.
type lateContext struct {
	context.Context
	deadline time.Time
}

func (c lateContext) Deadline() (time.Time, bool) { return c.deadline, true }

func TestTimedOutCallReportsTheCause(t *testing.T) {
	options := alone()
	options.FirstStart = FirstStartJoin
	_, group := open(t, t.TempDir(), options, &list{})
	_, err := group.Propose(lateContext{t.Context(), time.Now().Add(time.Second)}, []byte("a"))
	fails(t, err, ErrNotAccepted, "member")
	fails(t, err, context.DeadlineExceeded, "")
}

func TestACallWaitsAGracePeriodPastItsDeadlineForTheHostsAnswer(t *testing.T) {
	machine := &list{}
	group, release := held(t, machine, machine)
	defer release()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	deadline, _ := ctx.Deadline()
	var grace time.Duration
	_, err := wait(ctx, group.host, func() *Pending[[]byte] {
		grace = time.Until(deadline) / 10
		// Propose with a context that has no deadline, so that the host does not time the call out.
		return group.ProposeAsync(t.Context(), []byte("a"))
	})
	if waited := time.Since(deadline); waited < grace {
		t.Errorf("the call waited only %v past its deadline, want at least %v", waited, grace)
	}
	fails(t, err, context.DeadlineExceeded, "")
}

func TestAStateMachineMayBeginACallButNotWaitForIt(t *testing.T) {
	var group *Group
	var call *Pending[[]byte]
	var waited error
	_, group = open(t, t.TempDir(), alone(), &list{inside: func() {
		call = group.ProposeAsync(context.Background(), []byte("next"))
		_, waited = call.Wait(context.Background())
	}})
	propose(t, group, "inside", "0")
	answer, err := call.Wait(t.Context())
	if !errors.Is(waited, ErrMisuse) || err != nil || string(answer) != "1" {
		t.Errorf("inside: %v; outside: %q, %v", waited, answer, err)
	}
}

func TestCloseCompletesPendingCalls(t *testing.T) {
	options := alone()
	options.FirstStart = FirstStartJoin
	h, group := open(t, t.TempDir(), options, &list{})
	call := group.SessionAsync(t.Context())
	if err := h.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := call.Wait(t.Context()); err == nil || !strings.Contains(err.Error(), "closed") {
		t.Errorf("%v", err)
	}
}

// batches is a test state machine that records the size of its largest batch, and fails any batch
// that contains "rollback".
type batches struct {
	list
	largest int
}

func (b *batches) ApplyMany(commands []Command, results []Result) error {
	b.largest = max(b.largest, len(commands))
	for i, command := range commands {
		results[i].Answer, results[i].Err = b.list.Apply(command.Data, command.At)
		if string(command.Data) == "rollback" {
			return errors.New("the transaction failed")
		}
	}
	return nil
}

// twoFreeAddresses returns two unused local addresses. It avoids ports from 32768 upwards, which
// the system assigns to outgoing connections.
func twoFreeAddresses(t *testing.T) map[uint64]string {
	t.Helper()
	addresses := map[uint64]string{}
	for _, offset := range rand.Perm(2000) {
		if listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", 8000+offset)); err == nil {
			defer listener.Close()
			if addresses[uint64(len(addresses)+1)] = listener.Addr().String(); len(addresses) == 2 {
				return addresses
			}
		}
	}
	t.Fatal("no port is free")
	return nil
}

// inOneBatch proposes two commands so that they are applied in one batch, and returns their calls.
// Both proposals queue up because the group has no leader until its second initial member starts.
func inOneBatch(t *testing.T, one, other string) (first, second *Pending[[]byte]) {
	t.Helper()
	options, machine := alone(), &batches{}
	options.Members, options.ElectionTimeout = twoFreeAddresses(t), time.Second
	_, group := open(t, t.TempDir(), options, machine)
	first = group.ProposeAsync(t.Context(), []byte(one))
	second = group.ProposeAsync(t.Context(), []byte(other))
	options.ID = 2
	open(t, t.TempDir(), options, &list{})
	if <-second.Done(); machine.largest != 2 {
		t.Fatalf("the largest batch had %d commands", machine.largest)
	}
	return first, second
}

func TestABatcherReceivesSeveralCommandsInOneBatch(t *testing.T) {
	t.Parallel()
	rejected, accepted := inOneBatch(t, "reject", "a")
	_, rejection := rejected.Wait(t.Context())
	answer, err := accepted.Wait(t.Context())
	if _, ok := errors.AsType[Rejection](rejection); !ok || err != nil || string(answer) != "0" {
		t.Errorf("%v; %q, %v", rejection, answer, err)
	}
}

func TestFailedBatchDiscardsAllItsResults(t *testing.T) {
	t.Parallel()
	first, _ := inOneBatch(t, "a", "rollback")
	_, err := first.Wait(t.Context())
	if !errors.Is(err, ErrOutcomeUnknown) || !strings.Contains(err.Error(), "transaction failed") {
		t.Errorf("%v", err)
	}
}

// reusing is a test state machine that returns each command as its result, always in the same
// buffer.
type reusing struct {
	list
	answer []byte
}

func (r *reusing) Apply(command []byte, at At) ([]byte, error) {
	_, err := r.list.Apply(command, at)
	r.answer = append(r.answer[:0], command...)
	return r.answer, err
}

func TestApplyMayReuseTheMemoryOfItsResult(t *testing.T) {
	machine := &reusing{}
	group, release := held(t, machine, &machine.list)
	calls := map[string]*Pending[[]byte]{}
	for _, command := range []string{"a", "b", "c"} {
		calls[command] = group.ProposeAsync(t.Context(), []byte(command))
	}
	release()
	for command, call := range calls {
		if answer, err := call.Wait(t.Context()); err != nil || string(answer) != command {
			t.Errorf("%s: %q, %v", command, answer, err)
		}
	}
}

// The result of a call whose context is done must not go to a later call.
func TestACancelledCallsResultIsNotDeliveredToAnotherCall(t *testing.T) {
	_, group := open(t, t.TempDir(), alone(), &list{})
	var done sync.WaitGroup
	for caller := range 8 {
		done.Go(func() {
			for i := range 200 {
				query := fmt.Sprint(caller, "/", i)
				ctx, cancel := context.WithCancel(t.Context())
				if i%2 == 0 {
					go cancel()
				}
				answer, err := group.Read(ctx, []byte(query))
				cancel()
				isCancelled := i%2 == 0 && errors.Is(err, context.Canceled)
				if !isCancelled && (err != nil || string(answer) != query) {
					t.Errorf("%s: %q, %v", query, answer, err)
				}
			}
		})
	}
	done.Wait()
}

// When many goroutines receive results at the same time, their next calls are queued. The queue
// must keep each goroutine's calls in order. Each goroutine loops until the host is closed: it
// starts an asynchronous proposal, then makes a blocking one, and checks that the first has
// finished.
func TestEachGoroutinesProposalsFinishInTheOrderItMadeThem(t *testing.T) {
	h, group := open(t, t.TempDir(), alone(), &reusing{})
	var warm, done sync.WaitGroup
	for caller := range 64 {
		warm.Add(1)
		done.Go(func() {
			isWarm := sync.OnceFunc(warm.Done)
			defer isWarm()
			for i := 0; ; i++ {
				command := fmt.Sprint(caller, "/", i)
				first := group.ProposeAsync(t.Context(), []byte("first"))
				answer, err := group.Propose(t.Context(), []byte(command))
				if err != nil {
					if <-first.Done(); i <= 20 {
						t.Errorf("%s: %v", command, err)
					}
					return
				}
				if string(answer) != command || !first.call().IsDone() {
					t.Errorf("command %s returned %q: the result is wrong, or arrived before "+
						"that of the earlier proposal", command, answer)
				}
				if i == 20 {
					isWarm()
				}
			}
		})
	}
	warm.Wait()
	if err := h.Close(); err != nil {
		t.Error(err)
	}
	done.Wait()
}

func TestAnswersToQueriesOfAllSizesArrive(t *testing.T) {
	_, group := open(t, t.TempDir(), alone(), &list{})
	for _, size := range []int{0, 1, 16 << 10, 16<<10 + 1, 1 << 20, 2} {
		query := strings.Repeat("q", size)
		answer, err := group.Read(t.Context(), []byte(query))
		if err != nil || string(answer) != query {
			t.Errorf("%d bytes: %d, %v", size, len(answer), err)
		}
	}
}
