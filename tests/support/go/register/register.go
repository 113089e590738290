// Package register checks that the reads and writes of a key-value store are linearizable.
package register

import (
	"errors"
	"fmt"
	"time"

	"github.com/anishathalye/porcupine"
)

// Input is what a client asked of one key. A deletion writes the empty value.
type Input struct {
	Key     string
	IsWrite bool
	Value   string
}

// Output is the answer that a client got.
type Output struct {
	Value string // what a read returned
	Index uint64 // where the log has a write; log indexes begin at 1, and not all stores tell them
	// A write without an answer may take effect at any time after it was sent, or never.
	IsUnknown bool
}

// A key is a register that is empty at first.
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

// ErrViolation marks the errors about a history that is not linearizable.
var ErrViolation = errors.New("not linearizable")

const (
	checkTimeout   = 2 * time.Minute
	pictureTimeout = 5 * time.Second
)

// Check returns what is wrong with a history, or nil. The picture of a history that is not
// linearizable is written to a file.
func Check(history []porcupine.Operation, picture string) error {
	switch porcupine.CheckOperationsTimeout(model, history, checkTimeout) {
	case porcupine.Ok:
		return nil
	case porcupine.Unknown:
		return fmt.Errorf("not decided within %v whether it is linearizable", checkTimeout)
	}
	// This form continues after a violation, with keys that can take minutes.
	_, info := porcupine.CheckOperationsVerbose(model, history, pictureTimeout)
	if err := porcupine.VisualizePath(model, info, picture); err != nil {
		return fmt.Errorf("%w, and there is no picture: %v", ErrViolation, err)
	}
	return fmt.Errorf("%w: %s shows it", ErrViolation, picture)
}
