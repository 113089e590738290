//go:build !race

package host

import (
	"io"
	"testing"
)

// The goroutine moves the buffer position while the host reads it. The race detector rightly
// reports such a program, so this test runs only without it.
func TestSnapshotWritesFromAGoroutineFailOnceSaveHasReturned(t *testing.T) {
	t.Parallel()
	for _, size := range []int{100, 1 << 17} {
		ended := make(chan error, 1)
		saved(t, func(w io.Writer) error {
			begun := make(chan struct{})
			go func() {
				block := make([]byte, size)
				_, err := w.Write(block)
				for close(begun); err == nil; {
					_, err = w.Write(block)
				}
				ended <- err
			}()
			<-begun
			return nil
		})
		wantEnded(t, <-ended)
	}
}
