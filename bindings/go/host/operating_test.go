package host

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"
)

type writerFunc func([]byte) (int, error)

func (w writerFunc) Write(data []byte) (int, error) { return w(data) }

// statusWith polls the group's status until holds(status) is true, and returns that status.
func statusWith(t *testing.T, group *Group, holds func(Status) bool) Status {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
		status, err := group.Status()
		if err == nil && holds(status) {
			return status
		}
		if time.Now().After(end) {
			t.Fatalf("%+v, %v", status, err)
		}
	}
}

func hasStopped(status Status) bool { return status.Stopped != "" }

func backupOfTwoCommands(t *testing.T) []byte {
	t.Helper()
	_, group := open(t, t.TempDir(), alone(), &list{})
	var first, second bytes.Buffer
	propose(t, group, "a", "0")
	returns(t, uint64(1))(group.Backup(t.Context(), &first))
	propose(t, group, "b", "1")
	returns(t, uint64(2))(group.Local(2).BackupAsync(t.Context(), &second).Wait(t.Context()))
	return second.Bytes()
}

func TestABackupFlushesABufferedWriter(t *testing.T) {
	_, group := open(t, t.TempDir(), alone(), &list{})
	propose(t, group, "a", "0")
	var backup bytes.Buffer
	returns(t, uint64(1))(group.Backup(t.Context(), bufio.NewWriter(&backup)))
	restored, err := RestoreBackup(t.Context(), &backup, t.TempDir(), 1, alone().Members)
	returns(t, Restored{Group: 1, Index: 1})(restored, err)
	full := writerFunc(func([]byte) (int, error) { return 0, os.ErrClosed })
	_, err = group.Backup(t.Context(), bufio.NewWriter(full))
	fails(t, err, os.ErrClosed, os.ErrClosed.Error())
}

type halfVersioned struct{ *list }

func (halfVersioned) MachineVersion() uint32 { return 2 }

func TestAVersionWithoutOnVersionIsRefused(t *testing.T) {
	_, _, err := Start(t.TempDir(), alone(), halfVersioned{&list{}})
	fails(t, err, ErrMisuse, "OnVersion")
}

func TestRestoreCreatesAClusterAndADamagedBackupChangesNothing(t *testing.T) {
	backup, folder := backupOfTwoCommands(t), filepath.Join(t.TempDir(), "new")
	restore := func(ctx context.Context, from io.Reader) (Restored, error) {
		return RestoreBackup(ctx, from, folder, 1, alone().Members)
	}
	half := func() io.Reader { return bytes.NewReader(backup[:len(backup)/2]) }
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := restore(t.Context(), half())
	fails(t, err, ErrMisuse, "backup")
	_, err = restore(t.Context(), nil)
	fails(t, err, ErrMisuse, "nil")
	_, err = restore(t.Context(), io.MultiReader(half(), iotest.ErrReader(os.ErrClosed)))
	fails(t, err, os.ErrClosed, os.ErrClosed.Error())
	_, err = restore(t.Context(), (*bytes.Buffer)(nil))
	fails(t, err, ErrNotAccepted, "panicked")
	_, err = restore(ended, bytes.NewReader(backup))
	fails(t, err, context.Canceled, "canceled")
	if _, err := os.Stat(folder); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the failed restores must not create the data folder, but Stat returned %v", err)
	}

	slow := iotest.DataErrReader(iotest.OneByteReader(bytes.NewReader(backup)))
	returns(t, Restored{Group: 1, Index: 2})(restore(t.Context(), slow))
	_, group := open(t, folder, alone(), &list{})
	read(t, group, "a b")
}

func TestAFailingBackupWriterFailsTheBackupButNotTheGroup(t *testing.T) {
	_, group := open(t, t.TempDir(), alone(), &list{})
	propose(t, group, "a", "0")
	backup := func(w writerFunc) error {
		_, err := group.Backup(t.Context(), w)
		return err
	}
	err := backup(func([]byte) (int, error) { return 0, os.ErrClosed })
	fails(t, err, os.ErrClosed, os.ErrClosed.Error())
	fails(t, err, ErrNotAccepted, "")
	fails(t, backup(func([]byte) (int, error) { return 0, nil }), io.ErrShortWrite, "short write")
	err = backup(func([]byte) (int, error) { panic("on purpose") })
	fails(t, err, ErrNotAccepted, "on purpose")
	_, err = group.Backup(t.Context(), nil)
	fails(t, err, ErrMisuse, "nil")
	propose(t, group, "b", "1")
}

func TestACancelledBackupWaitsForTheRunningWriteAndStops(t *testing.T) {
	h, group := open(t, t.TempDir(), alone(), &list{})
	propose(t, group, "a", "0")
	ctx, cancel := context.WithCancel(t.Context())
	var writes atomic.Int32
	_, err := group.Backup(ctx, writerFunc(func(data []byte) (int, error) {
		cancel()
		// This sleep only gives a buggy Backup the time to return early.
		time.Sleep(20 * time.Millisecond)
		writes.Add(1)
		return len(data), nil
	}))
	atReturn := writes.Load()
	fails(t, err, context.Canceled, "canceled")
	fails(t, err, ErrNotAccepted, "")
	if err := h.Close(); err != nil || atReturn != 1 || writes.Load() != 1 {
		t.Errorf("want exactly 1 write; got %d when Backup returned and %d after Close, which "+
			"returned %v", atReturn, writes.Load(), err)
	}
}

// saving is a test state machine whose Save method calls a function supplied by the test.
type saving struct {
	list
	onSave func()
}

func (s *saving) Save(w io.Writer) error { s.onSave(); return s.list.Save(w) }

func TestACancelledBackupSendsNothingToItsWriter(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	returned := make(chan struct{})
	machine := &saving{onSave: func() { cancel(); <-returned }}
	h, group := open(t, t.TempDir(), alone(), machine)
	propose(t, group, "a", "0")
	_, err := group.Backup(ctx, writerFunc(func(data []byte) (int, error) {
		t.Error("Backup wrote data after it was cancelled")
		return len(data), nil
	}))
	close(returned)
	fails(t, err, context.Canceled, "canceled")
	returns(t, uint64(1))(group.Backup(t.Context(), io.Discard))
	if err := h.Close(); err != nil {
		t.Error(err)
	}
}

// newerBank is version 2 of the bank state machine. It has a digest, and panics on a deposit to the
// account "panic".
type newerBank struct {
	*bank
	version     uint32
	lacksDigest atomic.Bool
}

func (b *newerBank) MachineVersion() uint32         { return 2 }
func (b *newerBank) OnVersion(version uint32) error { b.version = version; return nil }

func (b *newerBank) StateDigest() ([]byte, error) {
	if b.lacksDigest.Load() {
		return nil, errors.New("on purpose")
	}
	return fmt.Append(nil, b.Balances), nil
}

func (b *newerBank) Apply(d deposit, at At) (float64, error) {
	if d.Account == "panic" {
		panic(Rejection("on purpose"))
	}
	return b.bank.Apply(d, at)
}

func TestATypedStateMachineHasAVersionAndADigest(t *testing.T) {
	ctx, machine := t.Context(), &newerBank{bank: newBank()}
	group := openTyped(t, machine)
	returns(t, 1.0)(group.Propose(ctx, deposit{"ada", 1}))
	returns(t, uint32(2))(group.Upgrade(ctx))
	version := func(b *newerBank) (uint32, error) { return b.version, nil }
	returns(t, uint32(2))(ReadTyped(ctx, group, version))
	statusWith(t, group.Group, func(status Status) bool { return status.MachineVersion == 2 })
	for _, silent := range [][]uint64{nil, {1}} {
		machine.lacksDigest.Store(silent != nil)
		found, err := group.Verify(ctx)
		isRight := found.Index == 1 && found.Differing == nil && slices.Equal(found.Silent, silent)
		if err != nil || !isRight {
			t.Errorf("Verify returned %+v, %v; want Silent to be %v", found, err, silent)
		}
	}
}

func TestTypedGroupRejectsTheRetryOfASkippedCommand(t *testing.T) {
	ctx, h, bad := t.Context(), openHost(t), deposit{"panic", 1}
	group, err := OpenTyped(h, 1, &newerBank{bank: newBank()})
	if err != nil {
		t.Fatal(err)
	}
	_, err = group.ProposeOnce(ctx, "id", bad)
	fails(t, err, ErrOutcomeUnknown, "panicked: on purpose")
	if err := errors.Join(group.SkipCommand(ctx, 1), group.Close(ctx)); err != nil {
		t.Fatal(err)
	}
	if group, err = OpenTyped(h, 1, &newerBank{bank: newBank()}); err != nil {
		t.Fatal(err)
	}
	_, err = group.ProposeOnce(ctx, "id", bad)
	fails(t, err, Rejection("command 1 has failed, and was skipped"), "")
	statusWith(t, group.Group, func(status Status) bool {
		return slices.Equal(status.SkippedCommands, []uint64{1})
	})
}

// quiet is a state machine that applies commands in batches and returns no result data. On the
// command "late", it sets the command's result and then panics.
type quiet struct{ list }

func (q *quiet) ApplyMany(commands []Command, results []Result) error {
	for i, command := range commands {
		_, err := q.Apply(command.Data, command.At)
		if results[i] = (Result{Err: err}); string(command.Data) == "late" {
			panic("on purpose")
		}
	}
	return nil
}

func TestStatusIdentifiesTheFailedCommandOfABatch(t *testing.T) {
	for _, failure := range []string{"fail", "panic"} {
		single, batcher := &list{}, &quiet{}
		for machine, l := range map[StateMachine]*list{single: single, batcher: &batcher.list} {
			t.Run(fmt.Sprintf("%s %T", failure, machine), func(t *testing.T) {
				group, release := held(t, machine, l)
				for _, command := range []string{"a", "reject", failure, "b"} {
					group.ProposeAsync(t.Context(), []byte(command))
				}
				release()
				status := statusWith(t, group, hasStopped)
				command, err := group.FailedCommand(t.Context())
				if err != nil || string(command) != failure || status.FailedCommand != 4 {
					t.Errorf("command %d, %q, %v", status.FailedCommand, command, err)
				}
			})
		}
	}
}

func TestNoSingleCommandIsBlamedWhenAWholeBatchFails(t *testing.T) {
	_, group := open(t, t.TempDir(), alone(), &quiet{})
	_, err := group.Propose(t.Context(), []byte("late"))
	fails(t, err, ErrOutcomeUnknown, "panicked: on purpose")
	if status := statusWith(t, group, hasStopped); status.FailedCommand != 0 {
		t.Errorf("%+v", status)
	}
	_, err = group.FailedCommand(t.Context())
	fails(t, err, ErrNotAccepted, "not stopped at a command")
}

// Recovery of a group that has really lost its quorum is tested in tests/host/languages.
func TestRecoveryLeavesAGroupWithAQuorumUnchangedAndRejectsABadReport(t *testing.T) {
	folder := t.TempDir()
	h, group := open(t, folder, alone(), &list{})
	propose(t, group, "a", "0")
	if err := h.Close(); err != nil {
		t.Fatal(err)
	}
	report, err := InspectSurvivor(folder)
	if err != nil || !strings.Contains(report, "group 1") {
		t.Fatalf("%q, %v", report, err)
	}
	_, err = RecoverSurvivor(folder, report[:len(report)/2])
	fails(t, err, ErrMisuse, "report 1")
	_, err = RecoverSurvivor(folder+"\x00other", report)
	fails(t, err, ErrMisuse, "zero byte")
	_, err = InspectSurvivor("")
	fails(t, err, ErrMisuse, "name a folder")
	_, err = RecoverLostQuorum(folder + "\x00other")
	fails(t, err, ErrMisuse, "zero byte")
	if recovered, err := RecoverSurvivor(folder, report); err != nil || len(recovered) != 0 {
		t.Errorf("%v, %v", recovered, err)
	}
}
