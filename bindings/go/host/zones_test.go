package host

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

// isInBerlin reports whether this process has Berlin's zone. If not, it runs the test in one that
// has, because a change of time.Local would race with the other tests.
func isInBerlin(t *testing.T) bool {
	t.Helper()
	if os.Getenv("TZ") == "Europe/Berlin" {
		return true
	}
	t.Parallel()
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), "TZ=Europe/Berlin")
	if output, err := child.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
	return false
}

func localNoon() time.Time { return time.Date(2027, 3, 15, 12, 0, 0, 0, time.Local) }

// zoneNames answers with the zones of its command and of at.Time.
type zoneNames struct{}

func (zoneNames) Apply(command time.Time, at At) (string, error) {
	return command.Location().String() + " " + at.Time.Location().String(), nil
}
func (zoneNames) Save(io.Writer) error    { return nil }
func (zoneNames) Restore(io.Reader) error { return nil }

type gobZoneNames struct{ zoneNames }

func (gobZoneNames) Codec() Codec { return gobCodec{} }

func TestApplyGetsUTCFromEveryWayToPropose(t *testing.T) {
	if !isInBerlin(t) {
		return
	}
	ctx, noon, group := t.Context(), localNoon(), openTyped(t, zoneNames{})
	isUTC := returns(t, "UTC UTC")
	isUTC(group.Propose(ctx, time.Now()))
	isUTC(group.ProposeOnce(ctx, "id", noon))
	isUTC(group.ProposeOnce(ctx, "id", noon.UTC()))
	session, err := group.Session(ctx)
	if err != nil {
		t.Fatal(err)
	}
	number, zones, err := session.Propose(ctx, noon)
	isUTC(zones, err)
	isUTC(session.Repeat(ctx, number, noon))
	isUTC(openTyped(t, gobZoneNames{}).Propose(ctx, noon))
}

// day is a calendar date, which is midnight in the local zone.
type day struct{ Midnight time.Time }

func (d day) MarshalText() ([]byte, error) { return []byte(d.Midnight.Format(time.DateOnly)), nil }

func (d *day) UnmarshalText(text []byte) (err error) {
	d.Midnight, err = time.ParseInLocation(time.DateOnly, string(text), time.Local)
	return err
}

type promoted struct{ Inner time.Time }

type agenda struct {
	promoted
	Pointer *time.Time
	List    []time.Time
	Array   [1]*time.Time
	Map     map[time.Time][]time.Time
	Stamp   struct{ time.Time }
	Next    *agenda
	Day     day
	Fixed   time.Time
}

func newAgenda(noon time.Time) *agenda {
	return &agenda{
		promoted: promoted{noon}, Pointer: new(noon), List: []time.Time{noon},
		Array: [1]*time.Time{new(noon)}, Map: map[time.Time][]time.Time{noon: {noon}},
		Stamp: struct{ time.Time }{noon},
		Day:   day{localNoon().Add(-12 * time.Hour)},
		Fixed: localNoon().In(time.FixedZone("east", 9*3600)),
	}
}

func TestNestedLocalTimesAreSentAsUTCAndTheCallersCommandStays(t *testing.T) {
	if !isInBerlin(t) {
		return
	}
	nested := func(noon time.Time) *agenda {
		outer := newAgenda(noon)
		outer.Next = newAgenda(noon)
		return outer
	}
	command := nested(localNoon())
	wanted, _ := json.Marshal(nested(localNoon().UTC()))
	sent, err := encodeCommand(strictJSON{}, command)
	returns(t, string(wanted))(string(sent), err)
	if !reflect.DeepEqual(command, nested(localNoon())) {
		t.Errorf("the caller's command has become %+v", command)
	}
	command.Next = command
	if _, err := encodeCommand(strictJSON{}, command); err == nil ||
		!strings.Contains(err.Error(), "cannot be encoded") {
		t.Errorf("a cycle gives %v", err)
	}
}
