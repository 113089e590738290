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
// If the application retries commands, as with ProposeOnce, the codec must encode equal values to
// equal bytes.
type Codec interface {
	Marshal(value any) ([]byte, error)
	Unmarshal(data []byte, value any) error
}

// CodecChooser is a [TypedMachine] that supplies its own codec. Other state machines use the
// default codec, JSON. The default codec rejects unknown fields: a member would diverge if it
// ignored a field that a newer version of the application added. The default codec also omits a
// command's zero fields, so older members keep working until a command actually sets a new field.
type CodecChooser interface {
	// Codec is called once, before the group is opened.
	Codec() Codec
}

type strictJSON struct{}

func (strictJSON) Marshal(value any) ([]byte, error) { return json.Marshal(value) }

// commandJSON is the codec for commands. It is like strictJSON, but omits zero fields. Do not use
// it for results. They are replicated state, which members store and compare byte by byte, so their
// encoding must never change.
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
