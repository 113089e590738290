package host

import (
	"context"
	"errors"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// The kinds of errors, which tell the caller whether a call took effect. Compare with [errors.Is].
var (
	// ErrNotAccepted: the call had no effect and will have none. It is safe to retry. A call
	// whose context has ended fails with it too, so check ctx.Err() before each retry.
	ErrNotAccepted = errors.New("not accepted")
	// ErrOutcomeUnknown: the command may have been applied, or may be applied later. Retry it only
	// in a [Session], or with its request id ([Group.ProposeOnce]), and while ctx.Err() is nil.
	ErrOutcomeUnknown = errors.New("the outcome is unknown")
	// ErrCannotContinue: this process cannot continue. The failure affects either this group or all
	// groups of the host. Fix the cause, and then restart the process.
	ErrCannotContinue = errors.New("this process cannot continue")
	// ErrMisuse: the call was invalid and had no effect.
	ErrMisuse = errors.New("wrong call")
)

// ErrRequestIDReused is the cause of an [ErrMisuse] when the request id passed to
// [Group.ProposeOnce] was already used for a different command. [errors.Is] matches the returned
// error with both ErrRequestIDReused and ErrMisuse.
var ErrRequestIDReused = errors.New("the request id was used for another command")

// Rejection is the error that [StateMachine.Apply] returns to reject a command, before it has
// changed any state. The caller of Propose gets the same error: find it with [errors.As], or
// compare it with a constant by [errors.Is]. A read fails with a Rejection when [Querier.Query] or
// the read function panics. A retried request fails with a Rejection if its command was skipped
// with [Group.SkipCommand].
//
// If Apply wraps a Rejection, as with fmt.Errorf, the caller gets only the Rejection's own text.
type Rejection string

func (r Rejection) Error() string { return string(r) }

// Error describes why a call on a host or a group failed.
type Error struct {
	// Kind is one of ErrNotAccepted, ErrOutcomeUnknown, ErrCannotContinue and ErrMisuse.
	Kind error
	// Text describes the cause, and names the hosts that did not respond.
	Text string
	// Silent lists the hosts that did not respond, if that caused the error.
	Silent []uint64
	// Cause is the underlying error, if any. It is ErrRequestIDReused, or the error that ended the
	// call: the context's error, or an error from a backup's writer or reader.
	Cause error
}

func (e *Error) Error() string { return e.Text }

// Unwrap returns Kind and, if there is one, Cause.
func (e *Error) Unwrap() []error {
	if e.Cause != nil {
		return []error{e.Kind, e.Cause}
	}
	return []error{e.Kind}
}

func misuse(text string) error { return &Error{Kind: ErrMisuse, Text: text} }

// ended returns the error for a call whose context was cancelled or has expired.
func ended(kind, cause error) error {
	return &Error{Kind: kind, Text: kind.Error() + ": " + cause.Error(), Cause: cause}
}

// blameDeadline takes the host's error for a timed-out call, and sets its Cause to
// context.DeadlineExceeded.
func blameDeadline(err error) {
	failed, ok := err.(*Error)
	if ok && failed.Cause == nil &&
		(failed.Kind == ErrNotAccepted || failed.Kind == ErrOutcomeUnknown) {
		failed.Cause = context.DeadlineExceeded
	}
}

func kindOf(status int32) error {
	switch status {
	case capi.StatusNotAccepted:
		return ErrNotAccepted
	case capi.StatusOutcomeUnknown:
		return ErrOutcomeUnknown
	case capi.StatusCannotContinue:
		return ErrCannotContinue
	}
	return ErrMisuse
}

func causeOf(failed *capi.Error) error {
	if failed.Status == capi.StatusMisuse && failed.Detail == capi.DetailRequestIDReused {
		return ErrRequestIDReused
	}
	return failed.Cause
}

// translate converts an error of the C library to an error of this package.
func translate(err error) error {
	if err == nil {
		return nil
	}
	var failed *capi.Error
	switch {
	case errors.As(err, &failed) && failed.Status == capi.StatusRejected:
		return Rejection(failed.Text)
	case errors.As(err, &failed):
		return &Error{
			Kind: kindOf(failed.Status), Text: failed.Text, Silent: failed.Silent,
			Cause: causeOf(failed),
		}
	case err == capi.ErrClosed:
		return &Error{Kind: ErrCannotContinue, Text: err.Error()}
	}
	// Any other error comes from a context that was already done before the call began.
	return ended(ErrNotAccepted, err)
}
