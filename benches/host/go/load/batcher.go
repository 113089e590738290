package load

import (
	"encoding/binary"
	"runtime"
	"sync"
)

// packedMark is the first byte of an entry that the batcher has packed. The commands follow, each
// after its length in four bytes. No single command of the benchmarks starts with this byte.
const packedMark = 0xff

// PackedInFlight is how many entries the batcher writes at the same time.
var PackedInFlight = 1

// A batcher packs the commands of concurrent callers into one entry. raftcore's host does that
// itself; the user of another library would have to write this code.
type batcher struct {
	mutex sync.Mutex
	open  *batch // the batch that still takes commands, if any
	queue chan *batch
}

type batch struct {
	entry []byte
	err   error
	done  chan struct{}
}

func startBatcher(write func(entry []byte) error) *batcher {
	b := &batcher{queue: make(chan *batch, 1)}
	for range PackedInFlight {
		go func() {
			for next := range b.queue {
				runtime.Gosched() // lets the callers that were just answered join the batch
				b.mutex.Lock()
				b.open = nil
				b.mutex.Unlock()
				next.err = write(next.entry)
				close(next.done)
			}
		}()
	}
	return b
}

func (b *batcher) write(command []byte) error {
	b.mutex.Lock()
	if b.open == nil {
		b.open = &batch{entry: []byte{packedMark}, done: make(chan struct{})}
		b.queue <- b.open
	}
	own := b.open
	own.entry = binary.LittleEndian.AppendUint32(own.entry, uint32(len(command)))
	own.entry = append(own.entry, command...)
	b.mutex.Unlock()
	<-own.done
	return own.err
}

func (b *batcher) stop() { close(b.queue) }
