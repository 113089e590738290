// Package register checks that the reads and writes of a key-value store are linearizable.
package register

import (
	"errors"
	"fmt"
	"time"

	"github.com/anishathalye/porcupine"
)

// Input is a client's operation on one key. A deletion writes the empty value.
type Input struct {
	Key     string
	IsWrite bool
	Value   string
}

// Output is the response that a client got.
type Output struct {
	Value string // the value that a read returned
	Index uint64 // the log index of a write; 0 if the store does not report it
	// A write without a response may take effect at any time after it was sent, or never.
	IsUnknown bool
}

// The model treats each key as a register that is initially empty.
var model = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		parts := map[string][]porcupine.Operation{}
		for _, o := range history {
			key := o.Input.(Input).Key
			parts[key] = append(parts[key], o)
		}
		var all [][]porcupine.Operation
		for _, part := range parts {
			all = append(all, part)
		}
		return all
	},
	Init: func() any { return "" },
	Step: func(state, in, out any) (bool, any) {
		if i := in.(Input); i.IsWrite {
			return true, i.Value
		}
		return out.(Output).Value == state.(string), state
	},
	DescribeOperation: func(in, out any) string {
		i, o := in.(Input), out.(Output)
		switch {
		case !i.IsWrite:
			return fmt.Sprintf("%s is %q", i.Key, o.Value)
		case o.IsUnknown:
			return fmt.Sprintf("%s = %q ?", i.Key, i.Value)
		case o.Index == 0:
			return fmt.Sprintf("%s = %q", i.Key, i.Value)
		}
		return fmt.Sprintf("%s = %q @%d", i.Key, i.Value, o.Index)
	},
}

// ErrViolation is wrapped by every error that reports a non-linearizable history.
var ErrViolation = errors.New("not linearizable")

const (
	checkTimeout     = 2 * time.Minute
	visualizeTimeout = 5 * time.Second
)

// Check returns an error unless a history is linearizable. It writes a visualization of a violation
// to the file htmlPath.
func Check(history []porcupine.Operation, htmlPath string) error {
	switch porcupine.CheckOperationsTimeout(model, history, checkTimeout) {
	case porcupine.Ok:
		return nil
	case porcupine.Unknown:
		return fmt.Errorf("the linearizability check did not finish within %v", checkTimeout)
	}
	// Run the verbose check, which the visualization needs, with a short timeout. It continues past
	// the first violation, and can take minutes for some keys.
	_, info := porcupine.CheckOperationsVerbose(model, history, visualizeTimeout)
	if err := porcupine.VisualizePath(model, info, htmlPath); err != nil {
		return fmt.Errorf("%w, and its visualization failed: %v", ErrViolation, err)
	}
	return fmt.Errorf("%w: %s shows it", ErrViolation, htmlPath)
}
