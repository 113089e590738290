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

// mistaken is a state machine that gets every optional interface wrong. Some methods have the wrong
// signature. Others lack a required partner: for example, it has Persist but not Persisted.
type mistaken struct{ stateless }

func (mistaken) Query(string) string         { return "" }
func (mistaken) ApplyMany([]Command)         {}
func (mistaken) Freeze() func(io.Writer)     { return nil }
func (mistaken) Persist([]byte) error        { return nil }
func (mistaken) NextDeadline() time.Time     { return time.Time{} }
func (mistaken) OnDeadline(At)               {}
func (mistaken) MachineVersion() uint32      { return 2 }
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
		"Query is ignored", "Freeze is ignored", "Persist is ignored", "MachineVersion is ignored",
		"ApplyMany is ignored, because host.mistaken does not implement",
		"give it StateDigest() ([]byte, error)", "give it FreezeDigest() func(io.Writer) error",
		"OnDeadline is ignored, because host.mistaken does not implement host.Timed: " +
			"give it NextDeadline() time.Time and OnDeadline(host.At) error",
		"host.byPointer does not implement host.Digester: pass a pointer",
		"give it Codec() host.Codec", "ApplyMany is ignored, because a typed",
	} {
		if !log.has(wanted) {
			t.Errorf("the log lacks %q", wanted)
		}
	}
}

var globalList list

func TestReusingAStateMachineLogsAWarning(t *testing.T) {
	t.Parallel()
	plain, typed := &list{}, newBank()
	first := logOfOpening(t, plain, Untyped(typed), &list{}, &byPointer{}, &byPointer{},
		stateless{})
	if first.has("was given to a group") || first.has("is ignored") {
		t.Error("a warning was logged for a new and correct state machine")
	}
	logOfOpening(t, &globalList)
	for _, again := range []StateMachine{plain, Untyped(gobBank{typed}), &globalList} {
		if !logOfOpening(t, again).has("create a new state machine each time you open a group") {
			t.Errorf("%T is not logged", again)
		}
	}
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
