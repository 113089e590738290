package host_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/raftcore/raftcore/bindings/go/host"
)

// ANCHOR: machine

type acquire struct {
	Holder string
	For    time.Duration
}

// token is a fencing token. Compare Term first.
type token struct{ Term, Index uint64 }

// lease is a state machine for a lease that has one holder at a time.
type lease struct {
	Holder string
	Until  time.Time
}

func (l *lease) Apply(command acquire, at host.At) (token, error) {
	if command.Holder == "" {
		return token{}, host.Rejection("the holder has no name")
	}
	if l.Holder != command.Holder && at.Time.Before(l.Until) {
		return token{}, host.Rejection("held by " + l.Holder)
	}
	*l = lease{command.Holder, at.Time.Add(command.For)}
	return token{at.Term, at.Index}, nil
}

func (l *lease) Save(w io.Writer) error    { return json.NewEncoder(w).Encode(l) }
func (l *lease) Restore(r io.Reader) error { return json.NewDecoder(r).Decode(l) }

func (l *lease) NextDeadline() time.Time  { return l.Until }
func (l *lease) OnDeadline(host.At) error { *l = lease{}; return nil }

// ANCHOR_END: machine

func TestTheLeaseAgreesUnderFaults(t *testing.T) {
	newLease := func(uint64) *lease { return &lease{} }
	simulation := host.SimulateTyped(t, host.SimulationOptions[*lease]{Seed: 1}, newLease)
	client := func(group *host.TypedGroup[*lease, acquire, token], random *rand.Rand) {
		_, _ = group.Propose(t.Context(), acquire{fmt.Sprint(random.IntN(2)), time.Second})
	}
	if err := simulation.Run(40, client); err != nil {
		t.Fatal(err)
	}
}

func useLease(ctx context.Context, folder string) error {
	// ANCHOR: calls
	h, err := host.Open(folder, host.Options{ID: 1, Members: map[uint64]string{1: "127.0.0.1:0"}})
	if err != nil {
		return err
	}
	defer h.Close()
	group, err := host.OpenTyped(h, 1, &lease{})
	if err != nil {
		return err
	}
	granted, err := group.Propose(ctx, acquire{"ada", 20 * time.Millisecond})
	if err != nil {
		return err
	}
	if _, err := group.WaitForNewer(ctx, granted.Index); err != nil { // Wait for the expiry.
		return err
	}
	holder, err := host.ReadTyped(ctx, group, func(l *lease) (string, error) {
		return l.Holder, nil
	})
	// ANCHOR_END: calls
	fmt.Printf("token %v, then the holder is %q\n", granted, holder)
	return err
}

func ExampleOpenTyped() {
	folder, err := os.MkdirTemp("", "lease-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(folder)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := useLease(ctx, folder); err != nil {
		fmt.Println(err)
	}
	// Output: token {2 1}, then the holder is ""
}

func ExampleGroup_Lead() {
	ctx := context.Background()
	options := host.Options{ID: 1, Members: map[uint64]string{1: "127.0.0.1:7101"}}
	_, group, err := host.Start("data", options, host.Untyped(&lease{}))
	if err != nil {
		log.Fatal(err)
	}
	// ANCHOR: lead
	err = group.Lead(ctx, func(ctx context.Context, term uint64) {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(time.Minute):
				log.Print("sending the reminders, with the fencing token ", term)
			}
		}
	})
	// ANCHOR_END: lead
	log.Print(err)
}
