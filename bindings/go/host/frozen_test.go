package host

// This file tests the guide's way to close a frozen copy whose function is never called.

import (
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// closingList is a list whose copies must be closed.
type closingList struct {
	list
	written, closed atomic.Int32
}

func (l *closingList) Freeze() func(io.Writer) error {
	closeCopy := sync.OnceFunc(func() { l.closed.Add(1) })
	owner := &closeCopy
	runtime.AddCleanup(owner, func(release func()) { release() }, closeCopy)
	return func(io.Writer) error {
		defer runtime.KeepAlive(owner)
		defer closeCopy()
		l.written.Add(1)
		return nil
	}
}

func TestCleanupClosesACopyWhoseFileCannotBeCreated(t *testing.T) {
	t.Parallel()
	folder, machine := t.TempDir(), &closingList{}
	_, group := open(t, folder, alone(), machine)
	if _, err := group.Propose(t.Context(), []byte("a")); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(folder, "0000000001.snapshot"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := group.Snapshot(t.Context()); err == nil || machine.written.Load() > 0 {
		t.Fatalf("got %v after %d calls; want an error and no call", err, machine.written.Load())
	}
	for end := time.Now().Add(5 * time.Minute); machine.closed.Load() == 0; runtime.GC() {
		if time.Now().After(end) {
			t.Fatal("the copy was not closed")
		}
	}
}
