package main

import (
	"math/rand/v2"
	"testing"

	"github.com/raftcore/raftcore/bindings/go/host"
)

func TestTheMembersAgreeUnderFaults(t *testing.T) {
	commands := []string{"push tea", "push milk", "pop"}
	newQueue := func(uint64) *queue { return new(queue) }
	simulation := host.Simulate(t, host.SimulationOptions[*queue]{Seed: 1}, newQueue)
	err := simulation.Run(60, func(group *host.Group, random *rand.Rand) {
		_, _ = group.Propose(t.Context(), []byte(commands[random.IntN(len(commands))]))
	})
	if err != nil {
		t.Fatal(err)
	}
}
