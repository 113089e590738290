package main

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
)

// A snapshot contains the state from the moment it was started, even if keys change while it is
// being written.
func TestStateFrozenForASnapshotDoesNotChange(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	s, model := newState(), map[string]string{}
	change := func() {
		key := fmt.Sprint("key ", random.IntN(50))
		if s.index++; random.IntN(3) == 0 {
			s.delete(key)
			delete(model, key)
		} else {
			value := fmt.Sprint(random.IntN(12))[1:] // often the empty string
			s.put(key, []byte(value))
			model[key] = value
		}
		s.seenBefore(fmt.Sprint("request ", s.index), s.index)
	}
	check := func() {
		t.Helper()
		if s.count() != len(model) {
			t.Fatalf("%d keys, not %d", s.count(), len(model))
		}
		for i := range 50 {
			key := fmt.Sprint("key ", i)
			value, found := s.get(key)
			if want, exists := model[key]; found != exists || string(value) != want {
				t.Fatalf("%s is %q, %t, not %q, %t", key, value, found, want, exists)
			}
		}
	}
	for range 100 {
		for range random.IntN(100) {
			change()
		}
		frozen, then, index := s.freeze(), maps.Clone(model), s.index
		before := frozen.dump()
		for range random.IntN(100) {
			change()
			check()
		}
		if !bytes.Equal(frozen.dump(), before) {
			t.Fatal("a frozen state has changed")
		}
		s.thaw()
		check()
		restored := newState()
		must(t, restored.restore(index, before))
		if restored.count() != len(then) {
			t.Fatalf("the snapshot has %d keys, not %d", restored.count(), len(then))
		}
		for key, want := range then {
			if value, found := restored.get(key); !found || string(value) != want {
				t.Fatalf("the snapshot has %q for %s, not %q", value, key, want)
			}
		}
	}
}
