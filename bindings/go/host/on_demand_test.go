package host

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
)

// saveCounter is a durable state machine that counts the calls of Save.
type saveCounter struct {
	durable
	saves atomic.Int32
}

func (s *saveCounter) Save(w io.Writer) error {
	s.saves.Add(1)
	return s.durable.Save(w)
}

func TestStubsNeedNoSaveAndCannotRebuildALostDatabase(t *testing.T) {
	path, options, machine := t.TempDir(), alone(), &saveCounter{}
	var stubs atomic.Int32
	options.SnapshotsOnDemand, options.SnapshotEntries = true, 10
	options.OnEvent = func(event Event) {
		if strings.Contains(event.Text, "made as a stub") {
			stubs.Add(1)
		}
	}
	h, group := open(t, path, options, machine)
	for i := 0; stubs.Load() < 2 && machine.saves.Load() == 0; i++ {
		propose(t, group, "a", fmt.Sprint(i))
	}
	_ = h.Close()
	if saves := machine.saves.Load(); saves != 0 {
		t.Fatalf("Save was called %d times", saves)
	}
	_, _, err := Start(path, options, &durable{})
	if !errors.Is(err, ErrCannotContinue) || !strings.Contains(err.Error(), "empty or too old") {
		t.Errorf("a lost database: %v", err)
	}
}
