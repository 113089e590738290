package host

// This file checks that a command is unchanged after encoding and decoding, and locates any field
// that differs.

import (
	"bytes"
	"encoding"
	"encoding/json"
	"fmt"
	"iter"
	"math"
	"reflect"
	"slices"
	"time"
)

// encodeCommand encodes a command, with its local times in UTC. It fails unless the bytes decode
// back to an equal command.
func encodeCommand[C any](codec Codec, command C) ([]byte, error) {
	sent := reflect.ValueOf(&command).Elem()
	// The check comes first, because it refuses a cycle, in which localToUTC would not end.
	data, err := encodeChecked(codec, sent)
	if err == nil && localToUTC(codec, sent) {
		return encodeChecked(codec, sent)
	}
	return data, err
}

func encodeChecked(codec Codec, sent reflect.Value) ([]byte, error) {
	data, decoded, err := roundTrip(codec, sent)
	if err != nil {
		return nil, fmt.Errorf("command%s %w", pathOfError(codec, sent, err, maxPathSteps), err)
	}
	if difference := differenceOf(sent, decoded); difference != "" {
		return nil, fmt.Errorf("command%s: use types and fields that the codec keeps", difference)
	}
	return data, nil
}

func roundTrip(codec Codec, value reflect.Value) (data []byte, decoded reflect.Value, err error) {
	if !value.CanAddr() {
		value = shallowCopy(value)
	}
	if data, err = codec.Marshal(value.Addr().Interface()); err != nil {
		return nil, decoded, fmt.Errorf("cannot be encoded: %w", err)
	}
	decoded = reflect.New(value.Type())
	if err = codec.Unmarshal(data, decoded.Interface()); err != nil {
		return nil, decoded, fmt.Errorf("cannot be decoded after encoding: %w", err)
	}
	return data, decoded.Elem(), nil
}

// maxPathSteps limits the recursion depth of pathOfError, so that it terminates on a cyclic value.
const maxPathSteps = 32

// pathOfError locates the cause of err, which came from encoding and decoding value. It encodes and
// decodes each field or element separately, and descends into the first one that fails with the
// same error. It returns the path to the innermost failing part.
func pathOfError(codec Codec, value reflect.Value, err error, steps int) string {
	if steps == 0 {
		return ""
	}
	for step, part := range partsOf(value) {
		if _, _, own := roundTrip(codec, part); own != nil && own.Error() == err.Error() {
			return step + pathOfError(codec, part, err, steps-1)
		}
	}
	return ""
}

// partsOf returns the exported fields or the elements of a value, each with its path segment.
func partsOf(value reflect.Value) iter.Seq2[string, reflect.Value] {
	return func(yield func(string, reflect.Value) bool) {
		switch value.Kind() {
		case reflect.Pointer, reflect.Interface:
			if !value.IsNil() {
				yield("", value.Elem())
			}
		case reflect.Struct:
			for field, part := range value.Fields() {
				if part.CanInterface() && !yield("."+field.Name, part) {
					return
				}
			}
		case reflect.Slice, reflect.Array, reflect.Map:
			for key, part := range value.Seq2() {
				if !yield(fmt.Sprintf("[%#v]", key), part) {
					return
				}
			}
		}
	}
}

const changes = " changes when it is encoded and decoded"

// differenceOf compares a value before and after encoding and decoding. It returns the path and a
// description of the first difference, or "" if there is none. An empty slice or map equals nil.
func differenceOf(sent, decoded reflect.Value) string {
	if sent.Type() != decoded.Type() {
		return fmt.Sprintf(" has the type %v, and is decoded as %v", sent.Type(), decoded.Type())
	}
	switch kind := sent.Kind(); {
	case kind == reflect.Pointer || kind == reflect.Interface:
		if sent.IsNil() || decoded.IsNil() {
			return changesUnless(sent.IsNil() == decoded.IsNil())
		}
		return differenceOf(sent.Elem(), decoded.Elem())
	case kind == reflect.Struct:
		return differenceOfStructs(sent, decoded)
	case encodesItself(sent.Type()):
		return ""
	case kind == reflect.Slice || kind == reflect.Array:
		return differenceOfLists(sent, decoded)
	case kind == reflect.Map:
		return differenceOfMaps(sent, decoded)
	case kind == reflect.Func:
		return changesUnless(sent.IsNil() == decoded.IsNil())
	case sent.CanFloat() && math.IsNaN(sent.Float()):
		return changesUnless(math.IsNaN(decoded.Float()))
	}
	return changesUnless(sent.Equal(decoded))
}

func changesUnless(isEqual bool) string {
	if isEqual {
		return ""
	}
	return changes
}

func differenceOfStructs(sent, decoded reflect.Value) string {
	if sent.Type() == timeType && sent.CanInterface() {
		return changesUnless(sent.Interface().(time.Time).Equal(decoded.Interface().(time.Time)))
	}
	for i := range sent.NumField() {
		part := sent.Field(i)
		if !part.CanInterface() && encodesItself(sent.Type()) {
			continue
		}
		if difference := differenceOf(part, decoded.Field(i)); difference != "" {
			field := sent.Type().Field(i)
			if !field.IsExported() && !field.Anonymous {
				difference = " is not exported, and" + changes
			}
			return "." + field.Name + difference
		}
	}
	return ""
}

func differenceOfLists(sent, decoded reflect.Value) string {
	if sent.Len() != decoded.Len() {
		return changes
	}
	if sent.Kind() == reflect.Slice && sent.Type().Elem() == reflect.TypeFor[byte]() {
		return changesUnless(bytes.Equal(sent.Bytes(), decoded.Bytes()))
	}
	for i := range sent.Len() {
		if difference := differenceOf(sent.Index(i), decoded.Index(i)); difference != "" {
			return fmt.Sprintf("[%d]%s", i, difference)
		}
	}
	return ""
}

func differenceOfMaps(sent, decoded reflect.Value) string {
	for key, part := range sent.Seq2() {
		difference := changes
		if other := decoded.MapIndex(key); other.IsValid() {
			difference = differenceOf(part, other)
		}
		if difference != "" {
			return fmt.Sprintf("[%#v]%s", key, difference)
		}
	}
	return changesUnless(sent.Len() == decoded.Len())
}

var marshalers = []reflect.Type{
	reflect.TypeFor[json.Marshaler](),
	reflect.TypeFor[encoding.TextMarshaler](),
	reflect.TypeFor[encoding.BinaryMarshaler](),
	reflect.TypeFor[interface{ GobEncode() ([]byte, error) }](),
	reflect.TypeFor[interface{ ProtoMessage() }](),
}

// encodesItself reports whether a type has its own encoding. Such a type can have caches, or
// several representations of one value, so only its exported fields are compared.
func encodesItself(t reflect.Type) bool {
	pointer := reflect.PointerTo(t)
	return pointer.NumMethod() > 0 && slices.ContainsFunc(marshalers, pointer.Implements)
}
