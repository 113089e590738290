package host

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
)

// Codec encodes the commands and results of a [TypedMachine]. Both methods get a pointer to the
// value, and are called from several goroutines at once.
//
// Equal values must have equal bytes if the program repeats commands, as with ProposeOnce.
type Codec interface {
	Marshal(value any) ([]byte, error)
	Unmarshal(data []byte, value any) error
}

// CodecChooser is a [TypedMachine] with its own codec. The default is JSON that refuses unknown
// fields: a member that ignored a field of a newer program would diverge from the others.
type CodecChooser interface {
	// Codec is called once, before the group is opened.
	Codec() Codec
}

type strictJSON struct{}

func (strictJSON) Marshal(value any) ([]byte, error) { return json.Marshal(value) }

func (strictJSON) Unmarshal(data []byte, value any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(value); err != nil {
		return err
	}
	if _, err := decoder.Token(); err != io.EOF {
		return errors.New("json: data after the value")
	}
	return nil
}
