package host

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// list is a state machine that stores each command as a line, and returns the number of earlier
// commands.
type list struct {
	lines    []string
	at       At
	inside   func()
	restores atomic.Int32
}

func (l *list) Apply(command []byte, at At) ([]byte, error) {
	if at.Index <= l.at.Index || at.Time.Before(l.at.Time) {
		return nil, fmt.Errorf("%v after %v", at, l.at)
	}
	l.at = at
	switch string(command) {
	case "reject":
		return nil, Rejection("not\x00this one")
	case "fail":
		return nil, errors.New("on purpose")
	case "panic":
		panic("on purpose")
	case "inside":
		l.inside()
	}
	l.lines = append(l.lines, string(command))
	return fmt.Append(nil, len(l.lines)-1), nil
}

func (l *list) Query(query []byte) []byte {
	return []byte(string(query) + strings.Join(l.lines, " "))
}

func (l *list) Save(w io.Writer) error {
	for _, line := range l.lines {
		if _, err := fmt.Fprintln(w, line); err != nil {
			return err
		}
	}
	return nil
}

func (l *list) Restore(r io.Reader) error {
	l.restores.Add(1)
	l.lines = nil
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		l.lines = append(l.lines, lines.Text())
	}
	return lines.Err()
}

func alone() Options {
	return Options{
		ID: 1, Members: map[uint64]string{1: "127.0.0.1:0"}, Timeout: time.Minute,
		ElectionTimeout: 300 * time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	}
}

func open(t *testing.T, path string, options Options, machine StateMachine) (*Host, *Group) {
	t.Helper()
	h, group, err := Start(path, options, machine)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	return h, group
}

func propose(t *testing.T, group *Group, command, wanted string) {
	t.Helper()
	answer, err := group.Propose(context.Background(), []byte(command))
	if err != nil || string(answer) != wanted {
		t.Fatalf("%q: %q, %v; wanted %q", command, answer, err, wanted)
	}
}

func read(t *testing.T, group *Group, wanted string) {
	t.Helper()
	answer, err := group.Read(context.Background(), nil)
	if err != nil || string(answer) != wanted {
		t.Fatalf("%q, %v; wanted %q", answer, err, wanted)
	}
}

func TestCallsReturnTheStateMachinesResults(t *testing.T) {
	path := t.TempDir()
	h, group := open(t, path, alone(), &list{})
	propose(t, group, "a", "0")
	propose(t, group, "", "1")
	read(t, group, "a ")
	_, err := group.Propose(context.Background(), []byte("reject"))
	var rejection Rejection
	if !errors.As(err, &rejection) || rejection != "not\x00this one" {
		t.Errorf("a rejection: %v", err)
	}
	status, err := group.Status()
	if err != nil || status.Leader != 1 || len(status.Members) != 1 || !status.Members[0].IsVoter {
		t.Errorf("%+v, %v", status, err)
	}
	recorder := httptest.NewRecorder()
	h.Metrics().ServeHTTP(recorder, httptest.NewRequest("GET", "/metrics", nil))
	if !strings.Contains(recorder.Body.String(), "raftcore_host_rejected_total") {
		t.Errorf("metrics: %s", recorder.Body)
	}
	if err := h.Close(); err != nil {
		t.Fatal(err)
	}
	_, err = group.Propose(context.Background(), nil)
	if !errors.Is(err, ErrCannotContinue) || !errors.Is(h.Close(), ErrCannotContinue) {
		t.Errorf("a closed host: %v", err)
	}
	_, group = open(t, path, alone(), &list{})
	read(t, group, "a ")
}

func TestConcurrentProposalsAreAllApplied(t *testing.T) {
	_, group := open(t, t.TempDir(), alone(), &list{})
	const goroutines, each = 100, 20
	var done sync.WaitGroup
	var seen sync.Map
	for range goroutines {
		done.Go(func() {
			for range each {
				answer, err := group.Propose(context.Background(), []byte("x"))
				if _, twice := seen.LoadOrStore(string(answer), true); err != nil || twice {
					t.Errorf("%q, %v", answer, err)
				}
			}
		})
	}
	done.Wait()
	propose(t, group, "x", fmt.Sprint(goroutines*each))
}

func TestCallFailsWhenItsContextIsDone(t *testing.T) {
	running, end := context.WithCancel(context.Background())
	defer end()
	mayReturn := make(chan struct{})
	_, group := open(t, t.TempDir(), alone(), &list{inside: func() { end(); <-mayReturn }})
	propose(t, group, "a", "0")
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_, err := group.Propose(ended, []byte("never"))
	if !errors.Is(err, ErrNotAccepted) || !errors.Is(err, context.Canceled) {
		t.Errorf("an ended context: %v", err)
	}
	if _, err := group.Propose(running, []byte("inside")); !errors.Is(err, ErrOutcomeUnknown) {
		t.Errorf("context cancelled during Apply: got %v, want ErrOutcomeUnknown", err)
	}
	short, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	_, err = group.Read(short, nil)
	if !errors.Is(err, ErrNotAccepted) && !errors.Is(err, ErrOutcomeUnknown) {
		t.Errorf("expired deadline: got %v, want ErrNotAccepted or ErrOutcomeUnknown", err)
	}
	close(mayReturn)
	// This proposal reuses the memory that was reserved for the result of the abandoned call above.
	propose(t, group, "b", "2")
	read(t, group, "a inside b")
}

func TestCallThatFailsImmediatelyReturnsItsError(t *testing.T) {
	_, group := open(t, t.TempDir(), alone(), &list{})
	for range 3 {
		_, err := group.Propose(context.Background(), make([]byte, 4<<20+1))
		if !errors.Is(err, ErrMisuse) || !strings.Contains(err.Error(), "limit") {
			t.Errorf("oversized command: got %v, want ErrMisuse that names the limit", err)
		}
	}
}

func TestCallsThatWouldDeadlockAreRejected(t *testing.T) {
	var h *Host
	var group *Group
	var errs []error
	machine := &list{inside: func() {
		_, proposed := group.Propose(context.Background(), nil)
		_, asked := group.Status()
		errs = []error{proposed, asked, h.Close(), group.RemoveMember(context.Background(), 1)}
	}}
	h, group = open(t, t.TempDir(), alone(), machine)
	propose(t, group, "inside", "0")
	for _, err := range errs {
		if !errors.Is(err, ErrMisuse) {
			t.Errorf("%v", err)
		}
	}
	read(t, group, "inside")
}

func TestStateMachineFailureStopsTheGroupAndIsReported(t *testing.T) {
	for _, command := range []string{"fail", "panic"} {
		told := make(chan Event, 100)
		var log strings.Builder
		options := alone()
		options.OnEvent = func(event Event) { told <- event }
		options.Logger = slog.New(slog.NewTextHandler(&log, nil))
		h, group := open(t, t.TempDir(), options, &list{})
		_, err := group.Propose(context.Background(), []byte(command))
		if !errors.Is(err, ErrOutcomeUnknown) || !strings.Contains(err.Error(), "on purpose") {
			t.Errorf("%s: %v", command, err)
		}
		for event := range told {
			if event.Kind == EventStopped {
				break
			}
		}
		propose := func() error { _, err := group.Propose(context.Background(), nil); return err }
		if err := propose(); !errors.Is(err, ErrCannotContinue) {
			t.Errorf("after %s: %v", command, err)
		}
		_ = h.Close()
		if text := log.String(); !strings.Contains(text, "level=ERROR") ||
			!strings.Contains(text, "group=1") {
			t.Error(text)
		}
	}
}

func TestASessionAppliesACommandOnce(t *testing.T) {
	_, group := open(t, t.TempDir(), alone(), &list{})
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	session, err := group.Session(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer session.Close()
	number, first, err := session.Propose(ctx, []byte("a"))
	again, repeated := session.Repeat(ctx, number, []byte("a"))
	if err != nil || repeated != nil || string(first) != "0" || string(again) != "0" {
		t.Errorf("%q, %v; %q, %v", first, err, again, repeated)
	}
	read(t, group, "a")
}

// frozen adds a Freeze method to the test state machine `list`. It counts the snapshots that are
// written from a frozen copy of its state.
type frozen struct {
	list
	saves atomic.Int32
}

func (f *frozen) Freeze() func(io.Writer) error {
	copied := list{lines: append([]string(nil), f.lines...)}
	return func(w io.Writer) error {
		f.saves.Add(1)
		return copied.Save(w)
	}
}

func TestRestartRestoresTheStateFromASnapshot(t *testing.T) {
	options := alone()
	options.SnapshotEntries = 10
	freezer := &frozen{}
	for _, machine := range []StateMachine{&list{}, freezer} {
		path, stored := t.TempDir(), make(chan Event, 100)
		options.OnEvent = func(event Event) {
			if event.Kind == EventSnapshot {
				stored <- event
			}
		}
		h, group := open(t, path, options, machine)
		for i := range 30 {
			propose(t, group, strings.Repeat("x", 10_000), fmt.Sprint(i))
		}
		// Wait until the snapshot is stored, because Close does not wait for a snapshot that is
		// being written in the background.
		select {
		case <-stored:
		case <-time.After(time.Minute):
			t.Fatal("no snapshot was made")
		}
		_ = h.Close()
		restored := &list{}
		_, group = open(t, path, options, restored)
		propose(t, group, "y", "30")
		if restored.restores.Load() != 1 {
			t.Error("the state was not restored")
		}
	}
	if freezer.saves.Load() == 0 {
		t.Error("no snapshot was written from a frozen copy of the state")
	}
}

// durable simulates a state machine that is backed by a database.
type durable struct {
	list
	mark []byte
}

func (d *durable) Persist(mark []byte) error  { d.mark = mark; return nil }
func (d *durable) Persisted() ([]byte, error) { return d.mark, nil }

func TestRestartDoesNotReapplyCommandsToADurableStateMachine(t *testing.T) {
	path, machine := t.TempDir(), &durable{}
	for start := range 2 {
		machine = &durable{list: list{lines: machine.lines}, mark: machine.mark}
		h, group := open(t, path, alone(), machine)
		propose(t, group, "a", fmt.Sprint(start))
		_ = h.Close()
	}
	if len(machine.lines) != 2 || machine.restores.Load() != 0 {
		t.Errorf("%q, %d restores", machine.lines, machine.restores.Load())
	}
}

func TestMembershipCallsWorkAndInvalidArgumentsAreRejected(t *testing.T) {
	path := t.TempDir()
	if _, err := Open(path, Options{}); !errors.Is(err, ErrMisuse) {
		t.Errorf("no id: %v", err)
	}
	if _, err := Open("a\x00b", alone()); !errors.Is(err, ErrMisuse) {
		t.Errorf("path with a zero byte: got %v, want ErrMisuse", err)
	}
	for _, wrong := range []Options{{FirstStart: 3}, {Cluster: "a\x00b"}} {
		wrong.ID, wrong.Members = 1, alone().Members
		if _, err := Open(path, wrong); !errors.Is(err, ErrMisuse) {
			t.Errorf("%+v: %v", wrong, err)
		}
	}
	h, group := open(t, path, alone(), &list{})
	if _, err := Open(path, alone()); !errors.Is(err, ErrCannotContinue) {
		t.Errorf("an open folder: %v", err)
	}
	if _, err := h.Group(1, &list{}); !errors.Is(err, ErrMisuse) {
		t.Errorf("an open group: %v", err)
	}
	ctx := context.Background()
	if number, err := group.AddMember(ctx, 2, "127.0.0.1:1"); err != nil || number != 2 {
		t.Errorf("%d, %v", number, err)
	}
	if err := group.RemoveMember(ctx, 2); err != nil {
		t.Error(err)
	}
	var rejection Rejection
	if err := group.RemoveMember(ctx, 7); !errors.As(err, &rejection) {
		t.Errorf("no member: %v", err)
	}
	short, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	if err := group.TransferLeadership(short, 7); err == nil {
		t.Error("transferring leadership to a non-member succeeded")
	}
	_ = h.Close()
	if recovered, err := RecoverLostQuorum(path); err != nil || len(recovered) != 0 {
		t.Errorf("%v, %v", recovered, err)
	}
}

func TestOnEventGetsTheStatusOnlyInANewGoroutine(t *testing.T) {
	groups, errs := make(chan *Group, 1), make(chan error, 2)
	options := alone()
	var once sync.Once
	options.OnEvent = func(event Event) {
		if event.Kind == EventLeader {
			once.Do(func() {
				group := <-groups
				ask := func() { _, err := group.Status(); errs <- err }
				ask()
				go ask()
			})
		}
	}
	_, group := open(t, t.TempDir(), options, &list{})
	groups <- group
	if inside, outside := <-errs, <-errs; !errors.Is(inside, ErrMisuse) || outside != nil {
		t.Errorf("inside: %v; in a new goroutine: %v", inside, outside)
	}
}

type wrapping struct{ list }

func (*wrapping) Apply([]byte, At) ([]byte, error) {
	return nil, fmt.Errorf("order 7: %w", Rejection("sold out"))
}

func TestAWrappedRejectionKeepsOnlyItsOwnText(t *testing.T) {
	_, group := open(t, t.TempDir(), alone(), &wrapping{})
	if _, err := group.Propose(t.Context(), nil); err != Rejection("sold out") {
		t.Error(err)
	}
}
