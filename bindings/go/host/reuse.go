package host

// This file recognises a state machine object that has been given to a group before.

import (
	"io"
	"reflect"
	"runtime"
	"sync"
	"sync/atomic"
	"weak"
)

// usage records what groups have done with one state machine object.
type usage struct {
	// isClaimed is set from the start of an opening, and cleared if that fails.
	isClaimed atomic.Bool
	// isChanged is set before the host first calls a method that changes the state.
	isChanged atomic.Bool
}

// claim reserves the object for a group, and reports whether it is still as good as new.
func (u *usage) claim() bool { return !u.isChanged.Load() && !u.isClaimed.Swap(true) }

// release lets the object be used again after a failed opening, unless that has changed it.
func (u *usage) release() { u.isClaimed.Store(false) }

func (u *usage) change() { u.isChanged.Store(true) }

// identity identifies an object without keeping it alive. It includes the type, because a struct
// has the same address as its first field.
type identity struct {
	address weak.Pointer[byte]
	kind    reflect.Type
}

// usages maps the identity of each live object that was given to a group to its *usage.
var usages sync.Map

// usageOf returns the record of a state machine, which is identified by its address. One that has
// no address, or has size zero, gets a new record each time.
func usageOf(machine reflect.Value) (use *usage) {
	use = &usage{}
	switch kind := machine.Kind(); {
	case kind == reflect.Struct && isWrapper(machine.Type()):
		return usageOf(machine.Field(0))
	case kind == reflect.Interface:
		return usageOf(machine.Elem())
	case kind == reflect.Map, kind == reflect.Pointer && machine.Type().Elem().Size() > 0:
	default:
		return use
	}
	// weak.Make would end the process if the address is nil or is not managed by Go. So test the
	// address with AddCleanup first, which raises a recoverable panic in these cases.
	defer func() { _ = recover() }()
	address := (*byte)(machine.UnsafePointer())
	runtime.AddCleanup(address, func(struct{}) {}, struct{}{}).Stop()
	key := identity{weak.Make(address), machine.Type()}
	known, wasKnown := usages.LoadOrStore(key, use)
	if !wasKnown {
		runtime.AddCleanup(address, func(key identity) { usages.Delete(key) }, key)
	}
	return known.(*usage)
}

// isWrapper reports whether a struct only embeds another state machine. Anything else that it
// embeds, such as a connection to a database, may serve many state machines.
func isWrapper(t reflect.Type) bool {
	type snapshotter interface {
		Save(io.Writer) error
		Restore(io.Reader) error
	}
	return t.NumField() == 1 && t.Field(0).Anonymous &&
		t.Field(0).Type.Implements(reflect.TypeFor[snapshotter]())
}
