package capi

// This file has the writer for Save and the reader for Restore. A program can keep them, or pass
// them to another goroutine, so they must stay safe to use after the underlying C streams are gone.
//
// They are a *bufio.Writer and a *bufio.Reader, which bufio.NewWriter and bufio.NewReader return
// unchanged. With another type, a program that wraps the writer and does not flush would lose the
// end of its snapshots.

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

// endedError is the error of a stream that is used after Save or Restore has returned. Its only
// value is a nil pointer.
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

// output wraps a raftcore_output until end is called. mu is held while C uses the output.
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

// withWriter lends a writer to save.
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
	// The library remembers an earlier write that has failed.
	return write(to, buffer[:buffered])
}

// seal makes all later calls on a writer fail, and returns the number of bytes in its buffer.
//
// Another goroutine may be inside the writer, and would panic if Flush or Reset moved its position.
// So seal only sets the writer's error, for which bufio has no method. That changes one word,
// because errEnded is a nil pointer.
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

// input wraps a raftcore_input until end is called. mu is held while C uses the input.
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

// withReader lends a reader to restore. Afterwards the reader returns its buffered bytes, and then
// fails.
func withReader(from *C.raftcore_input, restore func(io.Reader) error) error {
	in := &input{from: from}
	defer in.end()
	return restore(bufio.NewReaderSize(in, streamBufferBytes))
}
