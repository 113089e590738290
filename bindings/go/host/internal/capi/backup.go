package capi

/*
#include "shim.h"
*/
import "C"

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"runtime/cgo"
	"sync"
	"unsafe"
)

// stream wraps the application's writer or reader for a backup or a restore. It fails once its
// context is done.
type stream struct {
	ctx    context.Context
	logger *slog.Logger
	// mu is held during each call of the application's writer or reader.
	mu sync.Mutex
	// err is the error that made the stream fail.
	err error
}

// use runs act, a function that calls the application's io.Writer or io.Reader. If s.ctx is done,
// use fails without running act.
func (s *stream) use(act func() error) (status C.int32_t) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer func() {
		if p := recover(); p != nil {
			s.err = Panicked(s.logger, "the stream of the backup panicked", p)
		}
		if s.err != nil {
			// Use Sprint instead of calling Error directly, because Sprint recovers if the Error
			// method panics.
			status = fail(fmt.Sprint(s.err))
		}
	}()
	if s.err = s.ctx.Err(); s.err == nil {
		s.err = act()
	}
	return C.RAFTCORE_OK
}

// Wait blocks until any running call of the application's writer or reader has returned. If the
// context was done before Wait was called, no further call of the writer or reader follows.
func (s *stream) Wait() {
	s.mu.Lock()
	defer s.mu.Unlock()
}

// explain attaches the stream's own error to err, as its Cause. It does nothing unless err comes
// from the C library.
func (s *stream) explain(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if failed, ok := err.(*Error); ok {
		failed.Cause = s.err
	}
}

// Sink writes a backup to the program's writer.
type Sink struct {
	stream
	to io.Writer
	// block holds a Go copy of the bytes being written, so that the application's writer never sees
	// C memory.
	block []byte
}

// NewSink returns a Sink that writes a backup's bytes to the given writer. It stops writing when
// ctx is done.
func (h *Host) NewSink(ctx context.Context, to io.Writer) *Sink {
	return &Sink{stream: stream{ctx: ctx, logger: h.logger}, to: to}
}

//export raftcoreHostSink
func raftcoreHostSink(sink C.uint64_t, data *C.uint8_t, length C.size_t) C.int32_t {
	s := cgo.Handle(sink).Value().(*Sink)
	return s.use(func() error {
		s.block = append(s.block[:0], unsafe.Slice((*byte)(data), length)...)
		n, err := s.to.Write(s.block)
		if err == nil && n != len(s.block) {
			return io.ErrShortWrite
		}
		// A flush error must be reported before the backup returns its result. The library does not
		// say which block is the last, so flush after every block.
		if buffered, ok := s.to.(interface{ Flush() error }); ok && err == nil {
			return buffered.Flush()
		}
		return err
	})
}

// Backup writes a backup to a sink.
func (g *Group) Backup(locality Locality, sink *Sink) *Call {
	handle, hasBegun := cgo.NewHandle(sink), false
	then := func(answer *Answer) {
		handle.Delete()
		sink.explain(answer.Err)
	}
	call := g.host.start(sink.ctx, then, g.ifOpen(func(slot *C.rh_slot) C.int32_t {
		status := C.rh_backup(g.pointer, locality.toC(), C.uint64_t(handle),
			milliseconds(sink.ctx), slot)
		hasBegun = status == C.RAFTCORE_OK
		return status
	}))
	if !hasBegun {
		handle.Delete()
	}
	return call
}

// source reads a backup from the program's reader.
type source struct {
	stream
	from *bufio.Reader
}

//export raftcoreHostSource
func raftcoreHostSource(handle C.uint64_t, buffer *C.uint8_t, size C.size_t,
	length *C.size_t) C.int32_t {
	s := cgo.Handle(handle).Value().(*source)
	return s.use(func() error {
		// Peek fills the bufio buffer, so the later Read only copies from it. That way the
		// application's reader never sees C memory.
		if _, err := s.from.Peek(1); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		n, err := s.from.Read(unsafe.Slice((*byte)(buffer), size))
		*length = C.size_t(n)
		return err
	})
}

// Restored holds a restored group's id and last command index. It mirrors raftcore_restored.
type Restored struct{ Group, Index uint64 }

// RestoreBackup initialises a folder as the first member of a new cluster.
func RestoreBackup(ctx context.Context, from io.Reader, folder string, id uint64,
	members map[uint64]string) (Restored, error) {
	if err := checkPath(folder); err != nil {
		return Restored{}, err
	}
	s := &source{stream{ctx: ctx, logger: slog.Default()}, bufio.NewReaderSize(from, 64<<10)}
	handle := cgo.NewHandle(s)
	defer handle.Delete()
	var memory arena
	defer memory.free()
	path, list := memory.text(folder), memory.addresses(members)
	out := C.raftcore_restored{struct_size: C.sizeof_raftcore_restored}
	err := do(func(e *C.raftcore_error) C.int32_t {
		return C.rh_restore_backup(C.uint64_t(handle), path, C.uint64_t(id), list,
			C.size_t(len(members)), &out, e)
	})
	s.explain(err)
	return Restored{uint64(out.group), uint64(out.index)}, err
}
