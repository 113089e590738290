package capi

// This file implements the writer that is passed to Save and the reader that is passed to Restore.
// An application can keep either one, or pass it to another goroutine. Both must therefore stay
// safe to use after the underlying C streams are freed.
//
// The writer is a *bufio.Writer and the reader is a *bufio.Reader. If an application wraps them
// with bufio.NewWriter or bufio.NewReader, those functions return their argument unchanged.
// Wrapping any other type would add a second buffer, and forgetting to flush that buffer would
// truncate the snapshot.

/*
#include "shim.h"
*/
import "C"

import (
	"bufio"
	"errors"
	"io"
	"sync"
)

const streamBufferBytes = 64 << 10

// digestBufferBytes is small, so that a slow digest soon notices that the host is closing.
// bufio.NewWriter would add a second buffer to a smaller one.
const digestBufferBytes = 4 << 10

var errEnded = errors.New("the stream of a snapshot was used after Save or Restore had returned: " +
	"finish with it before you return, also in other goroutines, or copy it")

// write writes to a raftcore_output.
func write(to *C.raftcore_output, data []byte) error {
	return do(func(e *C.raftcore_error) C.int32_t {
		return C.rh_output_write(to, bytes(data), C.size_t(len(data)), e)
	})
}

// output is an io.Writer that writes to a raftcore_output until [output.end] is called. The mutex
// is held during each C call on the raftcore_output.
type output struct {
	mu sync.Mutex
	to *C.raftcore_output
}

func (o *output) Write(data []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.to == nil {
		return 0, errEnded
	}
	if err := write(o.to, data); err != nil {
		return 0, err
	}
	return len(data), nil
}

// end waits for a running Write, and makes later writes fail.
func (o *output) end() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.to = nil
}

// withWriter calls save with a buffered writer on the C output. After save returns, the writer
// accepts bytes until its buffer is full, and then fails.
func withWriter(to *C.raftcore_output, bufferBytes int, save func(io.Writer) error) error {
	out := &output{to: to}
	defer out.end() // In case save panics.
	writer := bufio.NewWriterSize(out, bufferBytes)
	buffer := writer.AvailableBuffer()
	if err := save(writer); err != nil {
		return err
	}
	out.end()
	// Write the remaining bytes without Flush, which would move the buffer position under a
	// goroutine that is still writing, and could make it panic. This also reports an earlier failed
	// write, because the library remembers the failure.
	return write(to, buffer[:writer.Buffered()])
}

// input is an io.Reader that reads from a raftcore_input until [input.end] is called. mu is held
// while C uses the input.
type input struct {
	mu   sync.Mutex
	from *C.raftcore_input
}

func (i *input) Read(data []byte) (int, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.from == nil {
		return 0, errEnded
	}
	var length C.size_t
	err := do(func(e *C.raftcore_error) C.int32_t {
		return C.rh_input_read(i.from, bytes(data), C.size_t(len(data)), &length, e)
	})
	if err == nil && length == 0 && len(data) > 0 {
		err = io.EOF
	}
	return int(length), err
}

// end waits for a running Read, and makes later reads fail.
func (i *input) end() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.from = nil
}

// withReader calls restore with a buffered reader on the C input. After restore returns, the reader
// yields the bytes still in its buffer, and then fails.
func withReader(from *C.raftcore_input, restore func(io.Reader) error) error {
	in := &input{from: from}
	defer in.end()
	return restore(bufio.NewReaderSize(in, streamBufferBytes))
}
