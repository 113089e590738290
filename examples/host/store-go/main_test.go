package main

import (
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/raftcore/raftcore/bindings/go/host"
)

func TestRestoreReplacesTheState(t *testing.T) {
	var saved strings.Builder
	restored := store{"old": nil}
	if err := (store{"tea": []byte("green")}).Save(&saved); err != nil {
		t.Fatal(err)
	}
	err := restored.Restore(strings.NewReader(saved.String()))
	if err != nil || len(restored) != 1 || string(restored["tea"]) != "green" {
		t.Errorf("%q, %v", restored, err)
	}
}

func TestFrozenCopiesSeeNoLaterCommand(t *testing.T) {
	state := store{"tea": []byte("green"), "milk": nil}
	var before strings.Builder
	if err := state.Save(&before); err != nil {
		t.Fatal(err)
	}
	snapshot, digest := host.Freezer(state).Freeze(), host.DigestFreezer(state).FreezeDigest()
	_, _ = state.Apply(change{Key: "tea", Value: []byte("black")}, host.At{})
	_, _ = state.Apply(change{Key: "milk", Delete: true}, host.At{})
	if err := state.Restore(strings.NewReader(`{"tea": "cmVk"}`)); err != nil {
		t.Fatal(err)
	}
	for _, write := range []func(io.Writer) error{snapshot, digest} {
		var frozen strings.Builder
		if err := write(&frozen); err != nil || frozen.String() != before.String() {
			t.Errorf("%s, %v; wanted %s", &frozen, err, &before)
		}
	}
}

func TestTheMembersAgreeUnderFaults(t *testing.T) {
	newStore := func(uint64) store { return store{} }
	simulation := host.SimulateTyped(t, host.SimulationOptions[store]{Seed: 1}, newStore)
	client := func(group *host.TypedGroup[store, change, struct{}], random *rand.Rand) {
		n := random.IntN(20)
		_, _ = group.Propose(t.Context(), change{strconv.Itoa(n % 3), []byte{byte(n)}, n > 15})
	}
	if err := simulation.Run(60, client); err != nil {
		t.Fatal(err)
	}
}
