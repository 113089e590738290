package host

// This file finds optional methods that compile, but that the host would ignore. That is an error
// where it gives wrong results, and otherwise a warning.

import (
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
)

// inspector checks the state machines of one host or simulation for mistakes.
type inspector struct {
	logger *slog.Logger
	// seen is the set of state machine types whose methods were accepted.
	seen sync.Map
}

// admit checks the state machine of a group that is about to open, and claims it for that group.
func (i *inspector) admit(group uint64, machine StateMachine) (adapter, error) {
	program := programOf(machine)
	if _, wasSeen := i.seen.Load(reflect.TypeOf(program)); !wasSeen {
		warnings, refusals := ignoredMethods(machine)
		if refusals != nil {
			text := strings.Join(refusals, "; ")
			return adapter{}, misuse(fmt.Sprintf("group %d: %s", group, text))
		}
		i.seen.Store(reflect.TypeOf(program), true)
		for _, text := range warnings {
			i.logger.Warn(text, "group", group)
		}
	}
	use := usageOf(reflect.ValueOf(program))
	if !use.claim() {
		return adapter{}, misuse(fmt.Sprintf("group %d: this %T was given to a group before, so "+
			"commands would be applied to it twice: create a new state machine each time you "+
			"open a group", group, program))
	}
	return adapter{machine, i.logger, use}, nil
}

// optionalInterface is an interface that a state machine may implement.
type optionalInterface struct {
	kind    reflect.Type
	methods []string
}

// essential lists the optional interfaces whose absence changes a state machine's results.
var essential = []reflect.Type{
	reflect.TypeFor[Durable](), reflect.TypeFor[Timed](), reflect.TypeFor[Versioned](),
}

var optional = []optionalInterface{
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

// subjects has the first parameter of each method of an essential interface, or else its first
// result. A method with another subject has its name by chance.
var subjects = map[string]reflect.Type{
	"Persist": reflect.TypeFor[[]byte](), "Persisted": reflect.TypeFor[[]byte](),
	"NextDeadline": reflect.TypeFor[time.Time](), "OnDeadline": reflect.TypeFor[At](),
	"MachineVersion": reflect.TypeFor[uint32](), "OnVersion": reflect.TypeFor[uint32](),
}

// isMeant reports whether these methods are an attempt to implement the interface: they have all
// its names, or one of them resembles its method.
func (o optionalInterface) isMeant(found []reflect.Method) bool {
	resembles := func(method reflect.Method) bool {
		// The first parameter is the receiver.
		if method.Type.NumIn() > 1 {
			return method.Type.In(1) == subjects[method.Name]
		}
		return method.Type.NumOut() > 0 && method.Type.Out(0) == subjects[method.Name]
	}
	return len(found) == len(o.methods) || slices.ContainsFunc(found, resembles)
}

// addOptionalMethods records the methods of a type that have the name of an optional method. Each
// MethodByName call takes a constant, because a variable name would make the linker keep every
// exported method of the whole program.
func addOptionalMethods(methods map[string]reflect.Method, t reflect.Type) {
	add := func(method reflect.Method, isThere bool) {
		if isThere {
			methods[method.Name] = method
		}
	}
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

// ignoredMethods describes each optional interface that a state machine only partly implements.
func ignoredMethods(machine StateMachine) (warnings, refusals []string) {
	t, methods := reflect.TypeOf(programOf(machine)), map[string]reflect.Method{}
	addOptionalMethods(methods, t)
	addOptionalMethods(methods, reflect.PointerTo(t))
	isTyped := t != reflect.TypeOf(machine)
	for _, one := range optional {
		var found []reflect.Method
		for _, signature := range one.methods {
			name, _, _ := strings.Cut(signature, "(")
			if method, isThere := methods[name]; isThere {
				found = append(found, method)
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
		if slices.Contains(essential, one.kind) && one.isMeant(found) {
			refusals = append(refusals, reason+", or rename methods that have another purpose")
			continue
		}
		for _, method := range found {
			warnings = append(warnings, method.Name+" is ignored, because "+reason)
		}
	}
	return warnings, refusals
}
