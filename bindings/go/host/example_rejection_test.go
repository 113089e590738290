package host_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/raftcore/raftcore/bindings/go/host"
)

type shop struct{ Stock uint }

func (s *shop) Save(w io.Writer) error    { return json.NewEncoder(w).Encode(s) }
func (s *shop) Restore(r io.Reader) error { return json.NewDecoder(r).Decode(s) }

// ANCHOR: rejection

const ErrSoldOut = host.Rejection("sold out")

func (s *shop) Apply(count uint, _ host.At) (uint, error) {
	if count > s.Stock {
		return 0, ErrSoldOut // Every member gets this error, and nothing has changed.
	}
	s.Stock -= count
	return s.Stock, nil
}

func buy(ctx context.Context, group *host.TypedGroup[*shop, uint, uint]) (bool, error) {
	_, err := group.Propose(ctx, 1)
	if errors.Is(err, ErrSoldOut) {
		return false, nil
	}
	return err == nil, err
}

// ANCHOR_END: rejection

func ExampleRejection() {
	folder, err := os.MkdirTemp("", "shop-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(folder)
	h, err := host.Open(folder, host.Options{ID: 1, Members: map[uint64]string{1: "127.0.0.1:0"}})
	if err != nil {
		log.Fatal(err)
	}
	defer h.Close()
	group, err := host.OpenTyped(h, 1, &shop{Stock: 1})
	if err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	fmt.Println(buy(ctx, group))
	fmt.Println(buy(ctx, group))
	// Output:
	// true <nil>
	// false <nil>
}
