package raft

import (
	"errors"
	"fmt"

	"github.com/raftcore/raftcore/bindings/go/internal/capi"
	upstream "go.etcd.io/raft/v3"
)

// The errors of etcd's raft. Compare with [errors.Is], because a returned error may wrap one of
// these.
var (
	ErrStopped                        = upstream.ErrStopped
	ErrProposalDropped                = upstream.ErrProposalDropped
	ErrStepLocalMsg                   = upstream.ErrStepLocalMsg
	ErrStepPeerNotFound               = upstream.ErrStepPeerNotFound
	ErrCompacted                      = upstream.ErrCompacted
	ErrSnapOutOfDate                  = upstream.ErrSnapOutOfDate
	ErrUnavailable                    = upstream.ErrUnavailable
	ErrSnapshotTemporarilyUnavailable = upstream.ErrSnapshotTemporarilyUnavailable
)

// Errors that etcd's raft does not have. In these cases, etcd's raft panics or ignores the problem.
var (
	// ErrNilMessage is returned for a message that is nil.
	ErrNilMessage = errors.New("raft: the message is nil")
	// ErrReentry is returned when a node is called from inside its own Storage or Logger.
	ErrReentry = errors.New("raft: a node was called from inside its own storage or logger")
	// ErrFaulted is returned by a node that has stopped permanently, because its storage failed in
	// the middle of an operation. The stored data is intact: create a new node from it.
	ErrFaulted = errors.New("raft: the node is faulted")
)

// DropReason is the reason why a proposal was dropped.
type DropReason int32

// The reasons why a proposal is dropped.
const (
	DropOther DropReason = iota
	// DropNoLeader: this node knows no leader.
	DropNoLeader
	// DropTransferring: the leader is transferring its leadership.
	DropTransferring
	// DropTooMuchUncommitted: [Config].MaxUncommittedEntriesSize is reached.
	DropTooMuchUncommitted
	// DropNotAMember: this node is the leader, but was removed from the group.
	DropNotAMember
	// DropForwardingDisabled: this node does not lead, and [Config].DisableProposalForwarding is
	// set.
	DropForwardingDisabled
	// DropTooManyReads: [Config].MaxPendingReads is reached.
	DropTooManyReads
)

func (r DropReason) String() string {
	names := [...]string{"other", "no leader", "transferring leadership",
		"too much uncommitted", "not a member", "forwarding is disabled", "too many reads"}
	if r < 0 || int(r) >= len(names) {
		return fmt.Sprintf("DropReason(%d)", int32(r))
	}
	return names[r]
}

// DroppedError is the error of a proposal that was dropped. It wraps ErrProposalDropped.
type DroppedError struct{ Reason DropReason }

func (e *DroppedError) Error() string {
	return fmt.Sprintf("%v: %v", ErrProposalDropped, e.Reason)
}

// Unwrap returns ErrProposalDropped.
func (e *DroppedError) Unwrap() error { return ErrProposalDropped }

// RefusedError is returned for a message that no correct member could have sent. The node ignores
// such a message. In etcd's raft, some of these messages cause a panic, and others damage the log.
type RefusedError struct {
	// Code is one of the C library's RAFTCORE_REFUSAL_ constants.
	Code int32
	// Text is a human-readable description of the error.
	Text string
}

func (e *RefusedError) Error() string { return "raft: " + e.Text }

// CodeError is a failure of a call into the C library for which this package has no more specific
// error type.
type CodeError struct {
	// Code is one of the C library's RAFTCORE_ERR_ constants.
	Code int32
	// Text is a human-readable description of the error.
	Text string
	// The sentinel error or the error of the application's own storage, or both, or nil.
	is error
}

func (e *CodeError) Error() string { return "raft: " + e.Text }

// Unwrap returns the error that [errors.Is] matches, or nil.
func (e *CodeError) Unwrap() error { return e.is }

// withCause attaches the error of the application's own storage to the failure that it has caused.
func withCause(err, cause error) error {
	e, ok := err.(*CodeError)
	switch {
	case !ok || cause == nil:
	case e.Code == capi.StatusStorage:
		e.is = cause
	case e.Code == capi.StatusFaulted:
		e.is = errors.Join(ErrFaulted, cause)
	}
	return err
}

// translate converts an error of the C library to an error of this package.
func translate(err error) error {
	if err == nil {
		return nil
	}
	return translated(err)
}

func translated(err error) error {
	e, ok := err.(*capi.Error)
	switch {
	case err == capi.ErrClosed:
		return ErrStopped
	case !ok:
		return err
	}
	switch e.Status {
	case capi.StatusDropped:
		return &DroppedError{Reason: DropReason(e.Detail)}
	case capi.StatusRefused:
		switch e.Detail {
		case capi.RefusalLocalKind:
			return ErrStepLocalMsg
		case capi.RefusalNotAMember:
			return ErrStepPeerNotFound
		}
		return &RefusedError{Code: e.Detail, Text: e.Text}
	case capi.StatusCompacted:
		return ErrCompacted
	case capi.StatusUnavailable:
		return ErrUnavailable
	case capi.StatusSnapshotOutOfDate:
		return ErrSnapOutOfDate
	case capi.StatusSnapshotTemporary:
		return ErrSnapshotTemporarilyUnavailable
	case capi.StatusReentry:
		return ErrReentry
	case capi.StatusFaulted:
		return &CodeError{Code: e.Status, Text: e.Text, is: ErrFaulted}
	}
	return &CodeError{Code: e.Status, Text: e.Text, is: storageError(e)}
}
