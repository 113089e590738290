package host

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// TypedMachine is a [StateMachine] whose commands have the type C and whose results have the type
// R. Commands and results are encoded as JSON, unless the machine implements [CodecChooser]. The
// machine may also implement [Freezer], [Durable], [Timed], [Versioned], [Digester] and
// [DigestFreezer].
//
// A member stops if it cannot decode a committed command. Rejecting the command instead would let
// members with old and new application versions diverge.
type TypedMachine[C, R any] interface {
	// Apply applies a command, like [StateMachine.Apply]. It may keep the command. The caller gets
	// a copy of the result, which has only the data that the codec encodes.
	Apply(command C, at At) (R, error)
	// Save writes a snapshot of the whole state, like [StateMachine.Save].
	Save(io.Writer) error
	// Restore replaces the whole state with a snapshot, like [StateMachine.Restore].
	Restore(io.Reader) error
}

// TypedGroup is a [Group] whose state machine, commands and results have the types M, C and R: see
// [TypedMachine]. [ReadTyped] reads its state.
//
// A TypedGroup checks that each command is unchanged after encoding and decoding, and otherwise
// rejects it with [ErrMisuse]. The error names the part of the command that changed, such as an
// unexported field. The embedded Group accepts raw bytes without that check.
//
// A [time.Time] in the local zone is sent as UTC. Call UTC on a time in any other zone, because its
// zone after decoding depends on each member's own.
type TypedGroup[M, C, R any] struct {
	*Group
	machine M
	values  *values[C, R]
}

// NewTypedGroup describes a group for [OpenTypedGroups] to open. It is like [NewGroup], but has a
// typed state machine.
type NewTypedGroup[M any] struct {
	ID      uint64
	Machine M
	Members map[uint64]string
}

// OpenTyped opens a group, like [Host.Group], but with a [TypedMachine]. The compiler infers the
// type arguments.
func OpenTyped[M TypedMachine[C, R], C, R any](h *Host, id uint64,
	machine M) (*TypedGroup[M, C, R], error) {
	groups, err := OpenTypedGroups(h, NewTypedGroup[M]{ID: id, Machine: machine})
	if err != nil {
		return nil, err
	}
	return groups[0], nil
}

// OpenTypedGroups opens several groups, like [Host.Groups], but with typed state machines.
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

// Propose is like [Group.Propose], with a typed command and result.
func (g *TypedGroup[M, C, R]) Propose(ctx context.Context, command C) (R, error) {
	return wait(ctx, g.host, func() *Pending[R] { return g.ProposeAsync(ctx, command) })
}

// ProposeAsync is [TypedGroup.Propose] without waiting.
func (g *TypedGroup[M, C, R]) ProposeAsync(ctx context.Context, command C) *Pending[R] {
	return g.values.send(command, func(data []byte) *capi.Call {
		return g.group.Propose(ctx, data)
	})
}

// ProposeOnce is like [Group.ProposeOnce], with a typed command and result.
func (g *TypedGroup[M, C, R]) ProposeOnce(ctx context.Context, id string, command C) (R, error) {
	return wait(ctx, g.host, func() *Pending[R] { return g.ProposeOnceAsync(ctx, id, command) })
}

// ProposeOnceAsync is [TypedGroup.ProposeOnce] without waiting.
func (g *TypedGroup[M, C, R]) ProposeOnceAsync(ctx context.Context, id string,
	command C) *Pending[R] {
	return g.values.send(command, func(data []byte) *capi.Call {
		return g.group.ProposeOnce(ctx, id, data)
	})
}

// Local returns a handle on which [ReadTyped] needs no quorum and may see stale state, like
// [Group.Local].
func (g *TypedGroup[M, C, R]) Local(minIndex uint64) *TypedGroup[M, C, R] {
	return &TypedGroup[M, C, R]{g.Group.Local(minIndex), g.machine, g.values}
}

// ReadTyped is like [ReadFunc], but passes the state machine to the read function.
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

// Untyped wraps a [TypedMachine] in a [StateMachine] that decodes commands and encodes results. Use
// it for functions that accept only a StateMachine.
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

// unencodable is the prefix of the placeholder that Apply returns if the codec cannot encode a
// command's result. The codec's error text follows the prefix. Apply has no better option. It
// cannot reject the command, because the state has already changed, and returning an error would
// stop every member.
const unencodable = "\xffraftcore: the result cannot be encoded: "

func (u untyped[C, R]) Apply(data []byte, at At) ([]byte, error) {
	var command C
	if err := u.values.codec.Unmarshal(data, &command); err != nil {
		// Format err with %v, not %w: a decoding error must stop this member, even if err is a
		// Rejection. Keep the words "command N cannot be decoded": toApplied in machine.go and
		// raft-host/src/engine/failure.rs match them. For this error, they advise to run a program
		// that knows the command, rather than to skip or reject the command.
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

// values encodes typed commands and decodes their results on the caller's side.
type values[C, R any] struct {
	codec Codec
	// `commands` is used to encode commands, and `codec` for everything else. By default they
	// differ only in that `commands` omits zero fields, so `codec` can decode the commands.
	commands Codec
}

// send encodes a command and, if encoding succeeds, starts the call by passing the bytes to
// `begin`.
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
