package host

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
)

// streaming is a state machine whose Save and Restore call functions that the test supplies.
type streaming struct {
	save    func(io.Writer) error
	restore func(io.Reader) error
}

func (streaming) Apply([]byte, At) ([]byte, error) { return nil, nil }
func (s streaming) Save(w io.Writer) error         { return s.save(w) }
func (s streaming) Restore(r io.Reader) error      { return s.restore(r) }

// saved runs a host that writes one snapshot with the save function, closes the host, and returns
// its data folder.
func saved(t *testing.T, save func(io.Writer) error) string {
	t.Helper()
	folder := t.TempDir()
	h, group := open(t, folder, alone(), streaming{save: save})
	propose(t, group, "", "")
	_, err := group.Snapshot(t.Context())
	if err := errors.Join(err, h.Close()); err != nil {
		t.Fatal(err)
	}
	return folder
}

func wantEnded(t *testing.T, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "after Save or Restore had returned") {
		t.Errorf("%v", err)
	}
}

func TestALateWriteToTheSnapshotWriterReachesNoLaterSnapshot(t *testing.T) {
	t.Parallel()
	var first io.Writer
	folder := t.TempDir()
	h, group := open(t, folder, alone(), streaming{save: func(w io.Writer) error {
		if first == nil {
			first = w
		} else {
			_, _ = first.Write([]byte("late")) // This fits into the buffer.
			_, err := first.Write(make([]byte, 1<<17))
			wantEnded(t, err)
		}
		_, err := io.WriteString(w, "state")
		return err
	}})
	for index := range uint64(2) {
		propose(t, group, "", "")
		returns(t, index+1)(group.Snapshot(t.Context()))
	}
	if err := h.Close(); err != nil {
		t.Fatal(err)
	}
	var restored []byte
	open(t, folder, alone(), streaming{restore: func(r io.Reader) (err error) {
		restored, err = io.ReadAll(r)
		return err
	}})
	returns(t, "state")(string(restored), nil)
}

func TestAGoroutineStillReadingTheSnapshotGetsAnErrorOnceRestoreReturns(t *testing.T) {
	t.Parallel()
	folder := saved(t, func(w io.Writer) error {
		_, err := w.Write(make([]byte, 4<<20))
		return err
	})
	ended := make(chan error, 1)
	_, _, err := Start(folder, alone(), streaming{restore: func(r io.Reader) error {
		begun := make(chan struct{})
		go func() {
			block := make([]byte, 4096)
			_, err := r.Read(block)
			for close(begun); err == nil || err == io.EOF; {
				_, err = r.Read(block)
			}
			ended <- err
		}()
		<-begun
		return errors.New("no room")
	}})
	fails(t, err, ErrCannotContinue, "no room")
	wantEnded(t, <-ended)
}

func TestWrappingSnapshotStreamsInBufioLosesNoData(t *testing.T) {
	t.Parallel()
	state := bytes.Repeat([]byte("state"), 30_000)
	folder := saved(t, func(w io.Writer) error {
		for _, b := range state {
			_ = bufio.NewWriter(w).WriteByte(b) // The bufio.Writer is deliberately never flushed.
		}
		return nil
	})
	var restored []byte
	open(t, folder, alone(), streaming{restore: func(r io.Reader) error {
		first, _ := bufio.NewReader(r).ReadByte()
		rest, err := io.ReadAll(bufio.NewReader(r))
		restored = append([]byte{first}, rest...)
		return err
	}})
	returns(t, true)(bytes.Equal(restored, state), nil)
}
