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
// If w has the method Flush() error, as a [bufio.Writer] does, Backup calls Flush after each Write.
// The caller is responsible for closing w and, if w is a file, for syncing it.
//
// For a backup, this member stores a snapshot, and a thread of the host copies it to w while the
// group keeps running. So w.Write must follow the same rules as the methods of a [StateMachine]. If
// ctx has no deadline, [Options.Timeout] limits only the wait for a quorum, not the copying. When
// ctx ends, Backup waits for a running Write: w is never used after Backup has returned.
//
// If Backup fails, discard what was written to w. If w or ctx caused the failure, the error is
// [ErrNotAccepted] and wraps the original error. Backup is always safe to retry.
func (g *Group) Backup(ctx context.Context, w io.Writer) (uint64, error) {
	sink := g.host.NewSink(ctx, w)
	index, err := wait(ctx, g.host, func() *Pending[uint64] { return g.backup(w, sink) })
	sink.Wait()
	return index, err
}

// BackupAsync is [Group.Backup] without waiting. The backup may write to w until [Pending.Done] is
// closed, even if [Pending.Wait] has returned earlier. If ctx ends while the backup is running, the
// backup fails; other asynchronous calls are not cancelled this way.
func (g *Group) BackupAsync(ctx context.Context, w io.Writer) *Pending[uint64] {
	return g.backup(w, g.host.NewSink(ctx, w))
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

// RestoreBackup initialises a data folder as the first member of a new cluster, from the output of
// [Group.Backup]. It reads r to its end on the calling goroutine, and checks ctx between reads. The
// restored group gets a new identity and a much higher term than the original.
//
// Call RestoreBackup only on the host with the lowest id in members, while that host is stopped. To
// restore more groups, call it again with the same data folder. Then open this host, and open the
// other hosts on empty data folders: they join automatically. A [Durable] state machine starts with
// an empty database on every host.
//
// The group serves no commands and no linearizable reads until a majority of members has accepted
// its invitation. Give up a host that will not start with [Group.RemoveMember].
//
// If the process crashes during RestoreBackup, call it again. That is safe even if the first call
// had completed: the second call succeeds as long as the group has not run in between. When
// restoring several groups, start the host only after all of them are restored.
//
// RestoreBackup returns [ErrMisuse] if the backup is damaged or truncated, if id or members are
// wrong, or if the data folder already has the group or belongs to another host. If r or ctx fails,
// the error is [ErrNotAccepted] and wraps the original error. These errors leave the data folder
// unchanged.
func RestoreBackup(ctx context.Context, r io.Reader, folder string, id uint64,
	members map[uint64]string) (Restored, error) {
	if r == nil {
		return Restored{}, misuse("the reader of the backup is nil")
	}
	restored, err := capi.RestoreBackup(ctx, r, folder, id, members)
	return Restored(restored), translate(err)
}
