package host

import (
	"context"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"time"
)

type stateless struct{}

func (stateless) Apply([]byte, At) ([]byte, error) { return nil, nil }
func (stateless) Save(io.Writer) error             { return nil }
func (stateless) Restore(io.Reader) error          { return nil }

// mistaken has a wrong signature for each optional interface that only gets a warning.
type mistaken struct{ stateless }

func (mistaken) Query(string) string         { return "" }
func (mistaken) ApplyMany([]Command)         {}
func (mistaken) Freeze() func(io.Writer)     { return nil }
func (mistaken) StateDigest() []byte         { return nil }
func (mistaken) FreezeDigest() func() []byte { return nil }

type byPointer struct{ stateless }

func (*byPointer) StateDigest() ([]byte, error) { return nil, nil }

type mistakenBank struct{ *bank }

func (mistakenBank) Codec() gobCodec                     { return gobCodec{} }
func (mistakenBank) ApplyMany([]Command, []Result) error { return nil }

// logOfOpening opens a group for each state machine, and returns the host's log output.
func logOfOpening(t *testing.T, machines ...StateMachine) *journal {
	t.Helper()
	options, log := logged()
	h, _ := open(t, t.TempDir(), options, machines[0])
	for i, machine := range machines[1:] {
		if _, err := h.Group(uint64(i+2), machine); err != nil {
			t.Fatal(err)
		}
	}
	return log
}

func TestWarningAboutAnIgnoredOptionalMethodExplainsTheFix(t *testing.T) {
	t.Parallel()
	log := logOfOpening(t, mistaken{}, byPointer{}, Untyped(mistakenBank{newBank()}))
	for _, wanted := range []string{
		"Query is ignored", "Freeze is ignored",
		"ApplyMany is ignored, because host.mistaken does not implement",
		"give it StateDigest() ([]byte, error)", "give it FreezeDigest() func(io.Writer) error",
		"host.byPointer does not implement host.Digester: pass a pointer",
		"give it Codec() host.Codec", "ApplyMany is ignored, because a typed",
	} {
		if !log.has(wanted) {
			t.Errorf("the log lacks %q", wanted)
		}
	}
}

type onlyPersist struct{ stateless }

func (onlyPersist) Persist([]byte) error { return nil }

type onlyPersisted struct{ *bank }

func (onlyPersisted) Persisted() []byte { return nil }

type timerWithoutError struct{ stateless }

func (timerWithoutError) NextDeadline() time.Time { return time.Time{} }
func (timerWithoutError) OnDeadline(At)           {}

type timerByPointer struct{ timerWithoutError }

func (*timerByPointer) OnDeadline(At) error { return nil }

type versionAsInt struct{ stateless }

func (versionAsInt) MachineVersion() int { return 2 }
func (versionAsInt) OnVersion(int) error { return nil }

// namesakes has methods with other purposes, whose names are those of optional methods.
type namesakes struct{ stateless }

func (namesakes) Persist(path string) error { return nil }
func (namesakes) OnDeadline(func())         {}
func (namesakes) MachineVersion() string    { return "" }

func TestAMisdeclaredDurableTimedOrVersionedIsRefused(t *testing.T) {
	t.Parallel()
	h := openHost(t)
	for wanted, machine := range map[string]StateMachine{
		"give it Persist([]byte) error and Persisted() ([]byte, error)":  onlyPersist{},
		"host.onlyPersisted does not implement host.Durable":             Untyped(onlyPersisted{}),
		"give it NextDeadline() time.Time and OnDeadline(host.At) error": timerWithoutError{},
		"does not implement host.Timed: pass a pointer":                  timerByPointer{},
		"does not implement host.Versioned":                              versionAsInt{},
	} {
		for range 2 {
			_, err := h.Group(1, machine)
			fails(t, err, ErrMisuse, wanted)
		}
	}
	opens(t, h, &timerByPointer{}, namesakes{})
}

// opens opens the groups 1, 2 and so on.
func opens(t *testing.T, h *Host, machines ...StateMachine) {
	t.Helper()
	for i, machine := range machines {
		if _, err := h.Group(uint64(i+1), machine); err != nil {
			t.Errorf("%T: %v", machine, err)
		}
	}
}

const reuseAdvice = "create a new state machine each time you open a group"

var globalList list

func TestAReusedStateMachineIsRefused(t *testing.T) {
	t.Parallel()
	plain, typed, first, second := &list{}, newBank(), openHost(t), openHost(t)
	opens(t, first, plain, Untyped(typed))
	// A repeated test has used the global already.
	_, _ = first.Group(3, &globalList)
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	wrapped := struct{ StateMachine }{plain}
	for _, again := range []StateMachine{plain, wrapped, Untyped(gobBank{typed}), &globalList} {
		_, err := second.Group(1, again)
		fails(t, err, ErrMisuse, reuseAdvice)
	}
}

// onHandle is a state machine that has nothing but a shared handle.
type onHandle struct{ *strings.Reader }

func (onHandle) Apply([]byte, At) ([]byte, error) { return nil, nil }
func (onHandle) Save(io.Writer) error             { return nil }
func (onHandle) Restore(io.Reader) error          { return nil }

func TestStateMachinesWithoutAStateOfTheirOwnAreNotTakenForReused(t *testing.T) {
	t.Parallel()
	empty, handle := &byPointer{}, strings.NewReader("")
	opens(t, openHost(t), empty, empty, &byPointer{}, stateless{}, stateless{},
		onHandle{handle}, onHandle{handle})
}

func TestAFailedOpeningUsesUpOnlyAStateMachineThatItHasChanged(t *testing.T) {
	t.Parallel()
	h, machine := openHost(t), &list{}
	_, err := h.Groups(NewGroup{ID: 1, Machine: machine}, NewGroup{ID: 2, Machine: machine})
	fails(t, err, ErrMisuse, reuseAdvice)
	_, err = h.Group(0, machine)
	fails(t, err, ErrMisuse, "")
	opens(t, h, machine)

	folder := saved(t, func(io.Writer) error { return nil })
	broken := &streaming{restore: func(io.Reader) error { return errors.New("half restored") }}
	_, _, err = Start(folder, alone(), broken)
	fails(t, err, ErrCannotContinue, "half restored")
	_, err = h.Group(2, broken)
	fails(t, err, ErrMisuse, reuseAdvice)
}

func TestBadPreferredLeadersAreRefused(t *testing.T) {
	t.Parallel()
	options := alone()
	for _, bad := range []uint64{0, 1 << 63} {
		options.PreferredLeaders = []uint64{1, bad}
		_, err := Open(t.TempDir(), options)
		if !errors.Is(err, ErrMisuse) || !strings.Contains(err.Error(), "preferred_leaders") {
			t.Errorf("id %d: want ErrMisuse that names the option, got %v", bad, err)
		}
	}
}

func TestPreferredLeadersMayBeEmptyRepeatedOrUnknown(t *testing.T) {
	t.Parallel()
	options := alone()
	for _, ids := range [][]uint64{{}, {9, 1, 9}, {9}} {
		options.PreferredLeaders = ids
		_, group := open(t, t.TempDir(), options, &list{})
		propose(t, group, "a", "0")
	}
}

func TestTimeoutsOfManyDaysDoNotOverflow(t *testing.T) {
	t.Parallel()
	options := alone()
	options.Timeout = (math.MaxUint32 + 2) * time.Millisecond
	_, group := open(t, t.TempDir(), options, &list{})
	watch := group.WaitForNewerAsync(t.Context(), 1)
	propose(t, group, "a", "0")
	// Wait for a short call to time out, which proves that the host's clock has advanced.
	short, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	_, _ = group.WaitForNewerAsync(short, 1).Wait(t.Context())
	propose(t, group, "b", "1")
	returns(t, uint64(2))(watch.Wait(t.Context()))
}

// The race detector checks that abandoning a session does not race with the delivery of its result.
func TestASessionMayBeAbandonedWhileItOpens(t *testing.T) {
	t.Parallel()
	_, group := open(t, t.TempDir(), alone(), &list{})
	propose(t, group, "a", "0")
	for range 10 {
		pending := group.SessionAsync(t.Context())
		group.group.AbandonSession(pending.call())
		// Wait for the result without calling into C. Any call into C at this point would hide a
		// data race from Go's race detector.
		<-pending.Done()
	}
	propose(t, group, "b", "1")
}

func TestALongErrorMessageIsNotTruncated(t *testing.T) {
	t.Parallel()
	reason := strings.Repeat("é", 400) + " and the cure"
	folder := saved(t, func(io.Writer) error { return nil })
	_, _, err := Start(folder, alone(), streaming{restore: func(io.Reader) error {
		return Rejection(reason)
	}})
	fails(t, err, ErrCannotContinue, reason)
}
