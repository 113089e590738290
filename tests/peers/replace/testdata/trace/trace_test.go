// Package trace makes seeded random API calls on go.etcd.io/raft/v3 and prints every result. It is
// built once with etcd's raft and once with raftcore in its place, and the outputs must be equal.
//
// A comment that begins with "Differs" marks where the calls or the output avoid a known difference
// between raftcore and etcd's raft. The guide's page "Coming from etcd's raft" explains these
// differences.
package trace

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"go.etcd.io/raft/v3"
)

var (
	seed         = flag.Uint64("seed", 1, "the seed from which the random calls are generated")
	holdsVotes   = flag.Bool("hold-votes", false, "delay vote requests: see withVotesHeld")
	syncsChanges = flag.Bool("sync-changes", false, "sync membership changes: see syncChange")
	out          = bufio.NewWriter(os.Stdout)
	quiet        = &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}
)

func TestMemoryStorage(t *testing.T) { trace(storageCalls) }

func TestRawNode(t *testing.T) {
	trace(func(r *rand.Rand) { groupCalls(r, startRawNode) })
}

// The node's goroutines run in virtual time. After each call, the test waits until they are all
// blocked.
func TestNode(t *testing.T) {
	trace(func(r *rand.Rand) {
		synctest.Test(t, func(*testing.T) { groupCalls(r, startNode) })
	})
}

func trace(calls func(*rand.Rand)) {
	raft.SetLogger(quiet)
	defer out.Flush()
	calls(rand.New(rand.NewPCG(*seed, 0)))
}

// show prints a call and its results.
func show(call string, results ...any) {
	out.WriteString(call)
	for _, result := range results {
		out.WriteString(" " + text(result))
	}
	out.WriteByte('\n')
}

// The names of the sentinel errors, which applications compare with ==.
var errorNames = map[error]string{
	raft.ErrCompacted: "ErrCompacted", raft.ErrProposalDropped: "ErrProposalDropped",
	raft.ErrSnapOutOfDate: "ErrSnapOutOfDate", raft.ErrStepLocalMsg: "ErrStepLocalMsg",
	raft.ErrStepPeerNotFound: "ErrStepPeerNotFound", raft.ErrStopped: "ErrStopped",
	raft.ErrUnavailable: "ErrUnavailable",
}

func text(value any) string {
	if err, ok := value.(error); ok {
		if name, ok := errorNames[err]; ok {
			return name
		}
		return fmt.Sprintf("error(%v)", err)
	}
	if printed := fields(reflect.ValueOf(value)); printed != "" {
		return printed
	}
	return "-"
}

// fields formats every exported field of a value, except fields with a zero value.
//
// Differs from etcd's raft: one library may leave a field nil where the other points to zero.
// Omitting both forms makes the two outputs equal.
func fields(v reflect.Value) string {
	if v = reflect.Indirect(v); !v.IsValid() || v.IsZero() {
		return ""
	}
	var parts []string
	switch {
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() {
				if printed := fields(v.Field(i)); printed != "" {
					parts = append(parts, field.Name+":"+printed)
				}
			}
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		return fmt.Sprintf("%x", v.Bytes())
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			parts = append(parts, "("+fields(v.Index(i))+")")
		}
	default:
		return fmt.Sprint(v.Interface())
	}
	if len(parts) == 0 {
		return ""
	}
	return "{" + strings.Join(parts, " ") + "}"
}

// number returns the numeric field that path names in value. Such a field is a plain number in
// etcd's raft 3.6, and a pointer in 3.7.
func number(value any, path ...string) uint64 {
	v := reflect.Indirect(reflect.ValueOf(value))
	for _, name := range path {
		if v.IsValid() {
			v = reflect.Indirect(v.FieldByName(name))
		}
	}
	switch {
	case !v.IsValid():
		return 0
	case v.CanInt():
		return uint64(v.Int())
	}
	return v.Uint()
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func payload(r *rand.Rand) []byte {
	if r.IntN(8) == 0 {
		return nil
	}
	return fmt.Appendf(nil, "%0*d", r.IntN(12), r.IntN(100))
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
