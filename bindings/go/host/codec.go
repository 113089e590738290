package host

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"reflect"
)

// Codec encodes the commands and results of a [TypedMachine]. Both methods get a pointer to the
// value, and are called from several goroutines at once.
//
// Equal values must have equal bytes if the program repeats commands, as with ProposeOnce.
type Codec interface {
	Marshal(value any) ([]byte, error)
	Unmarshal(data []byte, value any) error
}

// CodecChooser is a [TypedMachine] with its own codec. The default codec is JSON that rejects
// unknown fields, because a member that ignored a newer program's field would diverge. It omits the
// zero fields of a command, so a new field stops no older member until it is used.
type CodecChooser interface {
	// Codec is called once, before the group is opened.
	Codec() Codec
}

type strictJSON struct{}

func (strictJSON) Marshal(value any) ([]byte, error) { return json.Marshal(value) }

// commandJSON is strictJSON that omits zero fields. Results keep their zero fields, because members
// compare the bytes of results.
type commandJSON struct{ strictJSON }

func (commandJSON) Marshal(value any) ([]byte, error) {
	data, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	data, _ = appendWithoutZeros(make([]byte, 0, len(data)), data, reflect.ValueOf(value))
	return data, nil
}

func (strictJSON) Unmarshal(data []byte, value any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(value); err != nil {
		return err
	}
	if _, err := decoder.Token(); err != io.EOF {
		return errors.New("json: unexpected data after the value")
	}
	return nil
}
