package host

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// TypedMachine is a [StateMachine] whose commands have the type C and whose results have the type
// R. Both are encoded as JSON, unless it is a [CodecChooser]. It may also be a [Freezer], a
// [Durable], a [Timed], a [Versioned] and a [Digester].
//
// A committed command that this member cannot decode stops it. Rejecting the command would let old
// and new programs diverge.
type TypedMachine[C, R any] interface {
	// Apply is like [StateMachine.Apply]. It may keep the command. The caller gets a copy of the
	// result, which has only the data that the codec encodes.
	Apply(command C, at At) (R, error)
	// Save is as [StateMachine.Save].
	Save(io.Writer) error
	// Restore is as [StateMachine.Restore].
	Restore(io.Reader) error
}

// TypedGroup is the [Group] of a [TypedMachine] of the type M. [ReadTyped] reads its state.
//
// A command that changes when it is encoded and decoded is rejected with [ErrMisuse]. The error
// names the path to the affected value, such as an unexported field. The embedded Group takes bytes
// without that check.
type TypedGroup[M, C, R any] struct {
	*Group
	machine M
	values  *values[C, R]
}

// NewTypedGroup is a [NewGroup] for [OpenTypedGroups].
type NewTypedGroup[M any] struct {
	ID      uint64
	Machine M
	Members map[uint64]string
}

// OpenTyped is [Host.Group] for a [TypedMachine]. The compiler infers the type arguments.
func OpenTyped[M TypedMachine[C, R], C, R any](h *Host, id uint64,
	machine M) (*TypedGroup[M, C, R], error) {
	groups, err := OpenTypedGroups(h, NewTypedGroup[M]{ID: id, Machine: machine})
	if err != nil {
		return nil, err
	}
	return groups[0], nil
}

// OpenTypedGroups is [Host.Groups] for typed state machines.
func OpenTypedGroups[M TypedMachine[C, R], C, R any](h *Host,
	groups ...NewTypedGroup[M]) ([]*TypedGroup[M, C, R], error) {
	list := make([]NewGroup, len(groups))
	for i, group := range groups {
		list[i] = NewGroup{group.ID, Untyped[C, R](group.Machine), group.Members}
	}
	opened, err := h.Groups(list...)
	if err != nil {
		return nil, err
	}
	typed := make([]*TypedGroup[M, C, R], len(groups))
	for i, group := range groups {
		values := list[i].Machine.(untyped[C, R]).values
		typed[i] = &TypedGroup[M, C, R]{opened[i], group.Machine, values}
	}
	return typed, nil
}

// Propose is [Group.Propose] with the program's types.
func (g *TypedGroup[M, C, R]) Propose(ctx context.Context, command C) (R, error) {
	return wait(ctx, g.host, func() *Pending[R] { return g.ProposeAsync(ctx, command) })
}

// ProposeAsync is [TypedGroup.Propose] without waiting.
func (g *TypedGroup[M, C, R]) ProposeAsync(ctx context.Context, command C) *Pending[R] {
	return g.values.send(command, func(data []byte) *capi.Call {
		return g.group.Propose(ctx, data)
	})
}

// ProposeOnce is [Group.ProposeOnce] with the program's types.
func (g *TypedGroup[M, C, R]) ProposeOnce(ctx context.Context, id string, command C) (R, error) {
	return wait(ctx, g.host, func() *Pending[R] { return g.ProposeOnceAsync(ctx, id, command) })
}

// ProposeOnceAsync is [TypedGroup.ProposeOnce] without waiting.
func (g *TypedGroup[M, C, R]) ProposeOnceAsync(ctx context.Context, id string,
	command C) *Pending[R] {
	return g.values.send(command, func(data []byte) *capi.Call {
		if _, isJSON := g.values.commands.(commandJSON); isJSON {
			// A member that runs an earlier release may have sent the same command with its zero
			// fields included.
			earlier, err := g.values.codec.Marshal(&command)
			if err == nil && !bytes.Equal(earlier, data) {
				return g.group.ProposeOnceInEitherForm(ctx, id, data, earlier)
			}
		}
		return g.group.ProposeOnce(ctx, id, data)
	})
}

// Local is [Group.Local], for [ReadTyped].
func (g *TypedGroup[M, C, R]) Local(minIndex uint64) *TypedGroup[M, C, R] {
	return &TypedGroup[M, C, R]{g.Group.Local(minIndex), g.machine, g.values}
}

// ReadTyped is [ReadFunc] with a function of the state machine.
func ReadTyped[M, C, R, T any](ctx context.Context, g *TypedGroup[M, C, R],
	read func(M) (T, error)) (T, error) {
	return wait(ctx, g.host, func() *Pending[T] { return ReadTypedAsync(ctx, g, read) })
}

// ReadTypedAsync is [ReadTyped] without waiting.
func ReadTypedAsync[M, C, R, T any](ctx context.Context, g *TypedGroup[M, C, R],
	read func(M) (T, error)) *Pending[T] {
	if read == nil {
		return ReadFuncAsync[T](ctx, g.Group, nil)
	}
	return ReadFuncAsync(ctx, g.Group, func() (T, error) { return read(g.machine) })
}

// Untyped returns the [StateMachine] that decodes commands for a [TypedMachine] and encodes its
// results, for functions that take only that interface.
func Untyped[C, R any](machine TypedMachine[C, R]) StateMachine {
	if machine == nil {
		return nil
	}
	values := &values[C, R]{codec: strictJSON{}, commands: commandJSON{}}
	if chooser, ok := machine.(CodecChooser); ok {
		if codec := chooser.Codec(); codec != nil {
			values.codec, values.commands = codec, codec
		}
	}
	return untyped[C, R]{machine, values}
}

type untyped[C, R any] struct {
	TypedMachine[C, R]
	values *values[C, R]
}

func (u untyped[C, R]) typedMachine() any { return u.TypedMachine }

// unencodable is the prefix that marks a result that the codec cannot encode; the reason follows.
// The command has changed the state, so it cannot be rejected, and an error would stop every
// member.
const unencodable = "\xffraftcore: the result cannot be encoded: "

func (u untyped[C, R]) Apply(data []byte, at At) ([]byte, error) {
	var command C
	if err := u.values.codec.Unmarshal(data, &command); err != nil {
		// The error is not wrapped: it must stop this member even if it is a Rejection. The host
		// matches the message's first words, and then advises a newer program instead of a skip.
		return nil, fmt.Errorf("command %d cannot be decoded as %T: %v; "+
			"run a program that knows this command", at.Index, command, err)
	}
	result, err := u.TypedMachine.Apply(command, at)
	if err != nil {
		return nil, err
	}
	answer, err := u.values.codec.Marshal(&result)
	if err != nil {
		return []byte(unencodable + err.Error()), nil
	}
	return answer, nil
}

// values encodes the commands and decodes the results of callers.
type values[C, R any] struct {
	codec Codec
	// commands encodes commands. codec decodes them.
	commands Codec
}

// send encodes a command, and begins its call if that succeeds.
func (v *values[C, R]) send(command C, begin func(data []byte) *capi.Call) *Pending[R] {
	data, err := encodeCommand(v.commands, command)
	if err != nil {
		return refused[R](err.Error())
	}
	return newPending(begin(data), v.decodeResult)
}

func (v *values[C, R]) decodeResult(answer *capi.Answer) (result R, err error) {
	problem := ""
	if reason, ok := bytes.CutPrefix(answer.Data, []byte(unencodable)); ok {
		problem = "encoded: " + string(reason)
	} else if err := v.codec.Unmarshal(answer.Data, &result); err != nil {
		problem = "decoded: " + err.Error()
	} else {
		return result, nil
	}
	var none R
	text := "the command was applied, but its result cannot be " + problem
	return none, &Error{Kind: ErrOutcomeUnknown, Text: text}
}
