package host

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"
)

// journal collects log output from any goroutine.
type journal struct {
	mu   sync.Mutex
	text strings.Builder
}

func (j *journal) Write(data []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(data)
}

func (j *journal) has(text string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Contains(j.text.String(), text)
}

// fillUntil opens a host that takes frequent snapshots, and proposes commands until the host's log
// output contains every string in texts.
func fillUntil(t *testing.T, path string, machine StateMachine, texts ...string) (*Host, *Group) {
	t.Helper()
	log, options := &journal{}, alone()
	// Use a short Timeout, because the host waits that long before it retries a failed snapshot.
	options.SnapshotEntries, options.Timeout = 5, time.Second
	options.Logger = slog.New(slog.NewTextHandler(log, nil))
	h, group := open(t, path, options, machine)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, text := range texts {
		for !log.has(text) {
			if _, err := group.Propose(ctx, []byte("12345678")); err != nil {
				t.Fatalf("proposal failed while waiting for %q in the log output: %v", text, err)
			}
		}
	}
	return h, group
}

// arrays is a state machine that returns slices of arrays inside its own struct. The struct also
// holds a Go pointer, so cgo's pointer checks would reject those slices if they were passed to C as
// void pointers.
type arrays struct {
	pointer *int
	value   [8]byte
	// Larger than any buffer between the state machine and the library.
	table [1 << 17]byte
}

func (a *arrays) Apply(command []byte, _ At) ([]byte, error) {
	copy(a.value[:], command)
	copy(a.table[:], command)
	return a.value[:], nil
}
func (a *arrays) Query([]byte) []byte       { return a.value[:] }
func (a *arrays) Save(w io.Writer) error    { _, err := w.Write(a.table[:]); return err }
func (a *arrays) Restore(r io.Reader) error { _, err := io.ReadFull(r, a.table[:]); return err }

func TestStateMachineMayReturnSlicesOfItsOwnArrays(t *testing.T) {
	path := t.TempDir()
	h, group := fillUntil(t, path, &arrays{pointer: new(int)}, "made, ")
	read(t, group, "12345678")
	_ = h.Close()
	restored := &arrays{pointer: new(int)}
	h, _ = open(t, path, alone(), restored)
	if err := h.Close(); err != nil || !bytes.HasPrefix(restored.table[:], []byte("12345678")) {
		t.Errorf("%q, %v", restored.table[:8], err)
	}
}

// broken is a state machine in which one method, selected by name, returns an error or panics.
type broken struct {
	list
	method string
	panics bool
}

func (b *broken) pass(method string) error {
	if method != b.method {
		return nil
	}
	if b.panics {
		panic(method + " is out of order")
	}
	return errors.New(method + " is out of order")
}

func (b *broken) Query(query []byte) []byte { _ = b.pass("Query"); return b.list.Query(query) }
func (b *broken) Save(w io.Writer) error    { return errors.Join(b.pass("Save"), b.list.Save(w)) }
func (b *broken) Restore(io.Reader) error   { return b.pass("Restore") }
func (b *broken) Freeze() func(io.Writer) error {
	if _ = b.pass("Freeze"); b.method != "SaveFrozen" {
		return nil
	}
	return func(io.Writer) error { return b.pass("SaveFrozen") }
}

// brokenOptions extends the failing state machine (type broken) with timers, versions and a digest.
type brokenOptions struct{ *broken }

func (b *brokenOptions) Apply([]byte, At) ([]byte, error) { return nil, b.pass("Apply") }
func (b *brokenOptions) OnDeadline(At) error              { return b.pass("OnDeadline") }
func (b *brokenOptions) MachineVersion() uint32           { return 2 }
func (b *brokenOptions) OnVersion(uint32) error           { return b.pass("OnVersion") }
func (b *brokenOptions) StateDigest() ([]byte, error)     { return nil, b.pass("StateDigest") }
func (b *brokenOptions) NextDeadline() time.Time {
	if _ = b.pass("NextDeadline"); b.method != "OnDeadline" {
		return time.Time{}
	}
	return time.Unix(1, 0)
}

type brokenBatcher struct{ *broken }

func (b *brokenBatcher) ApplyMany([]Command, []Result) error { return b.pass("ApplyMany") }

// Write makes the failing state machine a failing destination of a backup.
func (b *broken) Write(data []byte) (int, error) { return len(data), b.pass("Write") }

// brokenDurable extends the failing state machine (type broken) with the methods of Durable.
type brokenDurable struct{ broken }

func (b *brokenDurable) Persist([]byte) error       { return b.pass("Persist") }
func (b *brokenDurable) Persisted() ([]byte, error) { return nil, b.pass("Persisted") }

// failingBatcher puts an error into the result of its command.
type failingBatcher struct{ list }

func (*failingBatcher) ApplyMany(_ []Command, results []Result) error {
	results[0].Err = errors.New("on purpose")
	return nil
}

func TestAStopSuggestsARejectionOnlyForAnErrorThatTheProgramReturnedForACommand(t *testing.T) {
	const hint = "return a host.Rejection, but only if every member gets this error and nothing " +
		"has changed"
	for _, test := range []struct {
		name, command string
		machine       StateMachine
		hasHint       bool
	}{
		{"error", "fail", &list{}, true},
		{"error in a result", "", &failingBatcher{}, true},
		{"panic", "panic", &list{}, false},
		{"error of a batch", "", &brokenBatcher{&broken{method: "ApplyMany"}}, false},
		{"panic in a batch", "", &brokenBatcher{&broken{method: "ApplyMany", panics: true}}, false},
		{"undecodable command", `{"Currency": "EUR"}`, Untyped(newBank()), false},
	} {
		_, group := open(t, t.TempDir(), alone(), test.machine)
		_, err := group.Propose(t.Context(), []byte(test.command))
		fails(t, err, ErrOutcomeUnknown, "")
		if err != nil && strings.Contains(err.Error(), hint) != test.hasHint {
			t.Errorf("%s: %v", test.name, err)
		}
	}
}

func TestAPanicInAReadReachesTheCaller(t *testing.T) {
	_, group := open(t, t.TempDir(), alone(), &broken{method: "Query", panics: true})
	_, err := group.Read(context.Background(), nil)
	var rejection Rejection
	if !errors.As(err, &rejection) || !strings.Contains(err.Error(), "Query is out of order") {
		t.Errorf("%v", err)
	}
	propose(t, group, "the member goes on", "0")
}

func TestFailedSnapshotLogsItsErrorMessage(t *testing.T) {
	for _, panics := range []bool{false, true} {
		for _, method := range []string{"Save", "SaveFrozen"} {
			text := ": " + method + " is out of order"
			fillUntil(t, t.TempDir(), &broken{method: method, panics: panics}, text)
		}
	}
	fillUntil(t, t.TempDir(), &broken{method: "Freeze", panics: true}, ": Freeze is out", "made, ")
}

func TestStartReturnsTheErrorOfAFailingStateMachine(t *testing.T) {
	path := t.TempDir()
	h, _ := fillUntil(t, path, &list{}, "made, ")
	_ = h.Close()
	for _, panics := range []bool{false, true} {
		for _, method := range []string{"Restore", "Persist", "Persisted"} {
			machine := &brokenDurable{broken{method: method, panics: panics}}
			_, _, err := Start(path, alone(), machine)
			if err == nil || !strings.Contains(err.Error(), method+" is out of order") {
				t.Fatalf("%s: %v", method, err)
			}
		}
	}
}

func TestAPanicInACallbackIsLoggedWithItsStack(t *testing.T) {
	for _, method := range []string{
		"Apply", "ApplyMany", "Query", "ReadFunc", "Save", "Freeze", "SaveFrozen", "Restore",
		"Persist", "Persisted", "NextDeadline", "OnDeadline", "OnVersion", "StateDigest", "Write",
	} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			failing := &broken{method: method, panics: true}
			var machine StateMachine = &brokenOptions{failing}
			switch method {
			case "ApplyMany":
				machine = &brokenBatcher{failing}
			case "Persist", "Persisted":
				machine = &brokenDurable{broken{method: method, panics: true}}
			}
			ctx, path := t.Context(), t.TempDir()
			if method == "Restore" {
				h, _ := fillUntil(t, path, &list{}, "made, ")
				_ = h.Close()
			}
			options, log := logged()
			options.Timeout = time.Second
			if h, group, err := Start(path, options, machine); err == nil {
				_, _ = group.Propose(ctx, nil)
				_, _ = group.Read(ctx, nil)
				_, _ = ReadFunc(ctx, group, func() (int, error) {
					return 0, failing.pass("ReadFunc")
				})
				_, _ = group.Upgrade(ctx)
				_, _ = group.Verify(ctx)
				_, _ = group.Backup(ctx, failing)
				_ = h.Close()
			}
			if !log.has("(*broken).pass") {
				t.Errorf("no stack in %s", &log.text)
			}
		})
	}
}

func TestAPanicInOnEventIsLogged(t *testing.T) {
	log, options := &journal{}, alone()
	options.Logger = slog.New(slog.NewTextHandler(log, nil))
	options.OnEvent = func(Event) { panic("on purpose") }
	h, group := open(t, t.TempDir(), options, &list{})
	propose(t, group, "a", "0")
	if err := h.Close(); err != nil || !log.has("on purpose") {
		t.Errorf("%v, %s", err, &log.text)
	}
}

func TestCloseReportsAHangingStateMachineMethod(t *testing.T) {
	t.Parallel()
	path, inside, mayReturn := t.TempDir(), make(chan struct{}), make(chan struct{})
	h, group := open(t, path, alone(), &list{inside: func() { close(inside); <-mayReturn }})
	answered := make(chan struct{})
	go func() {
		_, _ = group.Propose(context.Background(), []byte("inside"))
		close(answered)
	}()
	<-inside
	err := h.Close()
	if !errors.Is(err, ErrCannotContinue) || !strings.Contains(err.Error(), "hangs") {
		t.Errorf("%v", err)
	}
	close(mayReturn)
	<-answered
	// Once the state machine's method has returned, the host finishes closing in the background,
	// and its data folder can be opened again.
	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		again, err := Open(path, alone())
		if err == nil {
			_ = again.Close()
			return
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}

func TestClosingTheHostEndsPendingCallsEvenWhileACallbackRuns(t *testing.T) {
	options := alone()
	options.Members[2] = "127.0.0.1:1"
	groups, told := make(chan *Group, 1), make(chan struct{})
	var first sync.Once
	options.OnEvent = func(Event) {
		first.Do(func() {
			group := <-groups
			close(told)
			// Block the event callback until Close has begun. To detect that moment, poll with
			// Read: until Close begins, a Read from this callback fails with ErrMisuse, because it
			// would deadlock.
			for err := ErrMisuse; errors.Is(err, ErrMisuse); time.Sleep(time.Millisecond) {
				_, err = group.Read(context.Background(), nil)
			}
		})
	}
	h, group := open(t, t.TempDir(), options, &list{})
	groups <- group
	<-told
	removed := make(chan error)
	go func() { removed <- group.RemoveMember(context.Background(), 2) }()
	// After this sleep, the call is most likely already pending. The test also passes if the call
	// starts only after Close.
	time.Sleep(100 * time.Millisecond)
	if err := h.Close(); err != nil {
		t.Error(err)
	}
	if err := <-removed; err == nil || !strings.Contains(err.Error(), "closed") {
		t.Errorf("%v", err)
	}
}

func TestCallOnAClosedSessionReportsThatItIsClosed(t *testing.T) {
	_, group := open(t, t.TempDir(), alone(), &list{})
	session, err := group.Session(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	session.Close()
	session.Close()
	_, _, err = session.Propose(context.Background(), nil)
	fails(t, err, ErrMisuse, "the session is closed")
	_, err = session.Repeat(context.Background(), 1, nil)
	fails(t, err, ErrMisuse, "the session is closed")
}

func TestConcurrentCloseWaitsForTheFirstAndSucceeds(t *testing.T) {
	t.Parallel()
	inside, mayReturn := make(chan struct{}), make(chan struct{})
	h, group := open(t, t.TempDir(), alone(), &list{inside: func() { close(inside); <-mayReturn }})
	group.ProposeAsync(context.Background(), []byte("inside"))
	<-inside
	first := make(chan error, 1)
	go func() { first <- h.Close() }()
	for _, err := h.Address(); err == nil; _, err = h.Address() {
		time.Sleep(time.Millisecond)
	}
	time.AfterFunc(time.Second, func() { close(mayReturn) })
	if err := errors.Join(h.Close(), <-first); err != nil {
		t.Error(err)
	}
}

// logged returns the options of a host whose log output is captured in the returned journal.
func logged() (Options, *journal) {
	log, options := &journal{}, alone()
	options.Logger = slog.New(slog.NewTextHandler(log, nil))
	return options, log
}

func TestReadWithoutAQuerierReturnsNothingAndWarnsIfAQueryIsGiven(t *testing.T) {
	options, log := logged()
	_, group := open(t, t.TempDir(), options, struct{ StateMachine }{&list{}})
	for _, query := range []string{"", "count"} {
		answer, err := group.Read(context.Background(), []byte(query))
		if err != nil || len(answer) > 0 || log.has("not a host.Querier") != (query != "") {
			t.Errorf("%q: %q, %v", query, answer, err)
		}
	}
}

func TestSuspiciouslySmallTimeoutsAreLogged(t *testing.T) {
	options, log := logged()
	options.Timeout, options.ElectionTimeout = -time.Second, 500
	if _, _, err := Start(t.TempDir(), options, nil); !errors.Is(err, ErrMisuse) {
		t.Errorf("%v", err)
	}
	if !log.has("Options.Timeout is -1s") || !log.has("Options.ElectionTimeout is 500ns") {
		t.Error(&log.text)
	}
}

type failing struct{ list }

func (*failing) Apply([]byte, At) ([]byte, error) { return nil, errors.New("out of order") }

func TestErrorFromApplyIsLoggedWithItsOriginalText(t *testing.T) {
	options, log := logged()
	h, group := open(t, t.TempDir(), options, &failing{})
	_, err := group.Propose(context.Background(), nil)
	_ = h.Close()
	if err == nil || !log.has("the state machine failed: out of order") {
		t.Errorf("%v, %s", err, &log.text)
	}
}
