package host

// This file removes the fields that are zero from the JSON of a command. They decode to zero
// anyway, and a member with an older program then accepts a command whose new field is not used.

import (
	"bytes"
	"encoding"
	"encoding/json"
	"math"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// shape describes how the JSON of a type maps to its fields.
type shape struct {
	// isOpaque is true if the type has its own methods for encoding or decoding.
	isOpaque bool
	// hasFields is true if a value can contain fields to remove.
	hasFields bool
	// fields maps each quoted field name to the field's index, or to nil if the field must be kept.
	fields map[string][]int
}

var shapes sync.Map

var jsonMethods = []reflect.Type{
	reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.Unmarshaler](),
	reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
}

var containers = []reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map}

func shapeOf(t reflect.Type) *shape {
	if known, ok := shapes.Load(t); ok {
		return known.(*shape)
	}
	s := &shape{isOpaque: slices.ContainsFunc(jsonMethods, reflect.PointerTo(t).Implements)}
	inner := t
	for steps := 0; steps < maxPathSteps && slices.Contains(containers, inner.Kind()); steps++ {
		inner = inner.Elem()
	}
	s.hasFields = !s.isOpaque && inner.Kind() == reflect.Struct
	if t.Kind() == reflect.Struct {
		s.fields = map[string][]int{}
		s.addFields(t, nil, nil)
	}
	shapes.Store(t, s)
	return s
}

// addFields adds the fields of a struct that is embedded at index. pointers lists the embedded
// pointer types on the path to it.
func (s *shape) addFields(t reflect.Type, index []int, pointers []reflect.Type) {
	for field := range t.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		at, inner := slices.Concat(index, field.Index), field.Type
		switch isPromoted := field.Anonymous && name == ""; {
		case isPromoted && inner.Kind() == reflect.Struct:
			s.addFields(inner, at, pointers)
		case isPromoted && inner.Kind() == reflect.Pointer && inner.Elem().Kind() == reflect.Struct:
			if !slices.Contains(pointers, inner) {
				s.addFields(inner.Elem(), at, append(slices.Clip(pointers), inner))
			}
		case field.IsExported() || field.Anonymous:
			if name == "" {
				name = field.Name
			}
			// An embedded pointer is decoded as nil if all of its fields are absent, so keep them.
			if _, isAmbiguous := s.fields[`"`+name+`"`]; isAmbiguous || pointers != nil {
				at = nil
			}
			s.fields[`"`+name+`"`] = at
		}
	}
}

// appendWithoutZeros appends the first JSON value in data without its zero fields, and returns the
// rest of data. The JSON is json.Marshal's encoding of value. If value is invalid, the JSON is
// copied unchanged.
func appendWithoutZeros(out, data []byte, value reflect.Value) (longer, rest []byte) {
	var s *shape
	if value.IsValid() {
		s = shapeOf(value.Type())
	}
	if s == nil || !s.hasFields || data[0] != '{' && data[0] != '[' {
		text, rest := cutValue(data)
		return append(out, text...), rest
	}
	if value.Kind() == reflect.Pointer {
		return appendWithoutZeros(out, data, value.Elem())
	}
	out, rest = append(out, data[0]), data[1:]
	first := len(out)
	for i := 0; rest[0] != '}' && rest[0] != ']'; i++ {
		if i > 0 {
			rest = rest[len(","):]
		}
		start := len(out)
		if start > first {
			out = append(out, ',')
		}
		var key []byte
		if data[0] == '{' {
			key, rest = cutValue(rest)
			out, rest = append(append(out, key...), ':'), rest[len(":"):]
		}
		part, at := s.part(value, i, key), len(out)
		out, rest = appendWithoutZeros(out, rest, part)
		if value.Kind() == reflect.Struct && part.IsValid() && mayBeAbsent(part, out[at:]) {
			out = out[:start]
		}
	}
	return append(out, rest[0]), rest[1:]
}

// cutValue splits compact JSON into its first value and the rest.
func cutValue(data []byte) (value, rest []byte) {
	for i, depth, isInString := 0, 0, false; i < len(data); i++ {
		switch c := data[i]; {
		case c == '\\':
			i++
		case c == '"':
			isInString = !isInString
		case isInString:
		case c == '{' || c == '[':
			depth++
		case depth == 0 && (c == ',' || c == ':' || c == '}' || c == ']'):
			return data[:i], data[i:]
		case c == '}' || c == ']':
			depth--
		}
	}
	return data, nil
}

// part returns the element i of a list, or the field or the element of a map with this key.
func (s *shape) part(value reflect.Value, i int, key []byte) (none reflect.Value) {
	switch value.Kind() {
	case reflect.Struct:
		if index := s.fields[string(key)]; index != nil {
			return value.FieldByIndex(index)
		}
	case reflect.Map:
		keys := reflect.New(reflect.MapOf(value.Type().Key(), reflect.TypeFor[int]()))
		if json.Unmarshal(slices.Concat([]byte("{"), key, []byte(":0}")), keys.Interface()) == nil {
			return value.MapIndex(keys.Elem().MapKeys()[0])
		}
	default:
		// Two keys of a map can decode to the same key, so the JSON may belong to a longer list.
		if i < value.Len() {
			return value.Index(i)
		}
	}
	return none
}

// mayBeAbsent reports whether a field with this JSON decodes to the same value as a missing field.
func mayBeAbsent(field reflect.Value, text []byte) bool {
	switch {
	case !field.IsZero():
		return false
	case field.Kind() == reflect.Array && bytes.Contains(text, []byte("-0")):
		return false
	case field.Kind() == reflect.Array || shapeOf(field.Type()).isOpaque:
		decoded := reflect.New(field.Type())
		return json.Unmarshal(text, decoded.Interface()) == nil && decoded.Elem().IsZero()
	case field.Kind() == reflect.Struct:
		return string(text) == "{}"
	}
	// Keep negative zero: reflect counts it as zero, but a missing field decodes to positive zero.
	return !field.CanFloat() || !math.Signbit(field.Float())
}
