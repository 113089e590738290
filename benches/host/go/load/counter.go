package load

import (
	"encoding/binary"
	"io"
	"sync/atomic"
)

// Counter is the state of every program's state machine: the number of applied commands.
type Counter struct{ atomic.Uint64 }

// ApplyEntry applies an entry that is one command, or that the batcher has packed from several. It
// returns the new count.
func (c *Counter) ApplyEntry(entry []byte) uint64 {
	if len(entry) == 0 || entry[0] != packedMark {
		return c.Add(1)
	}
	var commands uint64
	for rest := entry[1:]; len(rest) > 0; commands++ {
		rest = rest[4+binary.LittleEndian.Uint32(rest):]
	}
	return c.Add(commands)
}

// Copy returns the current state, for a snapshot.
func (c *Counter) Copy() *Counter {
	frozen := &Counter{}
	frozen.Store(c.Load())
	return frozen
}

// Save writes a snapshot.
func (c *Counter) Save(out io.Writer) error {
	return binary.Write(out, binary.LittleEndian, c.Load())
}

// Restore reads a snapshot.
func (c *Counter) Restore(from io.Reader) error {
	var count uint64
	err := binary.Read(from, binary.LittleEndian, &count)
	c.Store(count)
	return err
}
