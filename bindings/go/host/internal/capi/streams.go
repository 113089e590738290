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
	"io"
	"reflect"
	"sync"
)

const streamBufferBytes = 64 << 10

// endedError reports that a snapshot stream was used after Save or Restore returned. Its only value
// is errEnded, a nil *endedError. The pointer is nil so that seal can store the error with a
// single-word write while another goroutine may be reading it.
type endedError struct{}

func (*endedError) Error() string {
	return "the stream of a snapshot was used after Save or Restore had returned: finish with " +
		"it before you return, also in other goroutines, or copy it"
}

var errEnded error = (*endedError)(nil)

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

// withWriter calls save with a buffered writer on the C output. The writer is valid only until save
// returns.
func withWriter(to *C.raftcore_output, save func(io.Writer) error) error {
	out := &output{to: to}
	writer := bufio.NewWriterSize(out, streamBufferBytes)
	buffer := writer.AvailableBuffer()
	var buffered int
	err := func() error {
		defer func() {
			out.end()
			buffered = seal(writer)
		}()
		return save(writer)
	}()
	if err != nil {
		return err
	}
	// Flush the remaining bytes. This also reports an earlier failed write, because the library
	// remembers the failure.
	return write(to, buffer[:buffered])
}

// seal makes all later calls on a writer fail, and returns the number of bytes in its buffer.
//
// Another goroutine may still be using the writer. Flush or Reset would move the buffer position
// and make that goroutine panic. So seal only sets the writer's unexported error field. It uses
// reflection, because bufio has no method for that. The other goroutine cannot see a torn write:
// errEnded wraps a nil pointer, so the assignment changes only one word (the type) of the interface
// value.
//
//go:norace
func seal(writer *bufio.Writer) int {
	field := reflect.ValueOf(writer).Elem().FieldByName("err")
	if field.IsValid() && field.Type() == reflect.TypeFor[error]() {
		if failure := (*error)(field.Addr().UnsafePointer()); *failure == nil {
			*failure = errEnded
		}
	}
	return writer.Buffered()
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
