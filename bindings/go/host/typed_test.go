package host

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"io"
	"math"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"
)

type deposit struct {
	Account string
	Amount  float64
}

// bank is a test state machine that applies deposits and returns the new balance.
type bank struct{ Balances map[string]float64 }

func newBank() *bank { return &bank{map[string]float64{}} }

func (b *bank) Apply(d deposit, _ At) (float64, error) {
	if d.Amount < 0 {
		return 0, Rejection("a negative amount")
	}
	b.Balances[d.Account] += d.Amount
	return b.Balances[d.Account], nil
}

func (b *bank) Save(w io.Writer) error    { return json.NewEncoder(w).Encode(b) }
func (b *bank) Restore(r io.Reader) error { clear(b.Balances); return json.NewDecoder(r).Decode(b) }

func balanceOfAda(b *bank) (float64, error) { return b.Balances["ada"], nil }

func openHost(t *testing.T) *Host {
	t.Helper()
	h, err := Open(t.TempDir(), alone())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	return h
}

func openTyped[M TypedMachine[C, R], C, R any](t *testing.T, machine M) *TypedGroup[M, C, R] {
	t.Helper()
	group, err := OpenTyped(openHost(t), 1, machine)
	if err != nil {
		t.Fatal(err)
	}
	return group
}

// returns builds an assertion, which checks that a call succeeded with the wanted value.
func returns[T comparable](t *testing.T, wanted T) func(T, error) {
	return func(got T, err error) {
		t.Helper()
		if err != nil || got != wanted {
			t.Fatalf("%v, %v; wanted %v", got, err, wanted)
		}
	}
}

// fails checks the kind and the text of an error.
func fails(t *testing.T, err, kind error, text string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Errorf("%v; wanted %q with %q", err, kind, text)
	}
}

func TestEveryCallOfATypedGroupUsesTypedCommandsAndResults(t *testing.T) {
	ctx, group, one := t.Context(), openTyped(t, newBank()), deposit{"ada", 1}
	returns(t, 1.0)(group.Propose(ctx, one))
	returns(t, 2.0)(group.ProposeOnce(ctx, "id", one))
	returns(t, 2.0)(group.ProposeOnceAsync(ctx, "id", one).Wait(ctx))
	session, err := group.SessionAsync(ctx).Wait(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer session.Close()
	number, balance, err := session.Propose(ctx, one)
	returns(t, 3.0)(balance, err)
	returns(t, 3.0)(session.Repeat(ctx, number, one))
	_, err = group.Propose(ctx, deposit{"ada", -1})
	fails(t, err, Rejection("a negative amount"), "")
	returns(t, 3.0)(ReadTyped(ctx, group, balanceOfAda))
	returns(t, 3.0)(ReadTyped(ctx, group.Local(3), balanceOfAda))
}

func TestACommandThatCannotBeEncodedIsNotProposed(t *testing.T) {
	group := openTyped(t, newBank())
	_, err := group.Propose(t.Context(), deposit{"ada", math.NaN()})
	fails(t, err, ErrMisuse, "command.Amount cannot be encoded")
	returns(t, uint64(0))(group.Barrier(t.Context()))
}

func TestAnUndecodableCommandFromANewerVersionStopsTheMember(t *testing.T) {
	group := openTyped(t, newBank())
	_, err := group.Group.Propose(t.Context(), []byte(`{"Account": "ada", "Currency": "EUR"}`))
	fails(t, err, ErrOutcomeUnknown, `unknown field "Currency"`)
	_, err = group.Propose(t.Context(), deposit{"ada", 1})
	fails(t, err, ErrCannotContinue, "command 1 cannot be decoded as host.deposit")
}

func TestAResultThatCannotBeEncodedDoesNotStopTheMember(t *testing.T) {
	group, most := openTyped(t, newBank()), deposit{"ada", math.MaxFloat64}
	returns(t, math.MaxFloat64)(group.Propose(t.Context(), most))
	_, err := group.Propose(t.Context(), most)
	fails(t, err, ErrOutcomeUnknown, "was applied, but its result cannot be encoded")
	returns(t, math.Inf(1))(ReadTyped(t.Context(), group, balanceOfAda))
}

type gobCodec struct{}

func (gobCodec) Marshal(value any) ([]byte, error) {
	var data bytes.Buffer
	err := gob.NewEncoder(&data).Encode(value)
	return data.Bytes(), err
}

func (gobCodec) Unmarshal(data []byte, value any) error {
	return gob.NewDecoder(bytes.NewReader(data)).Decode(value)
}

type gobBank struct{ *bank }

func (gobBank) Codec() Codec { return gobCodec{} }

func TestCustomCodecEncodesValuesThatJSONCannot(t *testing.T) {
	group := openTyped(t, gobBank{newBank()})
	returns(t, math.Inf(1))(group.Propose(t.Context(), deposit{"\xff", math.Inf(1)}))
}

func refusalOf[C any](command C) string {
	if _, err := encodeCommand(strictJSON{}, command); err != nil {
		return err.Error()
	}
	return "accepted"
}

func TestEncodingErrorNamesThePathToTheField(t *testing.T) {
	type node struct{ Next *node }
	type stamped struct {
		time.Time
		Name string
	}
	cycle := &node{}
	cycle.Next = cycle
	for wanted, got := range map[string]string{
		"command.key is not exported": refusalOf(struct{ key string }{"a"}),
		"command[1].Account changes":  refusalOf([]deposit{{}, {Account: "\xff"}}),
		`command["\xff"] changes`:     refusalOf(map[string]int{"\xff": 1}),
		"command.Name changes":        refusalOf(stamped{time.Now(), "lost"}),
		"command.Next.Next":           refusalOf(cycle),
		`command["n"] has the type int, and is decoded as float64`: refusalOf(
			map[string]any{"n": 1}),
		`command["a"][1] cannot be encoded`: refusalOf(map[string][]any{"a": {"", func() {}}}),
		"field .Err of type error":          refusalOf(struct{ Err error }{io.EOF}),
	} {
		if !strings.Contains(got, wanted) {
			t.Errorf("%q; wanted %q", got, wanted)
		}
	}
}

func TestValuesThatChangeRepresentationInAJSONRoundTripAreAccepted(t *testing.T) {
	returns(t, "accepted")(refusalOf(struct {
		At      time.Time
		Address net.IP
		Large   *big.Int
		Raw     json.RawMessage
		Empty   []int `json:",omitempty"`
		unused  int
	}{time.Now(), net.IP{127, 0, 0, 1}, big.NewInt(7), []byte("[ 1 ]"), []int{}, 0}), nil)
}

func TestTheErrorOrPanicOfAReadFunctionReachesItsCaller(t *testing.T) {
	group := openTyped(t, newBank())
	_, err := ReadTyped(t.Context(), group, func(*bank) (int, error) { return 0, io.EOF })
	fails(t, err, io.EOF, "")
	_, err = ReadTyped(t.Context(), group, func(*bank) (int, error) { panic("on purpose") })
	if text, _ := errors.AsType[Rejection](err); !strings.Contains(string(text), "on purpose") {
		t.Errorf("a panic: %v", err)
	}
	returns(t, 0.0)(ReadTyped(t.Context(), group, balanceOfAda))
}

// The read function keeps running after ReadTyped has returned. The race detector checks that it
// races with neither the caller nor Apply.
func TestAReadFunctionMayKeepRunningAfterTheReadIsCancelled(t *testing.T) {
	group, mayReturn := openTyped(t, newBank()), make(chan struct{})
	ctx, cancel := context.WithCancel(t.Context())
	balance, err := ReadTyped(ctx, group, func(b *bank) (float64, error) {
		cancel()
		<-mayReturn
		return b.Balances["ada"] + 7, nil
	})
	later := group.ProposeAsync(t.Context(), deposit{"ada", 1})
	close(mayReturn)
	fails(t, err, ErrNotAccepted, "context canceled")
	returns(t, 1.0)(later.Wait(t.Context()))
	returns(t, 0.0)(balance, nil)
}
