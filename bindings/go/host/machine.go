package host

import (
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// StateMachine is the replicated part of a program. All members apply the same commands in the same
// order, so Apply must depend on nothing else: no clock, no randomness, no map iteration order.
//
// The host calls its methods one at a time. Inside them, calls on the host fail with [ErrMisuse],
// except calls that return a [Pending]. A panic counts as an error, and the error's message is
// reported. A state machine may also be a [Querier], a [Batcher], a [Freezer], a [Durable], a
// [Timed], a [Versioned] and a [Digester]. If such an optional method is ignored because of its
// signature or its receiver, the host logs a warning. The state machines of different groups can
// run at the same time.
//
// The methods run on threads of the host, where [runtime.Goexit] ends the whole process. So a test
// must not call t.Fatal, t.FailNow or t.Skip in them: use t.Error, or return an error.
type StateMachine interface {
	// Apply applies a command. Its result goes to the caller of Propose, on whichever member that
	// is. A [Rejection] goes to the caller as well; it must be returned before any state is
	// changed. Any other error stops this member.
	Apply(command []byte, at At) ([]byte, error)
	// Save writes the whole state, for members that are behind and for a restart. After an error
	// the host retries later. The writer fails once Save has returned.
	Save(io.Writer) error
	// Restore replaces the whole state by a state that Save wrote, on this member or another. An
	// error stops this member. Once Restore has returned, the reader returns its buffered bytes,
	// and then fails.
	Restore(io.Reader) error
}

// At is the position of a command in its group's history. It is the same on all members.
type At struct {
	// Index is the number of the command, counted from one.
	Index uint64
	// Time is when the leader accepted the command. It never decreases.
	Time time.Time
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
	// ApplyMany applies commands that were committed together, in order, and sets results[i] to
	// what Apply would return for commands[i]. It may keep the commands' Data, but not the two
	// slices. The results are read after it returns, so later commands must not overwrite their
	// bytes. If it returns an error, all results are discarded and this member stops.
	//
	// A returned error does not identify a command if the batch has several. So put the error of
	// one command into its result: only then can [Group.SkipCommand] skip it. Set each result, even
	// an empty one, before the next command begins: after a panic, the results so far go to their
	// callers, and the first command without a result is reported as the failed command.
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

// Freezer is a [StateMachine] that can be saved while it keeps applying commands.
type Freezer interface {
	// Freeze returns a point-in-time copy of the state: a function that writes what Save would,
	// called by another goroutine. It returns nil if there is no cheap copy now. A panic is
	// reported as a warning, and Save writes the next snapshot.
	Freeze() func(io.Writer) error
}

// Durable is a [StateMachine] with a durable state of its own. An error stops this member.
type Durable interface {
	// Persist makes all applied commands durable, together with mark, in one transaction. Commands
	// applied since the last Persist must not survive a crash before this call.
	Persist(mark []byte) error
	// Persisted returns the mark of the last Persist that succeeded, or nil. Commands after it are
	// applied again.
	Persisted() ([]byte, error)
}

// Timed is a [StateMachine] with timers, such as leases that expire.
type Timed interface {
	// NextDeadline returns when OnDeadline is to be called next, or the zero time for never. The
	// result must depend on the state alone. The host asks after each batch of commands, and after
	// Restore. A panic stops this member.
	NextDeadline() time.Time
	// OnDeadline handles everything that is due at at.Time, so that NextDeadline then returns a
	// later time or none. All members call it at the same position among the commands. It counts as
	// a command, and has an index of its own. An error stops this member.
	OnDeadline(at At) error
}

// Versioned is a [StateMachine] whose behaviour changes between versions of the program. A group
// begins with version 1, and keeps it until [Group.Upgrade].
type Versioned interface {
	// MachineVersion returns the latest version that this program supports. It is called once,
	// before the group is opened.
	MachineVersion() uint32
	// OnVersion sets the version for all later calls. The version is 1 until the first call, and
	// only rises. The host calls it at the log position where the version rises, before it uses a
	// stored state with a version above 1, and again after Restore. So convert the state only if it
	// is not converted yet. An error stops this member.
	OnVersion(version uint32) error
}

// Digester is a [StateMachine] whose equal states may save different bytes, as when Save ranges
// over a map. For other state machines, [Group.Verify] hashes what Save writes.
type Digester interface {
	// StateDigest returns bytes that are equal for equal states. After an error this member reports
	// no digest, and keeps running.
	StateDigest() ([]byte, error)
}

// adapter is a StateMachine as the library sees it.
type adapter struct{ StateMachine }

// program returns the value that may have optional methods: the program's own state machine.
func (a adapter) program() any {
	if wrapper, ok := a.StateMachine.(interface{ typedMachine() any }); ok {
		return wrapper.typedMachine()
	}
	return a.StateMachine
}

func (a adapter) Apply(commands []capi.Command, applied []capi.Applied) error {
	if batcher, ok := a.StateMachine.(Batcher); ok {
		return applyMany(batcher, commands, applied)
	}
	applyEach(a.StateMachine, commands, applied)
	return nil
}

// shortAnswerBytes limits the memory that is reserved for each result of a batch.
const shortAnswerBytes = 32

func applyEach(machine StateMachine, commands []capi.Command, applied []capi.Applied) {
	var copies []byte
	i := 0
	defer func() {
		if p := recover(); p != nil {
			applied[i] = toApplied(nil, panicked(p))
		}
	}()
	for ; i < len(commands); i++ {
		applied[i] = toApplied(machine.Apply(commands[i].Data, atOf(commands[i])))
		if applied[i].Status == capi.StatusStorage || i == len(commands)-1 {
			return
		}
		// Copy the result: it goes to C after the batch, and the next command may reuse its memory.
		if copies == nil && len(applied[i].Data) > 0 {
			copies = make([]byte, 0, min(len(applied[i].Data), shortAnswerBytes)*(len(commands)-i))
		}
		start := len(copies)
		copies = append(copies, applied[i].Data...)
		applied[i].Data = copies[start:]
	}
}

// panicked does not wrap the value: a panic stops this member even if it is a Rejection.
func panicked(value any) error { return fmt.Errorf("the state machine panicked: %v", value) }

func applyMany(batcher Batcher, commands []capi.Command, applied []capi.Applied) error {
	batch, results := make([]Command, len(commands)), make([]Result, len(commands))
	// Each result starts as a unique empty slice, so that an unset result differs from a nil one.
	marks := make([]byte, len(commands))
	for i, command := range commands {
		batch[i], results[i].Answer = Command{command.Data, atOf(command)}, marks[i:i:i+1]
	}
	value, err := callBatcher(batcher, batch, results)
	if value != nil {
		failed := firstUnset(results, marks)
		if failed < 0 {
			return panicked(value)
		}
		results[failed].Err = panicked(value)
	} else if err != nil {
		if len(commands) > 1 {
			return err
		}
		results[0].Err = errors.New(err.Error())
	}
	for i, result := range results {
		applied[i] = toApplied(result.Answer, result.Err)
	}
	return nil
}

func callBatcher(batcher Batcher, batch []Command, results []Result) (panicValue any, err error) {
	defer func() { panicValue = recover() }()
	return nil, batcher.ApplyMany(batch, results)
}

// firstUnset returns the index of the first result that still has its mark, or -1.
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
	return At{Index: command.Index, Time: time.UnixMicro(int64(command.TimeMicros))}
}

func toApplied(answer []byte, err error) capi.Applied {
	if err == nil {
		return capi.Applied{Data: answer}
	}
	if rejection, ok := errors.AsType[Rejection](err); ok {
		return capi.Applied{Status: capi.StatusRejected, Data: []byte(rejection)}
	}
	return capi.Applied{Status: capi.StatusStorage, Data: []byte(err.Error())}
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
		return versioned.OnVersion(version)
	}
	return nil
}

func (a adapter) HasStateDigest() bool {
	_, ok := a.program().(Digester)
	return ok
}

func (a adapter) StateDigest() ([]byte, error) { return a.program().(Digester).StateDigest() }

// deadlineMicros rounds up, so that OnDeadline never gets a time before the deadline.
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
