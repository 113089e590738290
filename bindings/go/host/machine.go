package host

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"strings"
	"time"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// StateMachine is the replicated part of an application. All members apply the same commands in the
// same order. Apply must depend only on those commands, and not on clocks, randomness or map
// iteration order.
//
// The host calls a state machine's methods one at a time, but the state machines of different
// groups can run concurrently. Inside these methods, calls on the host fail with [ErrMisuse],
// except calls that return a [Pending]. A panic counts as an error, and is logged with its stack. A
// state machine may also implement [Querier], [Batcher], [Freezer], [Durable], [Timed],
// [Versioned], [Digester] and [DigestFreezer]. A group does not open with half of Durable, Timed or
// Versioned, or with a wrong signature or receiver in them. The others then get a warning.
//
// State machine methods run on the host's threads, where [runtime.Goexit] ends the whole process.
// So a test must not call t.Fatal, t.FailNow or t.Skip in these methods: use t.Error, or return an
// error.
type StateMachine interface {
	// Apply applies a command. The result is returned to the caller of Propose, on whichever member
	// the call was made. A [Rejection] error is returned to that caller too, and Apply must return
	// it before changing any state. Any other error stops this member.
	Apply(command []byte, at At) ([]byte, error)
	// Save writes a snapshot of the whole state, which is used for restarts and for members that
	// are behind. After an error the host retries later. Finish writing before Save returns.
	Save(io.Writer) error
	// Restore replaces the whole state with a snapshot that Save wrote, on this member or another.
	// An error stops this member. Do not use the reader after Restore has returned: it then yields
	// only the bytes that it has already buffered, followed by an error.
	Restore(io.Reader) error
}

// At is the position of a command in its group's history. It is the same on all members.
type At struct {
	// Index is the number of the command, counted from one.
	Index uint64
	// Time is when the leader accepted the command. It never decreases, and is in UTC.
	Time time.Time
	// Term is the Raft term of the command's log entry. A restore or a recovery from a lost quorum
	// reuses indexes, but the pair of Term and Index always rises: use it as a fencing token.
	Term uint64
}

// Querier is a [StateMachine] that answers [Group.Read].
type Querier interface {
	// Query answers a query. It sees every command that was acknowledged before the query began. If
	// it panics, the caller gets a [Rejection] with the panic's message, and this member keeps
	// running.
	Query(query []byte) []byte
}

// Batcher is a [StateMachine] that applies a batch more cheaply than single commands, for example
// in one transaction. The host calls ApplyMany instead of Apply.
type Batcher interface {
	// ApplyMany applies consecutive commands in order, and sets results[i] to what Apply would
	// return for commands[i]. Each member forms its own batches. It may keep the commands' Data,
	// but not the two slices. The results are read after it returns, so later commands must not
	// overwrite their bytes. If it returns an error, all results are discarded and this member
	// stops.
	//
	// If one command fails, put the error into that command's result, so that [Group.SkipCommand]
	// can skip the command. If ApplyMany returns the error instead, the host cannot tell which of
	// several commands failed. Set each result, even an empty one, before starting the next
	// command. If ApplyMany panics, the host delivers the results that are already set, and blames
	// the first command whose result is not set.
	ApplyMany(commands []Command, results []Result) error
}

// Command is a command of a batch.
type Command struct {
	Data []byte
	At   At
}

// Result is what [StateMachine.Apply] returns.
type Result struct {
	Answer []byte
	Err    error
}

// Freezer is a [StateMachine] that can keep applying commands while its snapshot is being written.
type Freezer interface {
	// Freeze captures a point-in-time copy of the state, and returns a function that writes the
	// copy in the format of Save. The host calls that function on another goroutine. Freeze returns
	// nil if it cannot make a cheap copy at the moment. After a panic, the host reports a warning
	// and uses Save for the next snapshot.
	//
	// The host may never call the function, and then only drops its reference. So if the copy must
	// be closed, also register that with [runtime.AddCleanup].
	Freeze() func(io.Writer) error
}

// Durable is a [StateMachine] that stores its own state durably. An error from Persist or Persisted
// stops this member.
type Durable interface {
	// Persist makes all applied commands durable, and stores mark in the same transaction. mark is
	// the host's record of how far the log has been applied. After a crash, the stored state must
	// not contain the effects of any command that is newer than the stored mark.
	Persist(mark []byte) error
	// Persisted returns the mark that was passed to the last successful Persist, or nil. The host
	// then applies all commands after that mark again.
	Persisted() ([]byte, error)
}

// Timed is a [StateMachine] with timers, such as leases that expire.
type Timed interface {
	// NextDeadline returns the time at which the host should next call OnDeadline, or the zero time
	// for never. The result must depend on the state alone. The host calls NextDeadline after each
	// batch of commands, and after Restore. It must not change the state, because batches differ
	// between members. A panic stops this member.
	NextDeadline() time.Time
	// OnDeadline handles all timers that are due at at.Time. Afterwards NextDeadline must return a
	// later time or the zero time. All members call OnDeadline at the same position in the sequence
	// of commands. The call counts as a command, and has its own index. An error stops this member.
	OnDeadline(at At) error
}

// Versioned is a [StateMachine] whose behaviour changes between versions of the program. A group
// begins with version 1, and keeps it until [Group.Upgrade].
type Versioned interface {
	// MachineVersion returns the latest version that this program supports. It is called once,
	// before the group is opened.
	MachineVersion() uint32
	// OnVersion tells the state machine which version's behaviour to use from this point on. The
	// version is 1 until the first call, and only increases. The host calls OnVersion in three
	// cases: when it applies an upgrade from the log, before it uses a stored state with a version
	// above 1, and after Restore. The same version can thus be passed repeatedly, so convert the
	// state only if it is not converted yet. An error stops this member.
	OnVersion(version uint32) error
}

// Digester is a [StateMachine] that computes its own digest for [Group.Verify]. Implement it if
// Save can write different bytes for equal states, as when Save ranges over a map. For other state
// machines, Verify hashes the output of Save.
type Digester interface {
	// StateDigest returns bytes that are equal for equal states. After an error this member reports
	// no digest, and keeps running.
	StateDigest() ([]byte, error)
}

// DigestFreezer is a [StateMachine] that can keep applying commands while its digest for
// [Group.Verify] is being computed. Each pending check holds a copy, up to 16 beside the
// snapshot's, so avoid a deep copy. maps.Clone is safe if Apply never changes a value in place.
type DigestFreezer interface {
	// FreezeDigest captures a point-in-time copy of the state, and returns a function that writes
	// the bytes that StateDigest would return now, or else those of Save. So a state machine that
	// is no [Digester] can return the result of its Freeze; the host never does that by itself. If
	// FreezeDigest returns nil, the host calls StateDigest or Save.
	//
	// The host calls the function on another goroutine, or drops it without a call. Closing the
	// group or the host makes the function's writes fail, and waits until it returns. The writer
	// is a *bufio.Writer of 4 KiB, so a function that writes less than that in a second should
	// flush it. After an error or a panic, this member reports no digest, and keeps running.
	FreezeDigest() func(io.Writer) error
}

// adapter adapts a StateMachine to the interface that package capi expects.
type adapter struct {
	StateMachine
	logger *slog.Logger
	usage  *usage
}

func (a adapter) Logger() *slog.Logger { return a.logger }

// programOf returns the state machine that the application supplied, without the wrapper that typed
// groups put around it. Use the result to check which optional methods the application implements.
func programOf(machine StateMachine) any {
	if wrapper, ok := machine.(interface{ typedMachine() any }); ok {
		return wrapper.typedMachine()
	}
	return machine
}

func (a adapter) program() any { return programOf(a.StateMachine) }

func (a adapter) Apply(commands []capi.Command, applied []capi.Applied) error {
	a.usage.change()
	if batcher, ok := a.StateMachine.(Batcher); ok {
		return a.applyMany(batcher, commands, applied)
	}
	a.applyEach(commands, applied)
	return nil
}

func (a adapter) Restore(from io.Reader) error {
	a.usage.change()
	return a.StateMachine.Restore(from)
}

// shortAnswerBytes limits the buffer into which applyEach copies the results of a batch: it
// preallocates at most this many bytes per result.
const shortAnswerBytes = 32

func (a adapter) applyEach(commands []capi.Command, applied []capi.Applied) {
	var copies []byte
	i := 0
	defer func() {
		if p := recover(); p != nil {
			applied[i] = stopped(a.panicked(p).Error())
		}
	}()
	for ; i < len(commands); i++ {
		answer, err := a.StateMachine.Apply(commands[i].Data, atOf(commands[i]))
		applied[i] = toApplied(commands[i].Index, answer, err)
		if applied[i].Status == capi.StatusStorage || i == len(commands)-1 {
			return
		}
		// Copy the result, because the state machine may reuse the result's memory for the next
		// command. The results are passed to C only after the whole batch is applied.
		if copies == nil && len(applied[i].Data) > 0 {
			copies = make([]byte, 0, min(len(applied[i].Data), shortAnswerBytes)*(len(commands)-i))
		}
		start := len(copies)
		copies = append(copies, applied[i].Data...)
		applied[i].Data = copies[start:]
	}
}

func (a adapter) panicked(value any) error {
	return capi.Panicked(a.logger, "the state machine panicked", value)
}

func (a adapter) applyMany(batcher Batcher, commands []capi.Command, applied []capi.Applied) error {
	batch, results := make([]Command, len(commands)), make([]Result, len(commands))
	// Initialise each result with a unique empty slice as a marker, to distinguish a result that
	// ApplyMany never set from one set to nil.
	marks := make([]byte, len(commands))
	for i, command := range commands {
		batch[i], results[i].Answer = Command{command.Data, atOf(command)}, marks[i:i:i+1]
	}
	hasPanicked, err := a.callBatcher(batcher, batch, results)
	failed := 0 // The command to blame if there is an error.
	if hasPanicked {
		if failed = firstUnset(results, marks); failed < 0 {
			return err
		}
	} else if err != nil && len(commands) > 1 {
		return err
	}
	for i, result := range results {
		applied[i] = toApplied(commands[i].Index, result.Answer, result.Err)
	}
	if err != nil {
		applied[failed] = stopped(err.Error())
	}
	return nil
}

func (a adapter) callBatcher(batcher Batcher, batch []Command,
	results []Result) (hasPanicked bool, err error) {
	defer func() {
		if p := recover(); p != nil {
			hasPanicked, err = true, a.panicked(p)
		}
	}()
	return false, batcher.ApplyMany(batch, results)
}

// firstUnset returns the index of the first result that ApplyMany has not set, or -1. Each
// results[i].Answer starts as an empty slice that points at marks[i], so a result that still points
// there is unset.
func firstUnset(results []Result, marks []byte) int {
	for i, result := range results {
		isEmpty := result.Err == nil && len(result.Answer) == 0 && cap(result.Answer) > 0
		if isEmpty && &result.Answer[:1][0] == &marks[i] {
			return i
		}
	}
	return -1
}

func atOf(command capi.Command) At {
	accepted := time.UnixMicro(int64(command.TimeMicros)).UTC()
	return At{Index: command.Index, Time: accepted, Term: command.Term}
}

// rejectionHint follows an error of Apply. It states the conditions, because members would diverge
// if one of them rejected a command for a local failure.
const rejectionHint = "; to give this error to the caller instead, return a host.Rejection, but " +
	"only if every member gets this error and nothing has changed"

// toApplied converts what the state machine has returned for the command with this index.
func toApplied(index uint64, answer []byte, err error) capi.Applied {
	if err == nil {
		return capi.Applied{Data: answer}
	}
	if rejection, ok := errors.AsType[Rejection](err); ok {
		return capi.Applied{Status: capi.StatusRejected, Data: []byte(rejection)}
	}
	reason := err.Error()
	// A newer program may decode the command, so rejecting it would make the members diverge. These
	// words are those of untyped.Apply in typed.go, which the host also matches.
	if strings.Contains(reason, fmt.Sprintf("command %d cannot be decoded", index)) {
		return stopped(reason)
	}
	return stopped(reason + rejectionHint)
}

// stopped is the outcome of a command that stops this member.
func stopped(reason string) capi.Applied {
	return capi.Applied{Status: capi.StatusStorage, Data: []byte(reason)}
}

func (a adapter) Query(query []byte) []byte {
	if querier, ok := a.program().(Querier); ok {
		return querier.Query(query)
	}
	return nil
}

func (a adapter) Freeze() func(io.Writer) error {
	if freezer, ok := a.program().(Freezer); ok {
		return freezer.Freeze()
	}
	return nil
}

func (a adapter) IsDurable() bool {
	_, ok := a.program().(Durable)
	return ok
}

func (a adapter) Persist(mark []byte) error  { return a.program().(Durable).Persist(mark) }
func (a adapter) Persisted() ([]byte, error) { return a.program().(Durable).Persisted() }

func (a adapter) HasTimers() bool {
	_, ok := a.program().(Timed)
	return ok
}

func (a adapter) NextDeadline() uint64 { return deadlineMicros(a.program().(Timed).NextDeadline()) }

func (a adapter) OnDeadline(at capi.Command) error {
	a.usage.change()
	return a.program().(Timed).OnDeadline(atOf(at))
}

func (a adapter) MachineVersion() uint32 {
	if versioned, ok := a.program().(Versioned); ok {
		return versioned.MachineVersion()
	}
	return 1
}

func (a adapter) OnVersion(version uint32) error {
	if versioned, ok := a.program().(Versioned); ok {
		a.usage.change()
		return versioned.OnVersion(version)
	}
	return nil
}

func (a adapter) HasStateDigest() bool {
	_, ok := a.program().(Digester)
	return ok
}

func (a adapter) StateDigest() ([]byte, error) { return a.program().(Digester).StateDigest() }

func (a adapter) FreezeDigest() func(io.Writer) error {
	if freezer, ok := a.program().(DigestFreezer); ok {
		return freezer.FreezeDigest()
	}
	return nil
}

// deadlineMicros converts a timer's deadline to microseconds since 1970. It rounds up, so that
// OnDeadline never gets a time before the deadline.
func deadlineMicros(deadline time.Time) uint64 {
	switch {
	case deadline.IsZero():
		return 0
	case deadline.Before(time.UnixMicro(1)):
		return 1
	case deadline.After(time.UnixMicro(math.MaxInt64)):
		return math.MaxInt64
	}
	return uint64(deadline.Add(time.Microsecond - 1).UnixMicro())
}
