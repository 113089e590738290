package host

import (
	"context"
	"encoding/json"
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"
)

// newerDeposit is the deposit command of a newer version of the program.
type newerDeposit struct {
	deposit
	Currency string
	Limit    *int `json:"limit"`
	Due      time.Time
	Fee      struct{ Cents int }
}

func TestAnOlderMemberAcceptsACommandWhoseNewFieldIsZero(t *testing.T) {
	t.Parallel()
	older := openTyped(t, newBank())
	newer := &TypedGroup[*recorder[newerDeposit], newerDeposit, float64]{Group: older.Group,
		values: Untyped(&recorder[newerDeposit]{}).(untyped[newerDeposit, float64]).values}
	returns(t, 1.0)(newer.Propose(t.Context(), newerDeposit{deposit: deposit{"ada", 1}}))
	_, err := newer.Propose(t.Context(), newerDeposit{Limit: new(0)})
	fails(t, err, ErrOutcomeUnknown, `unknown field "limit"`)
}

func TestARequestIDThatWasStoredWithZeroFieldsIsRefusedAndNotAppliedAgain(t *testing.T) {
	t.Parallel()
	group := openTyped(t, newBank())
	answer, err := group.Group.ProposeOnce(t.Context(), "id", []byte(`{"Account":"","Amount":1}`))
	returns(t, "1")(string(answer), err)
	_, err = group.ProposeOnce(t.Context(), "id", deposit{Amount: 1})
	fails(t, err, ErrRequestIDReused, "")
	returns(t, 2.0)(group.ProposeOnce(t.Context(), "new", deposit{Amount: 1}))
}

func TestDeduplicationIgnoresFieldsWithZeroValues(t *testing.T) {
	t.Parallel()
	group := openTyped(t, newBank())
	answer, err := group.Group.ProposeOnce(t.Context(), "id", []byte(`{"Amount":1}`))
	returns(t, "1")(string(answer), err)
	returns(t, 1.0)(group.ProposeOnce(t.Context(), "id", deposit{Amount: 1}))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	pending := group.ProposeOnceAsync(ctx, "id", deposit{Amount: 1})
	cancel()
	returns(t, 1.0)(pending.Wait(t.Context()))
	_, err = group.ProposeOnce(ctx, "new", deposit{Amount: 1})
	fails(t, err, ErrNotAccepted, "")
	returns(t, 2.0)(group.ProposeOnce(t.Context(), "new", deposit{Amount: 1}))
	_, err = group.ProposeOnce(t.Context(), "id", deposit{Amount: 2})
	fails(t, err, ErrRequestIDReused, "")
}

type recorder[C any] struct{ stateless }

func (*recorder[C]) Apply(C, At) (float64, error) { return 0, nil }

// defaulted is a type whose JSON decoding gives a missing field a non-zero default.
type defaulted struct{ N int }

func (d *defaulted) UnmarshalJSON(data []byte) error {
	type plain defaulted
	*d = defaulted{7}
	return json.Unmarshal(data, (*plain)(d))
}

type (
	Promoted      struct{ Text, Own string }
	BehindPointer struct{ Count int }
	// The struct `everything` has each kind of field that encoding/json treats specially.
	everything struct {
		Promoted
		*BehindPointer
		Text      string
		Renamed   bool    `json:"a<b"`
		Quoted    int     `json:",string"`
		Float     float64 `json:"float"`
		Pair      [2]float64
		Optional  []int `json:",omitempty"`
		Bytes     []byte
		Pointer   **int
		Any       any
		At        time.Time
		Large     *big.Int
		Raw       json.RawMessage
		Defaulted defaulted
		Nested    struct{ Float float64 }
		List      []everything
		ByName    map[string]*everything
		ByNumber  map[int]deposit
	}
)

func pick[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func generate(random *rand.Rand, depth int) everything {
	text := func() string { return pick(random, "", "", `"`, `\`, `},:[`, "<é") }
	float := func() float64 { return pick(random, 0, 0, math.Copysign(0, -1), 1.5) }
	e := everything{
		Promoted:      Promoted{Own: text()},
		BehindPointer: pick(random, nil, &BehindPointer{}, &BehindPointer{1}),
		Text:          text(), Renamed: pick(random, false, true), Quoted: random.IntN(2),
		Float: float(), Pair: [2]float64{float(), float()},
		Optional:  pick(random, nil, []int{}, []int{0}),
		Bytes:     pick(random, nil, []byte{}, []byte{0}),
		Pointer:   pick(random, nil, new(new(0))),
		Any:       pick[any](random, nil, 0.0, "", map[string]any{"n": nil}),
		At:        pick(random, time.Time{}, time.Unix(9, 0).UTC()),
		Large:     pick(random, nil, big.NewInt(0), big.NewInt(3)),
		Raw:       pick(random, nil, json.RawMessage("null"), json.RawMessage(`{ "a": 0 }`)),
		Defaulted: defaulted{random.IntN(2)}, Nested: struct{ Float float64 }{float()},
		ByNumber: pick(random, nil, map[int]deposit{}, map[int]deposit{-1: {text(), float()}}),
	}
	for range random.IntN(depth + 1) {
		e.List = append(e.List, generate(random, depth-1))
		e.ByName = map[string]*everything{text(): new(generate(random, depth-1)), "nil": nil}
	}
	return e
}

func TestOmittingZeroFieldsDoesNotChangeTheDecodedCommand(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		command := generate(rand.New(rand.NewPCG(seed, 0)), 2)
		var decoded [2]everything
		var texts [2]string
		for i, codec := range []Codec{strictJSON{}, commandJSON{}} {
			data, err := encodeCommand(codec, command)
			if err != nil || codec.Unmarshal(data, &decoded[i]) != nil {
				t.Fatalf("seed %d, %T: %v", seed, codec, err)
			}
			// Compare the values as JSON text, which distinguishes negative zero from zero.
			again, _ := json.Marshal(&decoded[i])
			texts[i] = string(again)
		}
		if !reflect.DeepEqual(decoded[0], decoded[1]) || texts[0] != texts[1] {
			t.Fatalf("seed %d:\n%s\n%s", seed, texts[0], texts[1])
		}
	}
}

func TestZeroFieldsAreLeftOutAtEveryDepth(t *testing.T) {
	data, err := encodeCommand(commandJSON{}, map[int][]*newerDeposit{1: {{Currency: "EUR"}, nil}})
	returns(t, `{"1":[{"Currency":"EUR"},null]}`)(string(data), err)
}

func TestErrorForMapKeysThatCollideInJSONNamesTheirPath(t *testing.T) {
	t.Parallel()
	_, ofLists := encodeCommand(commandJSON{}, map[string][]deposit{"\xff": {{}}, "\ufffd": {}})
	_, ofPointers := encodeCommand(commandJSON{}, map[string]*deposit{"\xff": {}, "\ufffd": nil})
	for _, err := range []error{ofLists, ofPointers} {
		if err == nil || !strings.HasPrefix(err.Error(), `command["`) {
			t.Error(err)
		}
	}
}

// Rescanning at each nesting level would make a deeply nested command 100 times slower to encode.
func TestTheJSONOfADeeplyNestedCommandIsScannedOnce(t *testing.T) {
	type link struct {
		Text string
		Next *link
	}
	var chain *link
	for range 4000 {
		chain = &link{strings.Repeat("x", 100), chain}
	}
	quickest := func(codec Codec) time.Duration {
		least := time.Hour
		for range 5 {
			began := time.Now()
			if _, err := encodeCommand(codec, chain); err != nil {
				t.Fatal(err)
			}
			least = min(least, time.Since(began))
		}
		return least
	}
	if with, without := quickest(strictJSON{}), quickest(commandJSON{}); without > 20*with {
		t.Errorf("omitting zero fields is too slow: "+
			"encoding took %v with zero fields kept and %v with them omitted", with, without)
	}
}
