package host

import (
	"context"
	"io"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// Backup writes a backup of the group to w, and returns the index of its last command. It has every
// command that was acknowledged before this call. On a [Group.Local] handle it needs no quorum, and
// has what this member has applied. [RestoreBackup] makes a new cluster from it.
//
// If w has the method Flush() error, as a [bufio.Writer] does, it is called after each Write.
// Closing w, and syncing a file, are left to the caller.
//
// The member stores a snapshot, and a thread of the host copies it while the group goes on. So
// Write follows the rules for the methods of a [StateMachine]. Without a deadline,
// [Options.Timeout] limits only the wait for the quorum. When ctx ends, Backup waits for a Write
// that is running: w is never used after Backup has returned.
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
	// Index is that of the last command that it has.
	Index uint64
}

// RestoreBackup makes a folder the first member of a new cluster, from what [Group.Backup] wrote.
// It reads r to its end, on this goroutine, and looks at ctx between two reads. The group has a new
// identity and a much higher term.
//
// Call it only on the host with the lowest id in members, while that host does not run; for more
// groups, repeat it on the same folder. Then open this host, and the others on empty folders: they
// join by themselves. A [Durable] state machine starts with an empty database on every host.
//
// After a crash in this call, repeat it. That succeeds also if the first call was complete, as
// long as the group has not run. With several groups, start the host only after the last call.
//
// The error is [ErrMisuse] if the backup is damaged or cut, if id or members are wrong, and if the
// folder has the group or belongs to another host. An error of r or of ctx is [ErrNotAccepted], and
// wraps that error. These change nothing.
func RestoreBackup(ctx context.Context, r io.Reader, folder string, id uint64,
	members map[uint64]string) (Restored, error) {
	if r == nil {
		return Restored{}, misuse("the reader of the backup is nil")
	}
	restored, err := capi.RestoreBackup(ctx, r, folder, id, members)
	return Restored(restored), translate(err)
}
