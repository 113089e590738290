package host

import (
	"context"
	"io"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// Backup writes a backup of the group to w, and returns the index of its last command. The backup
// includes every command that was acknowledged before this call. On a [Group.Local] handle it needs
// no quorum, and includes the commands that this member has applied. [RestoreBackup] creates a new
// cluster from it.
//
// If w has the method Flush() error, as a [bufio.Writer] does, it is called after each Write.
// Closing w, and syncing a file, are left to the caller.
//
// The member stores a snapshot, and a thread of the host copies it while the group keeps running.
// So w.Write must follow the rules for the methods of a [StateMachine]. Without a deadline,
// [Options.Timeout] limits only the wait for the quorum. When ctx ends, Backup waits for a running
// Write: w is never used after Backup has returned.
//
// After an error, discard what was written. An error of w or of ctx is [ErrNotAccepted], and wraps
// that error. The call can always be repeated.
func (g *Group) Backup(ctx context.Context, w io.Writer) (uint64, error) {
	sink := capi.NewSink(ctx, w)
	index, err := wait(ctx, g.host, func() *Pending[uint64] { return g.backup(w, sink) })
	sink.Wait()
	return index, err
}

// BackupAsync is [Group.Backup] without waiting. w is in use until [Pending.Done] is closed, also
// if a [Pending.Wait] has ended before. Unlike other calls, the backup fails once ctx has ended.
func (g *Group) BackupAsync(ctx context.Context, w io.Writer) *Pending[uint64] {
	return g.backup(w, capi.NewSink(ctx, w))
}

func (g *Group) backup(w io.Writer, sink *capi.Sink) *Pending[uint64] {
	if w == nil {
		return refused[uint64]("the writer of the backup is nil")
	}
	return withNumber(g.group.Backup(g.locality, sink).ReadOnly())
}

// Restored is a group that was restored from a backup.
type Restored struct {
	Group uint64
	// Index is the index of the last command in the backup.
	Index uint64
}

// RestoreBackup initializes a folder as the first member of a new cluster, from the output of
// [Group.Backup]. It reads r to its end on this goroutine, and checks ctx between reads. The group
// gets a new identity and a much higher term.
//
// Call it only on the host with the lowest id in members, while that host is stopped; for more
// groups, repeat it on the same folder. Then open this host, and open the other hosts on empty
// folders: they join automatically. A [Durable] state machine starts with an empty database on
// every host.
//
// After a crash in this call, repeat it. That succeeds also if the first call was complete, as
// long as the group has not run. With several groups, start the host only after the last call.
//
// The error is [ErrMisuse] if the backup is damaged or truncated, if id or members are wrong, or if
// the folder already has the group or belongs to another host. An error of r or of ctx is
// [ErrNotAccepted], and wraps that error. These errors leave the folder unchanged.
func RestoreBackup(ctx context.Context, r io.Reader, folder string, id uint64,
	members map[uint64]string) (Restored, error) {
	if r == nil {
		return Restored{}, misuse("the reader of the backup is nil")
	}
	restored, err := capi.RestoreBackup(ctx, r, folder, id, members)
	return Restored(restored), translate(err)
}
