package host_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/raftcore/raftcore/bindings/go/host"
)

// ANCHOR: watch

type leaseGroup = host.TypedGroup[*lease, acquire, token]

// watch sends the holder, and again after later commands, until ctx or the group ends.
func watch(ctx context.Context, group *leaseGroup, send func(holder string)) error {
	holderOf := func(l *lease) (string, error) { return l.Holder, nil }
	index, err := retry(ctx, func() (uint64, error) { return group.Barrier(ctx) })
	read := func() (string, error) { return host.ReadTyped(ctx, group.Local(index), holderOf) }
	wait := func() (uint64, error) { return group.WaitForNewer(ctx, index) }
	for err == nil {
		var holder string
		if holder, err = retry(ctx, read); err == nil {
			send(holder)
			index, err = retry(ctx, wait)
		}
	}
	return err
}

// retry repeats a call that changes nothing, while ctx lasts.
func retry[T any](ctx context.Context, call func() (T, error)) (T, error) {
	for {
		result, err := call()
		mayRetry := errors.Is(err, host.ErrNotAccepted) || errors.Is(err, host.ErrOutcomeUnknown)
		if !mayRetry || ctx.Err() != nil {
			return result, err
		}
		time.Sleep(10 * time.Millisecond) // A busy member can refuse at once.
	}
}

// ANCHOR_END: watch

// startWatch watches a new lease, on a host whose calls time out after 300 ms.
func startWatch(t *testing.T, ctx context.Context) (
	*host.Host, *leaseGroup, <-chan string, <-chan error,
) {
	h, err := host.Open(t.TempDir(), host.Options{
		ID: 1, Members: map[uint64]string{1: "127.0.0.1:0"}, Timeout: 300 * time.Millisecond,
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	group, err := host.OpenTyped(h, 1, &lease{})
	if err != nil {
		t.Fatal(err)
	}
	holders, ended := make(chan string, 10), make(chan error, 1)
	go func() { ended <- watch(ctx, group, func(holder string) { holders <- holder }) }()
	if holder := receive(t, holders); holder != "" {
		t.Fatalf("the first holder is %q", holder)
	}
	return h, group, holders, ended
}

func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func receive[T any](t *testing.T, from <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-patient(t).Done():
		t.Fatal("nothing has arrived")
	}
	return value
}

func TestAWatchOutlastsTimeoutsAndEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	h, group, holders, ended := startWatch(t, ctx)
	for waiting := patient(t); ; time.Sleep(10 * time.Millisecond) {
		if values, err := h.MetricValues(); err != nil || waiting.Err() != nil {
			t.Fatal("no wait has timed out: ", err)
		} else if values.NotAccepted >= 2 {
			break
		}
	}
	if _, err := group.Propose(patient(t), acquire{"", time.Hour}); err == nil {
		t.Error("a holder without a name has the lease")
	}
	if holder := receive(t, holders); holder != "" {
		t.Errorf("after a rejection, the holder is %q", holder)
	}
	if _, err := group.Propose(patient(t), acquire{"worker 7\n", time.Hour}); err != nil {
		t.Fatal(err)
	}
	if holder := receive(t, holders); holder != "worker 7\n" {
		t.Errorf("the holder is %q", holder)
	}
	cancel()
	// The last call may have timed out just before the cancellation.
	err := receive(t, ended)
	if !errors.Is(err, host.ErrNotAccepted) && !errors.Is(err, host.ErrOutcomeUnknown) {
		t.Error(err)
	}
}

func TestAWatchEndsWithItsHost(t *testing.T) {
	h, _, _, ended := startWatch(t, t.Context())
	if err := h.Close(); err != nil {
		t.Fatal(err)
	}
	if err := receive(t, ended); !errors.Is(err, host.ErrCannotContinue) {
		t.Error(err)
	}
}
