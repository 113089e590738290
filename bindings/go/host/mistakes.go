package host

// This file warns about two mistakes that compile: a wrongly declared optional method, and a state
// machine object that is reused. Neither is an error, because a method can have the name of an
// optional method by chance, and a reused object may be stateless.

import (
	"fmt"
	"log/slog"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"weak"
)

// inspector checks the state machines of one host or simulation for mistakes. It logs a warning if
// the host will ignore one of their optional methods, or if a state machine object is reused.
type inspector struct {
	logger *slog.Logger
	// seen is the set of state machine types whose methods were already checked.
	seen sync.Map
}

// inspect warns about likely mistakes in the state machine of a newly opened group: methods that
// the host will ignore, and a state machine that was already given to a group.
func (i *inspector) inspect(group uint64, machine StateMachine) {
	program := programOf(machine)
	if _, wasSeen := i.seen.LoadOrStore(reflect.TypeOf(program), true); !wasSeen {
		for _, text := range ignoredMethods(machine) {
			i.logger.Warn(text, "group", group)
		}
	}
	if !claim(reflect.ValueOf(program)) {
		i.logger.Warn(fmt.Sprintf("this %T was given to a group before, so commands may be "+
			"applied to it twice: create a new state machine each time you open a "+
			"group", program), "group", group)
	}
}

// optional lists the optional interfaces that a state machine may implement.
var optional = []struct {
	kind    reflect.Type
	methods []string
}{
	{reflect.TypeFor[Querier](), []string{"Query([]byte) []byte"}},
	{reflect.TypeFor[Batcher](), []string{"ApplyMany([]host.Command, []host.Result) error"}},
	{reflect.TypeFor[Freezer](), []string{"Freeze() func(io.Writer) error"}},
	{reflect.TypeFor[Durable](), []string{"Persist([]byte) error", "Persisted() ([]byte, error)"}},
	{reflect.TypeFor[Timed](), []string{"NextDeadline() time.Time", "OnDeadline(host.At) error"}},
	{reflect.TypeFor[Versioned](), []string{"MachineVersion() uint32", "OnVersion(uint32) error"}},
	{reflect.TypeFor[Digester](), []string{"StateDigest() ([]byte, error)"}},
	{reflect.TypeFor[DigestFreezer](), []string{"FreezeDigest() func(io.Writer) error"}},
	{reflect.TypeFor[CodecChooser](), []string{"Codec() host.Codec"}},
}

// addOptionalNames records which optional methods a type has, by name only. Each MethodByName call
// takes a constant, because a variable name would make the linker keep every exported method of the
// whole program.
func addOptionalNames(names map[string]bool, t reflect.Type) {
	add := func(method reflect.Method, isThere bool) { names[method.Name] = isThere }
	add(t.MethodByName("Query"))
	add(t.MethodByName("ApplyMany"))
	add(t.MethodByName("Freeze"))
	add(t.MethodByName("Persist"))
	add(t.MethodByName("Persisted"))
	add(t.MethodByName("NextDeadline"))
	add(t.MethodByName("OnDeadline"))
	add(t.MethodByName("MachineVersion"))
	add(t.MethodByName("OnVersion"))
	add(t.MethodByName("StateDigest"))
	add(t.MethodByName("FreezeDigest"))
	add(t.MethodByName("Codec"))
}

// ignoredMethods returns warnings for each optional interface that a state machine only partly
// implements.
func ignoredMethods(machine StateMachine) (warnings []string) {
	t, names := reflect.TypeOf(programOf(machine)), map[string]bool{}
	addOptionalNames(names, t)
	addOptionalNames(names, reflect.PointerTo(t))
	isTyped := t != reflect.TypeOf(machine)
	for _, one := range optional {
		var found []string
		for _, method := range one.methods {
			if name, _, _ := strings.Cut(method, "("); names[name] {
				found = append(found, name)
			}
		}
		reason := fmt.Sprintf("%v does not implement %v: ", t, one.kind)
		switch {
		case found == nil, !isTyped && one.kind == reflect.TypeFor[CodecChooser]():
			continue
		case isTyped && one.kind == reflect.TypeFor[Batcher]():
			reason = "a typed state machine gets its commands one by one: use Apply"
		case t.Implements(one.kind):
			continue
		case reflect.PointerTo(t).Implements(one.kind):
			reason += "pass a pointer to it"
		default:
			reason += "give it " + strings.Join(one.methods, " and ")
		}
		for _, name := range found {
			warnings = append(warnings, name+" is ignored, because "+reason)
		}
	}
	return warnings
}

// identity identifies an object without keeping it alive. It includes the type, because a struct
// has the same address as its first field.
type identity struct {
	address weak.Pointer[byte]
	kind    reflect.Type
}

// used holds the identity of every state machine that was ever passed to a group in this process.
var used sync.Map

// claim records a state machine as used, and reports whether this is its first use. State machines
// are identified by address. For one that has no address or has size zero, claim always returns
// true.
func claim(machine reflect.Value) (isNew bool) {
	switch kind := machine.Kind(); {
	case kind == reflect.Struct && machine.NumField() == 1 && machine.Type().Field(0).Anonymous:
		return claim(machine.Field(0))
	case kind == reflect.Interface:
		return claim(machine.Elem())
	case kind == reflect.Map, kind == reflect.Pointer && machine.Type().Elem().Size() > 0:
	default:
		return true
	}
	defer func() { isNew = recover() != nil || isNew }()
	address := (*byte)(machine.UnsafePointer())
	// weak.Make would end the process if the address is nil or is not managed by Go. So test the
	// address with AddCleanup first, which raises a recoverable panic in these cases.
	runtime.AddCleanup(address, func(struct{}) {}, struct{}{}).Stop()
	key := identity{weak.Make(address), machine.Type()}
	_, wasUsed := used.LoadOrStore(key, true)
	if !wasUsed {
		runtime.AddCleanup(address, func(key identity) { used.Delete(key) }, key)
	}
	return !wasUsed
}
