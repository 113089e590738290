package main

import (
	"fmt"
	"slices"

	"github.com/anishathalye/porcupine"
	"github.com/raftcore/raftcore/tests/support/go/register"
)

// check returns an error if the history of client operations is not linearizable, or if the log
// indexes of its writes are inconsistent.
func check(history []porcupine.Operation, htmlPath string) error {
	if err := register.Check(history, htmlPath); err != nil {
		return err
	}
	return checkIndexes(history)
}

// checkIndexes checks, across all keys, that the log order of writes matches real time: a write
// that was acknowledged before another was sent has a lower index.
func checkIndexes(history []porcupine.Operation) error {
	var sent []porcupine.Operation
	for _, o := range history {
		if o.Input.(register.Input).IsWrite && !o.Output.(register.Output).IsUnknown {
			sent = append(sent, o)
		}
	}
	answered := slices.Clone(sent)
	type operation = porcupine.Operation
	slices.SortFunc(sent, func(a, b operation) int { return int(a.Call - b.Call) })
	slices.SortFunc(answered, func(a, b operation) int { return int(a.Return - b.Return) })
	var last uint64
	taken := map[uint64]register.Input{}
	for _, o := range sent {
		for len(answered) > 0 && answered[0].Return < o.Call {
			last = max(last, answered[0].Output.(register.Output).Index)
			answered = answered[1:]
		}
		in, index := o.Input.(register.Input), o.Output.(register.Output).Index
		if other, isTaken := taken[index]; isTaken {
			return fmt.Errorf("%w: %v and %v were both applied at index %d",
				register.ErrViolation, other, in, index)
		}
		taken[index] = in
		if index <= last {
			return fmt.Errorf("%w: %v was applied at index %d, but was sent after the write at "+
				"index %d was acknowledged",
				register.ErrViolation, in, index, last)
		}
	}
	return nil
}
